// Scans the paths that may have changed, and passes each difference from the local tree (a "finding") to the edit
// tracker. The counterpart of folder_writer.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/mirror/barrier/barrier_scans.hpp>
#include <lockstep/mirror/barrier/edit_flushes.hpp>
#include <lockstep/mirror/barrier/left_out.hpp>
#include <lockstep/mirror/edits/edit_tracker.hpp>
#include <lockstep/mirror/edits/mirror_reports.hpp>
#include <lockstep/mirror/local/options.hpp>
#include <lockstep/mirror/local/status.hpp>
#include <lockstep/mirror/scan/ignore_keeper.hpp>
#include <lockstep/mirror/scan/incomplete_moves.hpp>
#include <lockstep/mirror/scan/later_findings.hpp>
#include <lockstep/mirror/scan/open_file_pace.hpp>
#include <lockstep/mirror/scan/paced_saves.hpp>
#include <lockstep/mirror/scan/scan_job.hpp>
#include <lockstep/mirror/scan/scan_queue.hpp>
#include <lockstep/mirror/scan/scan_records.hpp>
#include <lockstep/mirror/scan/stale_listings.hpp>
#include <lockstep/mirror/scan/unseen_changes.hpp>
#include <lockstep/mirror/scan/waiting_links.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct folder_reader_callbacks {
    unique_function<std::uint64_t()> generation;        ///< the barrier generation of new scans (edit_flushes.hpp)
    unique_function<std::size_t()> room_for_proposals;  ///< how many edits may be proposed now
    /// Carries out the new requests of the edit tracker. Returns whether an edit was proposed.
    unique_function<bool()> collect;
    unique_function<void()> plan_deferred;           ///< the local tree has changed: retry postponed writes
    unique_function<void()> turn;                    ///< new disk work may be due
    unique_function<void()> progress;                ///< something happened that a barrier may wait for
    unique_function<void()> begun;                   ///< a scan begins: nothing else may work on the disk
    unique_function<void()> ended;                   ///< the scan has ended
    unique_function<void(error_code)> root_trouble;  ///< called instead of ended() if the root is missing
};

/// Runs on the event loop of `rt`. `Large` is a large_files.
template <runtime Runtime, file_system FileSystem, class Watcher, class Journal, class Large>
class folder_reader {
    using directory = typename FileSystem::directory;

public:
    folder_reader(Runtime& rt, FileSystem& fs, Watcher& watch, sync::root_location root, const mirror_options& options,
                  const folder::tree& committed, sync::edit_tracker& tracker, Large& large, mirror_reports& reports,
                  scan_records<Runtime, Journal>& records, const edit_flushes& flushes, sync::link_targets& targets,
                  ignore_keeper& ignore, folder_reader_callbacks callbacks)
        : rt_(rt), fs_(fs), watcher_(watch), root_(std::move(root)), options_(options), committed_(committed),
          tracker_(tracker), large_(large), reports_(reports), records_(records), flushes_(flushes), ignore_(ignore),
          callbacks_(std::move(callbacks)), open_files_(options.open_file_rate), links_(targets, tracker.local()) {}
    folder_reader(const folder_reader&) = delete;
    folder_reader& operator=(const folder_reader&) = delete;

    // --- what to scan -----------------------------------------------------------------------------------------------

    void request_scan(sync::scan_target target, std::uint64_t generation) { queue_.add(std::move(target), generation); }
    void scan_after(duration wait, sync::scan_target target, std::uint64_t generation) {
        time_point when = rt_.now() + wait;
        // Each written file is read again once its timestamps can be trusted. A scan costs more than a small file, so
        // these reads wait for a common time.
        if (wait >= options_.racy && wait < options_.racy + rereads_every && !target.grace_over)
            when += rereads_every - when.time_since_epoch() % rereads_every;
        queue_.add_at(when, std::move(target), generation);
    }

    /// Call before a batch of writes, with the paths to which it renames files.
    void expect_renames(std::set<std::string> paths) { own_renames_ = std::move(paths); }

