// The commands that ask a running node about its cluster's members: members, invite, member, secure and transfer.
#include "../commands.hpp"
#include "../printable.hpp"
#include "admin_client.hpp"
#include "lost_undo.hpp"
#include "machine_text.hpp"
#include "members_text.hpp"

#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/wording/cluster_view.hpp>

#include <algorithm>
#include <cstdio>
#include <string_view>
#include <utility>

namespace program {
namespace {

using std::chrono::steady_clock;
using change_kind = lockstep::member_change::what;

/// A command waits this long for a node that is starting, since scripts start one just before.
constexpr std::chrono::seconds node_start_max{3};
constexpr std::chrono::seconds election_max{10};
/// A change is asked for again after this time, and the command says what it waits for.
constexpr std::chrono::milliseconds change_step{2000};
/// A promotion of a voter that does not answer ends only after 3 s, in which the voter may start with a wiped disk.
constexpr std::chrono::milliseconds promotion_step{4000};

void await_start(const node_target& node) {
    const auto is_starting = [](const answer& got) {
        if (!got.problem.empty()) return !got.is_hopeless;
        return list_of(got.body, "members").empty();
    };
    const auto give_up_at = steady_clock::now() + node_start_max;
    while (is_starting(ask_status(node)) && steady_clock::now() < give_up_at) wait_for(std::chrono::milliseconds(50));
}

/// A node that waits to be added knows no leader to which it could pass that request.
bool is_waiting_newcomer(const node_target& node, lockstep::node_id id) {
    const answer got = ask_status(node);
    return number_of(got.body, "id") == id.value && list_of(got.body, "members").empty();
}

struct change_words {
    const char* path;    ///< of the request
    const char* name;    ///< as in "the removal waits for"
    const char* result;  ///< as in "node 3 is removed"
};

change_words words_for(change_kind kind) {
    switch (kind) {
        case change_kind::add: return {"/add-member", "the addition", "is a member"};
        case change_kind::replace: return {"/add-member", "the replacement", "has replaced"};
        case change_kind::remove: return {"/remove-member", "the removal", "is removed"};
        case change_kind::promote: return {"/promote-member", "the promotion", "is a voter"};
        case change_kind::demote: return {"/demote-member", "the demotion", "is a learner"};
        case change_kind::secure: return {"/secure", "the change to keys", ""};
        case change_kind::transfer: break;
    }
    return {"/transfer", "the transfer", "is the leader"};
}

std::string change_request(const lockstep::member_change& change, std::chrono::milliseconds wait) {
    std::string target = std::string(words_for(change.kind).path) + "?timeout_ms=" + std::to_string(wait.count());
    if (change.node != lockstep::no_node) target += "&node=" + std::to_string(change.node.value);
    if (change.force) target += "&force=true";
    if (!change.address.empty()) target += "&address=" + lockstep::detail::percent_encoded(change.address);
    if (change.kind == change_kind::replace) target += "&replace=" + std::to_string(change.replaces.value);
    return target;
}

/// The leader that the node knows. 0: none, or the node does not answer.
std::uint64_t known_leader(const node_target& node) { return number_of(ask_status(node).body, "leader"); }

/// Waits a moment, since the member that is to be replaced may have led until now.
bool lacks_leader(const node_target& node) {
    const auto give_up_at = steady_clock::now() + election_max;
    for (;; wait_for(std::chrono::milliseconds(100))) {
        const answer got = ask_status(node);
        if (!got.problem.empty() || number_of(got.body, "leader") != 0) return false;
        if (steady_clock::now() >= give_up_at) return true;
    }
}

/// The first invitation with a role waits for the cluster to raise its log format.
answer ask_for_invitation(const node_target& node, lockstep::node_id replaces, lockstep::newcomer_role role) {
    const std::string target = role == lockstep::newcomer_role::member
                                   ? "/invite?replace=" + std::to_string(replaces.value)
                                   : std::string("/invite?role=") + to_string(role);
    const auto give_up_at = steady_clock::now() + election_max;
    for (;; wait_for(std::chrono::milliseconds(50))) {
        answer got = post(node, target, std::chrono::seconds(5));
        if (got.status != 503 || steady_clock::now() >= give_up_at) return got;
    }
}

bool has_kind(const node_target& node, lockstep::node_id member, lockstep::member_kind kind) {
    if (member == lockstep::no_node) return false;
    const answer got = ask_status(node);
    return view::is_a(kind, view::cluster(got.body).member(member.value));
}

/// The options that should be the same on all nodes with files. Each is followed by a space.
std::string file_options_of(const boost::json::object& status) {
    const std::string owners = text_of(status, "owners");
    std::string words = owners == "names" || owners == "numbers" ? "--owners " + owners + " " : "";
    if (is_true(status, "xattrs")) words += "--xattrs ";
    if (is_true(status, "hide_conflicts")) words += "--hide-conflicts ";
    return words;
}

void warn_of_few_voters(const node_target& node) {
    const answer got = ask_status(node);
    const auto voters =
        std::ranges::count_if(list_of(got.body, "members"), [](const auto* one) { return is_true(*one, "voter"); });
    const std::string changes = replicates_machine(got.body) ? "commands" : "edits";
    if (voters == 1) complain("one voter is left: " + changes + " stop if it fails");
    if (voters == 2) complain("two voters are left: " + changes + " stop if either of them fails");
}

/// For a transfer that has ended without the new leader's answer, which would have had the warning.
void warn_of_preference(const node_target& node) {
    const answer got = ask_status(node);
    const std::uint64_t preferred = number_of(got.body, "preferred_leader");
    if (preferred != 0 && preferred != number_of(got.body, "leader"))
        complain("this transfer may not last: node " + std::to_string(preferred) + " is the preferred leader");
}

/// Standard output has only the invitation, so that a script can pass it on.
int report_machine_invitation(const answer& got, lockstep::node_id replaces) {
    const std::string newcomer = replaces == lockstep::no_node
                                     ? "the new node"
                                     : "the node that replaces node " + std::to_string(replaces.value);
    std::fprintf(stderr, "Start %s with this as its option `join`. It works once, while this node runs:\n",
                 newcomer.c_str());
    std::printf("%s\n", text_of(got.body, "invitation").c_str());
    return 0;
}

/// A cluster of state machines without keys has open links or certificates.
int refuse_machine_invitation(lockstep::node_id replaces) {
    const std::string command = replaces == lockstep::no_node ? "add" : "replace " + std::to_string(replaces.value);
    return complain("this cluster takes no invitations. Start the new node with a new id, and run `lockstep member " +
                    command + " ID=HOST:PORT`");
}

int report_keys(const node_target& node) {
    const answer got = ask_status(node);
    if (!got.problem.empty()) return complain("the cluster has keys, but they cannot be shown: " + got.problem);
    std::printf("Links are encrypted. Compare these keys with the one that `lockstep status` shows on each machine:\n");
    for (const auto* member : list_of(got.body, "members"))
        std::printf("node %s  %s\n", text_of(*member, "id").c_str(), text_of(*member, "key").c_str());
    return 0;
}

int report_change(const node_target& node, const lockstep::member_change& change) {
    if (change.kind == change_kind::secure) return report_keys(node);
    const std::uint64_t id = change.node == lockstep::no_node ? known_leader(node) : change.node.value;
    std::string line = (id == 0 ? "another node" : "node " + std::to_string(id)) + " " + words_for(change.kind).result;
    if (change.kind == change_kind::demote && has_kind(node, change.node, lockstep::member_kind::witness))
        line = "node " + std::to_string(id) + " is a witness without a vote";
    if (change.kind == change_kind::replace) line += " node " + std::to_string(change.replaces.value);
    std::printf("%s\n", line.c_str());
    if (change.kind == change_kind::demote) warn_of_few_voters(node);
    return 0;
}

}  // namespace

int print_members(const node_target& node, bool json) {
    await_start(node);
    const answer got = ask_settled_status(node);
    if (!got.problem.empty()) return complain(got.problem);
    if (list_of(got.body, "members").empty())
        return complain("the node does not know its cluster yet: it waits for " + text_of(got.body, "waiting_for"));
    const auto now = std::chrono::system_clock::now();
    std::printf("%s", (json ? members_json(got.body) + "\n" : members_text(got.body, now)).c_str());
    return 0;
}

int invite(const node_target& node, lockstep::node_id replaces, lockstep::newcomer_role role) {
    const std::string id = std::to_string(replaces.value);
    await_start(node);
    const answer status = ask_status(node);
    const bool is_machine = replicates_machine(status.body);
    const auto members = list_of(status.body, "members");
    if (is_machine && !members.empty() && text_of(*members.front(), "key").empty())
        return refuse_machine_invitation(replaces);
    if (replaces != lockstep::no_node && lacks_leader(node))
        return complain("no member can be replaced while there is no leader: see `lockstep status`");
    const answer got = ask_for_invitation(node, replaces, role);
    if (!got.problem.empty()) return complain(got.problem);
    if (got.status != 200) return complain(unexpected_answer_text(node, got));
    if (is_machine) return report_machine_invitation(got, replaces);
    const bool is_reader =
        role == lockstep::newcomer_role::reader || has_kind(node, replaces, lockstep::member_kind::reader);
    const bool listens = !is_reader && role != lockstep::newcomer_role::learner;
    // Standard output has only the command, so that a file with it serves as --join @FILE.
    const bool is_witness =
        role == lockstep::newcomer_role::witness || has_kind(node, replaces, lockstep::member_kind::witness);
    if (!is_reader && !is_witness)
        std::fputs("A directory that has files also needs --take (get the cluster's) or --merge (send its own).\n",
                   stderr);
    std::fprintf(stderr,
                 "Run this on the %s, with its own directory%s. It works once, within an hour, while "
                 "this node runs:\n",
                 replaces == lockstep::no_node ? "next machine" : ("machine that replaces node " + id).c_str(),
                 listens ? " and address" : "");
    // A node cannot tell from its invitation that it will be a witness, which leaves its directory alone.
    std::printf("lockstep run DIR %s%s%s--join %s\n", is_reader ? "--reader " : "",
                listens ? "--listen HOST:PORT " : "", is_witness ? "--merge " : file_options_of(status.body).c_str(),
                shell_word(text_of(got.body, "invitation")).c_str());
    return 0;
}

int change_members(const node_target& node, lockstep::member_change change, std::chrono::milliseconds timeout) {
    const bool goes_on = change.kind != change_kind::transfer;
    const std::string name = words_for(change.kind).name;
    const auto step = change.kind == change_kind::promote ? promotion_step : change_step;
    await_start(node);
    if (!change.address.empty() && is_waiting_newcomer(node, change.node))
        return complain("this is the new node itself: give the command on a member of the cluster");
    const lockstep::node_id leaving = change.kind == change_kind::remove ? change.node : change.replaces;
    const auto undo = leaving == lockstep::no_node ? std::nullopt : std::optional(lost_undo(node, leaving));
    const auto deadline = steady_clock::now() + timeout;
    // A transfer to any voter must not be repeated once it has happened.
    const std::uint64_t old_leader = !goes_on && change.node == lockstep::no_node ? known_leader(node) : 0;
    for (std::string told;;) {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - steady_clock::now());
        const auto wait = std::clamp(left, std::chrono::milliseconds(0), step);
        const answer got = post(node, change_request(change, wait), wait + std::chrono::seconds(10));
        if (!got.problem.empty()) return complain(got.problem);
        if (got.body.contains("warning")) complain(text_of(got.body, "warning"));
        if (const std::string loss = undo && got.status == 200 ? undo->warning() : ""; !loss.empty()) complain(loss);
        if (got.status == 200) return report_change(node, change);
        if (got.status != 504) return complain(unexpected_answer_text(node, got));
        const std::uint64_t leader = old_leader == 0 ? 0 : known_leader(node);
        if (leader != 0 && leader != old_leader) {
            warn_of_preference(node);
            return report_change(node, change);
        }
        const std::string waits = name + " waits for " + text_of(got.body, "waiting_for");
        if (steady_clock::now() >= deadline)
            return complain("timed out: " + waits + (goes_on ? ". Give the command again to wait longer" : ""));
        if (std::exchange(told, waits) != waits) complain(waits);
    }
}

}  // namespace program
