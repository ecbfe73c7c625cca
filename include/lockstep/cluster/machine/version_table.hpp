// The version of the user's machine on each member, as the openings of their sessions tell it. Only log entries change
// the table, so it is equal on every node at every index. Pure.
#pragma once

#include <lockstep/base/ids.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <utility>

namespace lockstep {

class version_table {
public:
    /// The highest version that all members have had at one time. It never falls: a member that is added with an older
    /// version stops by itself, and must not hold up the others.
    std::uint32_t reached() const noexcept { return reached_; }

    /// The lowest version that a member has told, but at least reached(). The maximum if none has told one.
    std::uint32_t oldest_in_use() const {
        std::uint32_t lowest = std::numeric_limits<std::uint32_t>::max();
        for (const auto& [member, version] : versions_)
            if (version != 0) lowest = std::min(lowest, version);
        return std::max(lowest, reached_);
    }

    std::set<node_id> members() const {
        std::set<node_id> ids;
        for (const auto& [member, version] : versions_) ids.insert(member);
        return ids;
    }
    void set_members(const auto& ids) {
        std::map<node_id, std::uint32_t> kept;
        for (const node_id member : ids) kept[member] = versions_[member];
        versions_ = std::move(kept);
        raise();
    }
    /// Precondition: `member` is one.
    void told(node_id member, std::uint32_t version) {
        versions_[member] = version;
        raise();
    }

    template <class Archive>
    void serialize(Archive& ar) {
        ar(versions_, reached_);
    }

private:
    void raise() {
        const auto lowest = std::ranges::min_element(versions_, {}, [](const auto& known) { return known.second; });
        if (lowest != versions_.end()) reached_ = std::max(reached_, lowest->second);
    }

    std::map<node_id, std::uint32_t> versions_;  ///< 0 until the member has told it
    std::uint32_t reached_ = 1;
};

}  // namespace lockstep