    /// Queues scans of the paths that the watcher reported.
    void hinted(const std::vector<hint>& hints) {
        for (const auto& h : hints) {
            if (h.what != hint::kind::everything)
                list_later(h.what == hint::kind::directory ? h.path : sync::split_path(h.path).parent);
            if (h.what == hint::kind::everything) {
                ++rescans_;
                request_scan(sync::whole_directory(), callbacks_.generation());
            } else if (h.what == hint::kind::directory) {
                if (!h.path.empty()) request_scan({.path = h.path}, callbacks_.generation());
                request_scan({.path = h.path, .inside = true}, callbacks_.generation());
            } else {
                sync::scan_target target{
                    .path = h.path, .removal_seen = h.removed, .moved_here = h.moved_here, .by_other_name = h.by_file};
                if (h.open_for_write) target.written = sync::open_file::between_writes;
                if (h.open_for_write)
                    scan_after(options_.open_file_interval, std::move(target), callbacks_.generation());
                else if (is_own_rename(h)) scan_after(options_.racy, std::move(target), callbacks_.generation());
                else queue_.add_changed(std::move(target), callbacks_.generation());
            }
        }
    }

    /// Requests a full scan. Also watches the root again, since its inode may have changed.
    void scan_everything() {
        if (auto opened = sync::open_root(fs_, root_)) watcher_.add("", opened->root);
        request_scan(sync::whole_directory(), callbacks_.generation());
    }

    /// Call when entry `id` of the committed tree has changed. If scans have skipped its path, scans the path again:
    /// some names are replicated only if the cluster already has them (mirror/scan/unreplicated_names.hpp).
    void scan_skipped(entry_id id) {
        if (tracker_.skipped().empty()) return;
        const auto path = committed_.path_of(id);
        if (!path || !tracker_.skipped().contains(*path) || tracker_.local().resolve(*path)) return;
        const sync::scan_target there{.path = *path};
        tracker_.forget_skipped(there);
        request_scan(there, callbacks_.generation());
    }

    /// Checks the stat results of known files for changes that caused no event, queues scans for them, and calls
    /// `done`. Calls that arrive during such a pass share the next pass.
    void find_unseen_changes(unique_function<void()> done) {
        unseen_.push_back(std::move(done));
        if (!finds_unseen_) begin_unseen_pass();
    }

    /// Call with entries that vanished together with the root's marker. Their removals are held, whatever the
    /// timestamps of their directories say.
    void hold_removals(const std::vector<entry_id>& entries) { emptied_.insert(entries.begin(), entries.end()); }

    /// Requests the scans that each barrier needs. Call after the watcher has delivered its pending hints.
    void scan_for_barrier() {
        // Always check the root. If it was unmounted without an event, the barrier would otherwise see no changes and
        // pass.
        request_scan({}, callbacks_.generation());
        for (auto& target : barrier_scans_.targets()) request_scan(std::move(target), callbacks_.generation());
        for (const auto& [entry, held] : tracker_.held()) request_scan({.path = held.path}, callbacks_.generation());
    }

    /// Whether a file in the directory at `path` is being read, or will be scanned because of a change.
    bool has_changes_in(const std::string& path) const {
        return queue_.has_changes_in(path) || tracker_.waits_to_scan_in(path) || large_.any_read_in(path) ||
               saves_.any_waits_in(path);
    }

    /// The move of a directory is proposed after the edits inside it. Returns how long in total the move to `path` may
    /// wait for these edits to be read; zero if none are pending.
    duration wait_for_changes_in(const std::string& path) const {
        if (large_.any_read_in(path)) return waiting_links::large_wait_max;
        return has_changes_in(path) ? waiting_links::wait_max : duration{};
    }

    /// Whether saves of some file wait for their turn (save_pace.hpp).
    bool paces_saves() const { return saves_.is_pacing(rt_.now()); }
    /// Scans the files whose saves wait, if `is_needed(entry)` is true. Returns whether there were any.
    template <class F>
    bool release_saves(F is_needed) {
        const auto paths = saves_.release([&](const std::string& path, const file_status&, const content_hash&) {
            const auto id = tracker_.local().resolve(path);
            return id && is_needed(*id);
        });
        for (const std::string& path : paths) request_scan({.path = path}, callbacks_.generation());
        return !paths.empty();
    }

    // --- scans ------------------------------------------------------------------------------------------------------

