// Chooses the state directory of a shared_folder with keys whose options name none. The state has the node's private key,
// so it must not travel with copies of the replicated directory. Blocking.
#pragma once

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/folder/embed/state_place.hpp>
#include <lockstep/folder/node/options.hpp>

#include <filesystem>
#include <string>
#include <system_error>

namespace lockstep::embed {

/// Like real_directory(), for a directory that may not exist yet.
inline std::string future_real_directory(const std::string& path) {
    std::error_code ignored;
    const auto real = std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
    return real.has_filename() ? real : real.parent_path();
}

/// Sets `options.state_directory`, unless the directory has its state in `.lockstep`. Writes nothing.
inline start_result choose_state_directory(node_options& options) {
    using what = state_place::found_state::what;
    const auto refuse = [](errc code, const std::string& why) { return start_result{code, "state_directory: " + why}; };
    const std::string directory = future_real_directory(options.directory);
    if (directory.empty()) return refuse(errc::invalid_argument, options.directory + " cannot be examined");
    const std::filesystem::path control = state_place::control_of(directory);
    const state_place::found_state found = state_place::find_state(directory);
    // A node that has begun to join has only its key so far, and its invitation admits no other.
    if (found.kind != what::apart && state_place::holds_key(control)) return {};
    switch (found.kind) {
        case what::inside: return {};
        case what::apart:
            if (!state_place::is_there(directory))
                return refuse(errc::not_found, directory + " is missing, but has a state in " + found.state +
                                                   ". Mount the directory. If it is lost, remove that state");
            options.state_directory = found.state;
            return {};
        case what::none: {
            const state_place::new_place place = state_place::place_for_new_state(directory);
            if (!place.problem.empty()) return refuse(errc::invalid_argument, "must be set, since " + place.problem);
            options.state_directory = place.path;
            return {};
        }
        case what::gone:
            return refuse(errc::wrong_cluster, "the state of " + directory + " is missing from " +
                                                   (found.state.empty() ? control.string() : found.state) +
                                                   ". Restore it, or name its place. If it is lost, remove " +
                                                   control.string());
        case what::copied:
            return refuse(errc::wrong_cluster, directory + " is a copy of " + found.original +
                                                   ", which uses the state in " + found.state +
                                                   ". To use the copy by itself, remove " + control.string());
        case what::unreadable: return refuse(errc::permission_denied, found.state + ": permission denied");
        case what::foreign:
        case what::nested: break;
    }
    return refuse(errc::foreign_owner, control.string() + " and its state " + found.state + " have different owners");
}

}  // namespace lockstep::embed
