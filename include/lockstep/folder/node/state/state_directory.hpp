// The state directory of a folder_node: an identity_store with journals, a marker and a rescue. open() checks
// that the directory belongs to this node before it writes anything. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/node/state/identity_store.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/file_system_probe.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/folder/mirror/local/torn_bytes.hpp>
#include <lockstep/folder/mirror/recovery/before_0_6.hpp>
#include <lockstep/folder/mirror/recovery/recovery_job.hpp>
#include <lockstep/folder/mirror/recovery/relocated_records.hpp>
#include <lockstep/folder/mirror/recovery/stray_files.hpp>
#include <lockstep/folder/mirror/recovery/unchanged_files.hpp>
#include <lockstep/folder/mirror/scan/root_survey.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/state/boot_note.hpp>
#include <lockstep/folder/node/state/control_files.hpp>
#include <lockstep/folder/node/state/directory_place.hpp>
#include <lockstep/folder/node/state/known_root.hpp>
#include <lockstep/folder/node/state/state_locks.hpp>
#include <lockstep/folder/node/state/stop_marks.hpp>
#include <lockstep/folder/node/state/taking_note.hpp>
#include <lockstep/folder/node/state/volume_mounts.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/journal.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep {

template <file_system FileSystem>
class state_directory : public identity_store<FileSystem> {
    using store = identity_store<FileSystem>;
    using store::fs_, store::home, store::identity_, store::is_new_, store::is_copy_;

public:
    using directory = typename FileSystem::directory;
    using journal_type = storage::journal<FileSystem>;

    struct opened : opened_state<state_directory> {
        sync::journal_state disk;
        std::vector<std::string> warnings;
    };

    static opened open(FileSystem& fs, const node_options& options, const state_request& request) try {
        opened out;
        state_directory s(fs, options);
        auto failed = [&](start_result why) {
            out.failure = std::move(why);
            return std::move(out);
        };
        auto root = fs.open_directory(options.directory);
        if (!root) return failed(s.locks_.about_root(root.error()));
        if (auto why = s.locks_.take_existing(*root); why.code) return failed(std::move(why));
        if (auto why = s.examine(options, *root, request); why.code) return failed(std::move(why));
        if (!s.locks_.holds_all()) {
            if (auto why = s.locks_.take_rest(*root); why.code) return failed(std::move(why));
            // Another process may have used the directories while they were not locked.
            if (auto why = s.examine(options, *root, request); why.code) return failed(std::move(why));
        }
        if (auto why = s.locks_.narrow(out.warnings); why.code) return failed(std::move(why));
        auto staging = s.locks_.subdirectory(s.control(), sync::staging_name);
        auto marks = s.locks_.subdirectory(s.control(), sync::marks_name);
        if (!staging || !marks)
            return failed(
                s.locks_.about_root(staging ? marks.error() : staging.error(), ": .lockstep cannot be written: "));
        s.marks_ = std::make_shared<directory>(std::move(*marks));
        if (auto why = s.try_file_system(*root, *staging, out.warnings); why.code) return failed(std::move(why));
        if (s.is_new_) s.keep_strays(*root, out);
        if (s.is_new_) s.inherit_ignore_rules();
        if (auto why = s.is_new_ ? s.store_identity() : start_result{}; why.code) return failed(std::move(why));
        const bool put_back = s.locks_.is_apart() && was_put_back(fs, s.control());
        if (auto why = s.resume_taking(options, put_back); why.code) return failed(std::move(why));
        if (auto why = s.adopt_rescued(out.copied); why.code) return failed(std::move(why));
        if (auto why = s.remember(*root); why.code) return failed(std::move(why));
        if (auto why = s.mark(); why.code) return failed(std::move(why));
        if (auto why = s.handle_copy(options, request.fresh, out.copied); why.code) return failed(std::move(why));
        if (auto why = s.note_moved(options.state_moved); why.code) return failed(std::move(why));
        if (auto why = s.recall(); why.code) return failed(std::move(why));
        const std::optional<std::int64_t> old_journal_ns = s.mtime_of_first_format_journal();
        s.read_note();
        if (auto why = s.open_journal(options, *root, out); why.code) return failed(std::move(why));
        if (old_journal_ns) sync::mark_absent_bind_mounts(fs, *root, out.disk.synced, *old_journal_ns);
        if (auto why = s.take_outdated(options, *root, put_back, out); why.code) return failed(std::move(why));
        s.check_boot(*root, out.disk);
        if (s.identity_.unmatched || put_back)
            s.relocate(*root, out.disk, /*may_be_backup=*/put_back || !s.rescued_ || s.rescued_->under_backup);
        if (put_back) sync::doubt_contents(out.disk);  // a copy may have other bytes under the same size and mtime
        if (s.is_copy_ || s.identity_.unmatched) s.keep_strays(*root, out);
        if (out.disk.damaged || s.identity_.unmatched || put_back) sync::forget_last_run(out.disk);
        else s.complete_proposals(out.disk);
        if (auto why = s.read_snapshot(out.snapshot); why.code) return failed(std::move(why));
        if (const auto rules = sync::detail::conclusive(storage::read_file(fs, s.home(), ignore_rules_file_name)))
            s.ignore_rules_ = as_text(byte_view(*rules));
        s.protect(options);
        (void)s.write_note(s.note_);  // record() tries again
        if (s.is_guarded(options) && sync::detail::conclusive(fs.status_at(s.control(), unmarked_name)))
            s.was_unmarked_ = true;
        out.state = std::make_shared<state_directory>(std::move(s));
        return out;
    } catch (const sync::detail::shortage& met) {
        opened out;
        out.failure = {met.why, state_path(options) + ": " + met.why.message()};
        return out;
    }

