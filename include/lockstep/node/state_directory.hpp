// The state directory of a folder_node: identity file, journals and the reference to the newest snapshot. open() checks
// that the directory belongs to this node, and locks it. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/codec/state.hpp>
#include <lockstep/member/start_result.hpp>
#include <lockstep/mirror/edits/proposed_edits.hpp>
#include <lockstep/mirror/local/file_system_probe.hpp>
#include <lockstep/mirror/local/journal_records.hpp>
#include <lockstep/mirror/local/root.hpp>
#include <lockstep/mirror/recovery/recovery_job.hpp>
#include <lockstep/mirror/recovery/relocated_records.hpp>
#include <lockstep/mirror/recovery/stray_files.hpp>
#include <lockstep/node/copied_state.hpp>
#include <lockstep/node/directory_place.hpp>
#include <lockstep/node/options.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/journal.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

template <file_system FileSystem>
class state_directory {
public:
    using directory = typename FileSystem::directory;
    using journal_type = storage::journal<FileSystem>;

    struct opened {
        start_result failure;
        std::optional<state_directory> state;
        sync::journal_state disk;
        std::vector<sync::proposed_edit> proposed;  ///< proposed edits whose results are not in the journal
        /// A warning if the journal was damaged and has been replaced.
        std::string warning;
        std::string copied;                       ///< a warning if a copied or restored directory was detected
        std::string file_system;                  ///< a warning if the file system lacks a feature
        std::string strays;                       ///< a warning if staging contains files of unknown origin
        std::optional<snapshot_record> snapshot;  ///< the snapshot that the log continues from, if any
    };

    static opened open(FileSystem& fs, const node_options& options, disk_id fresh) {
        opened out;
        state_directory s(fs, options);
        auto failed = [&](start_result why) {
            out.failure = std::move(why);
            return std::move(out);
        };
        auto root = fs.open_directory(options.directory);
        if (!root) return failed(s.about_root(root.error()));
        // Check before anything is created. The check is repeated below, since another node may start meanwhile.
        if (auto why = s.refuse_if_nested(); why.code) return failed(std::move(why));
        auto control = s.subdirectory(*root, sync::control_directory);
        if (!control) return failed(s.about_root(control.error(), ": .lockstep cannot be created: "));
        auto staging = s.subdirectory(*control, sync::staging_name);
        auto marks = s.subdirectory(*control, sync::marks_name);
        if (!staging || !marks) return failed(s.about_root(errc::io_error, ": .lockstep cannot be written: "));
        s.marks_ = std::make_shared<directory>(std::move(*marks));

        const bool inside = options.state_directory.empty();
        auto home = inside ? std::move(control) : s.make_native(options.state_directory);
        if (!home) return failed(s.about_state(home.error()));
        if (!inside && s.lies_in(options.state_directory, *root))
            return failed({errc::invalid_argument,
                           s.where_ +
                               " is inside the replicated directory and would be replicated itself. Choose a directory "
                               "outside it, or use the default, " +
                               options.directory + "/.lockstep",
                           start_option::state_directory});
        s.home_ = std::make_shared<directory>(std::move(*home));
        if (auto why = s.lock(*root, inside); why.code) return failed(std::move(why));
        if (auto why = s.refuse_if_nested(); why.code) return failed(std::move(why));
        if (auto why = s.try_file_system(*root, *staging, out.file_system); why.code) return failed(std::move(why));
        if (auto why = s.identify(options, fresh); why.code) return failed(std::move(why));
        if (auto why = s.mark(*root); why.code) return failed(std::move(why));
        if (auto why = s.handle_copy(*root, options, fresh, out.copied); why.code) return failed(std::move(why));
        const std::optional<std::int64_t> old_journal_ns = s.mtime_of_first_format_journal();
        if (auto why = s.open_journal(options, out); why.code) return failed(std::move(why));
        if (old_journal_ns) sync::mark_absent_bind_mounts(fs, *root, out.disk.synced, *old_journal_ns);
        const bool same_boot = s.check_same_boot(out.disk);
        const bool put_back = !inside && s.find_place(*root);
        if (s.identity_.unmatched || put_back) s.relocate(*root, out.disk);
        if (put_back) {
            // The restored files are older than the journal, and must not be mistaken for new edits. Files that differ
            // from the cluster's version become conflict copies, and missing files are written again.
            sync::doubt_contents(out.disk);
            if (out.copied.empty())
                out.copied = options.directory + " was restored from a backup: files that differ from the cluster's "
                                                 "version are kept as conflict copies";
        }
        if (s.fresh_ || s.is_copy_ || out.disk.damaged) out.strays = s.keep_strays(*root, out.disk);
        s.open_proposals(out, same_boot && !out.disk.damaged && !s.identity_.unmatched && !put_back);
        if (auto why = s.read_snapshot(out.snapshot); why.code) return failed(std::move(why));
        out.state.emplace(std::move(s));
        return out;
    }