    /// Queues the scheduled scans whose time has come, and those that a barrier waits for.
    void prepare() {
        queue_.schedule_full_scan(rt_.now(), sync::full_scan_pause(options_.rescan_interval, committed_.size()));
        for (auto& scan : ignore_.turn(rt_.now(), flushes_.oldest().value_or(callbacks_.generation())))
            request_scan(std::move(scan.first), scan.second);
        for (std::string& path : listings_.take_due(rt_.now())) {
            const auto id = tracker_.local().resolve(path);
            if (!id) continue;
            sync::scan_target listing = sync::names_in(std::move(path));
            listing.names_only = !tracker_.with_ignored().contains(*id);  // its last ignored file may be gone
            queue_.add(std::move(listing), sync::scan_queue::background);
        }
        queue_.turn(rt_.now(), flushes_.hurry());
    }
    time_point next_due() const {
        return std::min({queue_.next_due(), listings_.next_due(), ignore_.rules().next_due()});
    }
    bool idle() const noexcept { return queue_.idle(); }
    std::optional<std::uint64_t> oldest_generation() const { return queue_.oldest_generation(); }

    /// Starts a scan. Returns false if none is queued, or if less than a quarter of `proposals_max` is free. Most
    /// findings could then not be proposed, and would need another scan.
    bool scan() {
        if (queue_.idle() || callbacks_.room_for_proposals() < std::max<std::size_t>(1, options_.proposals_max / 4))
            return false;
        // Take at least 64 names even if fewer edits may be proposed: most names are unchanged, and tiny scans are
        // slow. Findings beyond the proposal limit are scanned again later.
        const std::size_t names_max = std::clamp<std::size_t>(callbacks_.room_for_proposals(), 64, 512);
        auto batch = queue_.take(names_max);
        const bool in_background = batch.generation == sync::scan_queue::background;
        // No barrier waits for a background scan itself. But its findings may be edits from before an open barrier, so
        // barriers wait for the findings. Not so for a listing after a change: the watcher reports those names itself.
        if (in_background) {
            const bool only_lists = std::ranges::all_of(batch.targets, &sync::scan_target::names_only);
            batch.generation = (only_lists ? std::nullopt : flushes_.oldest()).value_or(callbacks_.generation());
        }
        for (auto target : batch.targets) {
            if (target.names_only) continue;
            // A background scan reaches subdirectories much later. Until then, their skipped files must stay on the
            // list, which protects them from being overwritten.
            target.deep = target.deep && !in_background;
            tracker_.forget_skipped(target);
        }
        later_ = flushes_.empty() ? sync::later_findings() : sync::later_findings(batch);
        sync::scan_request request;
        request.root = root_;
        request.local = tracker_.local();
        request.committed = committed_;
        request.ignore = ignore_.view();
        request.targets = std::move(batch.targets);
        request.inline_max = options_.inline_max;
        request.names_max = names_max;
        request.first_pass = !scanned_once_;
        request.guesses_renames = scanned_once_ && watcher_.counters().polling;
        request.open_max = open_max_;
        callbacks_.begun();
        (void)tracker_.take_filled();
        auto targets = request.targets;
        std::erase_if(targets, [](const sync::scan_target& target) { return target.names_only; });
        offload(
            rt_, lane::scan,
            [&fs = fs_, request = std::move(request)]() mutable { return sync::run_scan(fs, std::move(request)); },
            alive_.guard([this, in_background, generation = batch.generation, scanned_in = callbacks_.generation(),
                          targets = std::move(targets)](sync::scan_result<directory> result) mutable {
                for (sync::finding& found : result.findings) found.scanned_in = scanned_in;
                scanned(std::move(result), std::move(targets), generation, in_background);
            }));
        return true;
    }

