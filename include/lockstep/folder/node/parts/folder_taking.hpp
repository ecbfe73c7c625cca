// Connects the mirror's taking (folder/mirror/taking.hpp) with the state directory, which remembers it for a restart.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>

#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P>
class folder_taking {
    using state_type = state_directory<typename P::file_system>;

public:
    /// Keeps the role in `options` up to date.
    folder_taking(member<P>& part, typename P::runtime& rt, mirror_options& options)
        : member_(part), rt_(rt), options_(options) {}

    /// Call before the mirror is made.
    void begin(std::shared_ptr<state_type> state) {
        state_ = std::move(state);
        set_role();
    }

    /// Precondition: begin() was called.
    void add_to(folder_mirror_callbacks& callbacks) {
        callbacks.take = [this](const std::set<entry_id>& tops) { take(tops); };
        callbacks.note_taken = [state = state_] { return state->note_taken(); };
        callbacks.taken = [this] {
            state_->taken();
            set_role();
            member_.observe(report::level::info, "this node has taken the cluster's files");
        };
    }

private:
    void set_role() {
        options_.taken_volumes = state_->taken_volumes();
        options_.is_taking = state_->is_taking();
        options_.stays_reader = member_.kind() == member_kind::reader;
        options_.is_reader = options_.stays_reader || options_.taken_volumes.contains(root_entry);
        options_.may_have_taken = state_->may_have_taken();
    }

    void take(const std::set<entry_id>& tops) {
        state_->take(tops);
        set_role();
        auto note = [state = state_, all = state_->taken_volumes()] { return state->note_taking(all); };
        offload(rt_, lane::files, std::move(note), alive_.guard([this](const result<>& noted) {
            if (!noted) member_.life().fail_writing(std::string(taking_file_name), noted.error());
        }));
    }

    member<P>& member_;
    typename P::runtime& rt_;
    mirror_options& options_;
    std::shared_ptr<state_type> state_;
    lifetime alive_;
};

}  // namespace lockstep::detail
