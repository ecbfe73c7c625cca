// The host names of a cluster's nodes, for output that names a node.
#pragma once

#include "../commands.hpp"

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
    /// A node's message, with node_text() for each node that it begins a clause with, or that follows "on".
    std::string named_in(std::string message) const;
    /// The length of the longest node_text() with a name.
    std::size_t columns() const;

private:
    std::map<std::uint64_t, std::string> names_;
};

/// named_in() with the names that `node` knows. It asks only if the message names a node.
std::string with_host_names(const node_target& node, const std::string& message);

}  // namespace program
