// The answers of /healthz and /readyz. Anybody may ask for them, so they name no path.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/folder/node/status.hpp>

#include <string>

namespace lockstep::detail {

/// What a node that does not work waits for. node_status::waiting_for would name the place of a disk's trouble, so
/// only a node that still looks for its cluster passes that text on.
inline std::string awaited_in_state(const node_status& s) {
    const auto is = [&s](node_state state) { return s.state == to_string(state); };
    if (is(node_state::waiting) && !s.waiting_for.empty()) return s.waiting_for;
    if (is(node_state::root_missing)) return "its directory";
    if (is(node_state::disk_full)) return "a disk: " + make_error_code(errc::no_space).message();
    if (is(node_state::too_many_open_files)) return "a disk: " + make_error_code(errc::too_many_open_files).message();
    if (is(node_state::disk_failing)) return "a disk that fails or hangs";
    return is(node_state::stopped) ? "its next start" : "its start to end";
}

inline admin_answer health_of(const node_status& s) {
    if (!s.works()) return probe_answer(awaited_in_state(s));
    if (s.leader == no_node) return admin_answer::failure(http_status::service_unavailable, "no leader");
    return probe_answer("");
}

inline admin_answer readiness_of(const node_status& s) {
    if (!s.works() || (s.leader == no_node && s.kind != member_kind::reader)) return health_of(s);
    return probe_answer(s.stand_in_waits_for);
}

}  // namespace lockstep::detail
