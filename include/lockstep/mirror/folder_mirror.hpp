// Keeps the disk and the committed tree in step. It connects the parts that do this: folder_reader finds users'
// edits, edit_tracker says what each difference means, folder_writer writes what is committed, and disk_turns
// decides which of them works on the disk next. It knows no Raft.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/mirror/context.hpp>
#include <lockstep/mirror/disk_turns.hpp>
#include <lockstep/mirror/displaced/displaced_edits.hpp>
#include <lockstep/mirror/edits/doubtful_edits.hpp>
#include <lockstep/mirror/edits/temporary_names.hpp>
#include <lockstep/mirror/large/large_file_builder.hpp>
#include <lockstep/mirror/large/large_file_reader.hpp>
#include <lockstep/mirror/local/status.hpp>
#include <lockstep/mirror/path_judge.hpp>
#include <lockstep/mirror/recovery/recovery_job.hpp>
#include <lockstep/mirror/scan/folder_reader.hpp>
#include <lockstep/mirror/scan/ignore_keeper.hpp>
#include <lockstep/mirror/write/folder_writer.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop of `rt`. Call stale() or installed() after each change of the tree `committed`.
/// Lifetime: `options` and `committed` must outlive the mirror.
template <runtime Runtime, file_system FileSystem, class Watcher, class Journal, class Exchange>
class folder_mirror {
    using context_type = mirror_context<Runtime, FileSystem, Watcher, Journal, Exchange>;

public:
    folder_mirror(Runtime& rt, FileSystem& fs, Watcher& watch, std::shared_ptr<Journal> journal, Exchange& exchange,
                  sync::root_location root, const mirror_options& options, const folder::tree& committed,
                  folder_mirror_callbacks callbacks)
        : context_{
              rt, fs, watch, std::move(journal), exchange, std::move(root), options, committed, std::move(callbacks)} {}
    folder_mirror(const folder_mirror&) = delete;
    folder_mirror& operator=(const folder_mirror&) = delete;

    /// Starts to replicate. Scans the whole directory before writing anything. `proposals` is the file in which
    /// proposal_log stores this node's proposals; it may be null. `ignore_rules` is what an earlier run has stored.
    void start(session_id session, sync::recovered_disk recovered, std::shared_ptr<Journal> proposals = {},
               std::string ignore_rules = {}) {
        // The journal gets the root's inode after the first complete scan. Without it, the journal may lack files too.
        if (recovered.state.synced.root().disk.inode == 0) reader_.start_without_records();
        tracker_.start(session, std::move(recovered.state.synced));
        ignore_.start(std::move(ignore_rules), [this] { turns_.turn_soon(); });
        for (auto& item : recovered.displaced) displaced_.add(std::move(item), /*generation=*/0, /*asked=*/true);
        committed_.for_each([&](const folder::entry& e) {
            if (needs_only_scan(e)) {
                awaits_first_scan_ = true;
                return names_.changed(e.id, &e, session.node, context_.now());
            }
            changed(e.id, log_index{1});
            writer_.publications().add_unordered(e.id, log_index{1});
        });
        tracker_.local().for_each([&](const sync::local_record& r) {
            if (!committed_.find(r.id)) writer_.add(r.id, log_index{1});
        });
        for (entry_id id : recovered.unsynced) writer_.confirm(id, log_index{1});
        context_.proposals.start(std::move(proposals), std::move(recovered.unsynced));
        reader_.hold_removals(recovered.emptied);
        builder_.begin_drafts();
        turns_.start();
        reader_.scan_everything();
        turns_.turn();
    }

    /// Queues scans of the paths that the watcher reported.
    void hinted(const std::vector<hint>& hints) {
        reader_.hinted(hints);
        turns_.turn();
    }

    /// Call when folder_mirror_callbacks::is_in_touch has become true.
    void in_touch() { turns_.turn_soon(); }
    bool has_ignore_rules() const noexcept { return ignore_.has_rules(); }

    /// Call with entries that vanished together with the root's marker, before the marker is made again.
    void hold_removals(const std::vector<entry_id>& entries) { reader_.hold_removals(entries); }
    /// Call when the root's marker was made again.
    void root_repaired() {
        if (root_missing()) turns_.pause(turns_.paused_for(), {});
    }

