// Scans the requested paths, and reports how the disk differs from the local tree. Blocking: runs on a lane.
// The scanner does not decide what a difference means; edit_tracker does.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/scan/closed_ancestors.hpp>
#include <lockstep/folder/mirror/scan/ignored_names.hpp>
#include <lockstep/folder/mirror/scan/listed_paths.hpp>
#include <lockstep/folder/mirror/scan/listings.hpp>
#include <lockstep/folder/mirror/scan/metadata_reader.hpp>
#include <lockstep/folder/mirror/scan/mode_reader.hpp>
#include <lockstep/folder/mirror/scan/new_mounts.hpp>
#include <lockstep/folder/mirror/scan/older_volumes.hpp>
#include <lockstep/folder/mirror/scan/read_content.hpp>
#include <lockstep/folder/mirror/scan/remounts.hpp>
#include <lockstep/folder/mirror/scan/removal_evidence.hpp>
#include <lockstep/folder/mirror/scan/rename_evidence.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>
#include <lockstep/folder/mirror/scan/scan_order.hpp>
#include <lockstep/folder/mirror/scan/unreplicated_names.hpp>

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class scanner {
public:
    using directory = typename FileSystem::directory;
    using result_type = scan_result<directory>;

    scanner(FileSystem& fs, scan_request request)
        : fs_(fs), request_(std::move(request)), handles_(fs), evidence_(fs, request_.local, request_.may_be_older),
          renames_(fs, handles_, request_.local), new_mounts_(fs, request_.local), ignored_(fs, request_) {}
    scanner(const scanner&) = delete;
    scanner& operator=(const scanner&) = delete;

    result_type run() {
        auto root = open_root(fs_, request_.root);
        if (!root) return failed(root.error());
        root_ = std::make_shared<directory>(std::move(root->root));
        handles_.set_root(root_);
        new_mounts_.set_root(root_);
        ignored_.begin(*root_);
        evidence_.check_mounts(root_);
        for (const auto& [path, why] : evidence_.away()) note_away(path, why);
        out_.widened = listed_paths<FileSystem>(fs_, handles_, request_.local).correct(request_.targets);
        request_.targets = moved_directories_first(fs_, handles_, request_.local, std::move(request_.targets));
        for (auto& target : request_.targets) {
            if (target.path.empty() && !target.inside)
                for (const std::string& path : new_mounts_.paths()) out_.rest.push_back({.path = path, .deep = true});
            scan_new_mount_above(target);
            if (evidence_.is_out_of_reach(target.path) || (target.inside && evidence_.is_closed(target.path))) continue;
            if (spent()) hand_back(std::move(target));
            else if (target.inside) scan_inside(target);
            else scan_path(target);
        }
        put_closed_ancestors_first();
        // If file descriptors ran out, healthy paths may have looked missing or unreadable. Discard the findings.
        if (handles_.exhausted()) return failed(handles_.shortage());
        // If the root was unmounted or replaced during the scan, its files wrongly looked removed. Discard the
        // findings.
        if (auto again = open_root(fs_, request_.root); !again) return failed(again.error());
        // Removals come last. A renamed file is missing at its old path, and must be reported as moved before it counts
        // as removed. The same holds for a renamed directory whose old path has a file or a link by now.
        const auto is_removal = [this](const finding& found) { return ends_directory(found); };
        std::ranges::copy_if(out_.findings, std::inserter(removals_, removals_.begin()), is_removal);
        std::erase_if(out_.findings, is_removal);
        std::move(removals_.begin(), removals_.end(), std::back_inserter(out_.findings));
        // If a volume was unmounted during the scan, its files wrongly looked removed. Report only the absent volume.
        for (const auto& [path, why] : evidence_.mounts_gone_since()) {
            forget_below(path);
            note_away(path, why);
        }
        ignored_.fill(out_);
        if (const auto top = fs_.status(*root_)) out_.root = *top;
        if (request_.may_be_older && !out_.findings.empty())
            out_.older_volumes = older_volumes(request_, out_.root, fs_.clock_ns()).in(out_.findings);
        out_.stores_modes = modes_.take_probed();
        return std::move(out_);
    }

private:
    static result_type failed(error_code why) {
        result_type none;
        none.root_error = why;
        return none;
    }

    /// What shuts people out comes before the edits below it.
    void put_closed_ancestors_first() {
        const std::ptrdiff_t edits = std::ssize(out_.findings);
        // These directories are not listed again. While one's edit has to wait, each listing would find the same edits
        // below it, and lead here.
        auto to_list = std::exchange(out_.directories, {});
        for (const std::string& path : closed_ancestors(fs_, handles_, request_.local, out_.findings))
            scan_path({.path = path});
        out_.directories = std::move(to_list);
        std::ranges::rotate(out_.findings, out_.findings.begin() + edits);
    }

    /// Whether the finding is a file or a link in the place of a known directory.
    bool ends_directory(const finding& found) const {
        if (found.what != finding::kind::changed || found.disk.type == file_type::directory) return false;
        const known_record known = request_.local.find(found.entry);
        return known && known->type == folder::entry_type::directory;
    }

    void hand_back(scan_target target) {
        if (!target.inside) out_.beyond_limits.push_back(target.path);
        out_.rest.push_back(std::move(target));
    }

    /// Reports a known volume that is unmounted or covered. The local records of its files stay unchanged.
    void note_away(const std::string& path, hold why) {
        const auto id = request_.local.resolve(path);
        if (id && (request_.local.find(*id)->held == hold::none || asked_for(path))) note_missing_mount(path, *id, why);
    }
    void note_missing_mount(const std::string& path, entry_id id, hold why) {
        note_missing(path, id, why);
        if (why == hold::disk_absent)
            out_.findings.back().disk = bare_directory(fs_, *root_, path).value_or(file_status{});
    }
    /// If `target` is inside a new mount, scans the mount point first. Otherwise the mounted files would be taken for
    /// edits in the directory that the mount hides.
    void scan_new_mount_above(const scan_target& target) {
        for (const std::string& top :
             new_mounts_.take_above(target.inside ? target.path : split_path(target.path).parent))
            scan_path({.path = top});
    }
    bool asked_for(const std::string& path) const {
        return std::ranges::any_of(request_.targets, [&](const scan_target& target) { return target.path == path; });
    }
    void note_missing(const std::string& path, entry_id id, hold why, bool grace_over = true) {
        note(finding::kind::vanished, path, id);
        out_.findings.back().missing = why;
        out_.findings.back().grace_over = grace_over;
        out_.findings.back().still = true;
    }
    void forget_below(const std::string& path) {
        std::erase_if(out_.findings, [&](const finding& found) { return lies_in(found.path, path); });
        std::erase_if(out_.directories, [&](const auto& found) { return lies_in(found.path, path); });
        std::erase_if(out_.complete, [&](const complete_listing& found) { return lies_in(found.path, path); });
    }

    /// Reports a volume that seems to store timestamps in whole seconds, judging by a ctime without a fraction. For the
    /// root's file system, the root's ctime is used: the kernel set it when `.lockstep` was created. On other volumes
    /// only files are used, since the top directory may still have a ctime in whole seconds from mkfs.
    void check_time_grain(const std::string& path, const file_status& disk) {
        if (!may_be_coarse(disk.ctime_ns) || (disk.type != file_type::regular && !path.empty())) return;
        std::string volume = volume_of(request_.local, path);
        if (path.empty() || !volume.empty()) out_.coarse_volumes.insert(std::move(volume));
    }

    bool spent() const {
        return out_.names_seen >= request_.names_max || bytes_read_ >= request_.bytes_max || handles_.exhausted() ||
               parents_held_ + out_.directories.size() >= request_.open_max;
    }

    /// Whether the name is the node's own `.lockstep`, in the root or in the top directory of a volume.
    bool reserved(const std::string& parent, std::string_view name) {
        if (name != control_directory) return false;
        return parent.empty() || volume_of(request_.local, parent) == parent || new_mounts_.contains(parent);
    }

    void scan_path(const scan_target& target) {
        const auto [parent, name] = split_path(target.path);
        if (name.empty() || reserved(parent, name)) return;
        auto opened = handles_.open(parent);
        if (opened) return scan_name_in(*opened, parent, name, target);
        if (!is_missing_path(opened.error()))
            return note_directory(parent);  // even for an unknown path: no second event will report a new file
        out_.unreachable.push_back(target);
        if (!request_.local.resolve(target.path)) return;
        // An ancestor is missing, or a link has replaced it. Scan the parent, so that the ancestor itself is reported
        // as missing. Reporting only this file would be wrong after `mv d ../x; mv ../x d`: `d` would look unchanged,
        // so no scan would find the file again.
        const auto told = out_.findings.size() + removals_.size();
        scan_target way = target;
        way.path = parent;
        scan_path(way);
        if (out_.findings.size() + removals_.size() == told) out_.rest.push_back(target);
    }

    void scan_inside(const scan_target& target) {
        auto opened = handles_.open(target.path);
        if (!opened) {
            if (is_missing_path(opened.error())) out_.unreachable.push_back(target);
            if (!target.path.empty()) scan_path(target);  // reports the directory as missing or unreadable
            return;
        }
        const std::shared_ptr<directory>& here = *opened;
        const auto before = fs_.status(*here);
        if (before && target.path.empty()) check_time_grain(target.path, *before);
        if (volume_of(request_.local, target.path) == target.path) {
            out_.volumes[target.path] = with_defaults(fs_).mapped_writes_in(*here);
            if (!target.names_only) detail::check_mount(fs_, handles_, *here, target.path, request_, out_);
        }
        auto items = handles_.checked(fs_.list(*here));
        if (!items) return note_directory(target.path);
        ignored_.listed();
        std::sort(items->begin(), items->end(), [](const auto& a, const auto& b) { return a.name < b.name; });
        if (auto id = request_.local.resolve(target.path)) {
            bool complete = true;
            request_.local.for_each_child(*id, [&](const local_record& known) {
                const std::string& name = known.where.name;
                const bool there = std::ranges::binary_search(*items, name, {}, &directory_item::name);
                if (!there) vanished(*here, folder::join(target.path, name), known.id, target);
                complete = complete && there && !was_replaced(fs_, *here, *items, known);
            });
            if (complete && before && is_new_listing(fs_, request_, *id, *before))
                out_.complete.push_back({target.path, *before});
        }
        if (target.names_only) return;
        for (const auto& item : *items) {
            if (reserved(target.path, item.name)) continue;
            if (spent())
                out_.rest.push_back({.path = folder::join(target.path, item.name),
                                     .deep = target.deep,
                                     .grace_over = target.grace_over,
                                     .written = target.written});
            else scan_name_in(here, target.path, item.name, target, /*listed=*/true);
        }
        if (!spent() && is_uncommitted(target.path)) out_.holds_ignored.try_emplace(target.path, false);
    }

    /// Whether the local tree has a directory at `path` that the cluster has removed, moved or not accepted yet.
    bool is_uncommitted(const std::string& path) const {
        const auto id = request_.local.resolve(path);
        return id && (!request_.committed.is_directory(*id) || request_.committed.resolve(path) != id);
    }

    bool is_foreign_mount(const std::string& path, const file_status& disk) const {
        return disk.mount == mount_point::yes && !request_.committed.resolve(path) &&
               !request_.local.find_inode(disk, parent_entry(request_.local, path));
    }

    /// An ignored name is never reported as moved, so a file that was renamed to it counts as removed.
    void note_ignored(const std::string& parent_path, const std::string& path, const file_status& disk,
                      std::optional<skip_reason> why) {
        if (why) {
            note(finding::kind::withheld, path, root_entry);
            out_.findings.back().why_withheld = *why;
        }
        if (is_uncommitted(parent_path)) out_.holds_ignored[parent_path] = true;
        if (disk.type != file_type::directory) return;
        const known_record from = request_.local.find_inode(disk, parent_entry(request_.local, path));
        const auto old_path = from ? request_.local.path_of(from->id) : std::nullopt;
        if (old_path && !renames_.is_at_old_path(*from)) out_.moved_to_ignored.push_back(*old_path);
    }

    void scan_name_in(const std::shared_ptr<directory>& parent, const std::string& parent_path, const std::string& name,
                      const scan_target& how, bool listed = false) {
        parent_ = parent;
        scan_name(*parent, parent_path, name, how, listed);
    }

    /// Compares the file or directory `name` with the local record of its path. `listed`: `name` comes from a listing
    /// of `parent`, so its spelling is exact.
    void scan_name(directory& parent, const std::string& parent_path, const std::string& name, const scan_target& how,
                   bool listed = false) {
        ++out_.names_seen;
        const std::string path = folder::join(parent_path, name);
        const known_record known = request_.local.find_path(path);
        if (!folder::valid_name(name) || !folder::is_within_limits(path))
            return note(finding::kind::invalid_name, path, root_entry);
        auto status =
            with_defaults(fs_).status_at(parent, name, known && known->stamps_trusted ? &known->disk : nullptr);
        if (!status) {
            if (status.error() == errc::not_found) {
                if (known) vanished(parent, path, known->id, how);
            } else note(finding::kind::unreadable, path, known ? known->id : root_entry);
            return;
        }
        if (path == folder::ignore_file_name) ignored_.read_rules();
        if (const auto verdict = known ? ignore_verdict{} : ignored_.judge(parent, path, *status); verdict.stays)
            return note_ignored(parent_path, path, *status, verdict.why);
        if (status->type == file_type::other) {
            if (known && status->mount == mount_point::yes) {  // such as /dev/null mounted over the file
                evidence_.close(path);
                return note_missing(path, known->id, hold::covered);
            }
            if (known) vanished(parent, path, known->id, how);
            return note_unread(finding::kind::special, path, root_entry, *status);
        }
        if (request_.is_reader && !known && is_foreign_mount(path, *status))
            return note_ignored(parent_path, path, *status, skip_reason::mounted_on_reader);
        if (!known && belongs_to_file_system(fs_, request_.committed, parent, path, name))
            return note(finding::kind::of_file_system, path, root_entry);
        if (!known && is_state_of_node(request_.committed, path, name, status->type))
            return note(finding::kind::of_node, path, root_entry);
        if (!known && is_renamed_control(fs_, parent, name, *status, request_.root) &&
            !request_.committed.resolve(path))
            return note(finding::kind::of_node, path, root_entry);
        finding found;
        found.path = path;
        found.disk = *status;
        found.grace_over = how.grace_over;
        found.removal_seen = how.removal_seen;
        found.moved_here =
            (how.moved_here && !how.inside) || (request_.guesses_renames && status->ctime_ns != status->mtime_ns);
        found.changing = how.changing;
        found.changing_since = how.changing_since;
        found.sends_sticky_bit = status->type == file_type::directory && sends_sticky_bit(known);
        // An earlier ctime suggests that the disk was rolled back. But renaming a directory can also bring a different,
        // older file to this path. So for a different inode, the parent's ctime must be earlier too.
        found.older =
            known && evidence_.has_gone_back(known->disk.ctime_ns, *status) &&
            (same_inode(known->disk, *status) || evidence_.is_older_copy(*known, handles_.checked(fs_.status(parent))));
        if (known) {
            const hold between = evidence_.why_hidden_by_mount(*known, path, *status);
            if (between != hold::none) {
                evidence_.close(path);
                return note_missing_mount(path, known->id, between);
            }
            const bool replaced = known->type == folder::entry_type::directory && status->type != file_type::directory;
            const hold why =
                replaced ? evidence_.why_missing(*known, path, handles_.checked(fs_.status(parent))) : hold::none;
            if (why != hold::none) return note_missing(path, known->id, why, how.grace_over);
            // An edit would replace the last visible copy of the moved file. Have the new file kept beside it instead.
            found.older = found.older || evidence_.is_successor_of_stranded(*known, *status);
        }
        if (!known && is_other_spelling(found, how)) return;
        if (!listed && (!known || !same_inode(known->disk, *status))) {
            const std::string there = renames_.listed_name(parent, parent_path, name, *status);
            if (there != name) {
                // The file system ignores case, and the stat of `a` found the file `A`. So `a` itself does not exist.
                if (known) vanished(parent, path, known->id, how);
                return scan_name(parent, parent_path, there, how, /*listed=*/true);
            }
        }
        const std::size_t told = out_.findings.size();
        if (const auto presumed = handles_.checked(modes_.presume(parent, found, known)); !presumed)
            return withdraw(found, known, told, presumed.error());
        [[maybe_unused]] const auto unread = request_.rights.metadata.empty() ? std::nullopt : std::optional(found);
        if (status->type == file_type::directory) {
            // After `mv d ../x; mv ../x d`, `d` looks unchanged. But the scans in between have missed the edits below it.
            scan_directory(std::move(found), known, how.deep || (how.moved_here && !how.inside));
        } else {
            check_time_grain(path, found.disk);
            if (found.disk.links > 1 && needs_own_watch(found.disk, /*by_other_name=*/false, {}))
                watch(path, name, found.disk.inode);
            scan_content(parent, name, std::move(found), known, how);
        }
        if constexpr (stores_metadata<FileSystem>)
            if (unread) scan_metadata(parent, *unread, known, how, told);
        if (out_.findings.size() == told) return;
        if (const auto judged = handles_.checked(modes_.complete(parent, out_.findings[told])); !judged)
            return withdraw(finding(out_.findings[told]), known, told, judged.error());
        if (parent_path.empty()) return;
        if (const auto here = fs_.status(parent)) out_.findings[told].directory = *here;
    }

    /// A sticky bit of a record that was stored before 0.6 waits for a committed chmod, which it would otherwise undo.
    bool sends_sticky_bit(const known_record& known) const {
        if (known && (known->mode & folder::sticky_bit) != 0) return true;
        const folder::entry* const e =
            known && has_unsent_sticky_bit(*known) ? request_.committed.find(known->id) : nullptr;
        return !e || e->mode == known->mode;
    }

    /// Adds the metadata to the finding with the number `told`. If there is none, other metadata makes `unread` one.
    void scan_metadata(directory& parent, finding unread, const known_record& known, const scan_target& how,
                       std::size_t told)
        requires stores_metadata<FileSystem>
    {
        using kind = finding::kind;
        const bool is_told = out_.findings.size() > told;
        if (!is_told && (!known || !metadata_.may_differ(*known, how))) return;
        finding& found = is_told ? out_.findings[told] : unread;
        if (!is_told) {
            found.what = kind::refreshed;
            found.entry = known->id;
            found.stamps_trusted = known->stamps_trusted;
            found.maybe_open = known->maybe_open;
        }
        if (!describes_rights(found)) return;
        const auto read = handles_.checked(metadata_.read(parent, split_path(found.path).name, found, known));
        if (found.what == kind::moved) {
            found.metadata.offers = 0;
            found.metadata.needs_scan = true;
            return;
        }
        if (read) {
            if (!is_told && found.metadata.seen &&
                (found.metadata.seen != known->seen ||
                 has_late_names(request_.rights.metadata.self, *known, *found.metadata.named)))
                out_.findings.push_back(std::move(found));
            return;
        }
        withdraw(unread, known, told, read.error());
    }

    /// Takes back the findings from number `told` on, because the rights of `unread` cannot be read. Without them, its
    /// edit could let others in.
    void withdraw(const finding& unread, const known_record& known, std::size_t told, error_code why) {
        out_.findings.resize(told);
        std::erase_if(out_.directories, [&](const auto& below) { return below.path == unread.path; });
        const entry_id id = known ? known->id : root_entry;
        if (why == errc::busy) return scan_again(unread, id);
        if (why == errc::would_block)
            return out_.rest.push_back({.path = unread.path, .deep = true, .moved_here = unread.moved_here});
        note(finding::kind::unreadable, unread.path, id);
        out_.findings.back().disk.type = unread.disk.type;
    }

    /// Whether a program has the file open for writing, or nothing if the kernel does not say.
    std::optional<bool> writers_of(directory& parent, const std::string& name) {
        auto file = handles_.checked(fs_.open_file(parent, name, open_mode::read, 0));
        const auto writers = file ? fs_.has_writers(*file) : result<bool>(boost::system::in_place_error, file.error());
        return writers ? std::optional(*writers) : std::nullopt;
    }

    void watch(const std::string& path, const std::string& name, std::uint64_t inode) {
        if (out_.files.empty() || out_.files.back().parent != parent_) ++parents_held_;
        out_.files.push_back({path, parent_, name, inode});
    }

    /// Directories are recognised by their inode first: a known one at another path was moved.
    void scan_directory(finding found, const known_record& known, bool deep) {
        const std::string path = found.path;
        if (is_used_by_node(fs_, *root_, path))
            return note(finding::kind::in_use_by_node, path, known ? known->id : root_entry);
        auto opened = handles_.checked(fs_.open_directory_at(*root_, path));
        const auto handle = opened ? std::make_shared<directory>(std::move(*opened)) : nullptr;
        if (handle) found.sync = [&fs = fs_, handle] { return fs.sync_directory(*handle); };
        bool fresh = false;
        const bool same_place = known && known->type == folder::entry_type::directory;
        // After `mv new d`, `d` is reported as a new directory, and not as the known `d` with different files.
        const bool arrived = found.moved_here && (!known || same_place);
        if (same_place && same_inode(known->disk, found.disk)) {
            const auto changed = known->disk.mode ^ found.disk.mode;
            const bool is_back = known->held != hold::none;
            // If read or search permission (0555) changed, earlier scans may have been unable to list the directory.
            fresh = (changed & 0555) != 0 || is_back;
            const bool is_mount = found.disk.mount == mount_point::yes,
                       was_mount = known->disk.mount == mount_point::yes;
            // The known volume was empty, and a different volume is now mounted in its place.
            const bool is_other_disk = is_mount && was_mount && !request_.local.has_children(known->id) &&
                                       mount_away(fs_, *root_, path, *known) != hold::none;
            const bool is_mount_now = (is_mount && !was_mount) || is_other_disk;
            // Even without a chmod since the last scan, `known->mode` may differ from the disk. Report that too.
            const bool has_new_rights = changed != 0 || found.disk.accounts != known->disk.accounts;
            if (is_back || is_mount_now || has_new_rights || has_other_mode(found, *known))
                add_change(std::move(found), *known);
        } else if (const known_record from = request_.local.find_inode(found.disk, parent_entry(request_.local, path));
                   from && from->type == folder::entry_type::directory && renames_.has_left(*from, found)) {
            found.what = finding::kind::moved;
            found.entry = from->id;
            const local_record& moved = *from;
            out_.findings.push_back(std::move(found));
            scan_successor(moved, path);
            fresh = true;
        } else if (same_place && !arrived) {
            // A new inode, as after `rm -r d; mkdir d`. The directory keeps its id, and its children are scanned again.
            found.what = has_other_mode(found, *known) ? finding::kind::changed : finding::kind::refreshed;
            found.entry = known->id;
            if (!evidence_.was_changed(known->id, found.disk)) found.missing = hold::unexplained;
            out_.findings.push_back(std::move(found));
            fresh = true;
        } else if (!known && is_new_mount_point(fs_, *root_, request_.local, request_.committed, path)) {
            return note(finding::kind::new_mount_point, path, root_entry);
        } else {
            found.what = known && !arrived ? finding::kind::changed : finding::kind::appeared;
            found.content_changed = known && !arrived;
            if (known && !arrived) found.entry = known->id;
            out_.findings.push_back(std::move(found));
            fresh = true;
        }
        if (handle) out_.directories.push_back({path, handle, fresh, deep});
        else if (!is_missing_path(opened.error())) note_directory(path);
    }

    /// Scans the old path of a moved directory, where another may have arrived: `mv site old; mv new site`. Reporting
    /// both changes together lets the cluster commit them together, so other nodes are not left without `site`.
    void scan_successor(const local_record moved, const std::string& path) {
        const auto before = request_.local.path_of(moved.id);
        // After `mv a t; mkdir a; mv t a/b`, the new path lies below the old one. The local tree cannot express this
        // move until another scan has found the new `a`.
        if (before && lies_in(path, *before)) return;
        auto parent = before ? handles_.open_parent(*before) : make_error_code(errc::not_found);
        const auto now = parent ? fs_.status_at(*parent, moved.where.name) : result<file_status>(parent.error());
        if (!now || now->type != file_type::directory) return;
        const split_path at(path);
        const auto above = request_.local.resolve(at.parent);
        if (!above) return;
        // Apply the move to this scan's copy of the local tree. If another entry has the new path there, free the path
        // by setting `parked`. A later scan finds that entry elsewhere, or reports it as missing.
        if (const auto former = request_.local.child(*above, at.name)) {
            local_record gone = *request_.local.find(*former);
            gone.parked = true;
            request_.local.put(gone);
        }
        local_record here = moved;
        here.where = {*above, at.name};
        request_.local.put(here);
        scan_target successor{.path = *before, .deep = true};
        successor.moved_here = now->ctime_ns != now->mtime_ns || was_renamed_to(*before);
        scan_name(*parent, split_path(*before).parent, moved.where.name, successor);
    }
    /// Whether the kernel reported a rename to this path. Without such an event, the caller guesses from the
    /// timestamps: a rename updates a directory's ctime but not its mtime.
    bool was_renamed_to(const std::string& path) const {
        return std::ranges::any_of(request_.targets,
                                   [&](const scan_target& t) { return t.moved_here && t.path == path; });
    }

    void scan_content(directory& parent, const std::string& name, finding found, const known_record& known,
                      const scan_target& how) {
        const auto type = entry_type_of(found.disk.type);
        const bool is_held = known && known->held != hold::none;
        if (known && known->type == type && !is_held && !needs_read(*known, found.disk)) {
            if (how.by_other_name && found.disk.links <= 1 &&
                needs_own_watch(found.disk, /*by_other_name=*/true, writers_of(parent, name)))
                watch(found.path, name, found.disk.inode);
            // A record that was stored before 0.6 learns its accounts, so that a later chgrp can be told from an edit.
            const bool learns = found.disk.accounts.is_known() && !known->disk.accounts.is_known();
            found.maybe_open = known->maybe_open;
            if (learns && !known->doubted && !known->unverified) add_change(std::move(found), *known);
            return;
        }
        const known_record from =
            known ? std::nullopt : request_.local.find_inode(found.disk, parent_entry(request_.local, found.path));
        if (from && from->type == type && renames_.has_left(*from, found)) {
            found.what = finding::kind::moved;
            found.entry = from->id;
            found.stamps_trusted = from->stamps_trusted;
            const auto old_path = request_.local.path_of(from->id);
            auto old_parent = old_path ? handles_.open_parent(*old_path) : make_error_code(errc::not_found);
            found.still = !old_parent || is_still(fs_.status(*old_parent));
            out_.findings.push_back(std::move(found));
            return;
        }
        // A reader sends nothing, and moves such a file aside.
        if (!request_.is_reader && is_too_large(found.disk.size, known ? known->size : 0))
            return note_unread(finding::kind::unreadable, found.path, known ? known->id : root_entry, found.disk);
        const std::uint64_t inode = found.disk.inode;
        content_reader<FileSystem> reader(fs_, handles_, request_, how);
        const read_outcome outcome = reader.read(parent, name, found, known);
        if (reader.needs_watch()) watch(found.path, name, inode);
        if (found.has_writer && outcome != read_outcome::read) out_.left_open.push_back(found.path);
        add_content(std::move(found), known, outcome);
        if (outcome == read_outcome::read) keep_descriptor(out_.findings.back(), reader);
    }

    /// Only an edit needs an fsync. Many of them share one sync of their file system, which needs no descriptors.
    void keep_descriptor(finding& found, content_reader<FileSystem>& reader) {
        if (found.what == finding::kind::refreshed || files_held_ >= request_.open_max / 4) return;
        found.sync = reader.take_sync();
        ++files_held_;
    }

    void add_content(finding found, const known_record& known, read_outcome outcome) {
        const entry_id id = known ? known->id : root_entry;
        switch (outcome) {
            case read_outcome::unchanged: return;
            case read_outcome::changing: return scan_again(found, id);
            case read_outcome::unreadable: return note_unread(finding::kind::unreadable, found.path, id, found.disk);
            case read_outcome::large:
                found.what = finding::kind::large;
                found.entry = id;
                break;
            case read_outcome::read:
                bytes_read_ += found.size;
                if (found.disk.type == file_type::regular) ++out_.files_read;
                compare_content(found, known, request_.local);
        }
        out_.findings.push_back(std::move(found));
    }

    void add_change(finding found, const local_record& known) {
        compare_with(found, known, /*content_changed=*/false);
        out_.findings.push_back(std::move(found));
    }

    /// Whether `found.path` is only another spelling of a known file, such as `A` for `a` where case is ignored. If so,
    /// requests a scan of the known spelling instead.
    bool is_other_spelling(const finding& found, const scan_target& how) {
        const known_record from = request_.local.find_inode(found.disk, parent_entry(request_.local, found.path));
        if (!from || !renames_.is_other_spelling(found, *from)) return false;
        scan_target listed = how;
        listed.path = folder::join(split_path(found.path).parent, from->where.name);
        listed.inside = false;
        out_.rest.push_back(std::move(listed));
        return true;
    }
    /// Whether the directory with the stat result `now` has been unchanged for `still_ns`. If it changed more recently,
    /// a missing file may be about to return: editors rename a file away for a moment while they save it.
    bool is_still(const result<file_status>& now) {
        return now && is_far_from_now(now->ctime_ns, fs_.clock_ns(), request_.still_ns);
    }

    void scan_again(const finding& found, entry_id id) {
        note(finding::kind::changing, found.path, id);
        out_.findings.back().changing = found.changing;
        out_.findings.back().changing_since = found.changing_since;
    }

    void vanished(directory& parent, const std::string& path, entry_id id, const scan_target& how) {
        const auto parent_now = handles_.checked(fs_.status(parent));
        finding found;
        found.what = finding::kind::vanished;
        found.still = is_still(parent_now);
        found.path = path;
        found.entry = id;
        if (parent_now) found.directory = *parent_now;
        found.grace_over = how.grace_over;
        found.removal_seen = how.removal_seen;
        found.missing = evidence_.why_missing(*request_.local.find(id), path, parent_now);
        found.older = evidence_.is_older_copy(*request_.local.find(id), parent_now);
        if (found.missing == hold::unexplained && how.removal_seen) found.missing = hold::none;
        removals_.push_back(std::move(found));
    }

    /// Reports a known directory that cannot be listed.
    void note_directory(const std::string& path) {
        note(finding::kind::unreadable, path, root_entry);
        out_.findings.back().disk.type = file_type::directory;
    }

    /// A reader can move a file aside without reading it.
    void note_unread(finding::kind what, const std::string& path, entry_id id, const file_status& disk) {
        note(what, path, id);
        if (request_.is_reader) out_.findings.back().disk = disk;
        out_.findings.back().disk.ctime_ns = disk.ctime_ns;
        out_.findings.back().disk.size = disk.size;
    }

    void note(finding::kind what, const std::string& path, entry_id id) {
        finding found;
        found.what = what;
        found.path = path;
        found.entry = id;
        out_.findings.push_back(std::move(found));
    }

    FileSystem& fs_;
    scan_request request_;
    scan_handles<FileSystem> handles_;
    removal_evidence<FileSystem> evidence_;
    rename_evidence<FileSystem> renames_;
    new_mounts<FileSystem> new_mounts_;
    ignored_names<FileSystem> ignored_;
    detail::metadata_reader<FileSystem> metadata_{fs_, request_};
    detail::mode_reader<FileSystem> modes_{fs_, handles_, request_};
    result_type out_;
    std::vector<finding> removals_;
    std::shared_ptr<directory> root_;
    std::shared_ptr<directory> parent_;  ///< directory of the name that is being scanned
    std::size_t parents_held_ = 0;       ///< number of directory handles that out_.files keeps open
    std::size_t files_held_ = 0;         ///< number of descriptors that the findings keep open
    std::size_t bytes_read_ = 0;
};

template <file_system FileSystem>
scan_result<typename FileSystem::directory> run_scan(FileSystem& fs, scan_request request) {
    return scanner<FileSystem>(fs, std::move(request)).run();
}

}  // namespace lockstep::sync