    /// Replaces the identity file and, with a separate state directory, `.lockstep/place`. The new birth times let the
    /// node detect a restore of any earlier backup (see identity_renewal.hpp). Blocking.
    result<> renew(const node_identity& identity) const {
        if (auto written = write_identity(fs_, home(), identity); !written || !locks_.is_apart()) return written;
        return write_place(fs_, control());
    }

    /// The ignore rules that the last run has stored. Empty if their file is missing or damaged.
    const std::string& ignore_rules() const noexcept { return ignore_rules_; }
    /// Durably stores the ignore rules that count, for a start at which `.lockstepignore` cannot be used. Blocking.
    result<> write_ignore_rules(std::string_view rules) const {
        return storage::replace_file_durably(fs_, home(), ignore_rules_file_name, as_bytes(rules));
    }

    /// Rewrites the journal with the result of recovery. Blocking.
    result<> record(sync::recovered_disk& recovered) {
        if (was_unmarked_) LOCKSTEP_TRY(survey(recovered));
        const auto records = sync::compact_journal(recovered.state);
        LOCKSTEP_TRY(journal_->drawing([&] { return journal_->rewrite(records); }));
        if (fs_.remove_file(home(), former_proposals_name)) LOCKSTEP_TRY(fs_.sync_directory(home()));
        // A full disk must not prevent the start, since only a running node applies removals. renew() tries again.
        if (locks_.is_apart())
            if (auto placed = write_place(fs_, control()); !placed && placed.error() != errc::no_space) return placed;
        // Only now does the journal list the files to read after a reboot.
        note_ = {.recovered_in = note_.running_in,
                 .running_in = note_.running_in,
                 .was_cut = note_.was_cut,
                 .has_durable_proposals = true,
                 .mounts = note_.mounts};
        const auto noted = store::drawing([this] { return write_note(note_); });
        return recovered.state.rebooted ? noted : result<>();
    }

    /// Notes a clean stop. `seen` is the local tree if a scan has compared the disk with it, or else null. `mark` is a
    /// random number. Precondition: record() is not running. Blocking.
    void note_stop(const sync::local_tree* seen, bool has_read_all, std::uint64_t mark) {
        // A job may still use `journal_`, so the file is opened again.
        auto file = fs_.open_file(home(), journal_file_name, open_mode::read, 0);
        const auto journal = file ? fs_.status(*file) : result<file_status>(file.error());
        if (!journal || !fs_.sync_data(*file)) return;
        detail::boot_note stopped = note_;
        stopped.running_in.clear();
        stopped.journal_bytes = journal->size;
        if (has_read_all) stopped.was_cut = false;
        if (seen) {
            stopped.stop_mark = 0;  // after a failure, some volumes may have lost the former one
            auto root = fs_.open_directory(locks_.root_path());
            if (root && detail::write_stop_marks(fs_, *root, *seen, mark)) stopped.stop_mark = mark;
        }
        (void)write_note(stopped);
    }

