// Finds, creates and locks the directories of a folder_node: `.lockstep` in the replicated directory, and the state
// directory, which is the same one by default. Uses none that belongs to another user. Blocking.
#pragma once

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/state/foreign_control.hpp>
#include <lockstep/folder/node/state/known_root.hpp>
#include <lockstep/folder/node/state/private_files.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

/// Copies share the directories and the locks.
template <file_system FileSystem>
class state_locks {
public:
    using directory = typename FileSystem::directory;

    state_locks(FileSystem& fs, const node_options& options)
        : fs_(fs), root_path_(options.directory), is_apart_(!options.state_directory.empty()),
          state_path_(lockstep::state_path(options)) {
        if constexpr (knows_users<FileSystem>) fs.guard_states();
    }

    /// Opens the directories that exist, and takes the locks whose files exist. Creates nothing.
    start_result take_existing(directory& root) {
        if (auto why = refuse_if_nested(); why.code) return why;
        if (auto why = is_apart_ ? find_state_apart(root) : check_way_to_root(); why.code) return why;
        if (auto why = find_control(root); why.code) return why;
        if (!is_apart_) home_ = control_;
        if (home_)
            if (auto found = guard_node_files(fs_, *home_, privacy_work::check_all); !found.foreign.empty())
                return about_state(errc::foreign_owner, "/" + found.foreign + ": ");
        return lock(/*create=*/false);
    }
    /// Returns why take_existing() would refuse the start. For use on a temporary, which releases the locks again.
    start_result check() {
        auto root = fs_.open_directory(root_path_);
        return root ? take_existing(*root) : about_root(root.error());
    }
    bool holds_all() const noexcept { return state_lock_ && (root_lock_ || !is_apart_); }

    /// Creates and locks whatever take_existing() did not find. Does not create the parents of the state directory.
    start_result take_rest(directory& root) {
        if (auto why = sync_found_names(); why.code) return why;
        if (!home_ && is_apart_) {
            const auto [parent, name] = split_directory_path(state_path_);
            auto above = open_above_state(fs_, parent);
            auto made = above ? subdirectory(*above, name) : result<directory>(above.error());
            if (!made) return about_state(made.error());
            home_ = std::make_shared<directory>(std::move(*made));
        }
        if (!control_) {
            auto made = make_control(root);
            if (!made) return about_root(made.error(), ": .lockstep cannot be created: ");
            control_ = std::make_shared<directory>(std::move(*made));
        }
        if (!is_apart_) home_ = control_;
        if (auto why = lock(/*create=*/true); why.code) return why;
        return refuse_if_nested();  // again, since another node may have started meanwhile
    }

    /// Takes from other users their permissions for the node's files, and adds warnings. Precondition: holds_all().
    start_result narrow(std::vector<std::string>& warnings) {
        const privacy_finding state = guard_node_files(fs_, *home_, privacy_work::narrow_all);
        if (!state.foreign.empty()) return about_state(errc::foreign_owner, "/" + state.foreign + ": ");
        if (state.worst != privacy::kept) warnings.push_back(privacy_warning(state.worst, state_path_));
        if (!is_apart_) return {};
        const privacy reached = guard_node_files(fs_, *control_, privacy_work::narrow_all).worst;
        if (reached != privacy::kept) warnings.push_back(privacy_warning(reached, root_path_ + "/.lockstep"));
        return {};
    }

    /// Opens the present `.lockstep`. Fails with foreign_owner if it belongs to another user. One without the state also
    /// fails if one of the node's files in it does.
    result<directory> open_control(directory& root, privacy_work work) const {
        auto opened = own_directory(fs_, fs_.open_directory_at(root, sync::control_directory));
        if (!opened) return opened;
        const privacy_finding found = guard_node_files(fs_, *opened, work);
        if (is_apart_ && !found.foreign.empty()) return make_error_code(errc::foreign_owner);
        return opened;
    }

