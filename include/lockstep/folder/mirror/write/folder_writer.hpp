// Writes committed changes to the disk. Asks the planner for a batch of steps, finds their contents, and has
// materialiser.hpp carry them out. Then updates the local tree with the result of each step. The backlog lists the
// entries (files, directories and symlinks) whose committed state is not on the disk yet.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/displaced/displaced_edits.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_builder.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/batch_contents.hpp>
#include <lockstep/folder/mirror/write/batch_request.hpp>
#include <lockstep/folder/mirror/write/cross_volume_steps.hpp>
#include <lockstep/folder/mirror/write/departures.hpp>
#include <lockstep/folder/mirror/write/disk_steps.hpp>
#include <lockstep/folder/mirror/write/earlier_edits.hpp>
#include <lockstep/folder/mirror/write/prior_reads.hpp>
#include <lockstep/folder/mirror/write/publications.hpp>
#include <lockstep/folder/mirror/write/record_syncs.hpp>
#include <lockstep/folder/mirror/write/shielded_files.hpp>
#include <lockstep/folder/mirror/write/shown_releases.hpp>
#include <lockstep/folder/mirror/write/step_scans.hpp>
#include <lockstep/folder/mirror/write/taken_names.hpp>
#include <lockstep/folder/mirror/write/unsent_saves.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>
#include <lockstep/folder/mirror/write/write_job.hpp>
#include <lockstep/folder/mirror/write/write_obstacles.hpp>
#include <lockstep/folder/mirror/write/write_retries.hpp>
#include <lockstep/folder/mirror/write/write_turns.hpp>
#include <lockstep/folder/tree/planner.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The end of a folder_writer::write(). The edit tracker has the results of the steps.
struct batch_done {
    error_code root_error{};  ///< the root could not be opened, so no step has run
    bool was_empty = false;   ///< all steps were writes whose contents are not available yet
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class folder_writer {
public:
    folder_writer(Context& context, const large_file_reader<Context>& large_reader,
                  large_file_builder<Context>& builder, displaced_edits<Context>& displaced)
        : context_(context), large_reader_(large_reader), builder_(builder), displaced_(displaced),
          nonce_(context.rt.random()) {}

    /// Call when the committed state of a file or directory changed at log index `index`. Queues it for writing.
    void add(entry_id id, log_index index, node_id author = no_node) {
        if (backlog_.empty()) progress_at_ = context_.now();
        const sync::write_flow flow{author, sync::top_directory_of(id, committed_, tracker_.local())};
        if (author != no_node) turns_.changed(flow);
        backlog_.add(id, index, flow);
        backlog_.weigh(id, author == tracker_.session().node ? 0 : bytes_lacking(id));
        if (turns_.withdraws(id)) backlog_.move_back(id, index);
        departures_.add(id, index, context_.now());
        earlier_.changed(id, index, author);
    }
    /// Symlink changes and directory renames that are delayed until the files they expose are on this disk.
    sync::publications& publications() noexcept { return publications_; }
    /// Like add(), for a change that a user made on this disk. If the disk already holds the committed state, the next
    /// batch only writes its journal record.
    void confirm(entry_id id, log_index index) {
        context_.unconfirmed.add(id);
        backlog_.add(id, index);
    }
    /// Call for each edit that this node proposes. A user who saves over the committed version has had it on the disk.
    /// The entry cannot leave the backlog while such saves go on, but no barrier needs to wait for it.
    void proposed(const sync::undecided& proposal) {
        const folder::command& edit = proposal.command;
        const bool is_changed = edit.what == folder::operation::move || edit.what == folder::operation::set_attributes;
        if (is_changed && edit.type == folder::entry_type::directory) last_directory_edit_ = edit.sequence;
        if (edit.what != folder::operation::write || !proposal.staged.empty() || proposal.saved_file != root_entry)
            return;
        const folder::entry* const now = committed_.find(edit.entry);
        if (now && now->content_version == edit.content_base && now->where == edit.where && now->mode == edit.mode &&
            now->metadata == edit.metadata)
            backlog_.reached(edit.entry, context_.committed_index);
    }
    /// All files below a directory are deferred while its move or its new rights are delayed or undecided. If they are
    /// many, only the timer retries them: planning them again after each commit would take quadratic time.
    void plan_deferred() {
        const bool is_delayed = !tracker_.delayed().empty() || tracker_.openings() != 0;
        const bool waits = is_delayed || tracker_.proposals().contains(last_directory_edit_);
        if (!waits || backlog_.deferred() <= options_.batch_actions_max) backlog_.ready_all();
    }
    /// Call when a scan of the path, or the read of a large file there, has ended.
    void was_read(const std::string& path) {
        releases_.was_read(path);
        for (entry_id id : reads_.take_waiting(path))
            if (backlog_.since(id)) plan_again(id);
    }

    /// Queues the writes and fsyncs that the edit tracker has requested.
    void collect_writes() {
        for (entry_id id : tracker_.take_stale()) {
            if (backlog_.empty()) progress_at_ = context_.now();
            backlog_.add(id, context_.scanned_once ? context_.committed_index : log_index{1});
            plan_deferred();
        }
        for (entry_id id : tracker_.take_unconfirmed()) {
            confirm(id, context_.committed_index);
            if (!context_.scanned_once) early_.insert(id);
        }
    }

    /// Returns the steps of the next batch, or none if there is nothing to do. Pass them to write() at once.
    std::vector<sync::disk_action> plan_batch() {
        scans_.batch_begins();
        if (!context_.scanned_once) return confirm_some();
        early_.clear();
        if (awaits_successor() || releases_.read_links()) return {};
        if (backlog_.empty()) reads_.forget_all();
        for (entry_id id : unsent_.take_waiting()) plan_again(id);
        names_.free(tracker_.local(), [this](entry_id id) { plan_again(id); });
        // Short flows get every other batch, and the oldest entries get the rest.
        if (!std::exchange(has_overtaken_, false)) {
            auto batch = plan_some(turns_.take_overtaking(), turns_.short_batch());
            has_overtaken_ = !batch.empty();
            sometimes(probe::write_overtook, has_overtaken_);
            if (has_overtaken_) return batch;
        }
        // Many entries need no step, so plan several batches' worth at a time. More would waste work: the excess is
        // planned again. If a round yields no step, go on with the next entries, about once through the backlog.
        const std::size_t steps_max = context_.turn_size(options_.batch_actions_max);
        const std::size_t planned_max = (steps_max < options_.batch_actions_max ? 2 : 4) * steps_max;
        for (auto rounds = backlog_.size() / planned_max + 2; rounds > 0 && backlog_.has_ready(); --rounds)
            if (auto batch = plan_some(backlog_.take(planned_max), steps_max); !batch.empty()) return batch;
        return {};
    }

    /// Writes a batch from plan_batch(). Calls `done(batch_done)` at the end, possibly before it returns. If a failed
    /// write stops the node, `done` is never called.
    template <class Done>
    void write(std::vector<sync::disk_action> batch, Done done) {
        is_writing_ = true;
        std::set<entry_id> directories;
        for (const sync::disk_action& step : batch)
            if (step.what == sync::disk_action::kind::make_directory) directories.insert(step.entry);
        tracker_.makes(std::move(directories));
        contents_.find(std::move(batch), volume_, [this, done](detail::filled_batch filled) {
            for (const sync::disk_action& step : filled.postponed) defer(step);
            materialise(std::move(filled.ready), done);
        });
    }

    /// Call when the large file of an entry was built in staging, or could not be built.
    void built(const wanted_large_file& file, error_code error) {
        const entry_id entry = file.entry;
        const folder::entry* const e = committed_.find(entry);
        const bool is_gone = error == errc::no_content && e && e->content_version == file.version &&
                             context_.node.thin->reaches_all_members() && !context_.exchange.has_silent_peer();
        if (is_gone) tracker_.gone_everywhere().lacked(*e);
        else tracker_.gone_everywhere().forget(entry);
        if (error) cannot_write(entry, committed_.path_of(entry).value_or(""), error);
        else plan_again(entry);
    }

    /// Retries the unwritable paths at once, without waiting for the back-off.
    void retry_now() {
        // Barriers wait until retry_ends_at_. If each new barrier extended it, frequent barriers would never end.
        if (!is_retrying()) retry_ends_at_ = context_.now() + 3 * options_.retry_after;
        retries_.end_back_off();
    }

    time_point next_due() const { return retries_.next_due(); }
    void wake(time_point now) { retries_.wake(now); }

    /// Like write_obstacles::first_behind(), but passes over the entries that wait for a person, and adds those to
    /// `passed`. Nothing is passed over while the whole disk is in trouble.
    std::optional<log_index> first_awaited(std::set<entry_id>& passed) const {
        return backlog_.first_of([&](entry_id id) {
            const bool is_awaited = unwritable_.disk() || obstacles_.arrival_of(id) == sync::arrival::expected;
            if (!is_awaited) passed.insert(id);
            return is_awaited;
        });
    }
    /// Like write_obstacles::paths_at(), but empty while other edits up to `index` are still being written. A full or
    /// failing disk is reported without that wait, since the other edits cannot be written either.
    std::string finally_unwritable_at(log_index index, const std::string& path) const {
        std::string left = is_retrying() ? std::string{} : obstacles_.paths_at(index, path);
        if (left.empty() || unwritable_.disk()) return left;
        const bool waits = backlog_.any_up_to(
            index, [&](entry_id id) { return !obstacles_.needs_person(id) && obstacles_.concerns(id, index, path); });
        return waits && (is_writing_ || !builder_.idle() || context_.now() - progress_at_ < 3 * options_.retry_after)
                   ? std::string{}
                   : left;
    }

    /// Why no committed changes can be written to this disk. Empty if they can.
    error_code disk_trouble() const noexcept { return unwritable_.disk(); }
    const write_obstacles& obstacles() const noexcept { return obstacles_; }
    detail::record_syncs<Context>& records() noexcept { return records_; }
    bool idle() const { return backlog_.empty() && context_.sweeper.idle(); }

    void fill(mirror_status& status) const {
        status.to_write = backlog_.size();
        status.to_write_bytes = backlog_.bytes();
        obstacles_.fill(status);
    }
    void check_invariants() const { backlog_.check_invariants(); }

private:
    void plan_again(entry_id id) { backlog_.add(id, context_.committed_index); }

    std::uint64_t bytes_lacking(entry_id id) const {
        const folder::entry* const e = committed_.find(id);
        if (!e || e->size == 0) return 0;
        const sync::known_record here = tracker_.local().find(id);
        return here && here->hash == e->hash ? 0 : e->size;
    }

    /// Whether the file or directory must be left alone, for example because a user's edit of it is not committed yet.
    bool is_busy(entry_id id) const { return tracker_.is_busy(id) || large_reader_.is_read(id); }

    /// Whether the entry is a conflict copy of this node that the user's next edit may make needless. It must not take
    /// its place before that edit is known: from then on, it is the user's to remove.
    bool awaits_next_save(entry_id id) const {
        const auto file = tracker_.file_behind_copy(id, committed_);
        if (!file) return false;
        if (tracker_.has_edit(*file) || (*file != id && tracker_.is_missing(*file))) return true;
        const auto path = tracker_.local().path_of(*file);
        return path && context_.scans.awaits(*path);
    }

    /// A read-only directory is opened and closed for each attempt inside it. That must not cause the next attempt.
    bool is_opened_for_steps(entry_id id) const {
        const folder::entry* const e = committed_.find(id);
        return e && e->type == folder::entry_type::directory && (e->mode & 0300) != 0300;
    }

    bool is_retrying() const {
        return context_.now() < retry_ends_at_ && (is_writing_ || backlog_.has_ready() || !builder_.idle());
    }

    // --- planning ---------------------------------------------------------------------------------------------------

    /// See departures.hpp.
    bool awaits_successor() {
        if (context_.now() < departures_.pause_ends_at()) {
            retries_.retry_by(departures_.pause_ends_at());
            return true;
        }
        if (const auto first = departures_.take()) publications_.date_back(*first);
        return false;
    }

    /// Plans a batch during the first scan. It changes no file, and only confirms edits, once a batch of them waits.
    /// Otherwise all files of a new directory would be in the backlog at once.
    std::vector<sync::disk_action> confirm_some() {
        std::vector<sync::disk_action> actions;
        while (actions.empty() && early_.size() >= options_.batch_actions_max) {
            std::vector<entry_id> entries;
            while (!early_.empty() && entries.size() < early_batches_max * options_.batch_actions_max)
                entries.push_back(early_.extract(early_.begin()).value());
            const folder::plan plan = plan_for(committed_, entries, options_.batch_actions_max);
            if (!plan.actions.empty()) continue;
            for (entry_id id : entries)
                if (committed_.find(id) && !std::ranges::binary_search(plan.deferred, id))
                    confirm_or_forget(id, actions);
        }
        keep_one_volume(actions);
        return actions;
    }

    std::vector<sync::disk_action> plan_some(std::vector<entry_id> entries, std::size_t steps_max) {
        if (entries.empty()) return {};
        const bool is_stuck = context_.now() - progress_at_ > publication_wait_max && builder_.idle();
        if (!publications_.empty() && is_stuck) publications_.give_up();
        releases_.defer_changes(entries);
        bool anew = false;
        for (entry_id id : entries) {
            const bool is_rebuilt = publications_.contains(id) || tracker_.needs_new_directory(id, committed_);
            if (!is_rebuilt || obstacles_.must_reuse_directory(id))
                anew = tracker_.adopt_directory(id, committed_) || anew;
            tracker_.adopt_mount_point(id, committed_);
        }
        if (anew) local_tree_corrected();
        forget_left_overs(entries);
        std::set<entry_id> todo(entries.begin(), entries.end());
        const bool publishes = !publications_.empty();
        const auto arrival_of = [this](entry_id id) {
            return releases_.waits_for_link(id) ? sync::arrival::not_awaited : obstacles_.arrival_of(id);
        };
        const folder::tree published = publishes ? publications_.next_tree(arrival_of, entries) : committed_;
        if (releases_.adopt_links(entries, published)) local_tree_corrected();
        const folder::tree next = obstacles_.with_left_overs_aside(names_.next_tree(published, committed_), entries);
        const folder::plan plan = plan_for(next, entries, steps_max);
        retries_.planned(plan.interrupted);
        for (entry_id id : plan.deferred) {
            todo.erase(id);
            if (reads_.request(id, next)) backlog_.suspend(id);
            else backlog_.defer(id);
            if (tracker_.is_contested(id)) scan_rivals(id);
        }
        for (entry_id id : plan.rest) {
            plan_again(id);
            todo.erase(id);
        }
        auto actions =
            disk_steps(plan.actions, tracker_, context_.unconfirmed, committed_, context_.rights.metadata,
                       [this](const sync::local_record& record) {
                           tracker_.adopted(record);  // only versions changed; confirm() gets them into the journal
                           confirm(record.id, context_.committed_index);
                       });
        for (const auto& action : actions) {
            todo.erase(action.entry);
            plan_again(action.entry);  // the entry may need further steps after this one
        }
        bool has_arrived = false;
        for (entry_id id : todo) {
            const std::size_t behind = backlog_.size();
            if (publishes && publications_.is_delayed(id)) defer_for_switch(id);
            else confirm_or_forget(id, actions);
            has_arrived = has_arrived || (publishes && backlog_.size() < behind && !is_opened_for_steps(id));
        }
        // A delayed link or directory move may have waited for an entry that has just left the backlog.
        if (has_arrived) plan_deferred();
        if (options_.is_taking) keep_directories_closed(actions);
        keep_one_volume(actions);
        record_volume_first(actions);
        if (backlog_.has_deferred()) retries_.retry_by(context_.now() + options_.retry_after);
        if (actions.empty()) {
            // A disk error also ends without a write, if the cluster has removed the last unwritable file.
            if (auto over = unwritable_.batch_ended()) context_.node.observe(std::move(*over));
            context_.node.progress();
        }
        return actions;
    }

    /// A release that has left a part is older than its successor. It must not be planned again before each batch of that.
    void defer_for_switch(entry_id id) {
        backlog_.defer(id);
        if (context_.node.whole_tree && !committed_.find(id) && backlog_.since(id))
            backlog_.move_back(id, context_.committed_index + 1);
    }

    folder::plan plan_for(const folder::tree& wanted, const std::vector<entry_id>& entries, std::size_t steps_max) {
        return folder::make_plan(
            wanted, tracker_.local(), entries,
            [&](entry_id id) {
                return is_busy(id) || displaced_.is_returning(id) || reads_.holds_back(id, wanted) ||
                       awaits_next_save(id);
            },
            folder::plan_limits{steps_max, options_.batch_bytes_max}, context_.rights.metadata,
            [this](entry_id id) { return obstacles_.is_left_over(id); },
            [this](entry_id id) {
                return !options_.is_taking && (earlier_.lie_below(id) || unsent_.lie_below(id));  // see shielded_files
            });
    }

    /// Call when planning has corrected the local tree. That proposes nothing, but may need scans and writes.
    void local_tree_corrected() {
        context_.proposals.add(tracker_.take_notes());
        context_.collect_scans();
        collect_writes();
    }

    /// Takes directories that stay for their ignored files out of `entries` and of the backlog. The edit tracker asks
    /// for them again when that reason ends. One with a temporary name is renamed first.
    void forget_left_overs(std::vector<entry_id>& entries) {
        std::vector<sync::disk_action> none;  // only committed entries and removed files are confirmed
        std::erase_if(entries, [&](entry_id id) {
            const bool stays = obstacles_.stays_for_ignored(id) && !obstacles_.has_lasting_temporary_name(id);
            if (stays) confirm_or_forget(id, none);
            return stays;
        });
    }

    void keep_directories_closed(std::vector<sync::disk_action>& actions) {
        sync::detail::shielded_files shielded(tracker_.local(), committed_, context_.rights.metadata);
        for (sync::disk_action& step : std::exchange(actions, {}))
            if (shielded.restrain(step)) actions.push_back(std::move(step));
            else defer(step);
    }

    /// Reduces `actions` to the steps on one volume (mounted file system): that of the first step that can run. The
    /// other steps are left for a later batch. A move between volumes gets a batch of its own.
    void keep_one_volume(std::vector<sync::disk_action>& actions) {
        volume_.clear();
        if (!volumes_.may_cross()) return;
        bool is_crossing = false, has_left_out = false;
        for (sync::disk_action& step : std::exchange(actions, {})) {
            if (actions.empty()) {
                volume_ = volumes_.volume_of(step);
                is_crossing = volumes_.crosses(step);
            }
            // A read-only directory stays open for the steps left out. Otherwise each batch would open and close it.
            const bool closes = has_left_out && step.what == sync::disk_action::kind::set_attributes &&
                                is_opened_for_steps(step.entry) &&
                                std::ranges::contains(actions, step.entry, &sync::disk_action::entry);
            const bool fits = !is_crossing && volumes_.volume_of(step) == volume_ && !volumes_.crosses(step) && !closes;
            has_left_out = has_left_out || !fits;
            if (fits) actions.push_back(std::move(step));
            else if (actions.empty()) actions = steps_across_volumes(step);
            else defer(step);
        }
    }

    /// While the journal lacks a record that recovery needs for the volume, the batch only writes that.
    void record_volume_first(std::vector<sync::disk_action>& actions) {
        const auto lacking = sync::detail::unrecorded_way_to(volume_, actions, tracker_.local(), context_.unconfirmed);
        if (lacking.empty()) return;
        for (const sync::disk_action& step : std::exchange(actions, {})) defer(step);
        for (entry_id id : lacking) {
            if (is_busy(id)) continue;
            actions.push_back(context_.unconfirmed.take_step_as_it_is(id, tracker_.local()));
            actions.back().sync_content = tracker_.needs_sync(id);
            plan_again(id);
        }
    }

    std::vector<sync::disk_action> steps_across_volumes(const sync::disk_action& move) {
        replaced_move instead = volumes_.remove_instead(move, [this](entry_id id) { return is_busy(id); });
        for (const sync::disk_action& step : instead.steps) plan_again(step.entry);
        if (instead.only_ignored_left) context_.proposals.add(volumes_.leave_behind(move.entry));
        if (!instead.steps.empty()) retries_.interrupt(move.entry);
        if (instead.error) trouble(move, instead.error);
        else if (instead.must_wait) defer(move);
        return std::move(instead.steps);
    }

    /// Call when the local tree has `id` and another entry with the same inode. One of the two local records is
    /// outdated, and scans of both paths show which.
    void scan_rivals(entry_id id) {
        const auto record = tracker_.local().find(id);
        for (const auto& claims : {record, tracker_.local().rival(*record)})
            if (auto path = tracker_.local().path_of(claims->id)) scans_.scan({.path = *path});
        if (tracker_.forget_if_unreachable(id)) local_tree_corrected();
    }

    /// After `chmod u+w` on another node, the temporary mode of a directory is the committed one, without any step.
    void accept_temporary_mode(entry_id id) {
        sync::known_record here = tracker_.local().find(id);
        const folder::entry* const wanted = here && here->users_mode ? committed_.find(id) : nullptr;
        if (!wanted || wanted->mode != here->mode) return;
        here->users_mode.reset();
        tracker_.adopted(*here);
        context_.unconfirmed.add(id);
    }

    /// Call when the disk holds the committed state of the entry. If a user made that edit here, adds a step that
    /// writes its journal record. Otherwise removes the entry from the backlog.
    void confirm_or_forget(entry_id id, std::vector<sync::disk_action>& actions) {
        accept_temporary_mode(id);
        // While its directory is parked (moved to staging to free a path), a file has no path to fsync. Retry later.
        const bool is_in_parked = tracker_.local().find(id) && committed_.find(id) && !tracker_.local().path_of(id);
        if (is_in_parked && context_.unconfirmed.contains(id)) return backlog_.defer(id);
        if (auto step = context_.unconfirmed.take_step(id, committed_, tracker_.local())) {
            step->sync_content = tracker_.needs_sync(id);
            actions.push_back(std::move(*step));
            plan_again(id);
            return;
        }
        // A file under a temporary name (taken_names.hpp) stays in the backlog until it has its committed name.
        if (!names_.contains(id)) backlog_.done(id);
        tracker_.share(id, committed_);
        context_.proposals.settled(id);
        unwritable_.erase(id);
        tracker_.gone_everywhere().forget(id);
        builder_.forget(id);
        reads_.forget(id);
        unsent_.forget(id);
    }

    // --- writing ----------------------------------------------------------------------------------------------------

    template <class Done>
    void materialise(std::vector<sync::disk_action> actions, Done done) {
        if (actions.empty()) {
            end_writing();
            return done(batch_done{.was_empty = true});
        }
        sync::disk_request request{context_.root, std::move(actions), nonce_++, volume_};
        request.scope = context_.rights.metadata;
        sync::detail::complete_request(request, tracker_, options_.piece_bytes);
        request.leaves_removed = backlog_.size() > options_.batch_actions_max && context_.sweeper.has_room(volume_);
        auto copy = std::make_shared<std::vector<sync::disk_action>>();
        context_.own_renames.clear();
        for (const auto& action : request.actions) {
            copy->push_back(action);
            copy->back().content = {};
            if (action.what == sync::disk_action::kind::write) context_.own_renames.insert(action.path);
            if (tracker_.prepare_to_place(action.record))
                context_.proposals.add(tracker_.take_notes(), {}, tracker_.take_syncs());
        }
        context_.proposals.flush();
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, journal = context_.journal, request = std::move(request)]() mutable {
                return sync::run_batch(fs, *journal, std::move(request));
            },
            alive_.guard([this, copy, done](const sync::disk_result& result) {
                end_writing();
                if (!result.fatal) done(materialised(*copy, result));
                else if (result.fatal != errc::halted) context_.reports.write_failed(result.detail, result.fatal);
            }));
    }

    void end_writing() {
        is_writing_ = false;
        tracker_.makes({});
    }

    /// Whether another attempt builds the action's large file anew. A draft is kept: it may be this node's only copy.
    static bool is_built_anew(const sync::disk_action& action) {
        return !action.built.empty() && !action.built.starts_with(sync::draft_prefix);
    }

    batch_done materialised(const std::vector<sync::disk_action>& actions, const sync::disk_result& result) {
        if (result.root_error) {
            for (const auto& action : actions) {
                context_.unconfirmed.add_again(action);
                if (is_built_anew(action)) context_.sweeper.add_failed(volume_, action.built);
            }
            return {.root_error = result.root_error};
        }
        context_.sweeper.add(volume_, result.left_in_staging);
        using status = sync::disk_outcome::status;
        std::set<entry_id> unfinished;
        for (std::size_t i = 0; i < actions.size(); ++i)
            if (result.outcomes[i].what == status::failed || result.outcomes[i].what == status::not_tried)
                unfinished.insert(actions[i].entry);
        for (std::size_t i = 0; i < actions.size(); ++i) {
            const auto& outcome = result.outcomes[i];
            if (!actions[i].built.empty()) context_.staged(actions[i].record.size);
            if (outcome.what != status::done && is_built_anew(actions[i]))
                context_.sweeper.add(volume_, {actions[i].built});
            if (actions[i].expected && actions[i].what != sync::disk_action::kind::confirm)
                context_.staged(actions[i].expected->size);
            if (outcome.displaced && outcome.what != status::done) add_displaced(*outcome.displaced);
            // The entry's large file may have failed to build during this step. Once off the unwritable list, the entry
            // would never be retried, so queue it again.
            if (!unfinished.contains(actions[i].entry) && unwritable_.erase(actions[i].entry))
                plan_again(actions[i].entry);
            if (outcome.what == status::done) step_done(actions[i], outcome);
            else if (outcome.what == status::not_tried) retries_.defer_failed(actions[i]);
            else if (outcome.what == status::retry) scan_and_retry(actions[i], outcome);
            else if (outcome.error != errc::name_taken || !retries_.rename_for_now(actions[i], outcome))
                trouble(actions[i], outcome.error, outcome.account);
        }
        if (auto over = unwritable_.batch_ended()) context_.node.observe(std::move(*over));
        forget_lost();
        return {};
    }

    void step_done(const sync::disk_action& action, const sync::disk_outcome& outcome) {
        using kind = sync::disk_action::kind;
        progress_at_ = context_.now();
        const std::string& path = action.to_path.empty() ? action.path : action.to_path;
        context_.proposals.recorded(action.entry);
        records_.written(backlog_.since(action.entry).value_or(context_.committed_index));
        if (outcome.returned) {
            tracker_.placed(outcome.record);
            scans_.scan_for_edit({.path = tracker_.local().path_of(outcome.record.id).value_or(""), .deep = true});
            return plan_deferred();
        }
        if (action.what == kind::remove_file || action.what == kind::remove_directory) {
            volumes_.removed(action.entry);
            tracker_.removed(action.entry);
        } else if (action.what == kind::confirm) confirmed(action.entry, outcome.record);
        else if (action.what != kind::forget) tracker_.placed(outcome.record);
        scans_.done(action, outcome, tracker_.local());
        if (outcome.displaced) add_displaced(*outcome.displaced);
        if (outcome.rights_dropped)
            context_.node.observe(
                {report::level::warning,
                 path + ": lost its set-id bits and capabilities, because another node changed the file"});
        // A newer version may have been committed during the step. The disk now holds all changes up to the written
        // version, so barriers for these need not wait for the newer one.
        const auto* wanted = committed_.find(action.entry);
        if (action.what == kind::write && wanted && wanted->where == outcome.record.where)
            backlog_.reached(action.entry, outcome.record.content_version);
        if (action.what != kind::set_attributes || !is_opened_for_steps(action.entry)) plan_deferred();
    }

    /// Hands over a replaced file in staging that may be edited or still open.
    void add_displaced(const sync::displaced_item& item) {
        displaced_.add(item, scans_.oldest_waited_for(), !context_.flushes.empty(),
                       backlog_.since(item.expected.id).value_or(context_.committed_index));
    }

    void confirmed(entry_id entry, const sync::local_record& record) {
        if (!context_.scanned_once) early_.insert(entry);  // so that it leaves the backlog
        tracker_.recorded(entry);
        if (record.disk.mount == mount_point::yes) tracker_.identified(entry, record.volume, record.subvolume);
    }

    /// Call when a step found that the disk differs from the local tree. Scans the step's paths, and retries later.
    void scan_and_retry(const sync::disk_action& action, const sync::disk_outcome& outcome) {
        scans_.found_difference(action, outcome.error);
        volumes_.found_difference(action, outcome.error);
        backlog_.failed(action.entry);
        retries_.defer_failed(action);
        if (outcome.lost) lost_.push_back(action.entry);
    }

    /// Call after a batch. No scan can look for a missing file whose directory is in staging. So drop the file from the
    /// local tree, and it is written again. If the old file still exists elsewhere, a scan finds it as a new one.
    void forget_lost() {
        for (entry_id id : std::exchange(lost_, {}))
            if (!tracker_.local().path_of(id)) tracker_.removed(id);
    }

    void trouble(const sync::disk_action& action, error_code why, const std::string& account = {}) {
        if (why == errc::halted) return;
        if (why == errc::lookup_pending) return defer(action);
        context_.unconfirmed.add_again(action);
        if (why == errc::cross_device) scans_.scan({});  // look for a newly mounted volume
        if (why == errc::cross_device && volumes_.learn_immovable(action)) return defer(action);
        cannot_write(action.entry, action.to_path.empty() ? action.path : action.to_path, why, account);
    }

    void cannot_write(entry_id entry, const std::string& path, error_code why, const std::string& account = {}) {
        retries_.cannot_write(entry, path, why, account);
        if (why == errc::no_space) displaced_.aside().refused(entry);
    }

    void defer(const sync::disk_action& action) { retries_.defer(action); }

    Context& context_;
    const mirror_options& options_ = context_.options;
    const folder::tree& committed_ = context_.committed;
    sync::edit_tracker& tracker_ = context_.tracker;
    const large_file_reader<Context>& large_reader_;
    large_file_builder<Context>& builder_;
    displaced_edits<Context>& displaced_;

    /// confirm_some() visits each entry twice, and must keep up with the scans between two of its turns.
    static constexpr std::size_t early_batches_max = 8;
    /// If no step succeeds for this long, delayed symlinks and directory renames stop waiting for their files.
    static constexpr duration publication_wait_max = std::chrono::seconds(10);

    sync::backlog backlog_;
    std::uint64_t last_directory_edit_ = 0;  ///< the sequence number of its proposal
    detail::write_turns<Context> turns_{context_, backlog_};
    sync::publications publications_{committed_, tracker_.local(), backlog_, context_.link_targets,
                                     context_.node.whole_tree != nullptr};
    sync::departures departures_{committed_, context_.node.whole_tree, tracker_.local()};
    sync::earlier_edits earlier_{committed_, tracker_, backlog_, context_.rights.metadata};
    detail::unsent_saves<Context> unsent_{context_, large_reader_};
    detail::record_syncs<Context> records_{context_};
    step_scans<Context> scans_{context_};
    prior_reads<Context> reads_{context_, large_reader_};
    std::vector<entry_id> lost_;
    std::set<entry_id> early_;  // for confirm_some()
    unwritable_paths unwritable_;
    detail::batch_contents<Context> contents_{context_, large_reader_, builder_, backlog_, unwritable_};
    taken_names names_;
    detail::write_retries<Context> retries_{context_, backlog_, unwritable_, names_};
    write_obstacles obstacles_{committed_, tracker_, backlog_, unwritable_, names_};
    detail::shown_releases<Context> releases_{context_, backlog_, publications_, obstacles_, builder_};
    cross_volume_steps volumes_{tracker_, context_.unemptied, options_.batch_actions_max};
    std::string volume_;          // the path of the volume that the latest batch writes to
    bool is_writing_ = false;     // a batch is in progress; on a busy disk, it takes seconds
    time_point progress_at_{};    // when a step last succeeded, or the backlog was last empty
    time_point retry_ends_at_{};  // until then, barriers wait for the result of retry_now()
    bool has_overtaken_ = false;  // the latest batch
    std::uint64_t nonce_;
    lifetime alive_;
};

}  // namespace lockstep