    /// Whether the whole directory was scanned since the start.
    bool scanned_once() const noexcept { return scanned_once_; }
    /// Call when there is no disk work to start. Returns true once, when the first full scan has ended.
    bool end_first_pass(bool paused) {
        // The comparison with the committed tree ends only when the large files of the first scan are read, too.
        if (scanned_once_ && large_.idle()) lacks_records_ = false;
        // Listings wait for the end of all edits. Record them here, since the next scan can be far off.
        if (scanned_once_ && !paused) records_.write(tracker_, !lacks_records_);
        if (scanned_once_ || paused || !queue_.idle()) return false;
        scanned_once_ = true;
        return true;
    }
    /// Call if the journal is new, lost or incomplete. A file that equals the committed file at its path is then added
    /// to the local tree, instead of being proposed as new.
    void start_without_records() { lacks_records_ = true; }
    /// Call when the process has run out of file descriptors. Scans then open fewer directories at a time. Each such
    /// failure restarts the full scan, so the lower limit stays for an hour to let that scan finish.
    void open_fewer() {
        open_max_ = std::max<std::size_t>(1, open_max_ / 4);
        open_more_at_ = rt_.now() + std::chrono::hours(1);
    }

    // --- large files: see large_file_reader_callbacks ---------------------------------------------------------------

    bool is_change(const sync::finding& found) const {
        const auto known = tracker_.local().find_path(found.path);
        return !known || sync::is_new_content(found, *known, tracker_.local());
    }

    /// Call when a large file has been read. Passes the finding to the tracker, as a scan would. `before` is the local
    /// record of the path from when reading began. If that record has changed, the path may belong to another file by
    /// now, so the finding is dropped and the path is scanned again.
    void found_large(sync::finding found, std::uint64_t generation, const std::optional<sync::local_record>& before) {
        using kind = sync::finding::kind;
        const auto known = tracker_.local().find_path(found.path);
        if (known != before) {
            request_scan({.path = found.path}, generation);
            return callbacks_.turn();
        }
        open_files_.was_read(found, rt_.now());
        // A read that a further save has spoilt counts too.
        if (!found.has_writer && !(known && sync::same_state(known->disk, found.disk)))
            saves_.sent(found.path, found.disk.size, !known, rt_.now());
        barrier_scans_.add_if_unreadable(found);
        found.entry = known ? known->id : root_entry;
        if (found.what == kind::large) sync::compare_content(found, known, tracker_.local());
        const bool learned = has_new_stat_result(found);
        tell_tracker(found, generation);
        // The file may have changed since it was read, so scan it again if a stat can reveal that. Otherwise a scan now
        // would read the whole file in vain; the tracker requests one at a better time.
        const auto now_known = tracker_.local().find_path(found.path);
        if (now_known && now_known->stamps_trusted && sync::same_state(now_known->disk, found.disk))
            request_scan({.path = found.path}, std::max(generation, found.scanned_in));
        tracker_.scan_ended();
        if (callbacks_.collect() || learned) callbacks_.plan_deferred();
        callbacks_.turn();
        callbacks_.progress();
    }

    // --- status -----------------------------------------------------------------------------------------------------

    /// Edits on this disk that barriers skip, because a user must act first.
    left_out edits_left_out() const {
        left_out edits = barrier_scans_.unreadable();
        for (const auto& [entry, held] : tracker_.held()) {
            const bool absent = sync::is_hold_of_mount(held.why);
            edits.add(held.path, absent ? barrier_failure::disk_absent : barrier_failure::removal_held,
                      sync::explain(held));
        }
        if (auto error = ignore_.error(); !error.empty())
            edits.add(std::string(folder::ignore_file_name), barrier_failure::ignore_error, std::move(error));
        return edits;
    }

    std::size_t queued_scans() const { return queue_.size(); }

    void fill(mirror_status& status) const {
        status.hints = queue_.size();
        status.rescans = rescans_;
        status.files_read = files_read_;
        ignore_.fill(status);
        for (const auto& [entry, held] : tracker_.held()) {
            status.held.add(held.path, sync::explain(held));
            status.skipped.add(held.path, sync::explain(held));
            status.held_files += held.files;
        }
        for (const auto& [path, why] : tracker_.skipped())
            if (!status.skipped.add(path, sync::explain(why))) break;
        status.skipped.count = tracker_.held().size() + tracker_.skipped().size();
        status.unreadable = barrier_scans_.unreadable_count();
    }

private:
    static constexpr duration rereads_every = std::chrono::milliseconds(50);

    /// Whether the hint probably reports only that this node has put a file in place. Such a file is read again after
    /// `racy` anyway, so its scan can wait until then. A wrong guess delays an edit by that time, but no barrier.
    bool is_own_rename(const hint& h) {
        const bool is_expected = h.moved_here && own_renames_.erase(h.path) != 0;
        return is_expected && !h.changed_again && !h.by_file && h.path != folder::ignore_file_name;
    }