    /// The content of the identity file when open() returned. write() does not update this value.
    const node_identity& identity() const noexcept { return identity_; }

    /// Replaces the identity file and fsyncs it. Blocking.
    result<> write(const node_identity& identity) const { return write_identity(fs_, *home_, identity); }
    /// Replaces the identity file and, with a separate state directory, `.lockstep/place`. The new birth times let the
    /// node detect a restore of any earlier backup (see identity_renewal.hpp). Blocking.
    result<> renew(const node_identity& identity) const {
        if (auto written = write(identity); !written || !control_) return written;
        return write_place(fs_, *control_);
    }

    /// Durably replaces the file that names the snapshot to load at the next start. Blocking.
    result<> write(const snapshot_record& snapshot) const {
        return storage::replace_file_durably(fs_, *home_, snapshot_name, encode_snapshot_record(snapshot).view());
    }

    /// Rewrites the journal with the result of recovery. `synced` is the local tree from the old journal. `known` is
    /// `synced` plus this node's committed proposals, and was the input of recovery. Blocking.
    result<> record(sync::recovered_disk& recovered, const sync::local_tree& synced, sync::known_disk known) const {
        sync::journal_state durable = recovered.state;
        durable.synced = sync::durable_part(recovered.state.synced, synced, known);
        LOCKSTEP_TRY(journal_->rewrite(sync::compact_journal(durable)));
        // An error can be ignored: the next start derives the same state from the old proposal journal.
        if (proposals_)
            (void)proposals_->rewrite(sync::encode_unsynced(recovered.state.synced, synced, known.unsynced));
        recovered.unsynced = std::move(known.unsynced);
        if (control_) LOCKSTEP_TRY(write_place(fs_, *control_));
        return remember_boot();
    }

    directory& marks() const noexcept { return *marks_; }
    std::shared_ptr<journal_type> journal() const noexcept { return journal_; }
    /// The journal of the edits that this node has proposed, or null if its file cannot be used.
    std::shared_ptr<journal_type> proposals() const noexcept { return proposals_; }

private:
    static constexpr std::string_view journal_name = "synced";
    static constexpr std::string_view proposals_name = "proposed";
    static constexpr std::uint64_t proposals_bytes_min = 1 << 20;  ///< a smaller proposal journal is not compacted
    static constexpr std::string_view snapshot_name = "snapshot";
    static constexpr std::string_view boot_name = "boot";

    state_directory(FileSystem& fs, const node_options& options)
        : fs_(fs), root_path_(options.directory),
          where_(options.state_directory.empty() ? options.directory + "/.lockstep" : options.state_directory),
          where_option_(options.state_directory.empty() ? start_option::none : start_option::state_directory) {}

    /// The result for a start that fails because of the replicated directory.
    start_result about_root(const error_code& why, const std::string& what = ": ") const {
        return {why, root_path_ + what + why.message(), start_option::directory};
    }
    /// The result for a start that fails because of the state directory or a file in it.
    start_result about_state(const error_code& why, const std::string& what = ": ") const {
        return {why, where_ + what + why.message(), where_option_};
    }

    result<directory> subdirectory(directory& parent, std::string_view name) {
        if (auto made = fs_.make_directory(parent, name, 0700); made) {
            LOCKSTEP_TRY(fs_.sync_directory(parent));
        } else if (made.error() != errc::already_exists) {
            return made.error();
        }
        return fs_.open_directory_at(parent, name);
    }

