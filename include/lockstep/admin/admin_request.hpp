// Who has sent a request to an admin server, and the checks and refusals that all routes share.
#pragma once

#include <lockstep/admin/admin_answer.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace lockstep::detail {

/// How a connection has reached the server.
enum class admin_caller : std::uint8_t {
    network,     ///< a port on an address other than loopback
    loopback,    ///< a port on a loopback address
    viewer,      ///< the loopback port that was opened for the page
    monitor,     ///< a port that answers only metrics and health
    owner,       ///< the Unix socket, as the node's user, as root, or as a user that the server allows
    other_user,  ///< the Unix socket, as anybody else
};

inline constexpr const char* other_user_refusal = "only the node's user and root may use its socket";

struct request_target {
    std::string path;
    std::string parameters;  ///< the text after "?"
};

inline request_target split_target(const http_request& asked) {
    const std::string target(asked.target());
    const auto mark = target.find('?');
    return {target.substr(0, mark), mark == std::string::npos ? std::string() : target.substr(mark + 1)};
}

inline bool is_probe(const std::string& path) { return path == "/healthz" || path == "/readyz"; }

inline admin_answer ok_answer() { return {http_status::ok, R"({"ok":true})"}; }

inline admin_answer busy_answer() {
    return admin_answer::failure(http_status::service_unavailable, "the node is busy: try again");
}

inline admin_answer bad_request(const std::string& why) { return admin_answer::failure(http_status::bad_request, why); }

/// The answer of /healthz or /readyz. `awaited` ends the sentence "this node waits for …", or is empty.
inline admin_answer probe_answer(const std::string& awaited) {
    if (awaited.empty()) return ok_answer();
    return admin_answer::failure(http_status::service_unavailable, "waiting for " + awaited);
}

inline admin_answer metrics_answer(std::string text) {
    return {http_status::ok, std::move(text), "text/plain; version=0.0.4"};
}

inline admin_answer with_header(admin_answer answer, const char* name, const char* value) {
    answer.headers.emplace_back(name, value);
    return answer;
}

inline bool is_method(const http_request& asked, http_verb wanted) {
    return asked.method() == wanted || (wanted == http_verb::get && asked.method() == http_verb::head);
}

inline admin_answer wrong_method(http_verb wanted) {
    const bool is_get = wanted == http_verb::get;
    return with_header(admin_answer::failure(http_status::method_not_allowed, is_get ? "use GET" : "use POST"), "Allow",
                       is_get ? "GET, HEAD" : "POST");
}

}  // namespace lockstep::detail
