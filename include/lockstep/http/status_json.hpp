// The status of a node as JSON. The keys are a stable interface: docs/formats/admin.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/node/status.hpp>

#include <string>

namespace lockstep {

LOCKSTEP_DECL std::string to_json(const node_status& status);
LOCKSTEP_DECL std::string to_json(const barrier_result& result);
LOCKSTEP_DECL std::string to_json(const invite_result& result);
LOCKSTEP_DECL std::string to_json(const change_result& result);
/// The answer to a request that failed.
LOCKSTEP_DECL std::string error_json(const std::string& why);
/// The bytes of a path that the status shows as `text`, with \xNN for bytes that are not UTF-8. Returns `text` itself if
/// no other path is shown that way.
LOCKSTEP_DECL std::string path_shown_as(const std::string& text);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/http/impl/status_json.ipp>
#endif
