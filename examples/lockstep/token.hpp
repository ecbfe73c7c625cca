// The file `<state>/token`: the secret with which a request on the admin port may read contents and history.
#pragma once

#include <lockstep/base/result.hpp>

#include <string>

namespace program {

/// Whether there is a token that only its owner can read. Ask before the node starts, since it narrows permissions.
bool has_private_token(const std::string& state);

/// Returns the token. Makes a new one if it is missing or damaged, or unless it `was_private`. Call it while the node
/// holds the state's lock.
lockstep::result<std::string> provide_token(const std::string& state, bool was_private);

}  // namespace program
