// Scans the paths that may have changed, and passes each difference from the local tree (a "finding") to the edit
// tracker. The counterpart of folder_writer.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/barrier/barrier_scans.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/scan/absent_entries.hpp>
#include <lockstep/folder/mirror/scan/account_watch.hpp>
#include <lockstep/folder/mirror/scan/closing_files.hpp>
#include <lockstep/folder/mirror/scan/damage_watch.hpp>
#include <lockstep/folder/mirror/scan/ignore_keeper.hpp>
#include <lockstep/folder/mirror/scan/incomplete_moves.hpp>
#include <lockstep/folder/mirror/scan/later_findings.hpp>
#include <lockstep/folder/mirror/scan/open_file_pace.hpp>
#include <lockstep/folder/mirror/scan/opening_turns.hpp>
#include <lockstep/folder/mirror/scan/owner_waits.hpp>
#include <lockstep/folder/mirror/scan/paced_saves.hpp>
#include <lockstep/folder/mirror/scan/scan_job.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>
#include <lockstep/folder/mirror/scan/scan_records.hpp>
#include <lockstep/folder/mirror/scan/scan_turns.hpp>
#include <lockstep/folder/mirror/scan/stale_listings.hpp>
#include <lockstep/folder/mirror/scan/unseen_passes.hpp>
#include <lockstep/folder/mirror/scan/unstamped_writes.hpp>
#include <lockstep/folder/mirror/scan/waiting_links.hpp>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The end of a folder_reader::scan(). The edit tracker has the findings.
struct scan_done {
    error_code root_error{};  ///< the root could not be read, and the paths are queued again
    bool learned = false;     ///< an unchanged file has a new stat result
    std::vector<sync::scan_target> targets{};
    std::set<entry_id> older_volumes{};  ///< the mirror must take these. The paths are queued again
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class folder_reader {
    using directory = typename Context::file_system_type::directory;

public:
    /// `woken` is called when a search of the whole tree or a round of look-ups has ended, and prepare() has work.
    folder_reader(Context& context, large_file_reader<Context>& large, ignore_keeper& ignore,
                  const std::function<void()>& woken)
        : context_(context), large_(large), ignore_(ignore), absent_(context, ignore, woken),
          accounts_(context, woken) {}

    // --- what to scan -----------------------------------------------------------------------------------------------

    /// Queues scans of the paths that the watcher reported.
    void hinted(const std::vector<hint>& hints) {
        damage_.hinted(hints);
        unstamped_.follow_renames(hints, context_.generation);
        for (const auto& h : hints) {
            if (h.what != hint::kind::everything)
                list_later(h.what == hint::kind::directory ? h.path : sync::split_path(h.path).parent);
            if (h.what == hint::kind::everything) {
                ++rescans_;
                absent_.events_lost();
                if (!context_.watcher.counters().polling) unstamped_.closes_missed(context_.generation);
                request_scan(sync::whole_directory());
            } else if (h.what == hint::kind::directory) {
                if (!h.path.empty()) request_scan({.path = h.path});
                request_scan({.path = h.path, .inside = true});
            } else {
                sync::scan_target target{
                    .path = h.path, .removal_seen = h.removed, .moved_here = h.moved_here, .by_other_name = h.by_file};
                if (h.closed_write) unstamped_.closed(h.path, context_.generation);
                if (h.removed) large_.scan_after_read(h.path, context_.generation);
                if (h.open_for_write) target.written = sync::open_file::between_writes;
                const bool is_own = !h.open_for_write && is_own_rename(h);
                target.user_removed = h.removed && !is_own;
                if (h.open_for_write)
                    context_.scan_after(options_.open_file_interval, std::move(target), context_.generation);
                else if (is_own) context_.scan_after(options_.racy, std::move(target), context_.generation);
                else queue_.add_changed(std::move(target), context_.generation);
                if (h.moved_here && queue_.is_ready(h.path)) links_.expect_change(h.path);
                if (h.closed_write) closing_.closed(h.path);
            }
        }
    }

    /// Requests a full scan. Also watches the root again, since its inode may have changed. If the root cannot be
    /// opened, all scans fail until the next call: no event would report the edits after them.
    void scan_everything() {
        auto opened = sync::open_root(context_.fs, context_.root);
        why_unwatched_ = opened.error();
        absent_.events_lost();
        if (opened) context_.watcher.add("", opened->root);
        request_scan(sync::whole_directory());
    }

    /// Call when entry `id` of the committed tree has changed. If scans have skipped its path, scans the path again:
    /// some names are replicated only if the cluster already has them (folder/mirror/scan/unreplicated_names.hpp).
    void scan_skipped(entry_id id) {
        if (tracker_.skipped().empty()) return;
        const auto path = committed_.path_of(id);
        if (!path || !tracker_.skipped().contains(*path) || tracker_.local().resolve(*path)) return;
        const sync::scan_target there{.path = *path};
        tracker_.forget_skipped(there);
        request_scan(there);
    }

    /// Checks the stat results of known files within `path` for changes that caused no event, queues scans for them, and
    /// calls `done`. Calls that arrive during such a pass share the next pass.
    void find_unseen_changes(const std::string& path, unique_function<void()> done) {
        unseen_.request(path, std::move(done));
    }

    /// Call with entries that vanished together with the root's marker. Their removals are held, whatever the
    /// timestamps of their directories say.
    void hold_removals(const std::vector<entry_id>& entries) { emptied_.insert(entries.begin(), entries.end()); }

    /// Requests the scans that each barrier needs. Call after the watcher has delivered its pending hints.
    void scan_for_barrier() {
        // Always check the root. If it was unmounted without an event, the barrier would otherwise see no changes and
        // pass.
        request_scan({});
        if (context_.watcher.counters().polling) unstamped_.closes_missed(context_.generation);
        for (auto& target : barrier_scans_.targets()) request_scan(std::move(target));
        for (const auto& [entry, held] : tracker_.held()) request_scan({.path = held.path});
        scan_closing_files(never);
        accounts_.barrier_begins();
    }

    /// Call with each committed entry that has changed.
    void note_bare_numbers(const folder::entry& e) { accounts_.note_owed(e); }

    /// Whether a file in the directory at `path` is being read, or will be scanned because of a change.
    bool has_changes_in(const std::string& path) const {
        return queue_.has_changes_in(path) || tracker_.waits_to_scan_in(path) || large_.any_read_in(path) ||
               saves_.any_waits_in(path) || closing_.any_waits_in(path) || tracker_.has_opening_in(path);
    }

    sync::unread unread_in(const std::string& path) const {
        // The polls of a large tree may follow each other without a pause, so only their new files count.
        const auto counts = [this, polls = context_.watcher.counters().polling](const sync::scan_target& target) {
            return !links_.contains(target.path) && (!polls || is_new(target));
        };
        if (large_.any_read_in(path) || queue_.has_much_in(path, counts) || tracker_.has_opening_in(path))
            return sync::unread::much;
        return has_changes_in(path) ? sync::unread::little : sync::unread::nothing;
    }

    /// Whether other bytes with the same timestamps would be an edit of this file, and not damage.
    bool expects_unstamped_write(const std::string& path) const { return unstamped_.explains(path); }

    /// Whether saves of some file wait for their turn (save_pace.hpp).
    bool paces_saves() const { return saves_.is_pacing(context_.now()); }

    // --- scans ------------------------------------------------------------------------------------------------------

    /// Queues the scheduled scans whose time has come, and those that a barrier waits for.
    void prepare() {
        unstamped_.turn([this](const std::string& path) { return large_.is_read(path); });
        queue_.schedule_full_scan(context_.now(), sync::full_scan_pause(options_.rescan_interval, committed_.size()));
        for (auto& scan : ignore_.turn(context_.now(), context_.flushes.oldest().value_or(context_.generation)))
            queue_.add(std::move(scan.first), scan.second);
        for (std::string& path : listings_.take_due(context_.now())) {
            const auto id = tracker_.local().resolve(path);
            if (!id) continue;
            sync::scan_target listing = sync::names_in(std::move(path));
            listing.names_only = !tracker_.with_ignored().contains(*id);  // its last ignored file may be gone
            queue_.add(std::move(listing), sync::scan_queue::background);
        }
        scan_closing_files(context_.now());
        absent_.turn();
        accounts_.turn();
        openings_.turn();
        if (large_.idle()) damage_.turn();
        queue_.turn(context_.now(), context_.flushes.hurry());
    }
    time_point next_due() const {
        return std::min({queue_.next_due(), listings_.next_due(), closing_.next_due(), ignore_.next_due(),
                         context_.set_back.next_due(), accounts_.next_due(), openings_.next_due()});
    }
    /// The oldest barrier generation that waits for more than the queued scans.
    std::optional<std::uint64_t> oldest_generation() const {
        return older_generation(absent_.oldest_generation(), accounts_.oldest_generation());
    }

    const detail::absent_entries<Context>& absent() const noexcept { return absent_; }

    /// Starts a scan, and calls `done(scan_done)` later. Returns false instead if none can start.
    template <class Done>
    bool scan(Done done) {
        const auto& undecided = tracker_.proposals();
        if (!undecided.empty() && undecided.begin()->first <= context_.proposed_before_taking) return false;
        auto turn = turns_.next();
        if (!turn) return false;
        sync::scan_queue::batch& batch = turn->scans;
        const bool in_background = batch.generation == sync::scan_queue::background;
        // No barrier waits for a background scan itself. But its findings may be edits from before an open barrier, so
        // barriers wait for the findings. Not so for a listing after a change: the watcher reports those names itself.
        if (in_background) {
            const bool only_lists = std::ranges::all_of(batch.targets, &sync::scan_target::names_only);
            batch.generation = (only_lists ? std::nullopt : context_.flushes.oldest()).value_or(context_.generation);
        }
        for (auto target : batch.targets) {
            if (target.names_only) continue;
            // A background scan reaches subdirectories much later. Until then, their skipped files must stay on the
            // list, which protects them from being overwritten.
            target.deep = target.deep && !in_background;
            tracker_.forget_skipped(target);
        }
        later_ = context_.flushes.empty() ? sync::later_findings() : sync::later_findings(batch);
        sync::scan_request request;
        request.root = context_.root;
        request.local = tracker_.local();
        request.committed = committed_;
        request.ignore = ignore_.view();
        request.targets = std::move(batch.targets);
        request.inline_max = inline_max();
        request.names_max = turn->names_max;
        request.bytes_max = turn->bytes_max;
        request.may_be_older = batch.generation > context_.current_until;
        request.follows_cut = options_.follows_cut && !context_.scanned_once;
        request.first_pass = !context_.scanned_once;
        request.guesses_renames = context_.scanned_once && context_.watcher.counters().polling;
        request.open_max = open_max_;
        request.is_reader = options_.is_reader;
        request.rights = context_.rights;
        damage_.scan_begins(request);
        (void)tracker_.take_filled();
        read_since_scan_.clear();
        auto targets = request.targets;
        std::erase_if(targets, [](const sync::scan_target& target) { return target.names_only; });
        offload(
            context_.rt, lane::scan,
            [&fs = context_.fs, request = std::move(request)]() mutable {
                return sync::run_scan(fs, std::move(request));
            },
            alive_.guard([this, done, in_background, generation = batch.generation, scanned_in = context_.generation,
                          targets = std::move(targets)](sync::scan_result<directory> result) mutable {
                for (sync::finding& found : result.findings) found.scanned_in = scanned_in;
                done(scanned(std::move(result), std::move(targets), generation, in_background));
            }));
        return true;
    }

    /// Writes what scans have learned to the journal. No batch of writes may be running.
    void write_records() { records_.write(!lacks_records_); }
    /// Call if the journal is new, lost or incomplete. A file that equals the committed file at its path is then added
    /// to the local tree, instead of being proposed as new.
    void start_without_records() {
        lacks_records_ = true;
        constexpr std::size_t head_start_max = 4096;  // entries that quicker founders have committed
        may_be_founder_ = committed_.size() < head_start_max;
    }
    /// Call once the first full scan has ended, and its large files are read too.
    void all_files_read() { lacks_records_ = false; }
    /// Call when the process has run out of file descriptors. Scans then open fewer directories at a time. Each such
    /// failure restarts the full scan, so the lower limit stays for an hour to let that scan finish.
    void open_fewer() {
        open_max_ = std::max<std::size_t>(1, open_max_ / 4);
        open_more_at_ = context_.now() + std::chrono::hours(1);
    }

    // --- large files ------------------------------------------------------------------------------------------------

    /// Passes a large file that has been read to the tracker, as a scan would. Returns true if the file is
    /// unchanged, but has a new stat result.
    bool found_large(sync::finding found, std::uint64_t generation) {
        using kind = sync::finding::kind;
        const auto known = tracker_.local().find_path(found.path);
        open_files_.was_read(found, context_.now());
        read_since_scan_.insert(found.path);
        // A read that a further save has spoilt counts too.
        if (!options_.is_reader && !found.has_writer && !(known && sync::same_state(known->disk, found.disk)))
            saves_.sent(found.path, found.disk.size, !known, context_.now());
        barrier_scans_.add_if_unreadable(found);
        found.entry = known ? known->id : root_entry;
        if (found.what == kind::large) sync::compare_content(found, known, tracker_.local());
        const bool learned = has_new_stat_result(found);
        tell_tracker(found, generation);
        // The file may have changed since it was read, so scan it again if a stat can reveal that. Otherwise a scan now
        // would read the whole file in vain; the tracker requests one at a better time.
        const auto now_known = tracker_.local().find_path(found.path);
        if (now_known && !sync::needs_read(*now_known, found.disk))
            queue_.add({.path = found.path}, std::max(generation, found.scanned_in));
        tracker_.read_ended();
        return learned;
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
        for (const auto& [entry, held] : tracker_.held_openings()) {
            const bool is_large = held.why == sync::skip_reason::too_large;
            for (const std::string& path : {held.path, held.former_path})
                edits.add(path, is_large ? barrier_failure::too_large : barrier_failure::unreadable, held.reason());
        }
        accounts_.add_waiting(edits);
        if (auto error = ignore_.error(); !error.empty())
            edits.add(std::string(folder::ignore_file_name), barrier_failure::ignore_error, std::move(error));
        return edits;
    }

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
            if (!status.skipped.add(path, accounts_.explain(why))) break;
        status.skipped.count = tracker_.held().size() + tracker_.skipped().size();
        status.unreadable = barrier_scans_.unreadable_count();
        accounts_.fill(status);
    }

private:
    /// Queues a scan of the current generation: barriers that have begun do not wait for it.
    void request_scan(sync::scan_target target) { queue_.add(std::move(target), context_.generation); }

