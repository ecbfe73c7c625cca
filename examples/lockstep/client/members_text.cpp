#include "members_text.hpp"

#include "../printable.hpp"
#include "host_names.hpp"
#include "machine_text.hpp"
#include "status_text.hpp"

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/http/wording/summary.hpp>

#include <vector>

namespace program {
namespace {

using namespace view;
using table_row = std::vector<std::string>;

std::string role_of(const cluster& all, const object& member) {
    if (number_of(member, "id") == number_of(all.status, "leader")) return "leader";
    if (!is_a(lockstep::member_kind::data, member)) return text_of(member, "kind");
    return is_true(member, "voter") ? "voter" : "learner";
}

std::string role_text(const cluster& all, const object& member) {
    std::string text = role_of(all, member);
    if (is_true(member, "voter") && !is_true(member, "counts")) text += ", lost its vote";
    if (is_a(lockstep::member_kind::witness, member) && !is_true(member, "voter")) text += ", without a vote";
    if (is_true(member, "joining")) text += ", joining";
    if (is_true(member, "leaving")) text += ", leaving";
    if (number_of(member, "replaces") != 0) text += ", replaces " + text_of(member, "replaces");
    return text;
}

std::string table_text(const std::vector<table_row>& rows) {
    std::vector<std::size_t> widths(rows.front().size() - 1);
    for (const table_row& row : rows)
        for (std::size_t i = 0; i < widths.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
    std::string text;
    for (const table_row& row : rows) {
        for (std::size_t i = 0; i < widths.size(); ++i)
            text += row[i] + std::string(widths[i] + 2 - row[i].size(), ' ');
        text += row.back() + "\n";
    }
    return text;
}

std::int64_t may_fail(const object& status) {
    return has(status, "may_fail", boost::json::kind::int64) ? status.at("may_fail").get_int64() : 0;
}

std::string failures_text(const cluster& all) {
    const std::int64_t spare = may_fail(all.status);
    const std::string changes = replicates_machine(all.status) ? "commands" : "edits";
    if (spare < 0) return "Too few voters are reachable, so " + changes + " wait.";
    if (spare > 0) return counted(static_cast<std::uint64_t>(spare), "voter", "voters") + " may fail.";
    return all.size() < 3 ? "No voter may fail: that takes three members." : "No voter may fail.";
}

/// A line for each member that lacks a connection to another.
std::string missing_links_text(const cluster& all) {
    std::string text;
    for (const auto* member : all.members) {
        if (!has(*member, "unlinked", boost::json::kind::array)) continue;
        std::vector<lockstep::node_id> others;
        for (const auto& id : member->at("unlinked").get_array())
            if (id.is_int64()) others.emplace_back(static_cast<std::uint64_t>(id.get_int64()));
        if (others.empty()) continue;
        text += "Node " + text_of(*member, "id") + " does not reach " + lockstep::nodes_text(others) +
                (is_true(*member, "voter")
                     ? ".\n"
                     : ". A learner becomes a voter by itself only if it reaches all future voters.\n");
    }
    return text;
}

/// The entry of `peers` with this id, or the status itself. Empty for a member that this node has no link to.
const object& node_with(const cluster& all, std::uint64_t id) {
    static const object unlinked;
    for (const auto* peer : list_of(all.status, "peers"))
        if (number_of(*peer, "id") == id) return *peer;
    return id == number_of(all.status, "id") ? all.status : unlinked;
}

}  // namespace

std::string members_text(const object& status, wall_time now) {
    const cluster all(status);
    auto progress = lines_of_nodes(all, now);
    for (const auto* reader : all.readers) progress[number_of(*reader, "id")].text = line_of(all, *reader, now);
    std::vector<table_row> rows{table_row{"id", "role", "address", "lag"}};
    const host_names hosts(status);
    if (!hosts.empty()) rows.back().insert(rows.back().begin() + 1, "host");
    for (const auto* member : all.members) {
        const std::uint64_t id = number_of(*member, "id");
        const std::string at = text_of(*member, "address");
        rows.push_back({std::to_string(id), role_text(all, *member), at.empty() ? "none" : at,
                        (progress.contains(id) ? progress[id].text : "not known here") +
                            (id == number_of(status, "id") ? " (this node)" : "")});
        if (!hosts.empty()) rows.back().insert(rows.back().begin() + 1, hosts.of(id).empty() ? "?" : hosts.of(id));
    }
    return table_text(rows) + "\n" + preference_text(status) + missing_links_text(all) + failures_text(all) + " " +
           links_text(status) + "\n";
}

std::string members_json(const object& status) {
    const cluster all(status);
    boost::json::array members;
    for (const auto* member : all.members) {
        const object& node = node_with(all, number_of(*member, "id"));
        object one = *member;
        one["role"] = role_of(all, *member);
        one["reachable"] = &node == &status || standing_of(node) != standing::unreachable;
        if (replicates_machine(status)) {
            one["lag"] = node.contains("lag") ? node.at("lag") : boost::json::value();
            if (&node == &status && one["role"] == "leader") one["lag"] = 0;
        } else {
            one["lag"] = all.lacks(node);
            one["behind_ms"] = number_of(node, "behind_ms");
        }
        members.push_back(std::move(one));
    }
    return boost::json::serialize(object{{"id", number_of(status, "id")},
                                         {"leader", number_of(status, "leader")},
                                         {"preferred_leader", number_of(status, "preferred_leader")},
                                         {"encrypted", is_true(status, "encrypted")},
                                         {"may_fail", may_fail(status)},
                                         {"members", std::move(members)}});
}

}  // namespace program
