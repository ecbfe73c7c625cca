// Checks the decision behind `/readyz`. A ready node has had each file that was committed when it started, or when it
// last lacked its leader or a disk. Its own users may have changed a file, and it need not write where it may not.
// It holds no removal, knows of no damaged file, and has a leader and its vote. In the end, each member is ready.
// Which files it has had is part of the exact result, and is not judged in a run whose faults may overlap.
// Source: docs/operating/containers.md, "Readiness".
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/checkers/shown_contents.hpp>

#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class true_readiness final : public disk_checker {
public:
    true_readiness(world& w, sim_disk& disk, node_id node, bool is_exact = true)
        : disk_checker(w, disk, node), is_exact_(is_exact), shown_(disk) {}

    /// `applied` is the highest index that any node has applied, here and below.
    void started(log_index applied) {
        shown_.begin();
        owed_ = applied;
        behind_at_.reset();
        is_hindered_ = false;
    }

    /// `committed` is the node's own tree.
    void probed(const node_status& s, const folder::tree& committed, log_index applied, bool lacks_vote) {
        const bool is_reader = s.kind == member_kind::reader;
        const bool is_out_of_touch = !is_reader && (s.leader == no_node || s.state_kind == node_state::disk_full);
        const bool misses_files = s.held.count != 0 || s.state_kind == node_state::root_missing;
        const auto before = std::exchange(behind_at_, {});
        if (is_out_of_touch || misses_files) behind_at_ = is_out_of_touch ? applied : s.applied;
        // A node need not notice a gap between two of its turns.
        if (before && behind_at_) owed_ = std::max(owed_, std::min(before, behind_at_));
        if (behind_at_ || !is_writing(s)) is_hindered_ = false;
        else if (waits_for_person(s)) is_hindered_ = true;
        if (!s.can_stand_in()) return;
        if (is_out_of_touch) wrong("is ready without a leader or without room");
        if (lacks_vote) wrong("is ready without its vote");
        if (misses_files) wrong("is ready although files are missing");
        if (s.damaged.count != 0 && !is_reader) wrong("is ready with damaged files");
        if (const auto owed = std::exchange(owed_, {})) require_files(s, committed, *owed);
    }

    /// Call for a member that has had time to get ready.
    void ended(const node_status& s) {
        if (!s.can_stand_in()) wrong("is not ready in the end", s.state + ", waiting for " + s.stand_in_waits_for);
    }

private:
    void require_files(const node_status& s, const folder::tree& committed, log_index owed) {
        if (s.applied < owed) return wrong("is ready before it has caught up", "index " + std::to_string(owed.value));
        if (is_hindered_ || !is_exact_) return;
        committed.for_each([&](const folder::entry& e) {
            if (e.type != folder::entry_type::file || std::max(e.content_version, e.placement_version) > owed) return;
            if (!s.only.empty() && has_moved_after(committed, e, owed)) return;  // it may have been outside the part
            world_.judged(checker_id::true_readiness);
            if (!shown_.contains(e.hash) && !given_up_.contains(edit_history::key(e.hash)))
                wrong("is ready without a file", committed.path_of(e.id).value());
        });
    }
    static bool has_moved_after(const folder::tree& committed, const folder::entry& e, log_index index) {
        const folder::entry* const parent = committed.find(e.where.parent);
        return e.placement_version > index || (parent && has_moved_after(committed, *parent, index));
    }
    /// A node still calls itself starting during its first writes.
    static bool is_writing(const node_status& s) {
        return s.works() || s.waiting_for == "the edits that it has missed to be written";
    }
    static bool waits_for_person(const node_status& s) {
        const auto lacks_content = [](const skipped_path& p) {
            return p.why == error_code(errc::no_content).message() || p.why == error_code(errc::no_space).message();
        };
        return s.unwritable.count + s.skipped.count != 0 && std::ranges::none_of(s.unwritable.first, lacks_content);
    }

    void altering(const disk_inode& file, alteration) override {
        if (disk_.actor() != sim_disk::user) return;
        given_up_.insert(edit_history::key(file.content));
        if (file.before_loss) given_up_.insert(edit_history::key(*file.before_loss));
    }

    void wrong(const std::string& what, const std::string& detail = {}) {
        disk_checker::wrong(what + (detail.empty() ? "" : ": " + detail), what);
    }

    bool is_exact_;
    shown_contents shown_;                ///< since the start of the process
    std::set<std::uint64_t> given_up_;    ///< the contents that users have changed or removed here
    std::optional<log_index> owed_;       ///< until the node is ready
    std::optional<log_index> behind_at_;  ///< set if the last probe found the node out of touch, or missing files
    bool is_hindered_ = false;            ///< since then, a path has waited for a person
};

}  // namespace lockstep::sim