    void scan_closing_files(time_point due_by) {
        for (std::string& path : closing_.take_due(due_by)) request_scan({.path = std::move(path)});
    }

    /// Whether the local tree has none of the names that this scan looks at.
    bool is_new(const sync::scan_target& target) const {
        const auto id = tracker_.local().resolve(target.path);
        return !id || (target.inside && !tracker_.local().has_children(*id));
    }

    /// Nodes that found a cluster together often have the same files, and each proposes all of them. So their first scan
    /// puts only tiny contents into the log. The others go by their hashes, and travel only to nodes that lack them.
    std::uint64_t inline_max() const {
        const bool founds =
            may_be_founder_ && !context_.scanned_once && !options_.is_reader && context_.exchange.has_peers();
        const std::uint64_t tiny = context_.root.thin_bytes_min / 128;  // 8 KiB, except in simulations
        return founds ? std::min(options_.inline_max, tiny) : options_.inline_max;
    }

    /// Whether the hint probably reports only that this node has put a file in place. Such a file is read again after
    /// `racy` anyway, so its scan can wait until then. A wrong guess delays an edit by that time, but no barrier.
    bool is_own_rename(const hint& h) {
        const bool is_expected = h.moved_here && context_.own_renames.erase(h.path) != 0;
        return is_expected && !h.changed_again && !h.by_file && h.path != folder::ignore_file_name;
    }