    /// Creates and locks `.lockstep` again, after users have removed it or its lock file. Fails with busy if another
    /// node has taken it meanwhile.
    result<> retake_control(directory& root) {
        auto made = make_control(root);
        if (!made) return made.error();
        auto& held = is_apart_ ? root_lock_ : state_lock_;
        held.reset();
        LOCKSTEP_TRY(lock(&*made, held, /*create=*/true));
        if (is_apart_) control_ = std::make_shared<directory>(std::move(*made));
        return {};
    }

    /// Opens the state directory by its path, and creates it if users have removed it. Takes no lock.
    result<directory> make_home_again() const {
        if (auto there = open_own_directory(fs_, state_path_)) return there;
        const auto [parent, name] = split_directory_path(state_path_);
        auto above = open_above_state(fs_, parent);
        if (!above) return above.error();
        return subdirectory(*above, name);
    }

    /// The state directory and `.lockstep`. Before take_rest(), each is null if it does not exist.
    directory* home() const noexcept { return home_.get(); }
    directory* control() const noexcept { return control_.get(); }
    /// Whether the state directory is outside the replicated directory.
    bool is_apart() const noexcept { return is_apart_; }

    /// Opens a directory, and creates it durably if it is missing. A name that a crash has left unsynced becomes durable
    /// in the next start, which syncs the state directory and `.lockstep`.
    result<directory> subdirectory(directory& parent, std::string_view name) const {
        if (auto made = fs_.make_directory(parent, name, 0700); made) {
            LOCKSTEP_TRY(fs_.sync_directory(parent));
        } else if (made.error() != errc::already_exists) {
            return made.error();
        }
        return own_directory(fs_, fs_.open_directory_at(parent, name));
    }

    // For messages.
    const std::string& root_path() const noexcept { return root_path_; }
    const std::string& state_path() const noexcept { return state_path_; }
    /// The result for a start that fails because of the replicated directory.
    start_result about_root(const error_code& why, const std::string& what = ": ") const {
        return {why, root_path_ + what + why.message(), start_option::directory};
    }
    /// The result for a start that fails because of the state directory or a file in it.
    start_result about_state(const error_code& why, const std::string& what = ": ") const {
        return state_refused(why, what + why.message());
    }
    /// Like about_state(), but `text` is all that follows the path.
    start_result state_refused(const error_code& why, const std::string& text) const {
        return {why, state_path_ + text, is_apart_ ? start_option::state_directory : start_option::none};
    }

private:
    static constexpr int levels_max = 4096;  ///< ancestors of a directory that are examined

    /// The path of a state in `.lockstep` leads through that of the root.
    start_result check_way_to_root() {
        if constexpr (knows_users<FileSystem>)
            if (const auto way = fs_.open_trusted_directory(root_path_); !way) return about_root(way.error());
        return {};
    }

    /// An interrupted start may have made the directories. Must run before they get their lock files.
    start_result sync_found_names() {
        using storage::detail::sync_name_if_empty;
        if (home_ && is_apart_)
            if (auto synced = sync_name_if_empty(fs_, *home_, split_directory_path(state_path_).first); !synced)
                return about_state(synced.error());
        if (control_)
            if (auto synced = sync_name_if_empty(fs_, *control_, root_path_); !synced)
                return about_root(synced.error());
        return {};
    }

    start_result find_control(directory& root) {
        auto found = open_control(root, privacy_work::check_all);
        const error_code why = found.error();
        if (found) control_ = std::make_shared<directory>(std::move(*found));
        if (!why || why == errc::not_found || (is_foreign_control(why) && may_displace_control(root))) return {};
        return about_root(why, "/.lockstep: ");
    }

    /// True if the state knows this root, or if no node uses its `.lockstep`, as after `lockstep leave`.
    bool may_displace_control(directory& root) {
        if (!is_apart_) return false;
        if (home_ && is_known_root(fs_, *home_, root)) return true;
        auto foreign = fs_.open_directory_at(root, sync::control_directory);
        return foreign && fs_.status_at(*foreign, sync::marker_name).error() == errc::not_found &&
               fs_.status_at(*foreign, identity_file_name).error() == errc::not_found;
    }

