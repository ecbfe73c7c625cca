// Creates the directories that a shared_folder needs for its start. Blocking.
#pragma once

#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <string>
#include <vector>

namespace lockstep::embed {

template <file_system FileSystem>
class folder_directories {
public:
    /// Durably creates the replicated directory and the parents of the state directory. The node creates the state
    /// directory itself, once it has checked its place.
    start_result create(const node_options& options) {
        const std::string& state = options.state_directory;
        // A directory that has a state is on an absent disk, or was removed. The node refuses that start.
        if (state.empty() || !holds_state(state))
            if (auto made = create(options.directory); !made)
                return failed(options.directory, made.error(), start_option::directory);
        if (!state.empty())
            if (auto made = create(split_directory_path(state).first); !made)
                return failed(state, made.error(), start_option::state_directory);
        return {};
    }

    /// For a start that has failed: removes the directories that create() made, if they are still empty.
    void undo() {
        for (; !made_.empty(); made_.pop_back()) {
            const auto [above, name] = split_directory_path(made_.back());
            if (auto parent = fs_.open_directory(above)) (void)fs_.remove_directory(*parent, name);
        }
    }

private:
    static start_result failed(const std::string& path, const error_code& why, start_option option) {
        return {why, path + ": " + why.message(), option};
    }

    /// Also true if the state directory cannot be examined.
    bool holds_state(const std::string& path) {
        auto state = fs_.open_directory(path);
        if (!state) return state.error() != errc::not_found;
        const auto lacks = [&](std::string_view name) {
            const auto status = fs_.status_at(*state, name);
            return !status && status.error() == errc::not_found;
        };
        return !lacks(identity_file_name) || !lacks(rescued_directory_name);
    }

    result<> create(const std::string& path) {
        const auto [above, name] = split_directory_path(path);
        auto there = fs_.open_directory(path);
        if (there) return storage::detail::sync_name_if_empty(fs_, *there, above);
        if (there.error() != errc::not_found || above == path) return there.error();
        LOCKSTEP_TRY(create(above));
        if (name == "." || name == "..") return {};
        auto parent = fs_.open_directory(above);
        if (!parent) return parent.error();
        // Nodes that start together may share a parent.
        if (auto made = fs_.make_directory(*parent, name, 0700); made) made_.push_back(path);
        else if (made.error() != errc::already_exists) return made.error();
        return fs_.sync_directory(*parent);
    }

    FileSystem fs_;
    std::vector<std::string> made_;  ///< parents first
};

}  // namespace lockstep::embed