    scan_done scanned(sync::scan_result<directory> result, std::vector<sync::scan_target> targets,
                      std::uint64_t generation, bool in_background) {
        const std::uint64_t on_the_way = in_background ? sync::scan_queue::background : generation;
        const error_code why = result.root_error ? result.root_error : why_unwatched_;
        if (!why && result.root.inode != 0) {
            // Another directory that has this node's marker is a copy, of any age.
            if (root_.inode != 0 && !sync::same_inode(root_, result.root)) {
                result.older_volumes.insert(root_entry);
                scan_everything();
            }
            root_ = result.root;
        }
        std::erase_if(result.older_volumes, [this](entry_id top) {
            return !context_.node.take || context_.sets_back(context_.path_of_volume(top).value_or(""));
        });
        if (why || !result.older_volumes.empty()) {
            for (const auto& target : targets) {
                queue_.add(target, on_the_way);
                if (!target.inside) queue_.restore_place(target.path);
            }
            return {.root_error = why, .older_volumes = std::move(result.older_volumes)};
        }
        if (damage_.voids(result, targets, on_the_way)) return {};
        drop_outdated_listings(result.complete);
        if (context_.now() >= open_more_at_) open_max_ = std::min(open_max_ + 1, sync::open_directories_max);
        context_.reports.root_read();
        take_ignored(result, generation);
        unstamped_.listed(result.volumes, generation);
        moves_.scanned(result, targets, context_.now());
        moves_.mark_incomplete(result.findings, tracker_.local(),
                               [this](const std::string& path) { return has_changes_in(path); });
        std::set<std::string> told;
        for (const auto& found : result.findings) told.insert(found.path);
        later_.scanned(result.findings);
        openings_.scanned(result.directories, told);
        postpone_absent(result, generation);
        watch_and_scan(result, generation, on_the_way);
        for (const auto& path : barrier_scans_.scanned(context_.watcher, targets, result))
            queue_.add({.path = path}, generation);
        for (const auto& target : result.rest) told.insert(target.path);
        told.insert(result.widened.begin(), result.widened.end());
        damage_.found_as_known(targets, result.unreachable, told);
        for (auto& target : result.rest) queue_.add(std::move(target), on_the_way);
        for (const std::string& path : result.beyond_limits) queue_.restore_place(path);
        files_read_ += result.files_read;
        if (!in_background)
            for (const std::string& path : result.left_open) closing_.found_open(path, context_.now());
        bool learned = false;
        for (const auto& target : targets) saves_.scanned(target.path);
        links_.forget_replaced(result.findings);
        for (auto& found : result.findings) {
            if (ignore_.postpones(found)) {
                openings_.postponed(found, generation);
                continue;
            }
            ignore_.removals().renew(found.path);
            const std::uint64_t own_generation = later_.generation_of(found, generation);
            if (owners_.postpones(found, own_generation, is_awaited_by_barrier(own_generation))) continue;
            if (accounts_.withholds(found, own_generation) || waits_for_its_turn(found, own_generation)) continue;
            if (found.what == sync::finding::kind::large &&
                (!context_.sets_back(found.path) || context_.set_back.needs_hash(found))) {
                // A new scan of an open file would begin its wait for the writer again.
                if (!found.has_writer && waits_for_room(found, own_generation)) continue;
                read_large(std::move(found), own_generation, in_background);
                continue;
            }
            if (has_to_wait(found, result.findings, own_generation)) continue;
            learned = has_new_stat_result(found) || learned;
            const std::uint64_t proposed = tracker_.last_proposed();
            tell_tracker(found, own_generation);
            if (tracker_.last_proposed() != proposed) large_.overtake(found.path);
            if (tracker_.last_proposed() != proposed && sync::is_save(found, std::nullopt))
                saves_.sent(found.path, found.size, found.what == sync::finding::kind::appeared, context_.now());
        }
        for (std::string& path : sync::release_copies(saves_, result.findings, tracker_.local()))
            queue_.add({.path = std::move(path)}, generation);
        for (const auto& target : targets)
            if (!told.contains(target.path)) tracker_.found_as_known(target.path);
        for (const auto& found : result.complete) tracker_.found_complete(found);
        tracker_.scan_ended();
        std::erase_if(emptied_, [this](entry_id id) { return tracker_.held().contains(id); });
        links_.forget_unqueued(queue_);
        turns_.scanned();
        context_.reports.held(tracker_);
        context_.reports.coarse(result.coarse_volumes);
        context_.rights_log.probed(result.stores_modes);
        return {.learned = learned, .targets = std::move(targets)};
    }