    result<directory> make_control(directory& root) {
        if constexpr (knows_users<FileSystem>) {
            if (is_foreign_control(open_control(root, privacy_work::check_all).error()) && may_displace_control(root)) {
                root_lock_.reset();  // after `chown -R`, this node holds the lock there
                LOCKSTEP_TRY(displace_control(fs_, root));
            }
        }
        return subdirectory(root, sync::control_directory);
    }

    start_result find_state_apart(directory& root) {
        auto there = open_own_directory(fs_, state_path_);
        if (!there && there.error() != errc::not_found) return about_state(there.error());
        if (lies_in(there ? state_path_ : split_directory_path(state_path_).first, root))
            return state_refused(errc::invalid_argument,
                                 " is inside the replicated directory and would be replicated itself. Choose a "
                                 "directory outside it, or use the default, " +
                                     root_path_ + "/.lockstep");
        if (there) home_ = std::make_shared<directory>(std::move(*there));
        return {};
    }

    static bool is_same_directory(const file_status& a, const file_status& b) noexcept {
        return a.inode == b.inode && a.device == b.device;
    }
    /// Whether `path` is inside the root. Compares inodes instead of names, because of links and mounts.
    bool lies_in(std::string path, directory& root) {
        const auto wanted = fs_.status(root);
        file_status below;
        for (int depth = 0; wanted && depth < levels_max; ++depth, path += "/..") {
            auto here = fs_.open_directory(path);
            const auto status = here ? fs_.status(*here) : result<file_status>(here.error());
            if (!status || is_same_directory(*status, below)) return false;  // failed, or reached "/"
            if (is_same_directory(*status, *wanted)) return true;
            below = *status;
        }
        return false;
    }

    /// Locks the state directory and the replicated directory, since only one process may use each.
    start_result lock(bool create) {
        if (auto held = lock(home(), state_lock_, create); !held) return about_state(held.error(), " is ");
        if (!is_apart_) return {};
        if (auto held = lock(control(), root_lock_, create); !held) return about_root(held.error(), " is ");
        return {};
    }
    result<> lock(directory* place, std::shared_ptr<typename FileSystem::lock>& held, bool create) {
        if (held || !place || (!create && !fs_.status_at(*place, sync::lock_name))) return {};
        auto taken = fs_.lock_file(*place, sync::lock_name);
        if (!taken) return taken.error();
        held = std::make_shared<typename FileSystem::lock>(std::move(*taken));
        return {};
    }

    /// Refuses to start inside the replicated directory of another running node. The two nodes would replicate each
    /// other's files endlessly.
    start_result refuse_if_nested() {
        if constexpr (tells_locks<FileSystem>) {
            std::string path = root_path_;
            file_status below;
            for (int levels = 1; levels < levels_max; ++levels) {
                path += "/..";
                auto here = fs_.open_directory(path);
                const auto status = here ? fs_.status(*here) : result<file_status>(here.error());
                if (!status || is_same_directory(*status, below)) break;  // reached "/", or cannot go higher
                below = *status;
                const auto other = fs_.open_directory_at(*here, sync::control_directory);
                if (other && fs_.is_locked(*other, sync::lock_name))
                    return {errc::busy,
                            root_path_ + " is inside the directory of another node that is running (" +
                                std::to_string(levels) + (levels == 1 ? " level" : " levels") +
                                " above). Replicated directories must not be nested",
                            start_option::directory};
            }
        }
        return {};
    }

    FileSystem& fs_;
    std::string root_path_;
    bool is_apart_;
    std::string state_path_;
    std::shared_ptr<directory> home_;
    std::shared_ptr<directory> control_;
    std::shared_ptr<typename FileSystem::lock> state_lock_;
    std::shared_ptr<typename FileSystem::lock> root_lock_;  ///< only if the state directory is apart
};

}  // namespace lockstep
