// The holder's side of a lock's time: when to renew, and when to stop working. Reads no clock.
//
// A lease counts from a time before the request, and a node counts a whole ttl from a time after its commit. So a holder
// that is dead at kill_at() never meets its successor, while the rates of their clocks differ by less than a quarter.
#pragma once

#include <lockstep/base/time.hpp>

namespace lockstep {

class lock_lease {
public:
    static constexpr int renewals_per_ttl = 6;
    static constexpr int late_answers_max = 8;
    /// Renewals queue behind the edits of a release. With a short ttl, a release that nobody waits for may take this long.
    static constexpr duration release_patience = std::chrono::seconds(6);

    /// `now` is a time before lock_service::take(). So a lock that is granted quickly needs no renewal to begin.
    lock_lease(duration ttl, time_point now) noexcept : ttl_(ttl), confirmed_(now) {}

    /// `never` while a renewal is not answered.
    time_point renew_at() const noexcept { return asked_ == never ? confirmed_ + ttl_ / renewals_per_ttl : never; }
    /// Call before lock_service::renew().
    void asking(time_point now) noexcept { asked_ = now; }
    void renewed(time_point now) noexcept {
        if (asked_ == never) return;
        confirmed_ = asked_;
        asked_ = never;
        late_answers_ = may_begin(now) ? 0 : late_answers_ + 1;
    }

    /// Whether work may begin on a granted lock: the next renewal has enough time. Otherwise renew first.
    bool may_begin(time_point now) const noexcept { return now < confirmed_ + ttl_ / 4; }
    /// Whether commits take too long for this ttl. A client that went on renewing would only hold up the others.
    bool is_too_short() const noexcept { return late_answers_ >= late_answers_max; }

    time_point stop_at() const noexcept { return confirmed_ + ttl_ / 2; }
    time_point kill_at() const noexcept { return confirmed_ + ttl_ * 3 / 4; }
    /// When a client stops waiting for the answer to its release.
    time_point give_up_at() const noexcept { return confirmed_ + std::max(ttl_, release_patience); }

private:
    duration ttl_;
    time_point confirmed_;      ///< a time before the last request that was answered
    time_point asked_ = never;  ///< a time before the renewal that is not answered yet
    int late_answers_ = 0;      ///< in a row
};

}  // namespace lockstep