    /// Takes what a scan has learned about ignore rules. Call before its findings change the local tree.
    void take_ignored(sync::scan_result<directory>& result, std::uint64_t generation) {
        ignore_.scanned(result.withheld, result.findings);
        if (!result.rules && result.holds_ignored.empty()) return;
        const bool had_rules = ignore_.rules().has_rules();
        // The file may have changed before any of the open barriers began.
        const std::uint64_t oldest = std::min(generation, context_.flushes.oldest().value_or(context_.generation));
        const auto rules_before = ignore_.rules().of_this_disk();
        if (result.rules && !options_.is_reader)
            ignore_.read(std::move(*result.rules), result.was_blind, context_.now(), oldest);
        if (ignore_.rules().of_this_disk() != rules_before) large_.withhold(ignore_.view());
        // The first rules may ignore paths that were skipped so far.
        if (!had_rules && ignore_.rules().has_rules() && !tracker_.skipped().empty())
            queue_.add(sync::whole_directory(), oldest);
        for (const auto& [path, holds] : result.holds_ignored) {
            const auto id = tracker_.local().resolve(path);
            const bool must_go = id && (!committed_.find(*id) || context_.unemptied.contains(*id));
            if (id) tracker_.set_holds_ignored(*id, holds && must_go && !tracker_.is_busy(*id));
        }
        for (const std::string& path : result.moved_to_ignored) {
            context_.watcher.remove(path);
            queue_.add({.path = path, .deep = true}, generation);  // watches a new directory at that path again
        }
    }