    /// Durably notes that the marker was lost, so that recovery surveys the root. Call before making the marker again.
    /// Blocking.
    result<> note_unmarked() {
        was_unmarked_ = true;
        return sync::write_small_file(fs_, control(), unmarked_name, "the marker was made again\n");
    }

    /// Durably notes that the node has taken the cluster's files. Precondition: is_taking(). Blocking.
    result<> note_taken() const {
        LOCKSTEP_TRY(note_taking({}));
        if (store::files_.purpose != key_purpose::taking) return {};
        return store::drawing([this] { return write_key(fs_, home(), *store::files_.key, key_purpose::joining); });
    }
    /// Durably notes the volumes on which the node takes the cluster's files. Blocking.
    result<> note_taking(const std::set<entry_id>& tops) const {
        return store::drawing([&] { return detail::write_taking_note(fs_, home(), tops); });
    }
    // These are for the event loop. Call taken() after note_taken(), and note_taking() after take().
    const std::set<entry_id>& taken_volumes() const noexcept { return taken_volumes_; }
    bool is_taking() const noexcept { return !taken_volumes_.empty(); }
    bool may_have_taken() const noexcept { return has_taking_note_ || is_for_joining(store::files_.purpose); }
    void take(const std::set<entry_id>& tops) { taken_volumes_.insert(tops.begin(), tops.end()); }
    void taken() noexcept { taken_volumes_.clear(); }

    state_locks<FileSystem>& locks() noexcept { return locks_; }
    /// The content that `.lockstep/state-path` must have.
    const std::string& state_path_text() const noexcept { return state_path_text_; }
    directory& marks() const noexcept { return *marks_; }
    std::shared_ptr<journal_type> journal() const noexcept { return journal_; }

private:
    static constexpr std::string_view former_proposals_name = "proposed";
    static constexpr std::string_view unmarked_name = "unmarked";

    state_directory(FileSystem& fs, const node_options& options)
        : store(fs, state_path(options),
                options.state_directory.empty() ? start_option::none : start_option::state_directory),
          locks_(fs, options) {}

    directory& control() const noexcept { return *locks_.control(); }

    static start_result with_remedy(const start_result& why) {
        return detail::unreadable_state(why.code, why.text, why.option);
    }

    /// Whether the node uses the files that deal with other programs' changes.
    bool is_guarded(const node_options& options) const {
        return options.state_check_interval != duration::zero() || locks_.is_apart();
    }

    /// Writes the files that protect the directories from users' commands. Errors are ignored, since the node works
    /// without these files.
    void protect(const node_options& options) {
        state_path_text_ = lockstep::state_path_text(fs_, options.state_directory);
        protect_from_tidying(fs_, home(), sync::lock_name);
        protect_from_tidying(fs_, control(), sync::lock_name);
        protect_from_tidying(fs_, *marks_, keep_file_name);
        if (is_guarded(options)) write_control_files(fs_, control(), state_path_text_);
        if (auto chunks = locks_.subdirectory(home(), chunks_directory_name))
            protect_from_tidying(fs_, *chunks, keep_file_name);
    }

    /// Finds the entries that vanished together with the marker. Forgets the lost marker once there are none.
    result<> survey(sync::recovered_disk& recovered) const {
        auto root = fs_.open_directory(locks_.root_path());
        if (!root) return root.error();
        auto found = sync::survey_root(fs_, *root, recovered.state.synced);
        if (!found) return found.error();
        recovered.emptied = std::move(found->emptied);
        if (recovered.emptied.empty()) (void)fs_.remove_file(control(), unmarked_name);
        return {};
    }