    /// Opens a directory by its operating-system path. Creates the directory if needed, but not its parents.
    result<directory> make_native(const std::string& path) {
        auto there = fs_.open_directory(path);
        if (there || there.error() != errc::not_found) return there;
        std::string trimmed = path;
        while (trimmed.size() > 1 && trimmed.back() == '/') trimmed.pop_back();
        const auto slash = trimmed.rfind('/');
        const std::string parent = slash == std::string::npos ? "." : slash == 0 ? "/" : trimmed.substr(0, slash);
        auto above = fs_.open_directory(parent);
        if (!above) return above.error();
        return subdirectory(*above, slash == std::string::npos ? trimmed : trimmed.substr(slash + 1));
    }

    /// Returns whether the replicated directory was restored from a copy. Call only if the state directory is outside
    /// the replicated directory.
    bool find_place(directory& root) {
        auto control = fs_.open_directory_at(root, sync::control_directory);
        if (!control) return false;
        control_ = std::make_shared<directory>(std::move(*control));
        return was_put_back(fs_, *control_);
    }

    static bool is_same_directory(const file_status& a, const file_status& b) noexcept {
        return a.inode == b.inode && a.device == b.device;
    }
    /// Whether `path` is inside the root. Compares inodes instead of names, because of links and mounts.
    bool lies_in(std::string path, directory& root) {
        const auto wanted = fs_.status(root);
        file_status below;
        for (int depth = 0; wanted && depth < 4096; ++depth, path += "/..") {
            auto here = fs_.open_directory(path);
            const auto status = here ? fs_.status(*here) : result<file_status>(here.error());
            if (!status || is_same_directory(*status, below)) return false;  // failed, or reached "/"
            if (is_same_directory(*status, *wanted)) return true;
            below = *status;
        }
        return false;
    }

    /// Locks the state directory and the replicated directory, since only one process may use each.
    start_result lock(directory& root, bool inside) {
        auto held = fs_.lock_file(*home_, sync::lock_name);
        if (!held) return about_state(held.error(), " is ");
        lock_ = std::make_shared<typename FileSystem::lock>(std::move(*held));
        if (inside) return {};
        auto control = fs_.open_directory_at(root, sync::control_directory);
        if (!control) return about_root(control.error());
        auto second = fs_.lock_file(*control, sync::lock_name);
        if (!second) return about_root(second.error(), " is ");
        root_lock_ = std::make_shared<typename FileSystem::lock>(std::move(*second));
        return {};
    }

    /// Refuses to start inside the replicated directory of another running node. The two nodes would replicate each
    /// other's files endlessly.
    start_result refuse_if_nested() {
        if constexpr (tells_locks<FileSystem>) {
            std::string path = root_path_;
            file_status below;
            for (int levels = 1; levels < 4096; ++levels) {
                path += "/..";
                auto here = fs_.open_directory(path);
                const auto status = here ? fs_.status(*here) : result<file_status>(here.error());
                if (!status || is_same_directory(*status, below)) break;  // reached "/", or cannot go higher
                below = *status;
                const auto control = fs_.open_directory_at(*here, sync::control_directory);
                if (control && fs_.is_locked(*control, sync::lock_name))
                    return {errc::busy,
                            root_path_ + " is inside the directory of another node that is running (" +
                                std::to_string(levels) + (levels == 1 ? " level" : " levels") +
                                " above). Replicated directories must not be nested",
                            start_option::directory};
            }
        }
        return {};
    }

