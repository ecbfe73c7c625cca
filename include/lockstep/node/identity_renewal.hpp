// Rewrites the identity file regularly. The file records which file it was written to, so a node that starts on a
// restored backup recognises the copy. If the node has neither voted nor acknowledged an entry since the last write,
// the file is not written again.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member, and `State` is a state_directory. Runs on the event loop.
template <class Member, runtime Runtime, class State>
class identity_renewal {
public:
    identity_renewal(Member& member, Runtime& rt) : member_(member), rt_(rt) {}

    /// Call when the node begins to use its directory. It has just written its identity to open a session.
    void begin(std::shared_ptr<State> state) {
        state_ = std::move(state);
        renew_at_ = {};
    }

    void turn(time_point now) {
        if (!state_ || renew_at_ > now || !has_moved_on()) return;
        const bool is_first = renew_at_ == time_point{};
        renew_at_ = now + interval;
        renewed_ = promised();
        if (is_first) return;
        ++writes_;
        offload(
            rt_, lane::files, [state = state_, identity = member_.identity()] { return state->renew(identity); },
            alive_.guard([this](const result<>&) { --writes_; }));
    }

    /// Call when the node stops without an error. Blocking.
    void finish() {
        if (state_ && writes_ == 0 && !member_.is_writing_identity() && has_moved_on())
            (void)state_->renew(member_.identity());
    }

private:
    static constexpr duration interval = std::chrono::seconds(10);

    /// The term and log end, which cover all votes and acknowledgements of the node.
    std::pair<term, log_index> promised() const { return {member_.core()->current_term(), member_.log_end()}; }
    bool has_moved_on() const { return promised() != renewed_; }

    Member& member_;
    Runtime& rt_;
    std::shared_ptr<State> state_;
    time_point renew_at_{};
    std::pair<term, log_index> renewed_;  ///< promised() at the last write of the identity
    int writes_ = 0;                      ///< writes in progress
    lifetime alive_;
};

}  // namespace lockstep
