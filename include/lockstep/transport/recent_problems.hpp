// Keeps a problem that repeats from filling the operator's log. No I/O.
#pragma once

#include <lockstep/base/time.hpp>

#include <map>
#include <string>

namespace lockstep::detail {

class recent_problems {
public:
    recent_problems() = default;
    /// Each problem is reported at most once per interval, and at most `problems_max` different ones.
    recent_problems(duration interval, std::size_t problems_max) : interval_(interval), problems_max_(problems_max) {}

    /// Returns whether to report the problem now.
    bool admit(const std::string& problem, time_point now) {
        std::erase_if(reported_at_, [&](const auto& reported) { return reported.second + interval_ <= now; });
        return reported_at_.size() < problems_max_ && reported_at_.try_emplace(problem, now).second;
    }

private:
    duration interval_ = std::chrono::minutes(1);
    std::size_t problems_max_ = 64;
    std::map<std::string, time_point> reported_at_;
};

}  // namespace lockstep::detail
