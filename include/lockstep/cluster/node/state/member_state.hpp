// The state directory of a `replicated` or of a machine_node: an identity_store that is locked against other processes.
// state_directory.hpp is the counterpart for folder_node. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/node/state/identity_store.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep {

/// An empty file that marks the directory of a machine_node.
inline constexpr std::string_view machine_file_name = "machine";

template <file_system FileSystem>
class member_state : public identity_store<FileSystem> {
public:
    using opened = opened_state<member_state>;

    /// Opens the state directory, which must exist. `Options` is replicated_options or cluster_options.
    template <class Options>
    static opened open(FileSystem& fs, const Options& options, const state_request& request, bool is_of_machine) {
        const std::string& path = options.directory;
        auto place = fs.open_directory(path);
        if (!place) return {{place.error(), path + ": " + place.error().message()}};
        auto lock = fs.lock_file(*place, "lock");
        if (!lock) return {{lock.error(), path + ": " + lock.error().message()}};
        if (!is_of_machine && fs.status_at(*place, machine_file_name))
            return {{errc::newer_format, path + ": belongs to a `cluster`, whose log `replicated` cannot apply"}};

        const auto state = std::make_shared<member_state>(fs, path, std::move(*place), std::move(*lock));
        if (auto why = state->identify(request); why.code) return {std::move(why)};
        if (auto why = state->check(request); why.code) return {std::move(why)};
        if (auto why = state->find_moved(); why.code) return {std::move(why)};
        const copied_state what = state->adopt_copy(options.state_moved, request.fresh);
        // A new identity lacks the birth time by which copies are detected, and so does one of format version 1.
        if (what != copied_state::none || state->identity().written_to == identity_file{})
            if (auto why = state->store_identity(); why.code) return {std::move(why)};
        if (auto why = state->note_moved(options.state_moved); why.code) return {std::move(why)};
        if (auto why = state->recall(); why.code) return {std::move(why)};
        // A copy that founds a cluster anew will vote.
        if (what == copied_state::none || founds_anew(state->identity(), options.found_anew)) return {{}, state};
        return {{}, state, state->describe_copy(what, option_names{}.state_moved)};
    }

    member_state(FileSystem& fs, const std::string& path, typename FileSystem::directory place,
                 typename FileSystem::lock lock)
        : identity_store<FileSystem>(fs, path, start_option::none), directory_(std::move(place)),
          lock_(std::move(lock)) {
        this->home_ = &directory_;
    }
    member_state(const member_state&) = delete;
    member_state& operator=(const member_state&) = delete;

private:
    typename FileSystem::directory directory_;
    typename FileSystem::lock lock_;
};

}  // namespace lockstep
