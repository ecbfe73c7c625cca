// Which large contents of the tree a node has had, by their versions. Pure.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/folder_messages.hpp>

#include <set>

namespace lockstep::spares {

/// One index would not do. A disk that spares have filled lacks an old version, and could then never drop newer spares.
struct held_versions {
    static constexpr std::size_t lacking_max = spares_report::lacking_max;

    log_index up_to;
    std::set<log_index> lacking{};  ///< the exceptions

    bool has(log_index version) const { return version <= up_to && !lacking.contains(version); }
    log_index complete_up_to() const { return lacking.empty() ? up_to : *lacking.begin() - 1; }
    friend bool operator==(const held_versions&, const held_versions&) = default;
};

}  // namespace lockstep::spares
