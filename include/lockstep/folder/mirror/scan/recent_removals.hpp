// The replicated paths that match an ignore rule, and that a user has just removed on this node. Many programs remove a
// file before they write it anew, so rules do not apply to these paths for a while. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sync {

class recent_removals {
public:
    static constexpr duration lasts = std::chrono::seconds(5);  ///< from the commit of the removal
    static constexpr std::size_t paths_max = 10'000;

    /// `sequence` is that of the command that removes the path.
    void add(const std::string& path, std::uint64_t sequence) {
        if (all_.size() < paths_max) all_[path] = {sequence};
        shared_.reset();
    }
    /// Lets the rules apply to the path at once.
    void forget(const std::string& path) {
        if (all_.erase(path) != 0) shared_.reset();
    }
    /// Call for each finding of a scan. The new file may take long to be written, so its time begins again.
    void renew(const std::string& path) {
        if (const auto known = all_.find(path); known != all_.end()) known->second.until = never;
    }
    /// Call before each scan. The commands below the sequence number `undecided` are decided.
    void expire(time_point now, std::uint64_t undecided) {
        for (auto& [path, one] : all_)
            if (one.until == never && one.sequence < undecided) one.until = now + lasts;
        if (std::erase_if(all_, [now](const auto& one) { return one.second.until <= now; }) != 0) shared_.reset();
    }
    /// Ends the time of all committed removals.
    void end_decided() {
        std::erase_if(all_, [](const auto& one) { return one.second.until != never; });
        shared_.reset();
    }

    /// Null if there are none.
    std::shared_ptr<const std::set<std::string>> paths() {
        if (shared_ || all_.empty()) return shared_;
        std::set<std::string> copy;
        for (const auto& [path, one] : all_) copy.insert(copy.end(), path);
        shared_ = std::make_shared<const std::set<std::string>>(std::move(copy));
        return shared_;
    }

private:
    struct removal {
        std::uint64_t sequence = 0;
        time_point until = never;
    };
    std::map<std::string, removal> all_;
    std::shared_ptr<const std::set<std::string>> shared_;  ///< a copy for scans; null after a change
};

}  // namespace lockstep::sync