    /// Refuses a file system that lacks features needed to write files safely. Adds a warning if the file
    /// system is usable with limitations.
    start_result try_file_system(directory& root, directory& staging, std::vector<std::string>& warnings) {
        if constexpr (tells_sharing<FileSystem>) {
            const std::string name = locks_.root_path() + ": ";
            const auto top = fs_.status(root), own = fs_.status_at(root, sync::control_directory),
                       below = fs_.status(staging);
            const bool is_apart =
                top && own && below &&
                (own->mount == mount_point::yes || below->mount == mount_point::yes || below->device != top->device);
            if (is_apart)
                return {errc::cross_device,
                        name + ".lockstep is on another file system. It must be on the same one as the directory, "
                               "because new files are renamed from there into place",
                        start_option::directory};
            const auto able = sync::probe_file_system(fs_, staging);
            if (detail::is_transient(able.error()) || (is_new_ && able.error() == errc::no_space))
                return locks_.about_root(able.error(), ": its file system cannot be tested: ");
            if (!able) return {};  // the probe can fail on a full disk; a later write reports that
            const std::string_view why = sync::refusal(*able);
            sometimes(probe::file_system_refused, !why.empty());
            if (!why.empty())
                return {errc::unsupported, name + "its file system " + std::string(why) + ". Use another file system",
                        start_option::directory};
            if (!able->exchanges)
                warnings.push_back(
                    name + "its file system cannot exchange two names atomically, so a file disappears for a moment "
                           "when this node replaces it with a newer version");
        }
        return {};
    }

    /// Reads the identity file, and makes the checks that need no write. The directories need not exist.
    start_result examine(const node_options& options, directory& root, const state_request& request) {
        store::home_ = locks_.home();
        if (auto why = find_identity(options, request); why.code) return why;
        // Each run stores its identity before it touches a spare.
        if (is_new_ || options.spare_max.value_or(all_spares) != all_spares) identity_.has_budget = true;
        // A directory that contains the state needs no other proof.
        const bool lacks_marker = identity_.marked && locks_.is_apart() && !is_own_marker(read_marker());
        if (lacks_marker && !sync::detail::conclusive(check_known_root(fs_, home(), root)))
            return {errc::not_found,
                    locks_.root_path() +
                        " does not contain this node's marker file .lockstep/marker: is its disk mounted?",
                    start_option::directory};
        return rescued_ ? request.check(identity_) : store::check(request);
    }

    start_result find_identity(const node_options& options, const state_request& request) {
        rescued_.reset();
        if (locks_.home() && is_guarded(options)) {
            auto rescued = find_rescued_state(fs_, home());
            if (rescued) return identify_rescued(std::move(*rescued), request);
            if (rescued.error() != errc::not_found)
                return with_remedy(locks_.about_state(rescued.error(), "/rescued: "));
        }
        return store::identify(request);
    }

    /// Takes the identity from a rescue (rescued_state.hpp). The node continues as if it were restored from a backup:
    /// missing files are written again. Without its log, it gives up its vote.
    start_result identify_rescued(rescued_state rescued, const state_request& request) {
        if (auto why = store::take_identity(rescued.identity, request.id); why.code) return why;
        if (!rescued.has_log && adopt_copied_state(identity_, {.is_copy = true, .files = rescued.files},
                                                   request.fresh) != copied_state::older)
            return with_remedy(
                locks_.state_refused(errc::corrupt, ": another program removed or replaced the Raft log"));
        identity_.unmatched = true;
        rescued.identity = identity_;
        store::files_ = rescued.files;
        rescued_ = std::move(rescued);
        is_new_ = is_copy_ = false;
        return {};
    }

    bool is_reader() const {
        return store::files_.members && store::files_.members->value.is_of_kind(identity_.node, member_kind::reader);
    }

    /// `lockstep leave` puts the rules into `.lockstep` if they withhold files, so that the next node withholds them too.
    void inherit_ignore_rules() {
        if (!locks_.is_apart()) return;
        const auto rules = sync::detail::conclusive(storage::read_file(fs_, control(), ignore_rules_file_name));
        if (rules && sync::detail::conclusive(write_ignore_rules(as_text(byte_view(*rules)))))
            (void)fs_.remove_file(control(), ignore_rules_file_name);
    }