    /// Call when the log entry at `index` has changed these files or directories in the committed tree.
    void stale(const std::vector<entry_id>& entries, log_index index) {
        context_.committed_index = index;
        for (entry_id id : entries) {
            changed(id, index);
            writer_.publications().add(id, index);
            reader_.scan_skipped(id);
        }
        turns_.turn_soon();
    }
    /// Call with the target of each symbolic link that is committed.
    void linked(std::string_view target) { context_.link_targets.remember(target); }

    /// Call when a command that this session proposed was committed and applied.
    void decided(log_index index, const folder::command& command, const folder::outcome& outcome) {
        context_.committed_index = index;
        if (command.what == folder::operation::move && outcome.kind == folder::outcome_kind::refused)
            context_.reports.refused_move(command, committed_);
        tracker_.decided(index, command, outcome, committed_);
        names_.changed_by_this_node(outcome.entry, context_.now());
        collect();
        large_reader_.resume();
        turns_.turn();
    }

    /// Call when a snapshot at log index `index` has replaced the committed tree. `entries` are the changed files and
    /// directories. The snapshot includes this session's commands up to sequence number `decided_last`.
    void installed(const std::vector<entry_id>& entries, log_index index, std::uint64_t decided_last) {
        // Each change may date from the first log entry that the snapshot skips. Barriers from there on must wait.
        context_.committed_index = std::min(context_.committed_index + 1, index);
        tracker_.decided_in_snapshot(index, decided_last, committed_);
        for (entry_id id : entries) {
            changed(id, context_.committed_index);
            writer_.publications().add_unordered(id, context_.committed_index);
            reader_.scan_skipped(id);
        }
        collect();
        context_.committed_index = index;
        large_reader_.resume();
        turns_.turn();
    }

    /// Appends the manifests and chunks of uncommitted edits, so that garbage collection does not delete them.
    void add_roots(std::vector<content_hash>& manifests, std::vector<content_hash>& chunks) const {
        for (const auto& [sequence, proposal] : tracker_.proposals())
            if (proposal.manifest != content_hash{}) manifests.push_back(proposal.manifest);
        large_reader_.add_roots(chunks);
    }

    /// Call when damaged chunks were found on this disk. Any uncommitted edit of a large file may be affected.
    void content_damaged() {
        large_reader_.damaged();
        doubtful_.add_all();
        turns_.arm();
    }

    /// Calls `done` once all edits made on this disk before the call are committed and applied. After `*until`, `done`
    /// is never called. `*until` may move to an earlier time; null means no deadline.
    void flush(unique_function<void()> done, std::shared_ptr<const time_point> until = {}) {
        context_.watcher.flush(
            alive_.guard([this, until = std::move(until), done = std::move(done)](error_code) mutable {
                const bool small = tracker_.local().size() <= context_.options.barrier_files_max;
                if (!small || context_.watcher.counters().polling)
                    return begin_flush(std::move(done), std::move(until));
                reader_.find_unseen_changes([this, until = std::move(until), done = std::move(done)]() mutable {
                    begin_flush(std::move(done), std::move(until));
                });
            }));
    }

    /// Whether saves of some file wait, because it is saved all the time. flush() sends them.
    bool paces_saves() const { return reader_.paces_saves(); }
    /// Call while a barrier waits for this disk. An edit whose file was replaced before its fsync keeps the disk behind
    /// until the next save is decided, so that save must not wait.
    void disk_awaited() {
        if (reader_.release_saves([this](entry_id id) { return context_.unconfirmed.was_missed(id); }))
            turns_.turn_soon();
    }

    /// The first committed log index whose changes are not all on this disk yet, if any.
    std::optional<log_index> first_behind() const { return awaits_first_scan_ ? log_index{1} : writer_.first_behind(); }
    /// Like first_behind(), but passes over the entries that wait for a person, and adds those to `passed`.
    std::optional<log_index> first_awaited(std::set<entry_id>& passed) const {
        return awaits_first_scan_ ? log_index{1} : writer_.first_awaited(passed);
    }
    /// Calls f(const displaced_item&) for each replaced file that stays because a program may have it open.
    template <class F>
    void for_each_kept(F f) const {
        displaced_.kept().for_each(f);
    }
    /// The paths of edits up to `index` that this node cannot write until a user acts. Empty if there are none.
    std::string unwritable_at(log_index index) const { return writer_.unwritable_at(index); }
    /// Like unwritable_at(), but empty while other edits up to `index` are still being written.
    std::string finally_unwritable_at(log_index index) const { return writer_.finally_unwritable_at(index); }
    /// Retries the unwritable paths at once.
    void retry_writes() {
        reader_.scan_for_barrier();
        writer_.retry_now();
        turns_.turn_soon();
    }