    /// Refuses a file system that lacks features needed to write files safely. Sets `told` to a warning if the file
    /// system is usable with limitations.
    start_result try_file_system(directory& root, directory& staging, std::string& told) {
        if constexpr (tells_sharing<FileSystem>) {
            const std::string name = root_path_ + ": ";
            const auto top = fs_.status(root), control = fs_.status_at(root, sync::control_directory),
                       below = fs_.status(staging);
            const bool is_apart = top && control && below &&
                                  (control->mount == mount_point::yes || below->mount == mount_point::yes ||
                                   below->device != top->device);
            if (is_apart)
                return {errc::cross_device,
                        name + ".lockstep is on another file system. It must be on the same one as the directory, "
                               "because new files are renamed from there into place",
                        start_option::directory};
            const auto able = sync::probe_file_system(fs_, staging);
            if (!able) return {};  // the probe can fail on a full disk; a later write reports that
            const std::string_view why = sync::refusal(*able);
            sometimes(probe::file_system_refused, !why.empty());
            if (!why.empty())
                return {errc::unsupported, name + "its file system " + std::string(why) + ". Use another file system",
                        start_option::directory};
            if (!able->exchanges)
                told = name + "its file system cannot exchange two names atomically, so a file disappears for a moment "
                              "when this node replaces it with a newer version";
        }
        return {};
    }

    start_result identify(const node_options& options, disk_id fresh) {
        auto bytes = storage::read_file(fs_, *home_, identity_file_name);
        if (bytes) {
            auto identity = decode_identity(shared_bytes(std::move(*bytes)));
            if (!identity) return about_state(identity.error(), "/identity: ");
            if (identity->node != options.id)
                return {errc::wrong_node,
                        where_ + " belongs to node " + std::to_string(identity->node.value) + ", not to node " +
                            std::to_string(options.id.value),
                        where_option_};
            identity_ = std::move(*identity);
            is_copy_ = is_copied_state(fs_, *home_, identity_);
            return {};
        }
        if (bytes.error() != errc::not_found) return about_state(bytes.error(), "/identity: ");
        // The identity file is created before the journal. So if a journal exists, the identity file was lost.
        if (fs_.status_at(*home_, journal_name))
            return {errc::corrupt,
                    where_ + "/identity is missing, but the state directory contains a node's journal" +
                        lost_state_advice,
                    where_option_};
        identity_.node = options.id;
        identity_.disk = fresh;
        fresh_ = true;
        if (auto written = write(identity_); !written) return about_state(written.error(), "/identity: ");
        return {};
    }

    /// If the state directory is a copy, updates the identity file and the marker file, and sets `told` to a warning.
    start_result handle_copy(directory& root, const node_options& options, disk_id fresh, std::string& told) {
        const state_origin origin{.is_copy = is_copy_, .moved = options.state_moved, .alone = options.peers.empty()};
        const copied_state what = adopt_copied_state(identity_, origin, fresh);
        if (what == copied_state::none) return {};
        if (what == copied_state::older && !identity_.founding)
            identity_.marked = false;  // lets mark() overwrite the marker file, which has the old disk id
        identity_.unmatched = identity_.unmatched || is_copy_;
        // The node may have opened more sessions after the copy was made, and session numbers must increase. The
        // current time in nanoseconds is higher than any earlier number.
        identity_.session = std::max(identity_.session, static_cast<std::uint64_t>(fs_.clock_ns()));
        // Add the new disk id to `.lockstep/former` first. After a crash between writing the identity file and the
        // marker file, their ids differ. The next start then recognises the directory by that list.
        auto control = fs_.open_directory_at(root, sync::control_directory);
        auto known = control ? remember_marker(*control, identity_.disk.to_string()) : result<>(control.error());
        if (!known) return about_root(known.error(), "/.lockstep/former: ");
        if (auto written = write(identity_); !written) return about_state(written.error(), "/identity: ");
        told = copied_state_text(what, where_, options.id, "node_options::state_moved");
        return mark(root);
    }

    /// The journal's mtime if it has format version 1; otherwise nullopt. The version is inferred from the identity
    /// file, which has no `written_to` in version 1.
    std::optional<std::int64_t> mtime_of_first_format_journal() {
        if (fresh_ || identity_.written_to != identity_file{}) return std::nullopt;
        const auto journal = fs_.status_at(*home_, journal_name);
        return journal ? std::optional(journal->mtime_ns) : std::nullopt;
    }

