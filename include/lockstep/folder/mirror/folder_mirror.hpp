// Keeps the disk and the committed tree in step. It knows no Raft. folder_reader finds users' edits, edit_tracker says
// what each difference means, folder_writer writes what is committed, and displaced_edits checks replaced files.
// turn() starts one piece of disk work at a time, because the local tree must not change during a scan.
//
// A user's edit:        hinted(), turn(), begin_scan(), scanned(), collect(); after the commit, decided().
// The same on a reader: hinted(), turn(), begin_scan(), scanned(), plan_set_back(), begin_batch(), begin_check().
// A committed change:   stale(), turn(), begin_batch(), written().
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/folder/mirror/context.hpp>
#include <lockstep/folder/mirror/displaced/displaced_edits.hpp>
#include <lockstep/folder/mirror/edits/doubtful_edits.hpp>
#include <lockstep/folder/mirror/edits/temporary_names.hpp>
#include <lockstep/folder/mirror/edits/untrack_queue.hpp>
#include <lockstep/folder/mirror/large/large_file_builder.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/path_judge.hpp>
#include <lockstep/folder/mirror/recovery/recovery_job.hpp>
#include <lockstep/folder/mirror/scan/folder_reader.hpp>
#include <lockstep/folder/mirror/scan/ignore_keeper.hpp>
#include <lockstep/folder/mirror/scan/rights_keeper.hpp>
#include <lockstep/folder/mirror/taking.hpp>
#include <lockstep/folder/mirror/write/awaited_accounts.hpp>
#include <lockstep/folder/mirror/write/folder_writer.hpp>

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
    ~folder_mirror() { context_.rt.cancel(timer_); }

    /// Starts to replicate. Scans the whole directory before writing anything. `ignore_rules` is what an earlier run has
    /// stored.
    void start(session_id session, sync::recovered_disk recovered, std::string ignore_rules = {}) {
        // The journal gets the root's inode after the first complete scan. Without it, the journal may lack files too.
        if (recovered.state.synced.root().disk.inode == 0) reader_.start_without_records();
        if (recovered.state.is_disk_current) context_.current_until = sync::scan_queue::background;
        sync::detail::torn_files torn(recovered.state);
        tracker_.start(session, std::move(recovered.state.synced), std::move(torn));
        ignore_.start(std::move(ignore_rules), [this] { turn_soon(); });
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
        reader_.hold_removals(recovered.emptied);
        context_.sweeper.start(recovered.undeleted, std::move(recovered.uncleared));
        if (recovered.has_retired) context_.staged(context_.root.thin_bytes_min);
        started_ = true;
        rights_.follow();
        reader_.scan_everything();
        turn();
    }

    /// Queues scans of the paths that the watcher reported.
    void hinted(const std::vector<hint>& hints) {
        for (const hint& h : hints) flusher_.hinted(h);
        reader_.hinted(hints);
        turn();
    }

    /// Call when folder_mirror_callbacks::is_in_touch has become true.
    void in_touch() { turn_soon(); }
    /// Call when the limit on the bytes of proposals is no longer 0.
    void may_propose() {
        large_reader_.resume();
        turn_soon();
    }
    /// Call after a purge. The journal may hold former attributes.
    void purged() {
        if (tracker_.local().has_had_metadata()) writer_.records().compactor().compact_now();
    }
    /// See folder_mirror_callbacks::rights.
    void follow_rights() {
        if (!busy_ && is_running() && rights_.follow()) turn();
    }
    /// Whether a scan could send a file that a missed rule ignores. A reader sends nothing.
    bool has_ignore_rules() const noexcept { return ignore_.has_rules() && !context_.options.is_reader; }
    ignore_keeper& ignore() noexcept { return ignore_; }
    /// Those of the file on this disk. Null if it has none.
    sync::shared_rules ignore_rules() const { return ignore_.rules().view().file.rules; }
    bool is_first_scan() const noexcept { return !context_.scanned_once; }
    bool is_taking() const noexcept { return context_.options.is_taking; }
    std::string obstacle_to_taking() const { return taking_.obstacle(); }
    /// Call with entries that vanished together with the root's marker, before the marker is made again.
    void hold_removals(const std::vector<entry_id>& entries) { reader_.hold_removals(entries); }
    /// Call when the root's marker was made again.
    void root_repaired() {
        if (root_missing()) pause(paused_for_, {});
    }
    /// Call when the log entry at `index` has changed these files or directories in the committed tree.
    void stale(const std::vector<entry_id>& entries, log_index index, node_id author = no_node) {
        context_.committed_index = index;
        for (entry_id id : entries) {
            changed(id, index, author);
            writer_.publications().add(id, index);
            reader_.scan_skipped(id);
        }
        turn_soon();
    }
    /// Call with the target of each symbolic link that is committed.
    void linked(std::string_view target) { context_.link_targets.remember(target); }

    /// Call when a command that this session proposed was committed and applied.
    void decided(log_index index, const folder::command& command, const folder::outcome& outcome) {
        context_.committed_index = index;
        if (command.what == folder::operation::move && outcome.kind == folder::outcome_kind::refused)
            context_.reports.refused_move(command, committed_);
        if (sync::detail::yields_to_cluster(command)) whole_at_ = index;
        const bool is_untracked = tracker_.is_untracking(command.entry) && !committed_.find(command.entry);
        if (is_untracked && command.type == folder::entry_type::directory) context_.watcher.remove(command.path);
        tracker_.decided(index, command, outcome, committed_);
        names_.changed_by_this_node(outcome.entry, context_.now());
        collect();
        large_reader_.resume();
        turn();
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
        turn();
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
        set_timer();
    }

    bool may_be_unread(const std::string& path) const { return !context_.scanned_once || large_reader_.is_read(path); }

    // For spares::directory.
    std::vector<sync::retired_file> large_displaced() const { return displaced_.large_files(); }
    large_file_builder<context_type>& builder() noexcept { return builder_; }
    const auto& sweeper() const noexcept { return context_.sweeper; }
    /// Call for a file that differs from its record, although its timestamps do not. The mirror reads it again. It keeps
    /// damaged bytes in a conflict copy, or aside on a reader, and writes the committed version.
    /// Returns false if it takes the bytes for an edit instead, as on tmpfs.
    bool distrust(const sync::local_record& record) {
        distrusted_.push_back(record.id);
        turn_soon();
        const auto path = tracker_.local().path_of(record.id);
        return context_.options.is_reader || !path || !reader_.expects_unstamped_write(*path);
    }

    /// Call for a file that has the hash of its record.
    void verified(const sync::local_record& record) {
        verified_.push_back(record);
        turn_soon();
    }
    /// Whether scans have compared all of the disk with its records.
    bool has_seen_all() const { return has_seen_disk() && is_scanned() && large_reader_.idle(); }
    /// Whether the first scan has ended, and the directory is still there.
    bool has_seen_disk() const { return context_.scanned_once && !paused_for_; }

    /// Calls `done` once all edits made on this disk before the call are committed and applied. After `*until`, `done`
    /// is never called. `*until` may move to an earlier time; null means no deadline. With a path, edits outside it
    /// may be left behind: those of large files, of files that never stop changing, and those that caused no event.
    void flush(unique_function<void()> done, std::shared_ptr<const time_point> until = {},
               const covered_edits& edits = {}) {
        if (is_taking()) taking_.postpone(std::move(done), std::move(until));
        else flusher_.flush(std::move(done), std::move(until), edits);
    }

    /// Whether saves of some file wait, because it is saved all the time. flush() sends them.
    bool paces_saves() const { return reader_.paces_saves(); }

    /// For a barrier whose changes are on this disk. Returns whether their records are durable too, or else has them
    /// synced.
    bool secure_records(log_index index) {
        if (writer_.records().are_durable_up_to(index)) return true;
        writer_.records().sync();
        return false;
    }

    /// The first committed log index whose changes are not all on this disk yet, if any.
    std::optional<log_index> first_behind() const {
        return awaits_first_scan_ || is_taking() ? log_index{1} : displaced_.first_behind(obstacles().first_behind());
    }
    /// Whether this disk has the `edits` up to `index` at, above and below `path`. Precondition: `index` is applied.
    bool has_written(log_index index, const std::string& path, const sync::awaited_edits& edits = {}) const {
        const auto aside = displaced_.first_behind(std::nullopt);
        if (awaits_first_scan_ || is_taking() || (aside && *aside <= index)) return false;
        return !obstacles().lacks(index, path, edits);
    }
    /// Like first_behind(), but passes over the entries that wait for a person, and adds those to `passed`.
    std::optional<log_index> first_awaited(std::set<entry_id>& passed) const {
        return awaits_first_scan_ ? log_index{1} : writer_.first_awaited(passed);
    }
    /// The log index with which the cluster's versions replace all torn files. Nothing while the node is still reading
    /// or proposing a file that may be torn. Linear in the number of edits under way.
    std::optional<log_index> whole_at() const {
        const auto yields = [](const auto& edit) { return sync::detail::yields_to_cluster(edit.second.command); };
        if (large_reader_.may_read_torn_file() || std::ranges::any_of(tracker_.proposals(), yields))
            return std::nullopt;
        return whole_at_;
    }
    /// Calls f(const displaced_item&) for each replaced file that stays because a program may have it open.
    template <class F>
    void for_each_kept(F f) const {
        displaced_.for_each(f);
    }
    /// The former path of the replaced file with the name `staged` in staging. Empty if there is none.
    std::string displaced_path(const std::string& staged) const { return displaced_.path_of(staged); }
    /// The paths of edits up to `index` that this node cannot write until a user acts. Empty if there are none.
    /// Only edits at, above or below `path` count.
    std::string unwritable_at(log_index index, const std::string& path = {}) const {
        return obstacles().paths_at(index, path);
    }
    /// Like unwritable_at(), but empty while other edits up to `index` are still being written.
    std::string finally_unwritable_at(log_index index, const std::string& path = {}) const {
        return writer_.finally_unwritable_at(index, path);
    }
    /// Retries the unwritable paths at once.
    void retry_writes() {
        reader_.scan_for_barrier();
        writer_.retry_now();
        turn_soon();
    }

    /// Edits on this disk that flush() does not wait for, because a user must act first.
    left_out edits_left_out() const {
        left_out edits = reader_.edits_left_out();
        displaced_.add_unreadable(edits);
        return edits;
    }

    void fill(mirror_status& status) const {
        status.proposals = tracker_.proposals().size();
        displaced_.fill(status);
        large_reader_.fill(status);
        builder_.fill(status);
        writer_.fill(status);
        status.to_write += context_.set_back.size();
        reader_.fill(status);
        rights_.fill(status);
    }

    /// Calls `done` with how `path` stands on this node.
    void standing_of(const std::string& path, unique_function<void(path_standing)> done) {
        offload(
            context_.rt, lane::scan,
            [&fs = context_.fs, root = context_.root, path, ignore = ignore_.view()] {
                return sync::look_at_path(fs, root, path, ignore);
            },
            alive_.guard([this, path, done = std::move(done)](const sync::path_on_disk& disk) {
                const sync::path_judge judge(committed_, tracker_, writer_.obstacles(), path, disk);
                done(judge.standing(context_.options.is_reader));
            }));
    }

    /// Applies the operator's choice to files at or below `path` that are missing without evidence of a removal:
    /// removes them from the cluster, or writes them to this disk again. Returns the number of paths affected.
    /// Restoring a left-over directory gives it back to the cluster.
    std::size_t decide_removals(const std::string& path, removal_choice choice) {
        const bool may_propose = !context_.options.is_reader;
        if (!is_running() || (choice == removal_choice::accept && !may_propose)) return 0;
        const auto id = tracker_.local().resolve(path);
        if (may_propose && choice == removal_choice::restore && id && writer_.obstacles().is_left_over(*id) &&
            !tracker_.is_busy(*id)) {
            tracker_.propose_again(*id, context_.generation);
            return collect() ? 1 : 0;
        }
        const bool accepts = choice == removal_choice::accept;
        if (!accepts) taking_.begin_on_other_disks(path);
        const auto decided =
            accepts ? tracker_.accept_removals(path, context_.generation) : tracker_.restore_removals(path);
        collect();
        writer_.plan_deferred();
        turn();
        return decided;
    }

    /// See folder_node::untrack().
    result<> untrack(const std::string& path) {
        if (!is_running() || !has_seen_disk() || is_taking()) return make_error_code(errc::would_block);
        const auto top = committed_.resolve(path);
        if (!top) return make_error_code(errc::not_found);
        if (!untracks_.add(*top, context_.generation)) return make_error_code(errc::would_block);
        turn_soon();
        return {};
    }

    bool announce(const std::string& path, auto rights) { return tracker_.announce(path, std::move(rights)); }
    aside_files<context_type>& aside() noexcept { return displaced_.aside(); }
    const write_obstacles& obstacles() const noexcept { return writer_.obstacles(); }
    const sync::edit_tracker& tracker() const noexcept { return tracker_; }
    std::uint64_t take_sequence() noexcept { return tracker_.take_sequence(); }
    bool root_missing() const noexcept { return paused_for_ && paused_for_ != errc::too_many_open_files; }
    /// Why no committed changes can be written to this disk. Empty if they can.
    error_code disk_trouble() const noexcept {
        return paused_for_ == errc::too_many_open_files ? paused_for_ : writer_.disk_trouble();
    }
    /// Whether no work is pending. Scans scheduled for later, such as the second scan of a new file, do not count.
    bool idle() const {
        return started_ && !busy_ && context_.scans.idle() && reader_.absent().idle() && writer_.idle() &&
               displaced_.idle() && tracker_.idle() && names_.empty() && large_reader_.idle() && builder_.idle() &&
               ignore_.next_due() == never && context_.set_back.size() == 0 && untracks_.empty() && !is_taking();
    }
    void stop() { stopped_ = true; }

    /// Describes the pending work, for debugging a disk that does not catch up.
    std::string explain() const {
        std::string text = busy_ ? "busy" : "idle";
        text += ", queued scans " + std::to_string(context_.scans.size()) + ", displaced files " +
                std::to_string(displaced_.size());
        return text + obstacles().explain();
    }
    /// Asserts the invariants of its parts. For the simulator: it visits every
    /// local record.
    void check_invariants() const {
        tracker_.check_invariants();
        writer_.check_invariants();
        large_reader_.check_invariants();
    }

