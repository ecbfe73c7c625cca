// The file `<state>/token`: the secret with which a request on the admin port may read contents and history.
#pragma once

#include <lockstep/base/result.hpp>

#include <string>

namespace program {

/// Empty if the file is missing, unreadable or damaged.
std::string read_token(const std::string& state);

/// Returns the token, and makes a new one unless there is one that only its owner can read. Call it while the node holds
/// the state's lock.
lockstep::result<std::string> provide_token(const std::string& state);

}  // namespace program
