// Rescues users' edits from displaced files: old files that this node moved to staging when it replaced or removed
// them. A user may have edited such a file just before, or a program may still have it open. So the file stays in
// staging until no program can write to it, and any edit of it is proposed. A reader moves edited files aside.
//
// A "kept" file is a displaced file that is unchanged so far. edit_flushes.hpp explains barrier generations.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/mirror/displaced/aside_files.hpp>
#include <lockstep/folder/mirror/displaced/check_kept.hpp>
#include <lockstep/folder/mirror/displaced/displaced_files.hpp>
#include <lockstep/folder/mirror/displaced/examine_displaced.hpp>
#include <lockstep/folder/mirror/displaced/kept_files.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/tree/late_edits.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The end of a displaced_edits::check().
struct check_done {
    error_code root_error{};             ///< the root could not be read, so nothing was checked
    bool found_edit = false;             ///< an edit was passed to the edit tracker
    std::optional<entry_id> returned{};  ///< this entry's file is ready to move from staging back to its path
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class displaced_edits {
public:
    displaced_edits(Context& context, large_file_reader<Context>& large) : context_(context), large_(large) {}

    /// Adds a displaced file. Barriers of `generation` and later wait until it is checked. `asked` is true if such a
    /// barrier is already waiting. A reader's local version keeps the disk behind from log index `index` on instead.
    void add(sync::displaced_item item, std::uint64_t generation, bool asked, log_index index = log_index{1}) {
        if (sync::is_local_version(item.expected)) return aside_.add(std::move(item), index);
        if (item.kept) kept_.add(std::move(item), asked ? std::optional(generation) : std::nullopt, context_.now());
        else files_.add(std::move(item), generation, context_.now());
    }

    /// Starts a check of the files that are due, and calls `done(check_done)` later. Returns false if there are none.
    template <class Done>
    bool check(Done done) {
        if (aside_.work([done](error_code root_error) { done(check_done{.root_error = root_error}); })) return true;
        const time_point now = context_.now();
        if (const sync::displaced_file* due = files_.due(now)) {
            if (due->returning) put_back(*due, done);
            else examine(*due, done);
            return true;
        }
        make_room();
        auto requests = kept_.due(now, checks_max);
        if (requests.empty()) return false;
        for (auto& request : requests) request.item = located(std::move(request.item));
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, journal = context_.journal, root = context_.root,
             requests = std::move(requests)]() mutable {
                return sync::kept_examiner(fs, *journal).run(root, std::move(requests));
            },
            alive_.guard([this, done, began = context_.generation](sync::kept_checks result) {
                done(checked_kept(std::move(result), began));
            }));
        return true;
    }

    /// Call when the large file with the name `staged` in staging was read. Returns false if it is no longer displaced.
    bool was_read(sync::finding found, const std::string& staged) {
        sync::displaced_file* const file = files_.find(staged);
        if (!file) return false;
        const bool read = found.what == sync::finding::kind::large;
        file->unreadable = found.what == sync::finding::kind::unreadable;
        file->proposed = read && propose(*file, std::move(found));
        file->check_at = context_.now() + options_.retry_after;
        if (file->unreadable) give_up(staged, file->check_at);
        return true;
    }

    /// Call when the edit of a displaced file was committed. The file can then be deleted, unless a program may still
    /// write to it. In that case, the committed version becomes the base version of the file's next edit.
    void release(const sync::released_edit& edit) {
        sync::displaced_file* const file = files_.find(edit.staged);
        if (!file) return;
        if (!file->maybe_open) return files_.release(edit.staged, context_.now());
        file->proposed = false;
        file->check_at = context_.now();
        const folder::entry* const now = committed_.find(edit.entry);
        sync::local_record& known = file->item.expected;
        known.id = edit.entry;
        known.content_version = now && now->hash == known.hash ? now->content_version : edit.index;
        if (!now) return;
        follow(file->item, *now);
        // If the committed entry (say, a new conflict copy) has no file on this disk yet, move the displaced file
        // there. The program's further writes then go to a visible file.
        if (now->type != known.type || tracker_.local().find(edit.entry) || files_.is_returning(edit.entry)) return;
        if (folder::detail::wider_for_others(known.mode, now->mode) != 0) return;  // the entry was kept private
        const sync::displaced_item& item = file->item;
        const auto way = folder::detail::modes_above(committed_, now->where.parent, item.path);
        if (is_from_closed_place(item) && item.parent_modes != way) return;  // its further writes are late edits
        file->returning = known;
        file->returning->parked = true;
    }
    /// Call when the cluster refused the content of a displaced file.
    void refuse(const std::string& staged) { give_up(staged, never); }

    /// Call when a barrier of this generation begins. Schedules a new check of all files that programs may have written
    /// to since the last check.
    void barrier_begins(std::uint64_t generation) {
        files_.check_open_ones(context_.now());
        kept_.ask(generation, context_.now());
    }

    /// The former path of the file with the name `staged` in staging. Empty if there is none.
    std::string path_of(const std::string& staged) const {
        std::string path;
        for_each([&](const sync::displaced_item& item) {
            if (item.staged == staged) path = item.path;
        });
        return path;
    }

    aside_files<Context>& aside() noexcept { return aside_; }

    /// Calls f(const displaced_item&) for each replaced file that a program may have open, changed or not.
    template <class F>
    void for_each(F f) const {
        kept_.for_each(f);
        for (const sync::displaced_file& file : files_.all()) f(file.item);
    }

    /// The files that may have the only copy of a content on this node.
    std::vector<sync::retired_file> large_files() const {
        std::vector<sync::retired_file> large;
        for_each([&](const sync::displaced_item& item) {
            if (item.expected.size >= context_.root.thin_bytes_min)
                large.push_back({located(item).volume, item.staged, item.expected.hash});
        });
        return large;
    }

    time_point next_due() const { return std::min({files_.next_due(), kept_.next_due(), aside_.next_due()}); }

    /// `first`, or an earlier log index for which a reader's local version is not aside yet.
    std::optional<log_index> first_behind(std::optional<log_index> first) const {
        const auto own = aside_.first_behind();
        return own && (!first || *own < *first) ? own : first;
    }
    /// The oldest barrier generation that must still wait for a displaced file, if any.
    std::optional<std::uint64_t> oldest_generation() const {
        std::optional<std::uint64_t> oldest = files_.oldest_generation();
        const auto take = [&](std::uint64_t generation) { oldest = std::min(oldest.value_or(generation), generation); };
        if (const auto kept = kept_.oldest_generation()) take(*kept);
        for (const auto& [entry, generation] : returned_)
            if (is_parked(entry)) take(generation);
        return oldest;
    }
    /// Adds the files that barriers do not wait for, although they may hold a closed edit.
    void add_unreadable(left_out& edits) const {
        for (const sync::displaced_file& file : files_.all())
            if (file.unreadable)
                edits.add_displaced(path_in_staging(file.item), file.item.path,
                                    "this node cannot read this old version of " + file.item.path +
                                        ", which may hold an edit");
    }
    /// Whether a displaced file is about to be moved from staging to the path of `entry`. Meanwhile, the writer must
    /// not create another file for `entry`.
    bool is_returning(entry_id entry) const { return files_.is_returning(entry); }
    /// Whether all displaced files are dealt with, apart from those that were unchanged at their last check.
    bool idle() const noexcept { return size() == 0; }
    std::size_t size() const noexcept { return files_.size() + aside_.size(); }

    void fill(mirror_status& status) const {
        aside_.fill(status);
        status.displaced = size();
        status.kept_files = kept_.size();
        status.kept_bytes = kept_.bytes();
    }

