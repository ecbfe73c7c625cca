// Decides what a cluster_port answers to each request. Does no I/O. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/admin/foreign_requests.hpp>
#include <lockstep/cluster/embed/hosted_cluster.hpp>
#include <lockstep/cluster/http/machine_json.hpp>
#include <lockstep/cluster/http/member_routes.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Runs on the node's event loop. The node must exist during each call.
class machine_routes {
public:
    machine_routes(embed::hosted_cluster& node, std::vector<std::string> host_names)
        : node_(node), host_names_(std::move(host_names)), members_(member_hooks_of(node)) {}

    /// An `admin_wait` refers to this object.
    admin_reaction react(const http_request& asked, admin_caller caller) {
        const auto [path, parameters] = split_target(asked);
        if (const std::string why = refusal(asked, path, caller); !why.empty())
            return admin_answer::failure(http_status::forbidden, why);
        if (changes_members(path)) {
            if (!is_method(asked, http_verb::post)) return wrong_method(http_verb::post);
            return members_.react(path, parameters, asked.body());
        }
        if (path != "/status" && path != "/metrics" && !is_probe(path))
            return admin_answer::failure(http_status::not_found,
                                         "this node replicates a state machine, and has no such page; use /status, "
                                         "/metrics, /healthz or /readyz");
        if (!is_method(asked, http_verb::get)) return wrong_method(http_verb::get);
        return read(path);
    }

private:
    static member_hooks member_hooks_of(embed::hosted_cluster& node) {
        member_hooks hooks;
        hooks.invite = [&node](node_id replaces, newcomer_role role) { return node.invite(replaces, role); };
        hooks.change_members = [&node](const member_change& change, duration timeout,
                                       unique_function<void(change_result)> done) {
            const bool is_transfer = change.kind == member_change::what::transfer;
            node.change_members(change, timeout, [is_transfer, tell = std::move(done)](change_result ended) {
                // A removal warns of unsent edits, which only a directory has.
                if (!is_transfer && ended.outcome == change_result::what::done) ended.text.clear();
                tell(std::move(ended));
            });
        };
        return hooks;
    }

    /// The program chooses whether a `cluster` has keys, so there is no /secure.
    static bool changes_members(const std::string& path) { return member_routes::has(path) && path != "/secure"; }

    /// Why this caller may not send this request. Empty if it may.
    std::string refusal(const http_request& asked, const std::string& path, admin_caller caller) const {
        if (caller == admin_caller::owner) return {};
        if (caller == admin_caller::other_user) return other_user_refusal;
        if (changes_members(path)) return "this port only reads: " + path + " is answered on the node's Unix socket";
        const std::string host(asked[boost::beast::http::field::host]);
        if (caller == admin_caller::loopback && !is_probe(path) && is_foreign_host(host, host_names_))
            return "the Host " + host +
                   " is not a name of this node: use its IP address, or allow the name (cluster_port::hosts)";
        return {};
    }

    admin_answer read(const std::string& path) const {
        if (path == "/healthz") return probe_answer(health_waits_for(node_.status()));
        if (path == "/readyz") return probe_answer(readiness_waits_for(node_.status(), node_.overview()));
        if (path == "/metrics") return metrics_answer(metrics_text(node_.metrics()));
        return {http_status::ok, machine_status_json(node_.metrics(), node_.overview())};
    }

    embed::hosted_cluster& node_;
    std::vector<std::string> host_names_;
    member_routes members_;
};

}  // namespace lockstep::detail
