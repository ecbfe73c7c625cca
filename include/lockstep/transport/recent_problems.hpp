// Keeps a problem that repeats from filling the operator's log. No I/O.
#pragma once

#include <lockstep/base/time.hpp>

#include <map>
#include <string>

namespace lockstep::detail {

class recent_problems {
public:
    /// Each problem is reported at most once per interval, and at most `problems_max` different ones.
    static constexpr duration interval = std::chrono::minutes(1);
    static constexpr std::size_t problems_max = 64;

    /// Returns whether to report the problem now.
    bool admit(const std::string& problem, time_point now) {
        std::erase_if(reported_at_, [now](const auto& reported) { return reported.second + interval <= now; });
        return reported_at_.size() < problems_max && reported_at_.try_emplace(problem, now).second;
    }

private:
    std::map<std::string, time_point> reported_at_;
};

}  // namespace lockstep::detail