    /// Edits on this disk that flush() does not wait for, because a user must act first.
    left_out edits_left_out() const { return reader_.edits_left_out(); }

    void fill(mirror_status& status) const {
        status.proposals = tracker_.proposals().size();
        displaced_.fill(status);
        large_reader_.fill(status);
        builder_.fill(status);
        writer_.fill(status);
        reader_.fill(status);
    }

    /// Calls `done` with how `path` stands on this node.
    void standing_of(const std::string& path, unique_function<void(path_standing)> done) {
        offload(
            context_.rt, lane::scan,
            [&fs = context_.fs, root = context_.root, path, ignore = ignore_.view()] {
                return sync::look_at_path(fs, root, path, ignore);
            },
            alive_.guard([this, path, done = std::move(done)](const sync::path_on_disk& disk) {
                done(sync::path_judge(committed_, tracker_, writer_.obstacles(), path, disk).standing());
            }));
    }

    /// Applies the operator's choice to files at or below `path` that are missing without evidence of a removal:
    /// removes them from the cluster, or writes them to this disk again. Returns the number of paths affected.
    /// Restoring a left-over directory gives it back to the cluster.
    std::size_t decide_removals(const std::string& path, removal_choice choice) {
        if (!turns_.is_running()) return 0;
        const auto id = tracker_.local().resolve(path);
        if (choice == removal_choice::restore && id && writer_.obstacles().is_left_over(*id) &&
            !tracker_.is_busy(*id)) {
            tracker_.propose_again(*id, context_.generation);
            return collect() ? 1 : 0;
        }
        const std::size_t decided = choice == removal_choice::accept
                                        ? tracker_.accept_removals(path, context_.generation)
                                        : tracker_.restore_removals(path);
        collect();
        writer_.plan_deferred();
        turns_.turn();
        return decided;
    }

    const sync::edit_tracker& tracker() const noexcept { return tracker_; }
    bool root_missing() const noexcept {
        return turns_.paused_for() && turns_.paused_for() != errc::too_many_open_files;
    }
    /// Why no committed changes can be written to this disk. Empty if they can.
    error_code disk_trouble() const noexcept {
        return turns_.paused_for() == errc::too_many_open_files ? turns_.paused_for() : writer_.disk_trouble();
    }
    /// Whether no work is pending. Scans scheduled for later, such as the second scan of a new file, do not count.
    bool idle() const {
        return turns_.is_started() && !turns_.is_busy() && context_.scans.idle() && writer_.idle() &&
               displaced_.idle() && tracker_.proposals().empty() && tracker_.delayed().empty() && names_.empty() &&
               large_reader_.idle() && builder_.idle() && ignore_.rules().next_due() == never;
    }
    void stop() { turns_.stop(); }

    /// Describes the pending work, for debugging a disk that does not catch up.
    std::string explain() const {
        std::string text = turns_.is_busy() ? "busy" : "idle";
        text += ", queued scans " + std::to_string(context_.scans.size()) + ", displaced files " +
                std::to_string(displaced_.size());
        return text + writer_.explain();
    }
    /// Asserts the invariants of the edit tracker, its local tree and the backlog. For the simulator: it visits every
    /// local record.
    void check_invariants() const {
        tracker_.check_invariants();
        writer_.check_invariants();
    }

private:
    /// Whether the entry is a small file that the disk held when the last run ended. The first scan checks that.
    bool needs_only_scan(const folder::entry& e) const {
        if (e.type != folder::entry_type::file || !e.manifest.empty()) return false;
        const sync::known_record here = tracker_.local().find(e.id);
        return here && !here->parked && here->held == sync::hold::none && sync::holds(*here, e);
    }

