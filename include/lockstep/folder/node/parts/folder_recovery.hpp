// Recovery at startup. Compares the previous run's journal with the replicated directory and the committed tree. Until
// recovery has succeeded, the node neither proposes local edits nor writes other nodes' edits.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/recovery/past_versions.hpp>
#include <lockstep/folder/mirror/recovery/recovery_job.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>
#include <lockstep/folder/tree/apply.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class folder_recovery {
    using state_type = state_directory<FileSystem>;

public:
    folder_recovery(Member& member, Runtime& rt, FileSystem& fs, duration retry_after,
                    unique_function<void(sync::recovered_disk)> recovered)
        : member_(member), rt_(rt), fs_(fs), retry_after_(retry_after), recovered_(std::move(recovered)) {
        static_assert(detail::offers_life_cycle<Member>);
    }

    /// Sets the input of recovery. `recorded` is the replayed journal.
    void open(std::shared_ptr<state_type> state, sync::journal_state recorded) {
        state_ = std::move(state);
        recorded_ = std::move(recorded);
        const node_identity& identity = state_->identity();
        records_are_older_ = identity.unmatched && !identity.copied_from.empty();
    }

    /// Without a whole journal, the node's own snapshot and log tell what the disk may hold. Call both before it catches
    /// up, since another node's snapshot may replace them.
    void snapshot_loaded(const folder::tree& committed) {
        if (recorded_.damaged) past_.oldest = committed;
    }
    void see_logged(log_index index, const shared_bytes& command) {
        if (recorded_.damaged) own_log_.emplace_back(index, command);
    }

    /// Call before this run proposes its session, which makes the cluster forget how far the last one has got.
    void caught_up(const folder::tree& committed) {
        if (is_done_ || !state_) return;
        const node_id self = state_->identity().node;
        if (const auto last = committed.session(self)) store_applied({{self, last->number}, last->last});
    }
    /// Call before `committed` learns of a session. That tree tracks only a node's newest one, so this saves the last
    /// applied sequence number of the session that ends. Proposals with higher numbers never took effect.
    void session_opens(session_id session, const folder::tree& committed) {
        if (is_done_ || !state_ || session.node != state_->identity().node) return;
        const auto last = committed.session(session.node);
        if (!last || session.number <= last->number) return;
        changes_.ended[last->number] = last->last;
        store_applied({{session.node, last->number}, last->last});
    }
    /// Call after applying a command. After the state directory was restored from a backup, remembers each file version:
    /// the replicated directory may be newer than the backup, and already contain that version.
    void after(const folder::command& command, const folder::outcome& outcome, const folder::tree& committed) {
        using kind = folder::outcome_kind;
        const bool is_void =
            outcome.kind == kind::no_op || outcome.kind == kind::refused || outcome.kind == kind::invalid;
        if (!is_done_ && is_void && command.session.node == state_->identity().node)
            changes_.without_effect.insert({command.session, command.sequence});
        if (records_are_older_) past_.add(committed, outcome.touched);
    }

    /// Starts recovery, and calls `recovered` once it has succeeded. After an error, is_due() returns true when it is
    /// time to call this again.
    void begin(const folder::tree& committed, const sync::root_location& root, folder::metadata_scope scope) {
        LOCKSTEP_ASSERT(state_ && !is_done_);
        changes_.scope = scope;
        auto job = [&fs = fs_, state = state_, root, disk = recorded_, changes = changes_, tree = committed,
                    older = records_are_older_, past = past_, log = own_log_, state_path = member_.options().directory,
                    is_reader = member_.kind() == member_kind::reader || state_->is_taking()]() mutable {
            if (older || disk.damaged) {
                past.newest = older ? tree : replay(log, state->identity().node, changes.ended, past);
                auto matched = sync::match_past_files(fs, root, std::move(disk.synced), past);
                if (!matched) return attempt{sync::failed_recovery(matched.error()), root.native_path};
                disk.synced = std::move(*matched);
            }
            changes.now = tree;
            changes.is_reader = is_reader;
            auto recovered = sync::run_recovery(fs, root, std::move(disk), std::move(changes));
            if (recovered.root_error) return attempt{std::move(recovered), root.native_path};
            auto written = state->record(recovered);
            recovered.state.synced = recovered.state.synced.sharing(tree);
            if (!written) {
                recovered.root_error = written.error();
                recovered.final = bool(state->journal()->failed());
            }
            return attempt{std::move(recovered), state_path};
        };
        offload(rt_, lane::files, std::move(job), alive_.guard([this](attempt made) { ended(std::move(made)); }));
    }
    /// Whether it is time to call begin() again.
    bool is_due(time_point now) {
        if (again_at_ > now) return false;
        again_at_ = never;
        return true;
    }

    /// The records that the last run has left. Precondition: `recovered` has not been called.
    const sync::local_tree& recorded() const noexcept { return recorded_.synced; }

    /// Why the last attempt failed, if it did.
    error_code error() const noexcept { return error_; }
    /// The directory in which error() occurred: the replicated directory or the state directory.
    const std::string& failed_path() const noexcept { return failed_path_; }
    /// Returns error() as text for a message. Precondition: there is an error.
    std::string explain() const {
        return (is_disk_trouble(error_) ? "the disk of " + failed_path_ : "its directory") + ": " + error_.message();
    }