private:
    static constexpr std::size_t checks_max = 4096;  ///< the most unchanged files that one job checks

    sync::displaced_item located(sync::displaced_item item) const {
        item.volume = sync::present_volume(tracker_.local(), item.volume, item.volume_number);
        return item;
    }

    std::string path_in_staging(const sync::displaced_item& item) const {
        return folder::join(located(item).volume, ".lockstep/staging/" + item.staged);
    }

    static bool is_from_closed_place(const sync::displaced_item& item) {
        return std::ranges::any_of(item.parent_modes, folder::detail::is_closed);
    }

    bool is_parked(entry_id entry) const {
        const auto record = tracker_.local().find(entry);
        return record && record->parked;
    }

    // --- files that may hold an edit --------------------------------------------------------------------------------

    template <class Done>
    void examine(const sync::displaced_file& due, Done done) {
        const sync::displaced_request request{located(due.item), due.safe, due.closed,
                                              due.changing >= options_.changing_scans_max};
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, journal = context_.journal, root = context_.root, request, most = options_.inline_max] {
                return sync::examine_displaced(fs, *journal, root, request, most);
            },
            alive_.guard([this, done, staged = due.item.staged, began = context_.generation](
                             sync::displaced_result result) { done(examined(staged, std::move(result), began)); }));
    }

    check_done examined(const std::string& staged, sync::displaced_result result, std::uint64_t began) {
        using state = sync::displaced_result::state;
        if (result.root_error) return {.root_error = result.root_error};
        sync::displaced_file& file = *files_.find(staged);
        // A program may have closed the file after this check saw it open, and then started a barrier. So if a barrier
        // began during the check, check again at once. Older barriers need not wait for that second check.
        const bool asked_again = began != context_.generation;
        if (result.what == state::open) file.generation = std::max(file.generation, began);
        file.unreadable = result.what == state::stuck;
        file.open = result.what == state::open && !asked_again;
        file.check_at = asked_again ? context_.now() : context_.now() + options_.retry_after;
        if (result.what == state::gone) {
            context_.staged(file.item.expected.size);
            files_.erase(staged);
        } else if (result.what == state::kept) {
            kept_.add(std::move(result.item), asked_again ? std::optional(began) : std::nullopt, context_.now());
            files_.erase(staged);
        } else if (result.what == state::open) {
            if (const auto pause = result.found.has_writer ? file.closing.next() : std::nullopt)
                file.check_at = std::min(file.check_at, context_.now() + *pause);
        } else if (options_.is_reader) {
            aside_.add(file.item, context_.committed_index);
            files_.erase(staged);
        } else if (result.what == state::changing) {
            ++file.changing;
            file.check_at = context_.now() + std::chrono::nanoseconds(sync::displaced_quiet_ns);
        } else if ((result.what == state::edited || result.what == state::large) &&
                   defer_to_hard_link(file, result.found)) {
            files_.erase(staged);
        } else if (result.what == state::edited) {
            file.proposed = propose(file, std::move(result.found));
            return {.found_edit = true};
        } else if (result.what == state::large) {
            file.proposed = true;
            large_.read(std::move(result.found), file.generation, {}, staged);
        } else if (result.what == state::stuck) {
            give_up(staged, file.check_at);
        }
        return {};
    }

    /// Handles an edited, possibly open file that still has a hard link in the replicated directory. Requests a scan of
    /// that link, which proposes the edit. The file also stays in staging, in case the link is removed while the
    /// program still writes. Returns false if this case does not apply.
    bool defer_to_hard_link(const sync::displaced_file& file, const sync::finding& found) {
        const entry_id top = tracker_.local().resolve(found.volume).value_or(root_entry);
        const auto other =
            found.has_writer && found.disk.links > 1 ? tracker_.local().find_inode(found.disk, top) : std::nullopt;
        const auto path = other ? tracker_.local().path_of(other->id) : std::nullopt;
        if (!path) return false;
        context_.scans.add({.path = *path}, file.generation);
        sync::displaced_item item = file.item;
        item.kept = item.expected.stamps_trusted = true;
        item.expected.disk = found.disk;
        kept_.add(std::move(item), std::nullopt, context_.now());
        return true;
    }

    /// Lets further edits of the displaced file go to the place that `entry` has in the cluster. If its writer has opened
    /// it in a closed directory, they still come from one (late_edits.hpp).
    void follow(sync::displaced_item& item, const folder::entry& entry) const {
        item.expected.id = entry.id;
        // A path in the root has no directory whose mode could say so. A write finds its entry from the old place too.
        if (entry.where.parent == root_entry && is_from_closed_place(item)) return;
        item.expected.where = entry.where;
        item.expected.placement_version = entry.placement_version;
        item.path = committed_.path_of(entry.id).value_or(item.path);
        auto modes = folder::detail::modes_above(committed_, entry.where.parent, item.path);
        const auto entering = [](const folder::detail::parent_mode& step) { return step.mode & 0011; };
        const auto closed = std::ranges::min_element(item.parent_modes, {}, entering);
        const auto is_wider = [&](const folder::detail::parent_mode& step) {
            return entering(step) > entering(*closed);
        };
        const std::size_t depth = folder::detail::parents_in(item.path);
        if (is_from_closed_place(item) && depth != 0 && std::ranges::all_of(modes, is_wider)) {
            modes.resize(depth);
            modes[std::min(static_cast<std::size_t>(closed - item.parent_modes.begin()), depth - 1)] = *closed;
        }
        item.parent_modes = std::move(modes);
    }

    /// Proposes the edit of a displaced file. Returns false if an earlier command for its entry is still pending; the
    /// caller must retry later.
    bool propose(sync::displaced_file& file, sync::finding found) {
        file.maybe_open = found.has_writer;
        file.changing = 0;
        // No scan has judged the mode. Only a chmod changes it, whatever the disk shows.
        const sync::local_record& old = file.item.expected;
        found.local_bits = old.local_bits & found.disk.mode;
        if (found.disk.mode == old.disk.mode && !old.fit && old.content_version != log_index{})
            found.unstored_mode = old.mode;
        // After a power failure (`doubted`), the apparent edit may be corruption. Clear its base version, so that it
        // becomes a conflict copy instead of replacing the committed content.
        if (old.doubted) file.item.expected.content_version = {};
        const folder::entry* copy =
            sync::detail::own_conflict_copy(committed_, tracker_.session().node, old, found.hash);
        if (copy && sync::detail::lacks_accounts(*copy, old.mode, old.metadata)) copy = nullptr;
        if (copy) {
            if (tracker_.has_command(copy->id)) return false;
            follow(file.item, *copy);
            file.item.expected.content_version = copy->content_version;
        }
        sync::local_record read = file.item.expected;
        read.hash = found.hash;
        read.size = found.size;
        if (sync::has_other_mode(found, read)) read.mode = found.mode();
        read.local_bits = found.local_bits;
        read.mtime_ns = found.disk.mtime_ns;
        read.disk = found.disk;
        read.stamps_trusted = read.doubted = read.suspect = false;
        if (!tracker_.find_displaced(file.item, std::move(found), file.generation, copy)) return false;
        // The program may write again, so later checks must compare the file with the state just proposed. release()
        // fills in the version numbers after the commit.
        if (file.maybe_open) file.item.expected = std::move(read);
        return true;
    }

    template <class Done>
    void put_back(const sync::displaced_file& due, Done done) {
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, root = context_.root, item = located(due.item), entry = due.returning->id] {
                return sync::return_displaced(fs, root, item, entry);
            },
            alive_.guard([this, done, staged = due.item.staged](const sync::displaced_result& result) {
                done(was_put_back(staged, result));
            }));
    }

    check_done was_put_back(const std::string& staged, const sync::displaced_result& result) {
        if (result.root_error) return {.root_error = result.root_error};
        sync::displaced_file& file = *files_.find(staged);
        const sync::local_record record = *std::exchange(file.returning, std::nullopt);
        if (result.what != sync::displaced_result::state::returned) return {};
        sometimes(probe::kept_file_returned);
        std::erase_if(returned_, [this](const auto& r) { return !is_parked(r.first); });
        returned_[record.id] = file.generation;
        files_.erase(staged);
        tracker_.placed(record);
        context_.staged(record.size);
        return {.returned = record.id};
    }

    /// Reports an edit that cannot be replicated, and leaves its file in staging for an administrator. Barriers stop
    /// waiting for the file.
    void give_up(const std::string& staged, time_point check_at) {
        if (!files_.keep(staged, check_at)) return;
        const sync::displaced_item& item = files_.find(staged)->item;
        context_.node.observe(
            {report::level::error, item.path + ": an edit of this file is kept in " + path_in_staging(item) +
                                       " because it cannot be replicated. Copy it from there if you need it"});
    }

    // --- unchanged files that a program may have open ---------------------------------------------------------------

    check_done checked_kept(sync::kept_checks result, std::uint64_t began) {
        if (result.root_error) return {.root_error = result.root_error};
        for (auto& check : result.checks) {
            if (check.what == sync::kept_check::state::changed) changed(check);
            if (check.what == sync::kept_check::state::gone) context_.staged(check.item.expected.size);
            if (check.gave_way) gave_way(check.item);
            kept_.checked(std::move(check), began, context_.now());
        }
        for (const auto& [volume, available] : result.available_bytes) kept_.measured(volume, available);
        // Choose now, while the disk space of every file is known. The next batch of writes may add files.
        make_room();
        return {};
    }

    void make_room() {
        const auto is_removed = [this](const sync::displaced_item& item) {
            return !committed_.find(item.expected.id) && !committed_.resolve(item.path);
        };
        kept_.make_room(options_.kept_bytes_max, is_removed, context_.now());
    }

    void gave_way(const sync::displaced_item& item) {
        sometimes(probe::kept_file_gave_way);
        if (std::exchange(told_of_limit_, true)) return;
        context_.node.observe(
            {report::level::warning,
             "old versions of files have reached their limit (" + options_.kept_bytes_max_name +
                 ", or a quarter of the free space): this node deletes unchanged ones early, beginning with one of " +
                 item.path +
                 ". A program that has one open, and that /proc does not show, loses its later writes. On a local "
                 "disk, the capability CAP_LEASE avoids this"});
    }

    void changed(const sync::kept_check& check) {
        sometimes(probe::kept_file_written);
        sync::displaced_item item = check.item;
        item.kept = false;
        const std::uint64_t generation =
            std::min(kept_.oldest_generation().value_or(context_.generation), context_.generation);
        files_.add(std::move(item), generation, context_.now()).closed = check.closed;
    }

    Context& context_;
    const mirror_options& options_ = context_.options;
    const folder::tree& committed_ = context_.committed;
    sync::edit_tracker& tracker_ = context_.tracker;
    large_file_reader<Context>& large_;
    sync::displaced_files files_;
    aside_files<Context> aside_{context_};
    sync::kept_files kept_{options_.kept_for};
    /// Edited files on their way from staging back into the replicated directory, each with the oldest barrier
    /// generation that must wait for the move.
    std::map<entry_id, std::uint64_t> returned_;
    bool told_of_limit_ = false;  ///< the log says that kept files give way
    lifetime alive_;
};

}  // namespace lockstep