    void begin_unseen_pass() {
        finds_unseen_ = true;
        offload(
            rt_, lane::scan,
            [&fs = fs_, root = root_, known = tracker_.local()] {
                return sync::unseen_changes(fs, root, known, sync::scan_request{}.racy_ns);
            },
            alive_.guard([this, callers = std::exchange(unseen_, {})](const std::vector<std::string>& paths) mutable {
                finds_unseen_ = false;
                for (const auto& path : paths) request_scan({.path = path}, callbacks_.generation());
                for (auto& done : callers) done();
                if (!unseen_.empty() && !finds_unseen_) begin_unseen_pass();
            }));
    }

    void scanned(sync::scan_result<directory> result, std::vector<sync::scan_target> targets, std::uint64_t generation,
                 bool in_background) {
        const std::uint64_t on_the_way = in_background ? sync::scan_queue::background : generation;
        if (result.root_error) {
            for (auto& target : targets) request_scan(std::move(target), on_the_way);
            return callbacks_.root_trouble(result.root_error);
        }
        drop_outdated_listings(result.complete);
        if (rt_.now() >= open_more_at_) open_max_ = std::min(open_max_ + 1, sync::open_directories_max);
        reports_.root_read();
        take_ignored(result, generation);
        moves_.scanned(result, targets, rt_.now());
        moves_.mark_incomplete(result.findings, tracker_.local(),
                               [this](const std::string& path) { return has_changes_in(path); });
        watch_and_scan(result, generation, on_the_way);
        for (const auto& path : barrier_scans_.scanned(watcher_, targets, result))
            request_scan({.path = path}, generation);
        std::set<std::string> told;
        for (const auto& found : result.findings) told.insert(found.path);
        for (const auto& target : result.rest) told.insert(target.path);
        for (auto& target : result.rest) request_scan(std::move(target), on_the_way);
        files_read_ += result.files_read;
        bool learned = false;
        for (const auto& target : targets) saves_.scanned(target.path);
        later_.scanned(result.findings);
        for (auto& found : result.findings) {
            doubt_removal(found);
            if (ignore_.postpones(found)) continue;
            ignore_.removals().renew(found.path);
            const std::uint64_t own_generation = later_.generation_of(found, generation);
            if (waits_for_its_turn(found, own_generation)) continue;
            if (found.what == sync::finding::kind::large) {
                read_large(std::move(found), own_generation, in_background);
                continue;
            }
            if (has_to_wait(found, result.findings, own_generation)) continue;
            learned = has_new_stat_result(found) || learned;
            const std::uint64_t proposed = tracker_.last_proposed();
            tell_tracker(found, own_generation);
            if (tracker_.last_proposed() != proposed && sync::is_save(found, std::nullopt))
                saves_.sent(found.path, found.size, found.what == sync::finding::kind::appeared, rt_.now());
        }
        for (std::string& path : sync::release_copies(saves_, result.findings, tracker_.local()))
            request_scan({.path = std::move(path)}, generation);
        for (const auto& target : targets)
            if (!told.contains(target.path)) tracker_.found_as_known(target.path);
        for (const auto& found : result.complete) tracker_.found_complete(found);
        tracker_.scan_ended();
        std::erase_if(emptied_, [this](entry_id id) { return tracker_.held().contains(id); });
        reports_.held(tracker_);
        reports_.coarse(result.coarse_volumes);
        // Retry postponed writes only if the scan led to a proposal or a new stat result. Otherwise they would fail
        // again.
        if (callbacks_.collect() || learned) callbacks_.plan_deferred();
        records_.write(tracker_, !lacks_records_);
        callbacks_.ended();
    }

