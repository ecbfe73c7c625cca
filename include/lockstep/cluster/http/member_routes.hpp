// The requests that invite and change members, for every kind of node. Does no I/O. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/admin/request_parameters.hpp>
#include <lockstep/cluster/http/members_json.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

inline std::optional<member_change::what> change_at(const std::string& path) {
    if (path == "/add-member") return member_change::what::add;
    if (path == "/remove-member") return member_change::what::remove;
    if (path == "/promote-member") return member_change::what::promote;
    if (path == "/demote-member") return member_change::what::demote;
    if (path == "/secure") return member_change::what::secure;
    if (path == "/transfer") return member_change::what::transfer;
    return std::nullopt;
}

/// If one is empty, its requests are refused.
struct member_hooks {
    unique_function<invite_result(node_id replaces, newcomer_role)> invite;
    unique_function<void(member_change, duration timeout, unique_function<void(change_result)>)> change_members;
};

class member_routes {
public:
    explicit member_routes(member_hooks hooks) : hooks_(std::move(hooks)) {}

    static bool has(const std::string& path) { return path == "/invite" || change_at(path); }

    /// Precondition: has(path), and the caller may send it. An `admin_wait` refers to this object.
    admin_reaction react(const std::string& path, const std::string& parameters, const std::string& body) {
        if (const auto kind = change_at(path)) return change(*kind, parameters, body);
        return invite(parameters, body);
    }

private:
    admin_answer invite(const std::string& parameters, const std::string& body) {
        request_parameters given;
        if (!given.read(parameters, body, {"replace", "role"}))
            return bad_request("replace must be the id of a member");
        using enum newcomer_role;
        constexpr newcomer_role roles[] = {member, learner, reader, witness};
        const auto* const role =
            std::ranges::find_if(roles, [&](newcomer_role one) { return given.role == to_string(one); });
        if (role == std::end(roles) || (*role != member && given.replace != 0))
            return bad_request("role must be learner, reader or witness, and excludes replace");
        if (!hooks_.invite) return bad_request("this node cannot invite");
        const invite_result made = hooks_.invite(node_id(given.replace), *role);
        if (made.is_early && *role != member)
            return admin_answer::failure(http_status::service_unavailable, made.refusal);
        if (made.invitation.empty()) return admin_answer::failure(http_status::conflict, made.refusal);
        return {http_status::ok, to_json(made)};
    }

    admin_reaction change(member_change::what kind, const std::string& parameters, const std::string& body) {
        request_parameters given;
        const bool adds = kind == member_change::what::add;
        const bool secures = kind == member_change::what::secure;
        const auto read = [&] {
            if (secures) return given.read(parameters, body, {"timeout_ms"});
            return adds ? given.read(parameters, body, {"node", "address", "replace", "timeout_ms"})
                        : given.read(parameters, body, {"node", "force", "timeout_ms"});
        };
        const bool is_read = read() && given.timeout_ms <= request_parameters::timeout_ms_max;
        if (secures && !is_read) return bad_request("timeout_ms must be a number of milliseconds");
        const bool needs_node = !secures && kind != member_change::what::transfer;
        if (!is_read || (needs_node && given.node == 0) || (adds && given.address.empty()))
            return bad_request(std::string("node must be the id of a node, timeout_ms a number of milliseconds, ") +
                               (adds ? "address a HOST:PORT, and replace an id" : "and force true or false"));
        if (!hooks_.change_members) return bad_request("this node cannot change members");
        const member_change wanted{given.replace == 0 ? kind : member_change::what::replace, node_id(given.node),
                                   given.force, given.address, node_id(given.replace)};
        const duration timeout = std::chrono::milliseconds(given.timeout_ms);
        return admin_wait([this, wanted, timeout](unique_function<void(admin_answer)> answer) {
            hooks_.change_members(wanted, timeout, [send = std::move(answer)](const change_result& ended) mutable {
                send(answer_to(ended));
            });
            return unique_function<void()>();
        });
    }

    static admin_answer answer_to(const change_result& ended) {
        if (ended.outcome == change_result::what::refused)
            return admin_answer::failure(http_status::conflict, ended.text);
        const bool is_done = ended.outcome == change_result::what::done;
        return {is_done ? http_status::ok : http_status::gateway_timeout, to_json(ended)};
    }

    member_hooks hooks_;
};

}  // namespace lockstep::detail
