// Limits the time that a process spends on hashing states to a twentieth, whatever their size. The groups of a host share
// one budget. Used on the event loop.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>

namespace lockstep {

/// Allows work for one part in `parts` of the time. Work that exceeds that is paid for by a pause.
class time_share {
public:
    explicit constexpr time_share(int parts) noexcept : parts_(parts) {}

    bool allows(time_point now) const noexcept { return paid_until_ <= now; }
    void spend(duration cost, time_point now) noexcept {
        paid_until_ = std::max(paid_until_, now - saved_max) + cost * parts_;
    }

private:
    static constexpr duration saved_max = std::chrono::seconds(10);

    int parts_;
    time_point paid_until_ = time_point::min();
};

struct hash_budget {
    time_share for_restarts{100};  ///< the prints that only this node needs
    time_share for_marks{25};      ///< the hashes that the members compare
    /// The same hashes, for a leader. It asks for half as many, so that a slower member can follow.
    time_share for_asking{50};
};

}  // namespace lockstep