    void relocate(directory& root, sync::journal_state& disk) {
        auto control = fs_.open_directory_at(root, sync::control_directory);
        auto staging =
            control ? fs_.open_directory_at(*control, sync::staging_name) : result<directory>(control.error());
        if (staging) disk = sync::relocated_records<FileSystem>(fs_, root, *staging).run(std::move(disk));
    }

    /// Preserves files in staging that the journal does not list, since they may contain users' edits. Such files occur
    /// if the journal is new, restored from a backup, or damaged. Returns a warning if there are any.
    std::string keep_strays(directory& root, const sync::journal_state& disk) {
        std::string places;
        for (const std::string& path : sync::keep_stray_files(fs_, root, disk))
            places +=
                (places.empty() ? "" : ", ") + root_path_ + "/" + path + "/" + std::string(sync::stray_prefix) + "*";
        if (places.empty()) return {};
        return places + ": these files may hold edits that were never replicated, and this node has lost its records "
                        "of them. Copy what you need, then remove them";
    }

    /// Whether the replicated directory belongs to this node although `marker` names another disk id. The ids can
    /// differ after a restore, because a copied state directory gets a new disk id.
    bool was_marked(directory& control, std::string_view marker) {
        if (!identity_.copied_from.empty() && marker == sync::marker_text(identity_.copied_from)) return true;
        return former_markers(control).find(identity_.disk.to_string()) != std::string::npos;
    }
    std::string former_markers(directory& control) {
        const auto former = sync::read_small_file(fs_, control, sync::former_markers_name, sync::marker_bytes_max);
        return former ? std::string(as_text(byte_view(*former))) : std::string();
    }

    /// Adds a disk id to `.lockstep/former`. A state directory with any listed id accepts this replicated directory.
    result<> remember_marker(directory& control, std::string_view id) {
        const std::string former = former_markers(control);
        if (former.find(id) != std::string::npos) return {};
        const std::string all = std::string(id) + "\n" + former;
        return sync::write_small_file(fs_, control, sync::former_markers_name,
                                      std::string_view(all).substr(0, sync::marker_bytes_max));
    }
    static std::string_view id_in(std::string_view marker) {
        constexpr std::size_t id_digits = 32;
        const auto line = marker.find('\n');
        return line == std::string_view::npos ? std::string_view() : marker.substr(line + 1, id_digits);
    }

    /// Writes this node's disk id to `.lockstep/marker`. Refuses to start if an earlier run's marker is gone: the
    /// directory is then unmounted or was emptied, and all its files would appear removed.
    start_result mark(directory& root) {
        auto control = fs_.open_directory_at(root, sync::control_directory);
        if (!control) return about_root(control.error());
        const std::string wanted = sync::marker_text(identity_.disk);
        auto there = sync::read_small_file(fs_, *control, sync::marker_name, sync::marker_bytes_max);
        if (there && as_text(byte_view(*there)) == wanted) return {};
        const bool ours = there && was_marked(*control, as_text(byte_view(*there)));
        if (!fresh_ && identity_.marked && !ours)
            return {errc::not_found,
                    root_path_ + " does not contain this node's marker file .lockstep/marker: is its disk mounted?",
                    start_option::directory};
        if (ours)
            if (auto kept = remember_marker(*control, id_in(as_text(byte_view(*there)))); !kept)
                return about_root(kept.error(), "/.lockstep/former: ");
        if (auto written = sync::write_small_file(fs_, *control, sync::marker_name, wanted); !written)
            return about_root(written.error(), "/.lockstep/marker: ");
        identity_.marked = true;
        if (auto written = write(identity_); !written) return about_state(written.error(), "/identity: ");
        return {};
    }