    /// Goes on with the taking of an earlier run, or begins that of a first start. Call while the rescue is in place.
    start_result resume_taking(const node_options& options, bool put_back) {
        const auto noted = detail::read_taking_note(fs_, home());
        has_taking_note_ = noted.has_value();
        if (noted) take(*noted);
        if (store::files_.purpose == key_purpose::taking) take({root_entry});
        if (options.take && identity_.session == 0 && !store::files_.is_keyed()) return begin_taking({root_entry});
        if (!rescued_) return {};
        if (locks_.is_apart() ? put_back : rescued_->under_backup) return begin_taking({root_entry});
        auto rescue = sync::detail::conclusive(fs_.open_directory_at(home(), rescued_directory_name));
        const auto rescued = rescue ? detail::read_taking_note(fs_, *rescue) : std::nullopt;
        return rescued ? begin_taking(*rescued) : start_result{};
    }

    /// Call while the disk still shows the cause, since the start may end at any call. A reader takes all the time.
    start_result begin_taking(const std::set<entry_id>& tops) {
        if (tops.empty() || is_reader()) return {};
        take(tops);
        return store_taking();
    }
    start_result store_taking() {
        has_taking_note_ = true;
        const result<> noted = note_taking(taken_volumes_);
        return noted ? start_result{} : locks_.about_state(noted.error(), "/taking: ");
    }

    /// The records of an outdated state cannot tell which files are new. But if the cluster goes on from this state, no
    /// other node has anything newer. The operator may declare that at a later start.
    start_result take_for_copy(copied_state what, const node_options& options) {
        const bool is_current = what == copied_state::newest || what == copied_state::alone;
        if (!is_current && !founds_anew(identity_, options.found_anew))
            return what == copied_state::older ? begin_taking({root_entry}) : start_result{};
        const bool has_earlier_start_noted = is_taking() && !is_copy_ && identity_.unmatched;
        if (!has_earlier_start_noted || store::files_.purpose == key_purpose::taking) return {};
        taken();
        return store_taking();
    }

    /// Takes the cluster's files in a directory that was put back, and on volumes that lack the mark of the last stop.
    start_result take_outdated(const node_options& options, directory& root, bool put_back, opened& out) {
        const bool is_source = identity_.copied_from.empty() || founds_anew(identity_, options.found_anew);
        const bool has_come_with_state = identity_.unmatched && is_source && !rescued_;
        if (put_back && !has_come_with_state) {
            if (out.copied.text.empty())
                out.copied.text =
                    locks_.root_path() +
                    " was restored from a backup: files that differ from the cluster's go aside, into .lockstep/aside";
            return begin_taking({root_entry});
        }
        if (identity_.unmatched || !note_.running_in.empty() || note_.stop_mark == 0) return {};
        // A root that contains its records cannot be older than they are. One that has lost `.lockstep` has no mark.
        const bool may_root_be_older = locks_.is_apart() && !fs_.status_at(control(), unmarked_name);
        auto older = detail::without_stop_mark(fs_, root, out.disk.synced, note_.stop_mark);
        if (!may_root_be_older) older.erase(root_entry);
        for (const entry_id top : older) out.warnings.push_back(sync::older_volume_text(out.disk.synced, top));
        return begin_taking(older);
    }

    start_result adopt_rescued(report& told) {
        if (!rescued_) return {};
        if (auto adopted = adopt_rescued_state(fs_, home(), *rescued_); !adopted)
            return locks_.about_state(adopted.error(), "/rescued: ");
        told.text = "another program removed or replaced files in " + locks_.state_path() +
                    ": this node continues with the records that it rescued";
        if (!rescued_->has_log)
            told = outdated_state_report(told.text + ". It has lost its Raft log, so it catches up", identity_.node,
                                         store::files_);
        return {};
    }

