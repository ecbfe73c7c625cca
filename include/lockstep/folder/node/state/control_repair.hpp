// Finds out whether users have removed or replaced the node's files in `.lockstep`, and makes them again: marker, lock,
// staging, marks and those of control_files.hpp. Blocking: runs on the files lane.
#pragma once

#include <lockstep/folder/mirror/scan/root_survey.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep {

struct control_damage {
    bool lacks_marker = false;
    sync::root_survey survey;  ///< made only if the marker is lacking
};

template <file_system FileSystem>
class control_repair {
public:
    using directory = typename FileSystem::directory;

    control_repair(FileSystem& fs, std::shared_ptr<state_directory<FileSystem>> state, sync::root_location where)
        : fs_(fs), state_(std::move(state)), where_(std::move(where)) {}

    /// Returns nothing if the root's `.lockstep` is whole, or if the directory at the root's path is not this node's.
    std::optional<control_damage> examine(const sync::local_tree& local) {
        auto found = open();
        if (!found) return std::nullopt;
        if (found->is_marked) {
            remember(found->root);
            hide_new_volumes(found->root, local);
            const bool is_whole = is_locked(*found->control) && has_control_files(fs_, *found->control, state_path());
            return is_whole ? std::nullopt : std::optional(control_damage{});
        }
        auto survey = sync::survey_root(fs_, found->root, local);
        if (!survey) return std::nullopt;  // the next check tries again
        control_damage damage{true, std::move(*survey)};
        // `.lockstep` was moved away with all files. It may hold edits, so wait for its return.
        const auto is_elsewhere = sync::has_marker(fs_, *locks().control(), where_.marker);
        if (!damage.survey.emptied.empty() && is_elsewhere && *is_elsewhere) return std::nullopt;
        return damage;
    }

    /// Repairs what examine() found, and returns the directory for the watcher's marks. With `may_be_emptied`, the next
    /// start surveys the root again, since the holds may not reach the journal.
    result<std::shared_ptr<directory>> repair(bool lacks_marker, bool may_be_emptied) {
        auto found = open();
        // If the marker vanished only now, the root must be surveyed first.
        if (!found || found->is_marked == lacks_marker) return make_error_code(errc::not_found);
        if (lacks_marker || !is_locked(*found->control)) LOCKSTEP_TRY(locks().retake_control(found->root));
        directory& control = *locks().control();
        if (auto staging = locks().subdirectory(control, sync::staging_name); !staging) return staging.error();
        auto marks = locks().subdirectory(control, sync::marks_name);
        if (!marks) return marks.error();
        protect_from_tidying(fs_, control, sync::lock_name);
        protect_from_tidying(fs_, *marks, keep_file_name);
        write_control_files(fs_, control, state_path());
        if (lacks_marker) {
            if (may_be_emptied) LOCKSTEP_TRY(state_->note_unmarked());
            if (locks().is_apart()) LOCKSTEP_TRY(write_place(fs_, control));
            LOCKSTEP_TRY(sync::write_small_file(fs_, control, sync::marker_name, where_.marker));
        }
        return std::make_shared<directory>(std::move(*marks));
    }

private:
    struct own_root {
        directory root;
        std::optional<directory> control;
        bool is_marked = false;
    };

    state_locks<FileSystem>& locks() { return state_->locks(); }
    const std::string& state_path() const { return state_->state_path_text(); }

    /// Opens the directory at the root's path, if it is this node's. Takes back what `chmod -R` did to `.lockstep`.
    std::optional<own_root> open() {
        auto root = fs_.open_directory(where_.native_path);
        if (!root) return std::nullopt;
        own_root found{std::move(*root), std::nullopt};
        auto control = locks().open_control(found.root, privacy_work::narrow_top);
        const auto marked = control ? sync::has_marker(fs_, *control, where_.marker)
                                    : result<bool>(boost::system::in_place_error, control.error());
        if (!marked && marked.error() != errc::not_found && !is_foreign_control(marked.error())) return std::nullopt;
        found.is_marked = marked && *marked;
        if (control) found.control.emplace(std::move(*control));
        const bool is_own = locks().is_apart() ? found.is_marked || is_known_root(fs_, *locks().home(), found.root)
                                               : found.control && is_state(*found.control);
        if (!is_own) return std::nullopt;
        return found;
    }

    /// Users may put a copy of the directory, marker included, in its place. It must be known without the marker, too.
    void remember(directory& root) {
        if (!locks().is_apart()) return;
        const auto described = describe_root(fs_, root);
        if (!described || *described == remembered_) return;
        if (remember_root(fs_, *locks().home(), root)) remembered_ = *described;
    }

    /// Keeps git away from the `.lockstep` of each mounted disk, too. Visits a disk once.
    void hide_new_volumes(directory& root, const sync::local_tree& local) {
        local.for_each_mount_or_held([&](const sync::local_record& record, const std::string& path) {
            if (record.volume == 0 || record.held != sync::hold::none || !hidden_.insert(record.volume).second) return;
            auto control = own_directory(fs_, fs_.open_directory_at(root, folder::join(path, sync::control_directory)));
            if (control) sync::hide_from_git(fs_, *control);
        });
    }

    bool is_state(directory& control) {
        const auto here = fs_.status(control), state = fs_.status(*locks().home());
        return here && state && here->inode == state->inode && here->device == state->device;
    }

    bool is_locked(directory& control) {
        if constexpr (tells_locks<FileSystem>) return fs_.is_locked(control, sync::lock_name);
        else return fs_.status_at(control, sync::lock_name).has_value();
    }

    FileSystem& fs_;
    std::shared_ptr<state_directory<FileSystem>> state_;
    sync::root_location where_;
    std::string remembered_;
    std::set<std::uint64_t> hidden_;  ///< numbers of the volumes that hide_new_volumes() has visited
};

}  // namespace lockstep
