// Checks the copy of the directory that a client keeps from the feed of changes. After each event it must equal the
// committed tree of that index, and in the end the disk. A content is reported only once the node's disk has it.
// Source: docs/operating/scripts.md.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class feed_listing {
public:
    /// Returns the committed tree of an index that some node has applied, or the newest tree for a later index.
    using find_tree = std::function<const folder::tree&(log_index)>;

    feed_listing(world& w, node_id client, const edit_history& history, find_tree committed)
        : world_(w), client_(client), history_(history), committed_(std::move(committed)) {}

    /// The client has read the whole tree.
    void reset(log_index index, const folder::tree& tree) {
        index_ = index;
        items_ = listing_of(tree);
    }

    /// The client has got an event that is no gap. `source` is the disk of the node that sent it; or null, if that node
    /// may be wrong about its disk. If that node is a reader, `local` has the edits of its users.
    void apply(const history::record& record, const sim_disk* source, const edit_history* local = nullptr) {
        using kind = history::change::kind;
        if (record.index <= index_)
            return wrong("gets index " + std::to_string(record.index.value), "events out of order");
        index_ = record.index;
        move_and_remove(record);
        // An event has no content and no mode. A client fetches them for the paths that the event names.
        const listing committed = listing_of(committed_(index_));
        for (const history::change& change : record.changes) {
            if (change.what == kind::moved || change.what == kind::removed) continue;
            const item fetched = committed.contains(change.path) ? committed.at(change.path) : item{};
            items_[change.path].mode = fetched.mode;
            if (change.what == kind::attributes) continue;
            items_[change.path] = {change.type, change.size, fetched.hash, fetched.mode};
            const bool is_promised = source && change.on_disk && change.type == folder::entry_type::file;
            if (!is_promised || (local && local->is_touched(fetched.hash))) continue;
            if (lacks(*source, fetched.hash) && !(source->has_volumes() && has_moved_on(change.path)))
                wrong("hears of " + change.path + " before the node's disk has it", "an event before its file");
        }
        world_.judged(checker_id::feed_listing);
        compare(committed);
    }

    /// A run has not settled until this holds for the disk of the client's machine.
    bool equals(const sim_disk& disk, const std::string& root) const {
        listing there;
        const auto add = [&](const std::string& path, const disk_inode& inode) {
            using enum folder::entry_type;
            const std::uint32_t mode = inode.mode & 01777;
            if (inode.is_directory()) there[path] = {directory, 0, {}, mode};
            else if (inode.type == file_type::symlink)
                there[path] = {symlink, inode.content.size(), sha256(inode.content), 0};
            else there[path] = {file, inode.content.size(), sha256(inode.content), mode};
        };
        if (const inode_ptr top = disk.find(root)) for_each_visible(*top, "", add);
        return items_ == there;
    }

private:
    struct item {
        folder::entry_type type = folder::entry_type::file;
        std::uint64_t size = 0;
        content_hash hash{};
        std::uint32_t mode = 0;
        friend bool operator==(const item&, const item&) = default;
    };
    using listing = std::map<std::string, item>;

    static listing listing_of(const folder::tree& tree) {
        listing all;
        tree.for_each([&](const folder::entry& e) { all[*tree.path_of(e.id)] = {e.type, e.size, e.hash, e.mode}; });
        return all;
    }

    /// The changes of a record happen at once: all old paths are those before it. A path follows the innermost move above it.
    void move_and_remove(const history::record& record) {
        std::map<std::string, std::string, std::greater<>> moves;
        for (const history::change& change : record.changes) {
            if (change.what == history::change::kind::removed) items_.erase(change.path);
            if (change.what == history::change::kind::moved) moves[change.old_path] = change.path;
        }
        if (moves.empty()) return;
        for (const auto& old : std::exchange(items_, {})) {
            const auto move =
                std::ranges::find_if(moves, [&](const auto& m) { return folder::is_within(old.first, m.first); });
            items_[move == moves.end() ? old.first : move->second + old.first.substr(move->first.size())] = old.second;
        }
    }

    /// Whether a later entry has moved this version. A node that moves it to another file system builds it anew.
    bool has_moved_on(const std::string& path) const {
        const folder::entry& file = *committed_(index_).find(committed_(index_).resolve(path).value());
        const folder::tree& newest = committed_(log_index(~std::uint64_t{0}));
        for (log_index index = index_; &committed_(index) != &newest;) {
            const folder::tree& later = committed_(++index);
            if (!later.find(file.id) || later.find(file.id)->hash != file.hash) return false;
            if (later.path_of(file.id).value() != path) return true;
        }
        return false;
    }

    /// Whether the disk lacks a content that no later version can have replaced. A moved file may leave the tree for a while.
    bool lacks(const sim_disk& disk, const content_hash& hash) const {
        const byte_view bytes = history_.bytes_of(hash);
        const edit_history::closed_content* const c = history_.find(bytes);
        if (!c || c->given_up || c->moved_at != time_point{}) return false;
        // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called `fsync`."
        if (c->maybe_lost) return false;
        bool is_there = false;
        disk.for_each_stored_file([&](const disk_inode& file) { is_there = is_there || equal(bytes, file.content); });
        return !is_there;
    }

    void compare(const listing& right) {
        const auto [mine, other] = std::ranges::mismatch(items_, right);
        if (mine == items_.end() && other == right.end()) return;
        const bool is_mine = other == right.end() || (mine != items_.end() && mine->first < other->first);
        wrong("differs from the committed tree in " + (is_mine ? mine->first : other->first), "a listing differs");
    }

    void wrong(const std::string& what, std::string kind) {
        world_.fail(exit_class::correctness,
                    "at index " + std::to_string(index_.value) + ", the feed's client on machine " +
                        std::to_string(client_.value) + " " + what,
                    std::move(kind));
    }

    world& world_;
    node_id client_;
    const edit_history& history_;
    find_tree committed_;
    listing items_;
    log_index index_;
};

}  // namespace lockstep::sim