    /// If the state directory is a copy, updates the identity file and the marker file, and sets `told` to a warning.
    start_result handle_copy(const node_options& options, disk_id fresh, report& told) {
        if (auto why = store::find_moved(); why.code) return why;
        const copied_state what = store::adopt_copy(options.state_moved, fresh);
        if (auto why = take_for_copy(what, options); why.code) return why;
        if (what == copied_state::none) return {};
        if (what == copied_state::older && !identity_.founding)
            identity_.marked = false;  // lets mark() overwrite the marker file, which has the old disk id
        identity_.unmatched = identity_.unmatched || is_copy_;
        // The node may have opened more sessions after the copy was made, and session numbers must increase. The
        // current time in nanoseconds is higher than any earlier number.
        identity_.session = std::max(identity_.session, static_cast<std::uint64_t>(fs_.clock_ns()));
        // Add the new disk id to `.lockstep/former` first. After a crash between writing the identity file and the
        // marker file, their ids differ. The next start then recognises the directory by that list.
        if (auto known = remember_marker(identity_.disk.to_string()); !known)
            return locks_.about_root(known.error(), "/.lockstep/former: ");
        if (auto why = store::store_identity(); why.code) return why;
        told = store::describe_copy(what, options.names.state_moved);
        return mark();
    }

    /// The journal's mtime if it has format version 1; otherwise nullopt. The version is inferred from the identity
    /// file, which has no `written_to` in version 1.
    std::optional<std::int64_t> mtime_of_first_format_journal() {
        if (is_new_ || identity_.written_to != identity_file{}) return std::nullopt;
        const auto journal = fs_.status_at(home(), journal_file_name);
        return journal ? std::optional(journal->mtime_ns) : std::nullopt;
    }

    void relocate(directory& root, sync::journal_state& disk, bool may_be_backup) {
        auto staging = sync::detail::conclusive(fs_.open_directory_at(control(), sync::staging_name));
        if (staging)
            disk = sync::relocated_records<FileSystem>(fs_, root, *staging, may_be_backup).run(std::move(disk));
    }

    /// Preserves files in staging that the journal does not list, since they may contain users' edits. Such files occur
    /// if the journal is new, restored from a backup, or damaged. Adds a warning if there are any.
    /// Call while the disk still shows that cause, since the start may end at any call.
    void keep_strays(directory& root, opened& out) {
        std::string places;
        for (const std::string& path : sync::keep_stray_files(fs_, root, out.disk))
            places += (places.empty() ? "" : ", ") + locks_.root_path() + "/" + path + "/" +
                      std::string(sync::stray_prefix) + "*";
        if (places.empty()) return;
        out.warnings.push_back(
            places + ": these files may hold edits that were never replicated, and this node has lost its records "
                     "of them. Copy what you need, then remove them");
    }

    /// The text of `.lockstep/marker`; empty if it cannot be read.
    std::string read_marker() {
        if (!locks_.control()) return {};
        const auto there =
            sync::detail::conclusive(sync::read_small_file(fs_, control(), sync::marker_name, sync::marker_bytes_max));
        return there ? std::string(as_text(byte_view(*there))) : std::string();
    }
    /// Whether the replicated directory belongs to this node. If not, it is unmounted or was emptied, and all its files
    /// would appear removed. `marker` may name another disk id, because a copied state directory gets a new one.
    bool is_own_marker(std::string_view marker) {
        if (marker.empty()) return false;
        if (marker == sync::marker_text(identity_.disk)) return true;
        if (!identity_.copied_from.empty() && marker == sync::marker_text(identity_.copied_from)) return true;
        return former_markers().contains(identity_.disk.to_string());
    }
    std::string former_markers() {
        const auto former = sync::detail::conclusive(
            sync::read_small_file(fs_, control(), sync::former_markers_name, sync::marker_bytes_max));
        return former ? std::string(as_text(byte_view(*former))) : std::string();
    }

    /// Adds a disk id to `.lockstep/former`. A state directory with any listed id accepts this replicated directory.
    result<> remember_marker(std::string_view id) {
        const std::string former = former_markers();
        if (former.contains(id)) return {};
        const std::string all = std::string(id) + "\n" + former;
        return sync::write_small_file(fs_, control(), sync::former_markers_name,
                                      std::string_view(all).substr(0, sync::marker_bytes_max));
    }
    static std::string_view id_in(std::string_view marker) {
        constexpr std::size_t id_digits = 32;
        const auto line = marker.find('\n');
        return line == std::string_view::npos ? std::string_view() : marker.substr(line + 1, id_digits);
    }

