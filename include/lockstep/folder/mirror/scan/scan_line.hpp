// The order of the scans that are ready: a queue in which top-level directories with few scans can overtake.
#pragma once

#include <lockstep/folder/mirror/local/flow_queues.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

class scan_line {
public:
    /// A path, and whether the scan looks inside it.
    using key = std::pair<std::string, bool>;

    /// Empty for the names directly in the root.
    static std::string top_of(const key& k) {
        const auto& [path, inside] = k;
        const std::size_t slash = path.find('/');
        return slash != std::string::npos || inside ? path.substr(0, slash) : std::string();
    }

    bool empty() const noexcept { return by_place_.empty(); }
    std::size_t size() const noexcept { return by_place_.size(); }
    const key& front() const { return by_place_.begin()->second; }
    void pop_front() { extract(by_place_.begin()->first); }
    /// Returns the place of the scan. Older scans have lower places.
    std::uint64_t push_back(key k) {
        by_top_.insert(top_of(k), ++last_place_);
        by_place_.emplace_hint(by_place_.end(), last_place_, std::move(k));
        return last_place_;
    }
    /// Precondition: a scan has the place `from`, and none has the place `to`.
    void move(std::uint64_t from, std::uint64_t to) {
        key k = extract(from);
        by_top_.insert(top_of(k), to);
        by_place_.emplace(to, std::move(k));
    }

    /// Takes nothing from the directory of the oldest scan, and nothing from a line of at most `count_max` scans.
    template <class F>
    std::vector<key> take_overtaking(std::size_t count_max, F may_overtake) {
        if (size() <= count_max) return {};
        auto places = by_top_.shortest(count_max, [&](std::uint64_t place) {
            return place != by_place_.begin()->first && may_overtake(by_place_.at(place));
        });
        std::ranges::sort(places);
        std::vector<key> keys;
        keys.reserve(places.size());
        for (const std::uint64_t place : places) keys.push_back(extract(place));
        return keys;
    }

private:
    key extract(std::uint64_t place) {
        key k = std::move(by_place_.extract(place).mapped());
        by_top_.erase(top_of(k), place);
        return k;
    }

    std::map<std::uint64_t, key> by_place_;
    flow_queues<std::string, std::uint64_t> by_top_;
    std::uint64_t last_place_ = 0;
};

}  // namespace lockstep::sync::detail