private:
    struct attempt {
        sync::recovered_disk recovered;
        std::string path;  ///< the directory that the attempt worked on last
    };

    using logged_commands = std::vector<std::pair<log_index, shared_bytes>>;

    /// Adds the versions of the log to `past`, and returns its last tree. It ends before an edit of this node that was
    /// never committed: that file must stay a user's edit.
    static folder::tree replay(const logged_commands& log, node_id self, const sync::ended_sessions& ended,
                               sync::past_versions& past) {
        folder::tree tree = past.oldest;
        for (const auto& [index, bytes] : log) {
            const auto command = decode_command(bytes);
            if (!command) break;
            const auto later = ended.lower_bound(command->session.number);
            const bool was_applied =
                later != ended.end() && (later->first > command->session.number || command->sequence <= later->second);
            if (command->session.node == self && command->sequence != 0 && !was_applied) break;
            const folder::outcome outcome = folder::apply(tree, index, *command);
            past.add(tree, outcome.touched);
        }
        return tree;
    }

    /// If this run ends before its recovery, a snapshot may hide the session's end from the next one. Without the
    /// record, that run can only guess from the committed tree, so an error does not stop this one.
    void store_applied(sync::applied_record now) {
        // The record cannot say that a command was refused, so it ends before such a one.
        const auto end_before_refused = [&](const sync::proposed_edit& edit) {
            if (changes_.without_effect.contains({edit.session, edit.sequence}))
                now.sequence = std::min(now.sequence, edit.sequence - 1);
        };
        for (const auto& [entry, edits] : recorded_.proposed) std::ranges::for_each(edits, end_before_refused);
        for (const auto& [name, edit] : recorded_.displaced_edits) end_before_refused(edit);

        sync::applied_record& stored = recorded_.applied;
        const bool has_proposals = !recorded_.proposed.empty() || !recorded_.displaced_edits.empty();
        if (!has_proposals || recorded_.lacks_move_intents || now.sequence == 0) return;
        if (std::pair(now.session.number, now.sequence) <= std::pair(stored.session.number, stored.sequence)) return;
        stored = now;
        const auto append = [state = state_, now] {
            (void)state->journal()->append({sync::encode_record(now)}, /*sync=*/true);
        };
        rt_.offload(lane::files, append, [] {});
    }

    void ended(attempt made) {
        sync::recovered_disk& recovered = made.recovered;
        const error_code why = recovered.root_error;
        if (recovered.final && why != errc::halted)
            return member_.life().fail("writing to " + made.path + " failed, this node stops (" + why.message() + ")");
        if (why) {
            const bool is_new = std::exchange(error_, why) != why;
            failed_path_ = std::move(made.path);
            if (is_new && why != errc::halted)
                member_.observe(report::level::error, "replication cannot start: this node waits for " + explain());
            again_at_ = rt_.now() + retry_after_;
            return;
        }
        if (error_)
            member_.observe(report::level::info, "the disk and the directory are usable again: replication starts");
        error_ = {};
        records_are_older_ = false;
        past_ = {};
        own_log_ = {};
        changes_ = {};
        rt_.offload(lane::reads, [large = std::exchange(recorded_, {})]() mutable { large = {}; }, [] {});
        is_done_ = true;
        recovered_(std::move(recovered));
    }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const duration retry_after_;
    unique_function<void(sync::recovered_disk)> recovered_;
    std::shared_ptr<state_type> state_;
    sync::journal_state recorded_;
    sync::committed_changes changes_;  ///< without the tree
    sync::past_versions past_;         ///< only if the journal is damaged, or if records_are_older_
    logged_commands own_log_;          ///< as it was at the start; only if the journal is damaged
    bool records_are_older_ = false;   ///< the journal comes from a backup, and may be older than the files
    bool is_done_ = false;
    error_code error_;
    std::string failed_path_;
    time_point again_at_ = never;
    lifetime alive_;
};

}  // namespace lockstep