    /// Lets later starts recognise the directory without its marker. Only a first start depends on this write, so that
    /// a full disk does not keep an upgraded node from starting.
    start_result remember(directory& root) {
        const auto written = locks_.is_apart() ? remember_root(fs_, home(), root) : result<>();
        return written || identity_.marked ? start_result{} : locks_.about_state(written.error(), "/root: ");
    }

    /// Writes this node's disk id to `.lockstep/marker`. Precondition: examine() has accepted the directory.
    start_result mark() {
        const std::string wanted = sync::marker_text(identity_.disk), there = read_marker();
        if (there == wanted) return {};
        if (is_own_marker(there))
            if (auto kept = remember_marker(id_in(there)); !kept)
                return locks_.about_root(kept.error(), "/.lockstep/former: ");
        if (identity_.marked && !is_own_marker(there))
            if (auto noted = note_unmarked(); !noted) return locks_.about_root(noted.error(), "/.lockstep/unmarked: ");
        if (auto written = sync::write_small_file(fs_, control(), sync::marker_name, wanted); !written)
            return locks_.about_root(written.error(), "/.lockstep/marker: ");
        // A needless write would make a restored identity file look like an original before handle_copy() has run.
        if (std::exchange(identity_.marked, true)) return {};
        return store::store_identity();
    }

    /// Opens the journal, replacing it if it is damaged.
    start_result open_journal(const node_options& options, directory& root, opened& out) {
        if (auto why = check_journal_exists(out); why.code) return why;
        auto dir = fs_.open_directory_at(home(), "");
        if (!dir) return locks_.about_state(dir.error());
        journal_ = std::make_shared<journal_type>(fs_, std::move(*dir), std::string(journal_file_name), journal_path());
        result<> replayed;
        const auto records = journal_->open([&](byte_view record) {
            if (replayed) replayed = sync::replay_record(out.disk, record);
        });
        if (records.damaged) {
            sometimes(probe::journal_begun_anew);
            out.disk = sync::replay_damaged_journal(journal_->salvage());
            const std::string what = records.error.detail + ": " + records.error.code.message();
            if (auto why = note_lost_records(what + ". Created a new journal", out); why.code) return why;
            keep_strays(root, out);
            if (auto begun = journal_->rewrite(sync::compact_journal(out.disk)); !begun)
                return locks_.about_state(begun.error(), "/" + std::string(journal_file_name) + ": ");
        } else if (records.error.code) {
            return with_remedy({records.error.code, records.error.detail + ": " + records.error.code.message()});
        } else if (!replayed) {
            return with_remedy(locks_.about_state(replayed.error(), "/" + std::string(journal_file_name) + ": "));
        }
        journal_->compact_with({options.journal_bytes_min, sync::needed_records});
        const journal_end noted = store::noted().journal;
        const bool lacks_noted = journal_->salt() == noted.salt && journal_->records() < noted.records;
        const bool is_cut =
            lacks_noted || journal_->bytes() < note_.journal_bytes || is_damaged_end(records.torn_bytes);
        if (is_cut && !note_.has_lost_records)
            if (auto why = note_lost_records(journal_path() + " has lost its end", out); why.code) return why;
        if (!note_.has_lost_records) return {};
        out.disk.damaged = true;
        out.disk.synced.set_root({});  // so that the first scan expects files without records
        if (!records.damaged) keep_strays(root, out);
        return {};
    }

    /// Damage in the last records looks like an incomplete write. But without a boot, only a kill leaves such a write,
    /// and the kernel then stops at a page.
    bool is_damaged_end(std::uint64_t torn_bytes) {
        const bool is_same_boot = !note_.running_in.empty() && note_.running_in == fs_.boot_id() &&
                                  !detail::is_new_mount(note_, with_defaults(fs_).mount_id(home()));
        return is_same_boot && torn_bytes != 0 && (journal_->bytes() + torn_bytes) % sync::detail::page_bytes != 0;
    }

