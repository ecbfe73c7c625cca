// The checkers of a replicated directory that need more than the disks' contents. They observe each machine and are
// notified of the entries that nodes apply.
#pragma once

#include <sim/checkers/bounds.hpp>
#include <sim/checkers/node_invariants.hpp>
#include <sim/checkers/node_sizes.hpp>
#include <sim/checkers/state_files.hpp>
#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/folder/checkers/confinement.hpp>
#include <sim/folder/checkers/durable_arrivals.hpp>
#include <sim/folder/checkers/exactly_once.hpp>
#include <sim/folder/checkers/local_versions.hpp>
#include <sim/folder/checkers/pull_window.hpp>
#include <sim/folder/checkers/visible_files.hpp>

#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::sim {

/// `Node` is a folder_node. This object must live until the world's last event. It and the machines may then be
/// destroyed in any order.
template <class Node>
class folder_checkers {
public:
    /// Returns null if no node is running on that machine.
    using find_node = std::function<const Node*(node_id)>;

    folder_checkers(world& w, std::string root, const edit_history& history, const tunables& tuned, find_node node)
        : world_(w), root_(std::move(root)), history_(history), tuned_(tuned), node_(std::move(node)), sessions_(w),
          pulls_(
              w, [this](node_id id) { return node_(id) ? node_(id)->transport().counters().connects : 0; },
              tuned.node.pulls),
          bounds_([this](std::vector<bounded_size>& sizes) { measure(sizes); }),
          invariants_([this] { return check_nodes(); }) {
        w.add_checker(bounds_);
        w.add_checker(invariants_);
    }

    /// Call before watch(). Returns the history for the reader's users.
    edit_history& add_reader(machine& m) {
        auto& versions = machines_[m.id()].versions;
        versions = std::make_unique<local_versions>(world_, m.disk(), m.id(), root_,
                                                    [this](std::uint64_t key) { return is_committed(key); });
        versions->has_failed_call = [this, &m] { return m.counts().last_failed_call == world_.now(); };
        return versions->history();
    }
    /// Null unless the machine is a reader.
    local_versions* reader(node_id id) const { return machines_.at(id).versions.get(); }
    /// Call before a fault destroys the directory at this absolute path.
    void destroying(node_id id, const std::string& path) {
        if (reader(id)) reader(id)->destroying(path);
    }

    /// `changed` is called with each user-visible path that the node changes.
    void watch(machine& m, std::function<void(const std::string& path)> changed) {
        const node_id id = m.id();
        watched& w = machines_[id];
        w.box = &m;
        const inode_ptr state = tuned_.state_apart ? m.disk().find(m.options().state) : nullptr;
        w.inside = std::make_unique<confinement>(world_, m.disk(), id, root_, state);
        w.visible = std::make_unique<visible_files>(world_, m.disk(), id, root_, history_, decisions_of(id));
        w.durable = std::make_unique<durable_arrivals>(world_, m.disk(), id, root_);
        w.visible->on_change = std::move(changed);
        w.visible->sets_back = w.versions != nullptr;
    }

    void applied(node_id id, const raft::entry& e, const folder::tree& tree) {
        std::uint64_t& digest = machines_.at(id).state;
        const std::uint64_t before = digest == 0 ? tree.digest() : digest;
        digest = tree.digest();
        if (e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command || !folder::well_formed(*command) || command->what == folder::operation::purge) return;
        if (!command->hash.empty()) committed_[edit_history::key(command->hash)].insert(command->entry);
        const bool opens = command->what == folder::operation::open_session;
        const auto kept = tree.session(command->session.node).value_or(folder::session_state{});
        sessions_.applied(id, {e.index, command->session, command->sequence, opens}, {kept.number, kept.last}, before,
                          digest);
        if (!opens || command->session.node != id) return;
        if (command->session.number <= lost_sessions_[id])
            return;  // a wiped node replays sessions that it opened with its previous disk
        if (const auto durable = durable_session(*machines_.at(id).box))
            sessions_.opened(id, command->session.number, *durable);
    }
    /// Call before the node loses all its stored state.
    void wiped(node_id id) {
        machine& m = *machines_.at(id).box;
        if (const auto identity = identity_on(m.disk(), m.options().state))
            lost_sessions_[id] = std::max(lost_sessions_[id], identity->session);
    }
    void installed(node_id id, const folder::tree& tree) {
        machines_.at(id).state = tree.digest();
        tree.for_each([this](const folder::entry& e) { committed_[edit_history::key(e.hash)].insert(e.id); });
    }
    /// Call when a node's process starts from its log and snapshot.
    void started(node_id id) {
        machines_.at(id).state = 0;
        machines_.at(id).visible->restarted();
    }
    /// Call when the records of a node's files may be wrong or missing.
    void lost_records(node_id id) { machines_.at(id).visible->forgotten(); }

    /// Must see the cluster's messages.
    onlooker& pulls() noexcept { return pulls_; }

