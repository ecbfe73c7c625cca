// Turns repeated looks at a node into one message when a problem begins, and one when it ends. Brief problems are
// ignored. Does no I/O: about once a second, the caller names the problems that it sees, and then takes the news.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>

#include <chrono>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

struct problem_news {
    std::string topic;  ///< equal for the groups of a host that have the same problem
    report what;
};

/// A problem has a key, such as "node 2" or "skipped a/b".
class lasting_problems {
public:
    static constexpr duration begins_after = std::chrono::seconds(2);  ///< shorter problems are not reported
    /// A problem is over once it has been absent for this long, so that one which comes and goes is reported once.
    static constexpr duration ends_after = std::chrono::seconds(3);

    /// The texts of the last call before the beginning is reported count. Leave `begin` empty if the node has reported
    /// that itself.
    void see(const std::string& key, time_point now, report begin, std::string end) {
        problem& known = problems_.try_emplace(key, problem{now, key}).first->second;
        known.last_seen = now;
        if (known.told) return;
        known.told = begin.text.empty();
        known.begin = std::move(begin);
        known.end = std::move(end);
    }
    /// `name`, such as "node 2", is the key. `address` and `why` may be empty.
    void see_unreachable(const std::string& name, const std::string& address, const std::string& why, time_point now) {
        const std::string where = address.empty() ? "" : " (" + address + ")";
        see(name, now, {report::level::warning, name + where + " is unreachable" + (why.empty() ? "" : ": " + why)},
            name + " is reachable again");
        problems_.at(name).topic = address;
        problems_.at(name).is_of_peer = true;
    }
    /// A problem that was reported goes on, but another report covers it for now.
    void prolong(const std::string& key, time_point now) {
        if (const auto at = problems_.find(key); at != problems_.end() && at->second.told) at->second.last_seen = now;
    }

    /// Reports no end of this problem.
    void forget(const std::string& key) { problems_.erase(key); }
    /// A peer that was removed while it was unreachable is not reachable again.
    template <class IsListed>
    void forget_removed_peers(IsListed is_listed) {
        std::erase_if(problems_, [&](const auto& known) { return known.second.is_of_peer && !is_listed(known.first); });
    }

    std::vector<problem_news> take_news(time_point now) {
        std::vector<problem_news> news;
        for (auto at = problems_.begin(); at != problems_.end();) {
            problem& known = at->second;
            if (!known.told && known.last_seen - known.first_seen >= begins_after) {
                known.told = true;
                news.push_back({known.topic, known.begin});
            }
            const bool is_over = now - known.last_seen >= ends_after;
            if (is_over && known.told) news.push_back({known.topic, {report::level::info, known.end}});
            at = is_over ? problems_.erase(at) : std::next(at);
        }
        return news;
    }

private:
    struct problem {
        time_point first_seen;
        std::string topic;
        time_point last_seen{};
        report begin{};
        std::string end{};
        bool told = false;
        bool is_of_peer = false;
    };

    std::map<std::string, problem> problems_;
};

}  // namespace lockstep::detail
