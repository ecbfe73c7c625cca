// The small files that the program keeps in a node's state, among them the token of the admin port.
#pragma once

#include <lockstep/base/result.hpp>

#include <string>

namespace program {

/// Empty if the file cannot be read.
std::string read_record(const std::string& state, std::string_view name);
lockstep::result<> write_record(const std::string& state, std::string_view name, std::string_view text);

/// Whether there is a token that only its owner can read. Ask before the node starts, since it narrows permissions.
bool has_private_token(const std::string& state);

/// Returns the token. Makes a new one if it is missing or damaged, or unless it `was_private`. Call it while the node
/// holds the state's lock.
lockstep::result<std::string> provide_token(const std::string& state, bool was_private);

/// Reads a copy of a token's file. Returns an error message, or nothing. The message does not repeat `path`, since the
/// user may have given the token itself.
std::string read_token(const std::string& path, std::string& token);

}  // namespace program