    /// Starts the scans that a flush waits for. Call once the watcher has reported all earlier changes.
    void begin_flush(unique_function<void()> done, std::shared_ptr<const time_point> until) {
        reader_.scan_for_barrier();
        displaced_.barrier_begins(context_.generation);
        auto flushed = [this, then = std::move(done)] {
            ignore_.removals().end_decided();
            then();
        };
        context_.flushes.add(context_.generation++, std::move(flushed), std::move(until));
        turns_.turn();
    }

    // --- turns ------------------------------------------------------------------------------------------------------

    disk_turns_callbacks callbacks_for_turns() {
        disk_turns_callbacks callbacks;
        callbacks.prepare = [this] {
            if (doubtful_.next_due() <= context_.now()) {
                if (auto why = doubtful_.failure()) {
                    turns_.stop();
                    context_.node.fatal(std::move(*why));
                    return false;
                }
            }
            reader_.prepare();
            const bool moves = !tracker_.delayed().empty() || names_.next_due() <= context_.now();
            if (moves && context_.room_for_proposals() != 0) propose_moves();
            finish_flushes();
            return true;
        };
        callbacks.begin = [this](disk_work kind) {
            switch (kind) {
                case disk_work::scan: return ignore_.may_scan() && begin_scan();
                case disk_work::write: return begin_batch();
                case disk_work::displaced: return context_.room_for_proposals() != 0 && begin_check();
            }
            return false;
        };
        callbacks.all_done = [this] {
            if (context_.scanned_once) {
                if (large_reader_.idle() && builder_.idle()) reader_.all_files_read();
                // Listings wait for the end of all edits. Record them here, since the next scan can be far off.
                if (!turns_.paused_for()) reader_.write_records();
            } else if (!turns_.paused_for() && context_.scans.idle()) {
                context_.scanned_once = true;
                if (std::exchange(awaits_first_scan_, false)) context_.node.progress();
                return true;
            }
            if (context_.scans.idle() && !turns_.paused_for()) ignore_.scans_ended();
            finish_flushes();
            return false;
        };
        callbacks.next_due = [this] {
            // At the limit of pending proposals, set no timer for work that proposes more. decided() resumes that work.
            const time_point proposal_due =
                context_.room_for_proposals() != 0 ? std::min(displaced_.next_due(), names_.next_due()) : never;
            return std::min({reader_.next_due(), proposal_due, writer_.next_due(), doubtful_.next_due(),
                             tracker_.delayed().next_due(context_.now())});
        };
        callbacks.wake = [this](time_point now) { writer_.wake(now); };
        callbacks.resume = [this] { reader_.scan_everything(); };
        return callbacks;
    }

    void end_turn() {
        turns_.ended();
        turns_.turn();
    }

    void root_trouble(error_code why) {
        turns_.ended();
        if (why == errc::halted) return;
        if (why == errc::too_many_open_files) reader_.open_fewer();
        context_.reports.root_trouble(why);
        turns_.pause(why, context_.options.retry_after);
        context_.node.progress();
    }

    /// Carries out the proposals, scans and writes that the edit tracker has queued. Call after each change of the
    /// tracker's state. Returns whether an edit was proposed.
    bool collect() {
        auto commands = tracker_.take_commands();
        const bool proposed = !commands.empty();
        for (const folder::command& command : commands) writer_.proposed(tracker_.proposals().at(command.sequence));
        for (const folder::command& command : commands) ignore_.proposed(command);
        if (proposed)
            context_.proposals.propose(std::move(commands), tracker_.local(),
                                       [this](const folder::command& command) { context_.node.submit(command); });
        context_.collect_scans();
        writer_.collect_writes();
        for (const auto& edit : tracker_.take_released()) displaced_.release(edit);
        for (const auto& staged : tracker_.take_refused()) displaced_.refuse(staged);
        return proposed;
    }

    /// Proposes delayed renames. Call only between scans: it looks for edits in the scan queue, not in a running scan.
    void propose_moves() {
        for (entry_id id : names_.take_due(context_.now())) tracker_.restore_name(id, committed_, context_.generation);
        const auto wait_max = [this](const std::string& path) { return reader_.wait_for_changes_in(path); };
        if (!turns_.paused_for()) tracker_.propose_moves(context_.now(), wait_max);
        collect();
    }