private:
    /// Whether the entry is a small file that the disk held when the last run ended. The first scan checks that.
    bool needs_only_scan(const folder::entry& e) const {
        if (e.type != folder::entry_type::file || !e.manifest.empty()) return false;
        const sync::known_record here = tracker_.local().find(e.id);
        return here && !here->parked && here->held == sync::hold::none && sync::holds(*here, e);
    }

    // --- turns ------------------------------------------------------------------------------------------------------

    enum class disk_work : std::uint8_t { scan, batch, check };
    static constexpr int kinds_of_work = 3;
    static constexpr int awaited_scans_max = 8;

    bool is_running() const noexcept { return started_ && !stopped_; }
    bool is_scanned() const { return !paused_for_ && context_.scans.idle() && reader_.absent().idle(); }

    /// Starts the next piece of disk work, unless one is running. Call when there may be work to do.
    void turn() {
        if (busy_ || !is_running()) return;
        if (doubtful_.next_due() <= context_.now()) {
            if (auto why = doubtful_.failure()) {
                stop();
                return context_.node.needs_new_session(std::move(*why));
            }
        }
        rights_.follow();
        if (accounts_.turn()) writer_.collect_writes();
        if (!distrusted_.empty() || !verified_.empty()) take_checks();
        reader_.prepare();
        plan_set_back();
        const bool moves = !tracker_.delayed().empty() || names_.next_due() <= context_.now();
        if (moves && context_.room_for_proposals() != 0) propose_moves();
        if (!untracks_.empty() && !paused_for_ && context_.room_for_proposals() != 0) untrack_some();
        finish_flushes();
        if (end_taking() || begin_awaited_scan()) return;
        awaited_scans_ = 0;
        // Try the kinds of work round-robin, so that constant edits cannot starve any of them.
        for (int tried = 0; tried < kinds_of_work; ++tried) {
            last_tried_ = static_cast<disk_work>((static_cast<int>(last_tried_) + 1) % kinds_of_work);
            if (begin(last_tried_)) return;
        }
        // An attempt above may have queued a scan without starting any work itself.
        if (!begin(disk_work::scan)) rest();
    }

    /// Each file that this node writes is scanned afterwards, and these scans pile up during another node's large copy.
    /// A flush has to wait for them, so they get several turns for each batch.
    bool begin_awaited_scan() {
        if (context_.flushes.empty() || is_taking() || awaited_scans_ == awaited_scans_max) return false;
        if (!begin(disk_work::scan)) return false;
        ++awaited_scans_;
        return true;
    }

    /// Calls turn() in the next round of the event loop. By then, all log entries that were committed together are
    /// applied, so two renames in a row are written in one batch.
    void turn_soon() {
        if (std::exchange(turn_posted_, true)) return;
        context_.rt.post(alive_.guard([this] {
            turn_posted_ = false;
            turn();
        }));
    }

    /// Returns false if no work of this kind can start.
    bool begin(disk_work kind) {
        if (paused_for_ || context_.rights.is_undecided) return false;
        if (kind == disk_work::scan) return begin_scan();
        return kind == disk_work::batch ? begin_batch() : begin_check();
    }

    /// Call when no disk work can start.
    void rest() {
        const bool all_scanned = is_scanned();
        if (all_scanned) context_.rights_log.sum_up();
        if (context_.scanned_once) {
            if (context_.current_until == sync::scan_queue::background && idle())
                context_.current_until = context_.generation++;
            if (large_reader_.idle() && builder_.idle()) reader_.all_files_read();
            // Listings wait for the end of all edits. Record them here, since the next scan can be far off.
            if (!paused_for_) reader_.write_records();
        } else if (all_scanned) {
            context_.scanned_once = true;
            if (std::exchange(awaits_first_scan_, false)) context_.node.progress();
            return turn();
        }
        if (all_scanned) ignore_.scans_ended();
        finish_flushes();
        if (!end_taking()) set_timer();
    }

    time_point next_due() const {
        // During a pause, ignore scheduled work. It cannot start, so its timer would fire again and again.
        if (paused_for_ || context_.rights.is_undecided) return resume_at_;
        // At the limit of pending proposals, set no timer for work that proposes more. decided() resumes that work.
        const time_point proposal_due =
            context_.room_for_proposals() != 0 ? std::min(displaced_.next_due(), names_.next_due()) : never;
        return std::min({reader_.next_due(), proposal_due, writer_.next_due(), doubtful_.next_due(),
                         tracker_.delayed().next_due(context_.now()), taking_.next_due()});
    }

    void set_timer() {
        const time_point at = next_due();
        context_.rt.cancel(std::exchange(timer_, 0));
        if (at == never) return;
        timer_ = context_.rt.schedule(at, alive_.guard([this] {
            timer_ = 0;
            const time_point now = context_.now();
            writer_.wake(now);
            if (resume_at_ <= now) {
                resume_at_ = never;
                paused_for_ = {};
                reader_.scan_everything();
            }
            turn();
        }));
    }

    void pause(error_code why, duration length) {
        paused_for_ = why;
        resume_at_ = context_.now() + length;
        set_timer();
    }

    void end_turn() {
        busy_ = false;
        turn();
    }

    /// Ends a turn that could not use the replicated directory, and pauses all disk work.
    void root_trouble(error_code why) {
        busy_ = false;
        if (why == errc::halted) return;
        if (why == errc::too_many_open_files) reader_.open_fewer();
        else context_.current_until = 0;
        context_.reports.root_trouble(why);
        pause(why, context_.options.retry_after);
        context_.node.progress();
    }

    // --- edits ------------------------------------------------------------------------------------------------------

    /// Carries out the proposals, scans and writes that the edit tracker has queued. Call after each change of the
    /// tracker's state. Returns whether an edit was proposed.
    bool collect() {
        auto commands = tracker_.take_commands();
        const bool proposed = !commands.empty();
        LOCKSTEP_ASSERT(!proposed || !context_.options.stays_reader);
        for (const folder::command& command : commands) writer_.proposed(tracker_.proposals().at(command.sequence));
        for (const folder::command& command : commands) ignore_.proposed(command);
        context_.reports.lost_edits(tracker_);
        context_.proposals.add(tracker_.take_notes(), std::move(commands), tracker_.take_syncs());
        context_.collect_scans();
        writer_.collect_writes();
        for (const auto& edit : tracker_.take_released()) displaced_.release(edit);
        for (const auto& staged : tracker_.take_refused()) displaced_.refuse(staged);
        return proposed;
    }

    /// Proposes delayed renames. Call only between scans: it looks for edits in the scan queue, not in a running scan.
    void propose_moves() {
        for (entry_id id : names_.take_due(context_.now()))
            if (!context_.options.is_reader) tracker_.restore_name(id, committed_, context_.generation);
        const auto unread_in = [this](const std::string& path) { return reader_.unread_in(path); };
        if (!paused_for_) tracker_.propose_moves(context_.now(), unread_in);
        collect();
    }

    /// Call only between batches of writes: a record that follows a proposal in the journal would void it.
    void untrack_some() {
        if (untracks_.advance(ignore_.rules().view().file.rules.get(), context_.room_for_proposals())) turn_soon();
        collect();
    }

    /// Passes a reader's local edits to the writer, once they are due. A barrier then waits for them with the disk.
    void plan_set_back() {
        if (context_.set_back.size() == 0) return;
        if (context_.set_back.next_due() > context_.now() && context_.scanned_once && context_.flushes.empty()) return;
        for (entry_id id : context_.set_back.take())
            writer_.add(id, context_.scanned_once ? context_.committed_index : log_index{1});
        writer_.plan_deferred();
        if (is_taking()) last_tried_ = disk_work::scan;  // a scan would find new edits before these are aside
    }

    /// Returns true if the job that ends the taking has started.
    bool end_taking() {
        if (paused_for_ || context_.rights.is_undecided || !taking_.advance([this] { end_turn(); })) return false;
        busy_ = true;
        return true;
    }

    void changed(entry_id id, log_index index, node_id author = no_node) {
        tracker_.set_holds_ignored(id, false);
        tracker_.gone_everywhere().forget(id);
        const folder::entry* const e = committed_.find(id);
        if (e) ignore_.changed(*e);
        if (e) reader_.note_bare_numbers(*e);
        writer_.add(id, index, author);
        names_.changed(id, e, tracker_.session().node, context_.now());
    }

    void finish_flushes() { flusher_.finish(large_reader_, untracks_, accounts_); }

    // --- reading ----------------------------------------------------------------------------------------------------

    void take_checks() {
        for (const sync::local_record& record : std::exchange(verified_, {})) tracker_.verified(record);
        for (entry_id id : std::exchange(distrusted_, {})) tracker_.distrust(id, context_.generation);
        context_.collect_scans();
        reader_.write_records();
    }

    bool begin_scan() {
        if (!ignore_.may_scan() || !reader_.scan([this](const scan_done& scan) { scanned(scan); })) return false;
        busy_ = true;
        return true;
    }

    void scanned(const scan_done& scan) {
        if (scan.root_error) return root_trouble(scan.root_error);
        taking_.begin(scan.older_volumes);
        collect_findings(scan.learned);
        for (const sync::scan_target& target : scan.targets) writer_.was_read(target.path);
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
        auto batch = writer_.plan_batch();
        if (batch.empty()) return false;
        ignore_.writing(batch);
        busy_ = true;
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
        if (context_.room_for_proposals() == 0) return false;
        if (!displaced_.check([this](check_done check) { checked(check); })) return false;
        busy_ = true;
        return true;
    }

    void checked(const check_done& check) {
        if (check.root_error) return root_trouble(check.root_error);
        if (check.found_edit) collect();
        if (check.returned) {
            writer_.confirm(*check.returned, context_.committed_index);
            writer_.plan_deferred();
        }
        end_turn();
        context_.node.progress();
    }

    // --- large files ------------------------------------------------------------------------------------------------

    void large_file_read(large_read read) {
        writer_.was_read(read.found.path);
        if (!read.staged.empty()) {
            if (!displaced_.was_read(std::move(read.found), read.staged)) return;
            collect();
        } else if (!read.is_overtaken && tracker_.local().find_path(read.found.path) == read.before) {
            collect_findings(reader_.found_large(std::move(read.found), read.generation));
        } else {
            // The local record has changed during the read, so the path may belong to another file by now.
            context_.scans.add({.path = read.found.path}, read.generation);
            return turn();
        }
        turn();
        context_.node.progress();
    }

    void large_file_built(const wanted_large_file& file, error_code error) {
        writer_.built(file, error);
        turn();
    }

    context_type context_;
    const folder::tree& committed_ = context_.committed;
    sync::edit_tracker& tracker_ = context_.tracker;

    ignore_keeper ignore_{committed_, tracker_, context_.node, context_.options.is_reader};
    temporary_names names_;
    sync::untrack_queue untracks_{committed_, tracker_};
    log_index whole_at_;
    detail::rights_keeper<context_type> rights_{context_};
    doubtful_edits<Runtime, Exchange> doubtful_{context_.rt, context_.exchange, tracker_, context_.node};
    large_file_reader<context_type> large_reader_{context_, [this](large_read r) { large_file_read(std::move(r)); }};
    displaced_edits<context_type> displaced_{context_, large_reader_};
    folder_reader<context_type> reader_{context_, large_reader_, ignore_, [this] { turn(); }};
    folder_writer<context_type> writer_{context_, large_reader_, builder_, displaced_};
    detail::awaited_accounts<context_type> accounts_{context_, [this] { turn_soon(); }};
    large_file_builder<context_type> builder_{context_,
                                              [this](const auto& file, error_code e) { large_file_built(file, e); }};
    detail::flush_starter<context_type> flusher_{context_, reader_, displaced_, ignore_, [this] { turn(); }};
    detail::taking<context_type> taking_{context_, flusher_, writer_, displaced_, large_reader_, ignore_};

    std::vector<entry_id> distrusted_;          ///< until the next turn
    std::vector<sync::local_record> verified_;  ///< likewise
    bool awaits_first_scan_ = false;  ///< some committed files are not in the backlog, and are not checked yet
    bool started_ = false;
    bool stopped_ = false;
    bool busy_ = false;  ///< a piece of disk work is running
    bool turn_posted_ = false;
    disk_work last_tried_ = disk_work::check;
    int awaited_scans_ = 0;  ///< in a row
    error_code paused_for_;  ///< why no disk work starts before `resume_at_`; empty if there is no pause
    time_point resume_at_ = never;
    timer_id timer_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
