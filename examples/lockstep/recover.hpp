// The command `recover`, and what `run` stores for it.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/concepts/transport.hpp>

#include <string>
#include <vector>

namespace program {

/// Makes the stopped node of `directory` the only member of a new cluster. Returns the exit status.
int recover(const std::string& directory, bool force);

/// Stores the values of --peer. Until its members change, an open cluster has no other record of their addresses.
/// Call it while the node holds the state's lock.
lockstep::result<> record_peers(const std::string& state, const std::vector<lockstep::peer_address>& peers);

/// Why a node must not start without --peer: it had peers, and has not joined them yet. Otherwise empty.
std::string check_forgotten_peers(const std::string& state);

}  // namespace program
