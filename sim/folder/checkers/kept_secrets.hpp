// Checks that replication publishes no content that users have kept from others, not even for a moment. A content is
// "public" in a tree if everybody may read its file and enter the directories above it.
// - The committed tree makes a content public only if its author's disk has done so. This is judged for the command
//   that brings the content, and where one node has made all edits of the file and of those directories. A user who
//   opens a place also publishes what other nodes have committed there.
// - A node makes a committed content public on its disk only if a committed tree has done so: after each call, and
//   after each power failure. Paths that a user of that disk has made, moved or changed the rights of are that user's.
// Source: docs/operating/security.md.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class kept_secrets final : public checker {
public:
    kept_secrets(world& w, std::string root);
    ~kept_secrets() override;

    /// Whether the node's disk may lack edits of its own, after a restore or while a disk is unmounted. Its user may then
    /// open what it cannot see.
    std::function<bool(node_id)> may_lack_own_edits = [](node_id) { return false; };

    void watch(node_id id, sim_disk& disk);
    /// Call when a node has lost its state, and is going to send the files that its disk has now.
    void merges(node_id id);
    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after);
    void after_event(world&) override;

private:
    class watched_disk;
    /// A node, and the number of its power failures.
    using author = std::pair<node_id, std::uint64_t>;

    void note_authors(const folder::command& command, const folder::tree& after);
    bool is_only_by(const author& one, const folder::tree& in, entry_id id) const;
    void visit(const folder::tree& after, entry_id directory, bool is_open, const author* by,
               const content_hash& brought);

    world& world_;
    std::string root_;
    std::map<node_id, std::unique_ptr<watched_disk>> disks_;
    folder::tree tree_;
    std::map<log_index, std::uint64_t> digests_;
    std::map<entry_id, std::set<author>> authors_;  ///< of all edits of each entry
    std::set<std::uint64_t> committed_;             ///< by edit_history::key()
    std::set<std::uint64_t> published_;             ///< those that a committed tree has made public
};

}  // namespace lockstep::sim
