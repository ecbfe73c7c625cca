// Replaces the identity file regularly, so that a restored backup is detected (see copied_state.hpp). The file stores
// its own birth time. `cp` can restore it in place, which keeps the birth time. The two times then differ only if the
// file was replaced after the backup. No replacement is needed while the Raft term and log end are unchanged.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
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
    identity_renewal(Member& member, Runtime& rt) : member_(member), rt_(rt) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_storage<Member>);
    }

    /// Call when replication starts. The node has just written its identity file to open a session, so the first
    /// renewal is skipped.
    void begin(std::shared_ptr<State> state) {
        state_ = std::move(state);
        renew_at_ = {};
    }

    void turn(time_point now) {
        if (!state_ || renew_at_ > now || member_.records().is_writing_identity() || !has_moved_on()) return;
        const bool is_first = renew_at_ == time_point{};
        renew_at_ = now + interval;
        renewed_ = promised();
        if (is_first) return;
        ++writes_;
        offload(
            rt_, lane::files,
            [state = state_, identity = member_.records().identity()] { return state->renew(identity); },
            alive_.guard([this](const result<>&) { --writes_; }));
    }

    /// Replaces the identity file a last time, if needed. Call when the node stops without an error. Blocking.
    void finish() {
        if (state_ && writes_ == 0 && !member_.records().is_writing_identity() && has_moved_on())
            (void)state_->renew(member_.records().identity());
    }

private:
    static constexpr duration interval = std::chrono::seconds(10);

    /// The current term and last log index. If either changes, earlier backups may lack a vote or an acknowledged log
    /// entry.
    std::pair<term, log_index> promised() const { return {member_.core()->current_term(), member_.log().last_index()}; }
    bool has_moved_on() const { return promised() != renewed_; }

    Member& member_;
    Runtime& rt_;
    std::shared_ptr<State> state_;
    time_point renew_at_{};
    std::pair<term, log_index> renewed_;  ///< promised() when the identity file was last written
    int writes_ = 0;                      ///< writes in progress
    lifetime alive_;
};

}  // namespace lockstep
