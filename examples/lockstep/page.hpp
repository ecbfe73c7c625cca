// What a node tells its page.
#pragma once

#include <lockstep/node/status.hpp>

#include <string>

namespace program {

/// The answer to GET /overview: the status, with the words that `lockstep status` has for it.
std::string overview_json(const lockstep::node_status& status);

}  // namespace program