    /// Takes what a scan has learned about ignore rules. Call before its findings change the local tree.
    void take_ignored(sync::scan_result<directory>& result, std::uint64_t generation) {
        if (!result.rules && result.holds_ignored.empty()) return;
        const bool had_rules = ignore_.rules().has_rules();
        // The file may have changed before any of the open barriers began.
        const std::uint64_t oldest = std::min(generation, flushes_.oldest().value_or(callbacks_.generation()));
        ignore_.withheld(result.renamed);
        if (result.rules) ignore_.read(std::move(*result.rules), result.was_blind, rt_.now(), oldest);
        // The first rules may ignore paths that were skipped so far.
        if (!had_rules && ignore_.rules().has_rules() && !tracker_.skipped().empty())
            request_scan(sync::whole_directory(), oldest);
        for (const auto& [path, holds] : result.holds_ignored)
            if (const auto id = tracker_.local().resolve(path))
                tracker_.set_holds_ignored(*id, holds && !committed_.find(*id) && !tracker_.is_busy(*id));
        for (const std::string& path : result.moved_to_ignored) {
            watcher_.remove(path);
            request_scan({.path = path, .deep = true}, generation);  // watches a new directory at that path again
        }
    }

    /// Applies hold_removals() to a finding.
    void doubt_removal(sync::finding& found) {
        if (!emptied_.contains(found.entry)) return;
        if (found.what != sync::finding::kind::vanished) {
            emptied_.erase(found.entry);
        } else if (found.missing == sync::hold::none || found.missing == sync::hold::unexplained) {
            found.missing = sync::hold::unexplained;
            found.older = true;  // hold it at once: an earlier scan may have seen evidence of a removal
        }
    }

    /// Schedules a new listing of the directory at `path`, because something changed in it.
    void list_later(const std::string& path) {
        if (listings_.contains(path)) return;
        const auto id = tracker_.local().resolve(path);
        listings_.add(path, id ? tracker_.local().children(*id).size() : 0, rt_.now());
    }

    /// Drops the listings of directories to which the local tree added a file during the scan (found_large() can do
    /// that). A listing asserts that all known files were present, but the scan did not look for this file. If a user
    /// had just removed it, the directory would seem unchanged since, and the removal would not be replicated.
    void drop_outdated_listings(std::vector<sync::complete_listing>& listings) {
        const std::set<entry_id> filled = tracker_.take_filled();
        std::erase_if(listings, [&](const sync::complete_listing& listing) {
            const auto id = tracker_.local().resolve(listing.path);
            return id && filled.contains(*id);
        });
    }

    /// Watches directories, and then requests scans of them. In this order, a file that is created in between is found
    /// by the watch or by the scan.
    void watch_and_scan(sync::scan_result<directory>& result, std::uint64_t generation, std::uint64_t on_the_way) {
        const bool in_background = on_the_way == sync::scan_queue::background;
        for (auto& found : result.directories) {
            const bool watched_anew = watcher_.add(found.path, *found.handle);
            if (!found.fresh && !found.deep && !watched_anew) continue;
            request_scan({.path = found.path,
                          .inside = true,
                          .deep = true,
                          .written = in_background ? sync::open_file::between_writes : sync::open_file::wait},
                         found.fresh || watched_anew ? generation : on_the_way);
        }
    }

    bool is_awaited_by_barrier(std::uint64_t generation) const {
        const auto hurry = flushes_.hurry();
        return hurry && generation <= *hurry;
    }

    /// Returns true, and schedules another scan, if the finding is a save of a file that was sent too often.
    bool waits_for_its_turn(const sync::finding& found, std::uint64_t generation) {
        const sync::known_record known = tracker_.local().find(found.entry);
        if (!sync::is_save(found, known) || is_awaited_by_barrier(generation)) return false;
        if (known && sync::is_overtaken(*known, committed_, tracker_)) return false;
        const time_point now = rt_.now();
        const time_point due = saves_.due(found, known, now);
        if (due <= now) return false;
        tracker_.found_at_its_path(found.entry);
        queue_.add_at(due, {.path = found.path, .changing = found.changing, .changing_since = found.changing_since},
                      generation);
        return true;
    }