    /// Opens the journal, replacing it if it is damaged. After a replacement, the node compares all its files with the
    /// committed tree, as it does when it joins a cluster with a non-empty directory.
    start_result open_journal(const node_options& options, opened& out) {
        auto dir = fs_.open_directory_at(*home_, "");
        if (!dir) return about_state(dir.error());
        journal_ = std::make_shared<journal_type>(fs_, std::move(*dir), std::string(journal_name),
                                                  where_ + "/" + std::string(journal_name));
        auto records = journal_->open();
        if (records.damaged) {
            sometimes(probe::journal_begun_anew);
            out.disk = sync::replay_damaged_journal(journal_->salvage());
            out.warning = records.error.detail + ": " + records.error.code.message() +
                          ". Created a new journal. This node compares all its files with the cluster's versions again";
            if (auto begun = journal_->rewrite(sync::compact_journal(out.disk)); !begun)
                return about_state(begun.error(), "/" + std::string(journal_name) + ": ");
        } else if (records.error.code) {
            return {records.error.code, records.error.detail + ": " + records.error.code.message()};
        } else {
            auto replayed = sync::replay_journal(records.records);
            if (!replayed) return about_state(replayed.error(), "/" + std::string(journal_name) + ": ");
            out.disk = std::move(*replayed);
        }
        journal_->compact_with({options.journal_bytes_min, sync::shorten_journal});
        return {};
    }

    /// Returns true if the stored boot id shows that the machine has not rebooted since the last run. Otherwise flags
    /// all files in `disk` for rehashing, since a power failure can change data without changing timestamps.
    bool check_same_boot(sync::journal_state& disk) {
        boot_ = fs_.boot_id();
        const auto known = storage::read_file(fs_, *home_, boot_name);
        const bool same = known && !boot_.empty() && as_text(byte_view(*known)) == boot_;
        if (same) boot_.clear();
        else sync::doubt_contents(disk);
        return same;
    }

    /// Stores the current boot id. Call only after the journal lists the files to rehash after a reboot. Otherwise a
    /// crash in between would make the next start skip the rehashing.
    result<> remember_boot() const {
        if (boot_.empty()) return {};
        return storage::replace_file_durably(fs_, *home_, boot_name, as_bytes(boot_));
    }

    /// Opens the optional journal of proposed edits, discarding it unless `trusted`. Edits are listed there without an
    /// fsync, so after a reboot it may describe file contents that never reached the disk.
    void open_proposals(opened& out, bool trusted) {
        auto dir = fs_.open_directory_at(*home_, "");
        if (!dir) return;
        if (!trusted) (void)fs_.remove_file(*dir, proposals_name);
        const bool is_there = fs_.status_at(*dir, proposals_name).has_value();
        auto journal =
            std::make_shared<journal_type>(fs_, std::move(*dir), std::string(proposals_name),
                                           std::string(proposals_name), storage::journal_safety::end_of_process);
        auto found = journal->open();
        if (found.error.code && !journal->rewrite({})) return;
        out.proposed = sync::read_proposals(found.records);
        out.disk.knows_all_own_edits = is_there && !found.error.code;
        journal->compact_with({proposals_bytes_min, sync::shorten_proposals});
        proposals_ = std::move(journal);
    }

    start_result read_snapshot(std::optional<snapshot_record>& snapshot) {
        const std::string name = "/" + std::string(snapshot_name) + ": ";
        auto bytes = storage::read_file(fs_, *home_, snapshot_name);
        if (!bytes && bytes.error() == errc::not_found) return {};
        if (!bytes) return about_state(bytes.error(), name);
        auto record = decode_snapshot_record(shared_bytes(std::move(*bytes)));
        if (!record) return about_state(record.error(), name);
        snapshot = std::move(*record);
        return {};
    }

    FileSystem& fs_;
    std::string root_path_;      ///< the replicated directory, for messages
    std::string where_;          ///< the state directory, for messages
    start_option where_option_;  ///< the option that set the state directory; `none` for the default
    std::shared_ptr<directory> home_;
    std::shared_ptr<directory> marks_;
    std::shared_ptr<directory> control_;  ///< `.lockstep`; set only if the state directory is elsewhere
    std::shared_ptr<typename FileSystem::lock> lock_;
    std::shared_ptr<typename FileSystem::lock> root_lock_;
    std::shared_ptr<journal_type> journal_;
    std::shared_ptr<journal_type> proposals_;
    node_identity identity_;
    std::string boot_;  ///< the boot id for remember_boot(); empty if an earlier run has stored it
    bool fresh_ = false;
    bool is_copy_ = false;  ///< the state directory is a copy, such as a restored backup
};

}  // namespace lockstep