    void changed(entry_id id, log_index index) {
        tracker_.set_holds_ignored(id, false);
        if (const folder::entry* const e = committed_.find(id)) ignore_.changed(*e);
        writer_.add(id, index);
        names_.changed(id, committed_.find(id), tracker_.session().node, context_.now());
    }

    void finish_flushes() {
        context_.flushes.finish(context_.now(), tracker_, context_.scans.oldest_generation(), [this] {
            std::optional<std::uint64_t> oldest = tracker_.oldest_generation();
            const auto take = [&](std::optional<std::uint64_t> g) {
                if (g) oldest = std::min(oldest.value_or(*g), *g);
            };
            if (!context_.scanned_once) take(0);
            take(displaced_.oldest_generation());
            take(large_reader_.oldest_generation());
            take(ignore_.rules().oldest_generation());
            return oldest;
        });
    }

    // --- reading ----------------------------------------------------------------------------------------------------

    bool begin_scan() {
        if (!reader_.scan([this](scan_done scan) { scanned(scan); })) return false;
        turns_.begun();
        return true;
    }

    void scanned(scan_done scan) {
        if (scan.root_error) return root_trouble(scan.root_error);
        collect_findings(scan.learned);
        reader_.write_records();
        end_turn();
        context_.node.progress();
    }

    /// Retries postponed writes only after a proposal or a new stat result. Otherwise they would fail again.
    void collect_findings(bool learned) {
        const bool proposed = collect();
        if (proposed || learned) writer_.plan_deferred();
    }

    // --- writing ----------------------------------------------------------------------------------------------------

    bool begin_batch() {
        ignore_.store();
        auto batch = writer_.plan_batch();
        if (batch.empty()) return false;
        turns_.begun();
        writer_.write(std::move(batch), [this](batch_done done) { written(done); });
        return true;
    }

    void written(batch_done batch) {
        if (batch.root_error) return root_trouble(batch.root_error);
        if (batch.was_empty) return end_turn();
        collect();
        end_turn();
        context_.node.progress();
    }

    // --- displaced edits --------------------------------------------------------------------------------------------

    bool begin_check() {
        if (!displaced_.check([this](const check_done& check) { checked(check); })) return false;
        turns_.begun();
        return true;
    }

    void checked(const check_done& check) {
        if (check.root_error) return root_trouble(check.root_error);
        if (check.found_edit) collect();
        if (check.returned) {
            writer_.confirm(*check.returned, context_.committed_index);  // fsyncs the file, then writes its record
            writer_.plan_deferred();
        }
        end_turn();
        context_.node.progress();
    }

    // --- large files ------------------------------------------------------------------------------------------------

    void large_file_read(large_read read) {
        if (!read.staged.empty()) {
            if (!displaced_.was_read(std::move(read.found), read.staged)) return;
            collect();
        } else if (tracker_.local().find_path(read.found.path) == read.before) {
            collect_findings(reader_.found_large(std::move(read.found), read.generation));
        } else {
            // The local record has changed during the read, so the path may belong to another file by now.
            context_.scans.add({.path = read.found.path}, read.generation);
            return turns_.turn();
        }
        turns_.turn();
        context_.node.progress();
    }

    void large_file_built(entry_id entry, error_code error) {
        writer_.built(entry, error);
        turns_.turn();
    }

    context_type context_;
    const folder::tree& committed_ = context_.committed;
    sync::edit_tracker& tracker_ = context_.tracker;

    ignore_keeper ignore_{committed_, tracker_, context_.node};
    temporary_names names_;
    doubtful_edits<Runtime, Exchange> doubtful_{context_.rt, context_.exchange, tracker_};
    large_file_reader<context_type> large_reader_{context_, [this](large_read r) { large_file_read(std::move(r)); }};
    displaced_edits<context_type> displaced_{context_, large_reader_};
    folder_reader<context_type> reader_{context_, large_reader_, ignore_};
    folder_writer<context_type> writer_{context_, large_reader_, builder_, displaced_};
    large_file_builder<context_type> builder_{context_, [this](entry_id id, error_code e) { large_file_built(id, e); }};

    bool awaits_first_scan_ = false;  ///< some committed files are not in the backlog, and are not checked yet
    disk_turns<Runtime> turns_{context_.rt, callbacks_for_turns()};
    lifetime alive_;
};

}  // namespace lockstep