    /// Starts reading a large file, unless it is open and was read recently.
    void read_large(sync::finding found, std::uint64_t generation, bool in_background) {
        tracker_.skip_if_always_changing(found.path, found.changing);
        // Reads of an open file are rate-limited. A waiting barrier lifts the limit, unless the file has changed during
        // too many reads in a row.
        const bool hurried = is_awaited_by_barrier(generation) && found.changing <= options_.changing_scans_max;
        const time_point now = rt_.now();  // one value for both sides of the comparison below
        if (open_files_.due(found, now) > now && !hurried) {
            // A background scan needs no retry: the next scan of the whole directory finds the file again.
            if (!in_background) tracker_.read_later(found, generation);
            return;
        }
        const auto known = tracker_.local().find_path(found.path);
        large_.read(std::move(found), generation, known);
        ++files_read_;
    }

    /// Returns true, and requests another scan of the path, if it is too early to propose the finding. `all` are the
    /// findings of the same scan.
    bool has_to_wait(const sync::finding& found, const std::vector<sync::finding>& all, std::uint64_t generation) {
        if (found.what == sync::finding::kind::vanished &&
            (is_being_read_elsewhere(found.entry) || links_.is_old_target(found.path, rt_.now()))) {
            scan_after(options_.settle, {.path = found.path, .grace_over = true}, generation);
            return true;
        }
        if (callbacks_.room_for_proposals() == 0) {
            request_scan({.path = found.path, .grace_over = found.grace_over}, generation);
            return true;
        }
        if (found.disk.type != file_type::symlink) return false;
        const bool waits = links_.has_to_wait(
            found, all, rt_.now(), [this](const std::string& path) { return large_.any_read_in(path); },
            [this](const std::string& path) { return has_changes_in(path) || tracker_.delays_move_at(path); });
        if (waits) scan_after(waiting_links::pause, {.path = found.path}, generation);
        return waits;
    }

    void tell_tracker(const sync::finding& found, std::uint64_t generation) {
        if (!lacks_records_ || !tracker_.recognise(found, generation, committed_)) tracker_.find(found, generation);
    }

    /// Whether the finding gives an unchanged file a new stat result, so that postponed writes are worth retrying. A
    /// known stat result must not count: the write would fail again and request another scan, in an endless loop.
    bool has_new_stat_result(const sync::finding& found) const {
        const auto known = tracker_.local().find(found.entry);
        return found.what == sync::finding::kind::refreshed && known && !sync::same_state(known->disk, found.disk);
    }

    /// Whether the missing file `gone`, or a file below that directory, is being read as a large file at another path.
    /// After `mv a b` over an existing b, the edit of b must be proposed before the removal of a. Otherwise the other
    /// nodes would have the content under neither name for a while.
    bool is_being_read_elsewhere(entry_id gone) const {
        const sync::known_record missing = tracker_.local().find(gone);
        return missing && large_.any_read([&](const file_status& disk) {
            auto known = tracker_.local().find_inode(disk, missing->where.parent);
            while (known && known->id != gone) known = tracker_.local().find(known->where.parent);
            return known.has_value();
        });
    }

    Runtime& rt_;
    FileSystem& fs_;
    Watcher& watcher_;
    sync::root_location root_;
    const mirror_options& options_;
    const folder::tree& committed_;
    sync::edit_tracker& tracker_;
    Large& large_;
    mirror_reports& reports_;
    scan_records<Runtime, Journal>& records_;
    const edit_flushes& flushes_;
    ignore_keeper& ignore_;
    folder_reader_callbacks callbacks_;

    sync::scan_queue queue_;
    sync::stale_listings listings_;
    sync::open_file_pace open_files_;
    sync::save_pace saves_{{options_.open_file_interval, options_.open_file_rate, options_.settle}};
    barrier_scans barrier_scans_;
    waiting_links links_;
    incomplete_moves moves_;
    std::set<std::string> own_renames_;            ///< paths from expect_renames() whose hints have not come yet
    std::set<entry_id> emptied_;                   ///< entries from hold_removals() that are not held yet
    sync::later_findings later_;                   ///< of the running scan
    std::vector<unique_function<void()>> unseen_;  ///< callers that wait for the next pass of find_unseen_changes()
    bool finds_unseen_ = false;
    /// True from start_without_records() until every file has been read once.
    bool lacks_records_ = false;
    bool scanned_once_ = false;
    /// Directories that a scan may open; fewer after the process has run out of open files.
    std::size_t open_max_ = sync::open_directories_max;
    time_point open_more_at_{};
    std::uint64_t rescans_ = 0;
    std::uint64_t files_read_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