    /// Call before the journal is opened, which makes a missing one anew.
    start_result check_journal_exists(opened& out) {
        const bool has_run = !is_new_ && identity_.session != 0;
        const auto journal = sync::detail::conclusive(fs_.status_at(home(), journal_file_name));
        if (!has_run || journal.error() != errc::not_found) return {};
        return note_lost_records(journal_path() + " is missing", out);
    }

    /// The note outlasts a start that ends before its recovery, for example without a majority.
    start_result note_lost_records(const std::string& what, opened& out) {
        out.warnings.push_back(what + ". This node compares its files with the versions in its log");
        note_.has_lost_records = true;
        const auto noted = store::drawing([this] { return write_note(note_); });
        return noted ? start_result{} : locks_.about_state(noted.error(), "/" + std::string(boot_file_name) + ": ");
    }

    std::string journal_path() const { return locks_.state_path() + "/" + std::string(journal_file_name); }

    /// A missing or damaged note counts as a boot. It is no sign of an old version, since all versions write one.
    void read_note() {
        const auto text = sync::detail::conclusive(storage::read_file(fs_, home(), boot_file_name));
        if (text) note_ = stored_note_ = detail::boot_note::parse(as_text(byte_view(*text)));
        else note_.has_durable_proposals = true;
    }

    /// Tells `disk` how the last run has ended, and whether a power failure may have followed.
    void check_boot(directory& root, sync::journal_state& disk) {
        detail::note_mounts(fs_, root, home(), disk.synced, note_);
        const std::string boot = fs_.boot_id();
        const auto is_other_boot = [&boot](const std::string& id) { return boot.empty() || id != boot; };
        const bool has_stopped = note_.running_in.empty();
        note_.was_cut = note_.was_cut || (!has_stopped && is_other_boot(note_.running_in));
        note_.running_in = boot.empty() ? detail::boot_note::unknown_boot : boot;
        note_.journal_bytes = 0;
        if (!has_stopped || !detail::has_stop_marks(fs_, root, disk.synced, note_.stop_mark)) note_.stop_mark = 0;

        disk.was_cut = note_.was_cut;
        disk.has_durable_proposals = note_.has_durable_proposals;
        disk.is_disk_current = note_.stop_mark != 0;
        disk.rebooted = is_other_boot(note_.recovered_in);
        if (disk.rebooted) sync::doubt_changed_files(fs_, root, disk);
    }

    result<> write_note(const detail::boot_note& note) {
        if (note == stored_note_) return {};
        LOCKSTEP_TRY(storage::replace_file_durably(fs_, home(), boot_file_name, as_bytes(note.text())));
        stored_note_ = note;
        return {};
    }

    /// Versions 0.2 to 0.4 kept their proposals in a file of their own, without an fsync. Version 0.1 kept none, and
    /// did not record the root either. A later version may end between its first proposal and that record.
    void complete_proposals(sync::journal_state& disk) {
        const bool has_file = fs_.status_at(home(), former_proposals_name).has_value();
        const bool has_proposals = !disk.proposed.empty() || !disk.displaced_edits.empty();
        disk.lacks_move_intents = has_file || (disk.synced.root().disk.inode == 0 && !has_proposals);
        disk.knows_all_own_edits = !disk.lacks_move_intents;
        if (!has_file || disk.rebooted) return;
        auto dir = fs_.open_directory_at(home(), "");
        if (!dir) return;
        const std::string name(former_proposals_name);
        const auto found = journal_type(fs_, std::move(*dir), name, name).open();
        sync::add_former_proposals(disk, found.records);
        disk.knows_all_own_edits = !found.error.code;
    }

    state_locks<FileSystem> locks_;
    std::shared_ptr<directory> marks_;
    std::shared_ptr<journal_type> journal_;
    detail::boot_note note_;
    detail::boot_note stored_note_;
    std::string state_path_text_;
    std::string ignore_rules_;
    std::optional<rescued_state> rescued_;
    std::set<entry_id> taken_volumes_;  ///< see mirror_options
    bool has_taking_note_ = false;
    bool was_unmarked_ = false;  ///< the marker was made again, and the root may have been emptied with it
};

}  // namespace lockstep
