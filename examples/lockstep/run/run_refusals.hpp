// What `lockstep run` makes of the library's refusals and warnings, and the changes of members that it refuses itself.
#pragma once

#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/folder/node/options.hpp>

#include <string>

namespace program {

/// The option that a failed start is about, as the beginning of its message. `given` has what the user wrote.
std::string option_prefix(lockstep::start_option about, const lockstep::node_options& given);

lockstep::option_names names_of_options();

/// The command that helps with a message of this kind, to be appended to its text. Empty for most messages.
std::string advice_for(lockstep::report_kind kind, const std::string& directory);

/// Whether the next start would be refused for the same reason. A missing file, a taken address or a full disk may pass.
bool is_lasting(const lockstep::start_result& refusal);

/// The same for the error that has stopped a running node.
bool is_lasting(const lockstep::error_code& failure);

/// Why this node may not ask for a change. Empty if it may.
std::string refusal_of(const lockstep::member_change& change, bool has_keys, bool insecure);

}  // namespace program
