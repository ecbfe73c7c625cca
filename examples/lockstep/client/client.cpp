// The commands that ask a running node about its files: status, page, barrier, accept-removals and restore-removals.
#include "../command_line.hpp"
#include "../commands.hpp"
#include "../printable.hpp"
#include "admin_client.hpp"
#include "host_names.hpp"
#include "node_connection.hpp"
#include "status_text.hpp"

#include <lockstep/folder/http/wording/cluster_view.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstdio>
#include <filesystem>

namespace program {
namespace {

using boost::json::kind;
using std::chrono::steady_clock;

bool is_barrier_result(const boost::json::object& body) {
    return has(body, "ok", kind::bool_) && has(body, "reason", kind::string) && has(body, "missing", kind::string) &&
           has(body, "not_waited_for", kind::array);
}

/// Names the nodes that a barrier did not wait for. Empty if there are none.
std::string not_waited_for_text(const node_target& node, const boost::json::object& result) {
    const boost::json::array& ids = result.at("not_waited_for").get_array();
    if (ids.empty()) return {};
    const boost::json::object status = ask_status(node).body;
    const host_names hosts(status);
    const lockstep::wording::view::cluster cluster(status);
    std::string nodes;
    std::string why = "unreachable";
    for (const auto& id : ids) {
        nodes += (nodes.empty() ? "" : ", ") + hosts.named_in("node " + boost::json::serialize(id));
        if (cluster.is_joining({{"id", id}})) why = "unreachable or still joining";
    }
    return "did not wait for " + nodes + (hosts.empty() ? " (" + why + ")" : ": " + why);
}

/// Reports a barrier that has passed, or that lacks only paths that need a person. Returns the exit status.
int report_barrier(const node_target& node, const boost::json::object& result, bool all) {
    const std::string absent = not_waited_for_text(node, result);
    if (all && !absent.empty()) return complain("barrier: --all: " + absent);
    if (is_true(result, "ok")) return absent.empty() ? 0 : complain("barrier: " + absent, 0);
    return complain("barrier: " + with_host_names(node, text_of(result, "missing")) +
                        (absent.empty() ? "" : "; " + absent),
                    needs_person);
}

/// Turns --path into a path of the tree. Returns 0, or else the exit status.
int find_barrier_path(const node_target& node, steady_clock::time_point deadline, std::string& path) {
    if (node.admin) {
        path = (std::filesystem::path(*node.path) / "").lexically_normal().parent_path();
        if (lockstep::folder::is_tree_path(path)) return 0;
        return complain("--path " + *node.path + ": with --admin, expected a path as `lockstep status` prints it",
                        wrong_usage);
    }
    // Like the barrier itself, this waits for a node that is just starting.
    const auto may_come = [](const node_search& search) {
        return search.node ? search.node->directory == search.node->state : !search.is_hopeless;
    };
    while (steady_clock::now() < deadline && may_come(search_local_node(node, /*takes_admin=*/true)))
        wait_for(std::chrono::milliseconds(100));
    const auto place = find_local_node(node);
    if (!place) return 1;
    const auto found = covering_path(*place, *node.path);
    path = found.value_or("");
    return found ? 0 : wrong_usage;
}

}  // namespace

int print_status(const node_target& node, status_form form) {
    const answer got = form == status_form::json ? ask_status(node) : ask_settled_status(node);
    if (!got.problem.empty()) return complain(got.problem);
    const auto now = std::chrono::system_clock::now();
    if (form == status_form::json) std::printf("%s\n", got.text.c_str());
    else std::printf("%s", status_text(got.body, now, form == status_form::verbose).c_str());
    return 0;
}

int print_page_address(const node_target& node) {
    const answer got = post(node, "/open-page", std::chrono::seconds(30));
    if (!got.problem.empty()) return complain(got.problem);
    if (!has(got.body, "url", kind::string)) return complain(unexpected_answer_text(node, got));
    std::printf("%s\n", text_of(got.body, "url").c_str());
    return 0;
}

int wait_for_barrier(const node_target& node, std::chrono::milliseconds timeout, lockstep::barrier_scope scope) {
    const bool all = has_all_members(scope);
    const auto deadline = steady_clock::now() + timeout;
    std::string path;
    if (const int status = node.path ? find_barrier_path(node, deadline, path) : 0; status != 0) return status;
    std::string missing;
    do {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - steady_clock::now());
        const auto wait = std::max(left, std::chrono::milliseconds(0));
        const std::string target = with_query("/barrier", {{"timeout_ms", std::to_string(wait.count())},
                                                           {"all", all ? "true" : ""},
                                                           {"readers", has_readers(scope) ? "true" : ""},
                                                           {"path", path}});
        const answer got = post(node, target, wait + std::chrono::seconds(1));
        const auto& body = got.body;
        if (got.is_hopeless) return complain(got.problem);
        if (!got.problem.empty()) {
            missing = got.problem;
        } else if (is_barrier_result(body) && got.status == (is_true(body, "ok") ? 200u : 504u)) {
            if (is_true(body, "ok") || text_of(body, "reason") != "late") return report_barrier(node, body, all);
            missing = text_of(body, "missing");
        } else if (got.status >= 500) {  // the node is stopping or busy, or a proxy cannot reach it yet
            missing = has(body, "error", kind::string) ? text_of(body, "error") : unexpected_answer_text(node, got);
        } else {
            return complain(unexpected_answer_text(node, got));
        }
        wait_for(
            std::clamp<steady_clock::duration>(deadline - steady_clock::now(), {}, std::chrono::milliseconds(100)));
    } while (steady_clock::now() < deadline);
    return complain("barrier: " + with_host_names(node, missing));
}

int decide_removals(const node_target& node, const std::string& path, lockstep::removal_choice choice) {
    const bool accepts = choice == lockstep::removal_choice::accept;
    const std::string command = accepts ? "accept-removals" : "restore-removals";
    std::uint64_t count = 0;
    // The path may be a copy from `lockstep status`, where \xNN stands for a byte that a terminal cannot show.
    for (const std::string& name : {path, from_printable(path)}) {
        if (count != 0) break;
        const answer got = post(node, "/" + command, std::chrono::seconds(30), name);
        if (!got.problem.empty()) return complain(got.problem);
        const auto& body = got.body;
        if (got.status != 200 || !has(body, "paths", kind::int64)) return complain(unexpected_answer_text(node, got));
        count += number_of(body, "paths");
    }
    if (count == 0)
        return complain(command + ": no missing files are held" +
                        (path.empty() ? " (for an unmounted disk, give its PATH; " : " at " + path + " (") +
                        "see `lockstep status`)");
    std::printf("%s %llu %s\n", accepts ? "removed" : "restoring", static_cast<unsigned long long>(count),
                count == 1 ? "path" : "paths");
    return 0;
}

}  // namespace program
