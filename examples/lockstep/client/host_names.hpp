// The host names of a cluster's nodes, for output that names a node.
#pragma once

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace program {

/// Has no names if all nodes run on one host, because the name would not tell them apart.
class host_names {
public:
    host_names() = default;
    explicit host_names(const boost::json::object& status);

    bool empty() const { return names_.empty(); }
    /// Safe for a terminal. Empty for a former member, and for a node that has not reported its name.
    std::string of(std::uint64_t id) const;
    /// Such as "node 2 (berlin)", or "node 2".
    std::string node_text(std::uint64_t id) const;
    /// The length of the longest node_text() with a name.
    std::size_t columns() const;

private:
    std::map<std::uint64_t, std::string> names_;
};

}  // namespace program
