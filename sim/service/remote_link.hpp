// What a `remote` needs from the simulation: the network between clients and nodes, without the user's types.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <boost/asio/awaitable.hpp>

#include <vector>

namespace lockstep::sim::detail {

class remote_link {
public:
    /// Gets the `cluster` of the node.
    using request = unique_function<boost::asio::awaitable<void>(void* handle)>;

    virtual std::vector<node_id> nodes() const = 0;
    /// Succeeds only if `work` has returned.
    virtual boost::asio::awaitable<error_code> call(node_id client, node_id node, duration limit, request work) = 0;

protected:
    ~remote_link() = default;
};

}  // namespace lockstep::sim::detail
