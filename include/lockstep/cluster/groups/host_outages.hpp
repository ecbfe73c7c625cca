// The outages of a host of groups, in few lines. A host that is down is reported once, and not by each group that has a
// member there. Other news that several groups have at about the same time becomes one line. No I/O.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/member/lasting_problems.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

class host_outages {
public:
    static constexpr duration look_interval = std::chrono::seconds(1);
    /// A line waits until no further group has joined it for this long, since the groups' timers differ.
    static constexpr duration quiet_time = std::chrono::seconds(2);
    static constexpr duration delay_max = std::chrono::seconds(10);

    void add(group_id group, problem_news news, time_point now) {
        const line_key key(std::move(news.topic), news.what.severity);
        auto at = std::ranges::find(lines_, key, &line::key);
        if (at == lines_.end()) at = lines_.insert(at, {key, group, std::move(news.what.text), now, now});
        else ++at->other_groups;
        at->last_at = now;
    }

    /// Call once in `look_interval`. `links` is a group_links.
    template <class Links>
    std::vector<report> look(const Links& links, time_point now) {
        for (const peer_address& host : links.listed_hosts()) {
            if (links.reaches(host.node)) continue;
            if (links.has_explained(host.node)) hosts_.prolong(name_of(host), now);
            else hosts_.see_unreachable(name_of(host), host.address, links.why_unconnected(host.node), now);
        }
        hosts_.forget_removed_peers(
            [&links](const std::string& name) { return std::ranges::contains(links.listed_hosts(), name, name_of); });
        std::vector<report> reports;
        for (problem_news& news : hosts_.take_news(now)) reports.push_back(std::move(news.what));
        // In their order, so that the end of a problem follows its beginning.
        for (; !lines_.empty() && lines_.front().is_due(now); lines_.erase(lines_.begin()))
            reports.push_back(lines_.front().merged());
        return reports;
    }

private:
    using line_key = std::pair<std::string, report::level>;

    struct line {
        line_key key;
        group_id group;  ///< the first one, whose text this is
        std::string text;
        time_point first_at;
        time_point last_at;
        std::size_t other_groups = 0;

        bool is_due(time_point now) const { return now >= std::min(last_at + quiet_time, first_at + delay_max); }
        report merged() const {
            const std::string others = other_groups == 0 ? "" : " and " + std::to_string(other_groups) + " more";
            return {key.second, "group " + std::to_string(group.value) + others + ": " + text};
        }
    };

    static std::string name_of(const peer_address& host) { return "host " + std::to_string(host.node.value); }

    lasting_problems hosts_;
    std::vector<line> lines_;  ///< oldest first; at most two for each host and each kind of problem
};

}  // namespace lockstep::detail