    /// Whether a committed log entry or an installed snapshot has this content.
    bool is_committed(std::uint64_t content_key) const { return committed_.contains(content_key); }
    /// How many entries have, or had, this content.
    std::size_t entries_with(std::uint64_t content_key) const {
        const auto found = committed_.find(content_key);
        return found == committed_.end() ? 0 : found->second.size();
    }

private:
    struct watched {
        machine* box = nullptr;
        std::unique_ptr<confinement> inside;
        std::unique_ptr<visible_files> visible;
        std::unique_ptr<durable_arrivals> durable;
        std::unique_ptr<local_versions> versions;
        std::uint64_t state = 0;  ///< digest of the tree after the last applied entry; 0 if unknown
    };

    visible_files::decisions decisions_of(node_id id) {
        visible_files::decisions d;
        d.placed = [this, id](const std::string& path) {
            const Node* node = node_(id);
            if (!node) return log_index{};
            return stands_since(node->shown(), node->sync() ? node->sync()->tracker().local() : sync::local_tree(),
                                path);
        };
        d.applied = [this, id] {
            const Node* node = node_(id);
            return node && node->core() ? node->core()->applied_index() : log_index{};
        };
        d.stands = [this, id](const std::string& path, std::uint64_t key) {
            const Node* node = node_(id);
            const auto found = node ? node->shown().resolve(path) : std::nullopt;
            const folder::entry* e = found ? node->shown().find(*found) : nullptr;
            return e && e->type == folder::entry_type::file && edit_history::key(e->hash) == key;
        };
        d.whole = [this](std::uint64_t key) { return is_committed(key); };
        return d;
    }

    /// The durable session number in the node's identity file, or nullopt while that file is being replaced.
    std::optional<std::uint64_t> durable_session(machine& m) const {
        sim_disk& disk = m.disk();
        const inode_ptr state = disk.find(m.options().state);
        const inode_ptr file = disk.find(m.options().state + "/identity");
        if (!file || !disk.is_durable_name(*state, "identity")) return std::nullopt;
        const byte_view bytes = file->synced_bytes();
        const auto identity = decode_identity(
            shared_bytes::copy_of(bytes.subspan(std::min(bytes.size(), storage::durable_file_format::header_size))));
        return identity ? std::optional(identity->session) : std::nullopt;
    }

    /// Returns the number of local records and chunks checked.
    std::size_t check_nodes() const {
        std::size_t records = 0;
        for (const auto& [id, w] : machines_) {
            const Node* node = node_(id);
            if (!node) continue;
            node->check_invariants();
            records += node->chunks().status().chunks;
            if (!node->sync()) continue;
            node->sync()->check_invariants();
            records += node->sync()->tracker().local().size();
        }
        return records;
    }

    void measure(std::vector<bounded_size>& sizes) const {
        for (const auto& [id, w] : machines_) {
            const Node* node = node_(id);
            if (!node || !node->core()) continue;
            add_sizes_of(*node->core(), node->transport(), tuned_, entry_bytes_max, sizes);
            const std::uint64_t gate_max = gate_bytes_max + tuned_.node.raft.append_bytes_max + entry_bytes_max;
            sizes.push_back({id, "waiting_bytes_max", node->gate().waiting_bytes(), gate_max});
            sizes.push_back({id, "content_cache_bytes", node->contents().bytes(), tuned_.node.content_cache_bytes});
            if (!node->sync()) continue;
            // Allow for large files that were being read or sent when the limit was reached, and for the second
            // proposal of a move to an occupied path.
            const std::uint64_t more = tuned_.node.large_files_at_once + tuned_.node.proposals_max / 2 + 1;
            std::uint64_t contents = 0, bytes = 0, largest = 0;
            for (const auto& [sequence, proposal] : node->sync()->tracker().proposals()) {
                // A removed directory is proposed at once with everything in it, but those commands are small and bounded
                // by the directory's size.
                contents += proposal.command.what != folder::operation::remove;
                bytes += proposal.bytes;
                largest = std::max(largest, proposal.bytes);
            }
            sizes.push_back({id, "proposals_max", contents, tuned_.node.proposals_max + more});
            sizes.push_back({id, "proposal_bytes_max", bytes, tuned_.node.proposal_bytes_max + (more + 1) * largest});
        }
    }

    /// The maximum size of one command: an inline content or a manifest, plus metadata.
    static constexpr std::uint64_t entry_bytes_max = 1 << 20;
    static constexpr std::uint64_t gate_bytes_max =
        std::remove_cvref_t<decltype(std::declval<const Node&>().gate())>::waiting_bytes_max;

    world& world_;
    std::string root_;
    const edit_history& history_;
    tunables tuned_;
    find_node node_;
    exactly_once sessions_;
    pull_window pulls_;
    std::map<node_id, std::uint64_t> lost_sessions_;  ///< the highest number in any state that was wiped
    bounds bounds_;
    node_invariants invariants_;
    std::map<node_id, watched> machines_;
    /// For each content key in the log or in an installed snapshot, the tree entries with that content.
    std::map<std::uint64_t, std::set<entry_id>> committed_;
};

}  // namespace lockstep::sim
