// Turns each HTTP request into a call of the node. README.md lists the requests.
#pragma once

#include "server.hpp"
#include "store.hpp"

#include <lockstep/cluster.hpp>

namespace sql {

using node = lockstep::cluster<store>;

boost::asio::awaitable<response> route(node& n, const request& r);

}  // namespace sql