    /// Takes the findings out that must wait for a search of the whole tree. Their directories are not entered.
    void postpone_absent(sync::scan_result<directory>& result, std::uint64_t generation) {
        std::set<std::string> postponed;
        for (sync::finding& found : std::exchange(result.findings, {})) {
            doubt_removal(found);
            if (absent_.postpones(found, later_.generation_of(found, generation))) postponed.insert(found.path);
            else result.findings.push_back(std::move(found));
        }
        std::erase_if(result.directories, [&](const auto& found) { return postponed.contains(found.path); });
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
        listings_.add(path, id ? tracker_.local().children(*id).size() : 0, context_.now());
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
            const bool watched_anew = context_.watcher.add(found.path, *found.handle);
            if (!found.fresh && !found.deep && !watched_anew) continue;
            queue_.add({.path = found.path,
                        .inside = true,
                        .deep = true,
                        .written = in_background ? sync::open_file::between_writes : sync::open_file::wait},
                       found.fresh || watched_anew ? generation : on_the_way);
        }
    }

    bool is_awaited_by_barrier(std::uint64_t generation) const {
        const auto hurry = context_.flushes.hurry();
        return hurry && generation <= *hurry;
    }

    /// Returns true, and schedules another scan, if the finding is a save of a file that was sent too often.
    bool waits_for_its_turn(const sync::finding& found, std::uint64_t generation) {
        const sync::known_record known = tracker_.local().find(found.entry);
        if (context_.sets_back(found.path)) return false;
        if (!sync::is_save(found, known) || is_awaited_by_barrier(generation)) return false;
        if (known && sync::is_overtaken(*known, committed_, tracker_)) return false;
        const time_point now = context_.now();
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
        const time_point now = context_.now();  // one value for both sides of the comparison below
        if (open_files_.due(found, now) > now && !hurried) {
            // A background scan needs no retry: the next scan of the whole directory finds the file again.
            if (!in_background) tracker_.read_later(found, generation);
            return;
        }
        const auto known = tracker_.local().find_path(found.path);
        // The record has left this path since the scan began. Only another scan can tell a moved file from a new one.
        if (!known && found.entry != root_entry)
            return queue_.add({.path = found.path, .grace_over = found.grace_over}, generation);
        const std::string directory_path = sync::split_path(found.path).parent;
        large_.read(std::move(found), generation, known);
        if (tracker_.is_arriving(directory_path)) large_.demand_current(directory_path);  // its chmod is not sent yet
        ++files_read_;
    }

    /// Returns true, and requests another scan of the path, if it is too early to propose the finding. `all` are the
    /// findings of the same scan.
    bool has_to_wait(const sync::finding& found, const std::vector<sync::finding>& all, std::uint64_t generation) {
        if (found.what == sync::finding::kind::vanished &&
            (is_being_read_elsewhere(found.entry) || links_.is_old_target(found.path))) {
            context_.scan_after(options_.settle, {.path = found.path, .grace_over = true}, generation);
            return true;
        }
        const auto unread_at_target = [this](const std::string& path) {
            if (tracker_.is_arriving(path)) return sync::unread::much;
            return std::max(unread_in(path),
                            tracker_.delays_move_at(path) ? sync::unread::little : sync::unread::nothing);
        };
        if (found.disk.type == file_type::symlink && links_.has_to_wait(found, all, context_.now(), unread_at_target)) {
            context_.scan_after(waiting_links::pause, {.path = found.path}, generation);
            return true;
        }
        if (read_since_scan_.contains(found.path)) {
            // The scan compared the file with the record from before that read. It would propose the same save again.
            queue_.add({.path = found.path, .grace_over = found.grace_over}, generation);
            return true;
        }
        return waits_for_room(found, generation);
    }

    /// Returns true, and requests another scan of the path, if no further edit can be proposed.
    bool waits_for_room(const sync::finding& found, std::uint64_t generation) {
        if (context_.room_for_proposals() != 0) return false;
        queue_.add({.path = found.path, .grace_over = found.grace_over}, generation);
        if (found.what != sync::finding::kind::vanished) queue_.restore_place(found.path);  // removals come last
        return true;
    }

    void tell_tracker(sync::finding found, std::uint64_t generation) {
        if (!damage_.admits(found, generation)) return;
        pass_on(found, generation);
        damage_.told(found, generation);
    }
    void pass_on(sync::finding& found, std::uint64_t generation) {
        const sync::known_record known = tracker_.local().find(found.entry);
        context_.rights_log.found(found, known, context_.rights.metadata);
        if (context_.sets_back(found.path)) {
            for (auto& target : context_.set_back.find(found, generation, context_.now()))
                queue_.add(std::move(target), generation);
            return;
        }
        tracker_.note_replaced_directory(found);
        if (found.what == sync::finding::kind::changed && found.disk.type == file_type::directory)
            large_.demand_current(found.path);
        if (lacks_records_ && tracker_.recognise(found, generation, committed_)) {
            large_.overtake(found.path);
            return context_.rights_log.recognised(found);
        }
        if (known && accounts_.may_send_late_names(found, *known))
            found.metadata.sends_late_names = context_.rights.metadata.self;
        tracker_.find(found, generation, committed_);
    }

    /// Whether the finding gives an unchanged file a new stat result, so that postponed writes are worth retrying. A
    /// known stat result must not count: the write would fail again and request another scan, in an endless loop.
    bool has_new_stat_result(const sync::finding& found) const {
        const auto known = tracker_.local().find(found.entry);
        return found.what == sync::finding::kind::refreshed && known &&
               (!sync::same_state(known->disk, found.disk) ||
                (found.metadata.seen && found.metadata.seen != known->seen));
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

    Context& context_;
    const mirror_options& options_ = context_.options;
    const folder::tree& committed_ = context_.committed;
    sync::edit_tracker& tracker_ = context_.tracker;
    sync::scan_queue& queue_ = context_.scans;
    large_file_reader<Context>& large_;
    ignore_keeper& ignore_;
    detail::absent_entries<Context> absent_;
    detail::account_watch<Context> accounts_;
    detail::owner_waits<Context> owners_{context_};
    detail::opening_turns<Context> openings_{context_, large_, absent_};
    detail::scan_turns<Context> turns_{context_};

    scan_records<Context> records_{context_};
    sync::stale_listings listings_;
    sync::detail::unstamped_writes unstamped_{tracker_, queue_};
    detail::damage_watch<Context> damage_{context_, unstamped_};
    file_status root_{};        ///< as the last scan has found it
    error_code why_unwatched_;  ///< of the root
    sync::detail::closing_files closing_;
    sync::open_file_pace open_files_{options_.open_file_rate};
    sync::save_pace saves_{{options_.open_file_interval, options_.open_file_rate, options_.settle}};
    barrier_scans barrier_scans_;
    waiting_links links_{context_.link_targets, tracker_.local()};
    incomplete_moves moves_;
    std::set<entry_id> emptied_;  ///< entries from hold_removals() that are not held yet
    sync::later_findings later_;  ///< of the running scan
    /// The paths that found_large() has passed on since the latest scan began.
    std::set<std::string> read_since_scan_;
    detail::unseen_passes<Context> unseen_{context_};
    /// True from start_without_records() until every file has been read once.
    bool lacks_records_ = false;
    bool may_be_founder_ = false;  ///< there were no records at the start, and few committed entries
    /// Directories that a scan may open; fewer after the process has run out of open files.
    std::size_t open_max_ = sync::open_directories_max;
    time_point open_more_at_{};
    std::uint64_t rescans_ = 0;
    std::uint64_t files_read_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
