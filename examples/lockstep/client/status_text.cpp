#include "status_text.hpp"

#include "../printable.hpp"
#include "host_names.hpp"
#include "machine_text.hpp"

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/http/wording/summary.hpp>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace program {
namespace {

using namespace view;

constexpr std::size_t paths_shown_max = 10;
constexpr std::size_t title_columns = 12;
constexpr milliseconds recovery_named_after = std::chrono::seconds(10);

/// The way out for a cluster that has been without a majority for a while. Empty for any other.
std::string recovery_advice(const cluster& all) {
    if (all.has_leader() || all.distant_leader() != 0 || all.needed().empty()) return {};
    for (const auto* peer : all.unreachable())
        if (all.is_voter(*peer) && time_of(*peer, "silent_ms") < recovery_named_after) return {};
    // A learner cannot tell a lost cluster from its own absence, so it leaves the advice to the voters. But the second
    // machine of a cluster is a learner only for want of a third, and may be the only survivor.
    if (all.is_learner() && (is_true(all.status, "stays_learner") || all.voters() > 1)) return {};
    const std::string cause = "\nThere is no majority without " + lockstep::nodes_text(all.needed()) + ".\n";
    if (replicates_machine(all.status))
        return cause +
               "If the majority is lost for good, set the option found_anew on the survivor with the newest log.\n"
               "The lost machines must then stay away: they could go on as a second cluster.\n";
    if (!is_a(lockstep::member_kind::data, all.status))
        return cause + "A " + text_of(all.status, "kind") +
               " cannot bring it back: see `lockstep status` on a data member.\n"
               "If the cluster was founded anew, stop this node, run `lockstep leave DIR`, and join again.\n";
    return cause + "If the majority is lost for good, stop one survivor and run `lockstep recover DIR` there.\n"
                   "The lost machines must then stay away: they could go on as a second cluster.\n"
                   "If another node was recovered already, stop this one, run `lockstep leave DIR`, and join again.\n";
}

// --- paths that need the user's attention ----------------------------------------------------------------------------

void add_line(std::string& text, std::string_view title, const std::string& what) {
    text += title;
    text.append(title.size() < title_columns ? title_columns - title.size() : 0, ' ');
    text += " " + what + "\n";
}

/// Appends the first `max` paths of a list, and the number of paths left out.
void add_paths(std::string& text, const object& status, std::string_view list, std::size_t max, bool with_held = true) {
    std::size_t named = 0;
    const auto is_held = [&](const object& item) {
        for (const auto* held : list_of(status, "held"))
            if (text_of(*held, "path") == text_of(item, "path")) return true;
        return false;
    };
    std::uint64_t count = number_of(group_of(status, "counters"), std::string(list) + "_files");
    for (const auto* item : list_of(status, list)) {
        if (!with_held && is_held(*item)) {
            --count;
            continue;
        }
        if (named == max) break;
        ++named;
        add_line(text, list, text_of(*item, "path") + ": " + text_of(*item, "why"));
    }
    if (list != "held" && count > named) add_line(text, list, "and " + std::to_string(count - named) + " more");
}

void add_warnings(std::string& text, const object& status) {
    if (!has(status, "warnings", boost::json::kind::array)) return;
    for (const boost::json::value& one : status.at("warnings").get_array())
        if (one.is_string()) add_line(text, "warning", printable(std::string(one.get_string())));
}

void add_part(std::string& text, const object& status) {
    for (const auto* top : list_of(status, "only"))
        add_line(text, "only",
                 text_of(*top, "path") + (is_true(*top, "exists") ? "" : ": the cluster has no such path"));
}

void add_lost_votes(std::string& text, const cluster& all) {
    const host_names hosts(all.status);
    for (const lockstep::node_id id : all.lost_votes())
        add_line(text, "no vote",
                 hosts.node_text(id.value) +
                     ": its state was lost or restored. To give its vote back, run `lockstep member promote " +
                     std::to_string(id.value) + "`");
}

void add_ignore_notes(std::string& text, const object& status) {
    if (const std::string error = reason_of(status, "ignore_error"); !error.empty())
        add_line(text, "ignore", ".lockstepignore: " + error);
    const auto directories = list_of(status, "left_over");
    for (std::size_t i = 0; i < std::min(directories.size(), paths_shown_max); ++i)
        add_line(text, "left over", text_of(*directories[i], "path") + ": " + text_of(*directories[i], "why"));
    const std::uint64_t all = number_of(group_of(status, "counters"), "left_over");
    if (all > paths_shown_max) add_line(text, "left over", "and " + std::to_string(all - paths_shown_max) + " more");
}

void add_conflicts(std::string& text, const object& status, wall_time now) {
    std::size_t named = 0;
    const host_names hosts(status);
    const auto copies = list_of(status, "conflict_copies");
    for (const auto* copy : copies) {
        if (named++ == paths_shown_max) break;
        add_line(text, "conflict",
                 text_of(*copy, "path") + ": a conflicting edit made on " + hosts.node_text(number_of(*copy, "node")) +
                     ", kept" + since(time_of(*copy, "age_ms"), now));
    }
    const std::uint64_t all = number_of(group_of(status, "counters"), "conflict_copies");
    if (all > paths_shown_max) add_line(text, "conflict", "and " + std::to_string(all - paths_shown_max) + " more");
    if (!copies.empty() && is_a(lockstep::member_kind::data, status))
        add_line(text, "", "To keep one version, run `lockstep resolve COPY --keep copy` or `--keep original`.");
}

void add_locks(std::string& text, const object& status, std::size_t max) {
    const host_names hosts(status);
    const auto locks = list_of(status, "locks");
    for (std::size_t i = 0; i < std::min(locks.size(), max); ++i)
        add_line(text, "lock",
                 text_of(*locks[i], "name") + ": held on " + hosts.node_text(number_of(*locks[i], "node")) +
                     ", fence " + text_of(*locks[i], "fence") + ", " + text_of(*locks[i], "waiters") + " waiting");
    if (locks.size() > max) add_line(text, "lock", "and " + std::to_string(locks.size() - max) + " more");
}

// --- one line per node -----------------------------------------------------------------------------------------------

/// Returns a text such as " (berlin, learner, joining)". Empty for an ordinary voter without a `host`.
std::string role_notes(const cluster& all, std::uint64_t id, const std::string& host) {
    const object& member = all.member(id);
    std::string notes = host.empty() ? host : ", " + host;
    if (id == number_of(all.status, "leader")) notes += ", leader";
    else if (!is_a(lockstep::member_kind::data, member)) notes += ", " + text_of(member, "kind");
    else if (!member.empty() && !is_true(member, "voter")) notes += ", learner";
    for (const char* key : {"joining", "leaving"})
        if (is_true(member, key)) notes += std::string(", ") + key;
    return notes.empty() ? notes : " (" + notes.substr(2) + ")";
}

std::string node_lines(const cluster& all, wall_time now) {
    const host_names hosts(all.status);
    std::string text;
    for (const auto& [id, line] : lines_of_nodes(all, now))
        text += "node " + std::to_string(id) + role_notes(all, id, hosts.of(id)) + ": " + line.text + "\n";
    for (const std::string& note : shape_notes(all)) text += note + "\n";
    const bool may_be_new = all.is(lockstep::node_state::waiting);
    // The founders of a state machine do not list a newcomer, so it has no peers yet.
    const bool lacks_answers = !all.unreachable().empty() || (replicates_machine(all.status) && all.peers.empty());
    if (all.members.empty() && may_be_new && lacks_answers)
        return text + "\nA node that is new to a running cluster waits for `lockstep member add ID=HOST:PORT`.\n";
    if (all.members.empty()) return text;
    const object& self = all.member(number_of(all.status, "id"));
    const bool has_key = is_true(all.status, "encrypted") && !reason_of(self, "key").empty();
    return text + "\n" + preference_text(all.status) + links_text(all.status) +
           (has_key ? " This node's key is " + text_of(self, "key") + "." : "") + "\n";
}

/// Returns a text such as "film: sending, 3.0 MiB of 24.0 MiB, 480.0 KiB/s, 45 s left".
std::string transfer_text(const object& one) {
    const std::string path = text_of(one, "path"), what = text_of(one, "what");
    const std::uint64_t progress = number_of(one, what == "reading" || what == "writing" ? "done" : "arrived");
    const char* const unnamed = what == "serving" ? "(a snapshot or an older file)" : "(name not known yet)";
    std::string text = (path.empty() ? unnamed : path) + ": " + what + ", " +
                       (progress == 0 ? "" : size_text(progress) + " of ") + size_text(number_of(one, "bytes"));
    if (const std::uint64_t rate = number_of(one, "rate"); rate != 0)
        text += ", " + size_text(rate) + "/s, " + time_left_text(number_of(one, "left_ms")) + " left";
    return text;
}

void add_transfers(std::string& text, const object& status) {
    auto transfers = list_of(status, "transfers");
    // Without an edit, a file is read only to confirm that it has not changed.
    if (number_of(group_of(status, "queue_depths"), "large_edits") == 0)
        std::erase_if(transfers, [](const object* one) { return text_of(*one, "what") == "reading"; });
    std::ranges::stable_partition(transfers, [](const object* one) { return number_of(*one, "rate") != 0; });
    for (std::size_t i = 0; i < std::min(transfers.size(), paths_shown_max); ++i)
        add_line(text, "transfer", transfer_text(*transfers[i]));
    if (transfers.size() > paths_shown_max)
        add_line(text, "transfer", "and " + std::to_string(transfers.size() - paths_shown_max) + " more");
}

/// Returns one "key value" line per field. Scripts parse these lines, so their format must not change.
std::string details_of(const object& status) {
    std::string text;
    for (const char* key :
         {"id", "role", "state", "waiting_for", "term", "leader", "commit", "applied", "synced", "files", "bytes",
          "log_bytes", "chunk_bytes", "tree_bytes", "kept_files", "kept_bytes", "fetching_bytes", "watches", "polling"})
        if (!text_of(status, key).empty()) add_line(text, key, text_of(status, key));
    for (const auto* peer : list_of(status, "peers")) {
        const bool connected = is_true(*peer, "connected");
        add_line(text, "peer",
                 text_of(*peer, "id") + " " + text_of(*peer, "address") +
                     (connected ? " connected" : " not connected") + " match " + text_of(*peer, "match"));
    }
    for (const auto& item : group_of(status, "queue_depths"))
        add_line(text, "queue", std::string(item.key()) + " " + boost::json::serialize(item.value()));
    for (const auto& item : group_of(status, "counters"))
        add_line(text, "counter", std::string(item.key()) + " " + boost::json::serialize(item.value()));
    for (const auto* one : list_of(status, "transfers"))
        add_line(text, "transfer",
                 text_of(*one, "path") + ": " + text_of(*one, "what") + ", " + text_of(*one, "done") + " of " +
                     text_of(*one, "bytes") + " bytes");
    for (const char* list : {"damaged", "held", "skipped", "unwritable", "aside", "unsent"})
        add_paths(text, status, list, SIZE_MAX);
    return text;
}

std::string machine_status_text(const cluster& all, wall_time now, bool with_details) {
    std::string problems;
    if (all.has_leader()) add_lost_votes(problems, all);
    if (number_of(all.status, "diverged") != 0)
        add_line(problems, "diverged",
                 "the states of the members have differed at entry " + text_of(all.status, "diverged"));
    std::string text = machine_summary(all) + "\n" + recovery_advice(all) + (problems.empty() ? "" : "\n" + problems) +
                       "\n" + node_lines(all, now);
    if (!all.members.empty()) text += machine_log_text(all.status);
    if (!with_details) return text;
    text += "\n";
    for (const auto& field : all.status)
        if (const std::string value = text_of(all.status, field.key()); field.value().is_primitive() && !value.empty())
            add_line(text, field.key(), value);
    return text;
}

}  // namespace

std::string links_text(const object& status) {
    return is_true(status, "encrypted") ? "Links are encrypted." : "Links are open: not encrypted, not authenticated.";
}

std::string preference_text(const object& status) {
    const std::uint64_t id = number_of(status, "preferred_leader");
    if (id == 0) return {};
    const cluster all(status);
    const object& member = all.member(id);
    const std::string text = "Node " + std::to_string(id) + " is the preferred leader";
    if (member.empty()) return text + ", but is not a member.\n";
    if (is_a(lockstep::member_kind::witness, member)) return text + ", but is a witness.\n";
    return text + (is_true(member, "voter") && is_true(member, "counts") ? ".\n" : ", but does not vote.\n");
}

std::string status_text(const object& status, wall_time now, bool with_details) {
    const cluster all(status);
    if (replicates_machine(status)) return machine_status_text(all, now, with_details);
    const summary first = summary_of(all, now);
    std::string text = first.headline + ": " + first.detail + "\n" + recovery_advice(all);
    std::string problems;
    if (all.has_leader()) add_lost_votes(problems, all);
    add_part(problems, status);
    add_conflicts(problems, status, now);
    add_ignore_notes(problems, status);
    add_warnings(problems, status);
    add_locks(problems, status, with_details ? SIZE_MAX : paths_shown_max);
    if (with_details)
        return text + (problems.empty() ? "" : "\n" + problems) + "\n" + node_lines(all, now) + "\n" +
               details_of(status);
    add_paths(problems, status, "damaged", paths_shown_max);
    add_paths(problems, status, "held", paths_shown_max);
    add_paths(problems, status, "unwritable", paths_shown_max);
    add_paths(problems, status, "skipped", paths_shown_max, /*with_held=*/false);
    add_paths(problems, status, "aside", paths_shown_max);
    add_paths(problems, status, "unsent", paths_shown_max);
    add_transfers(problems, status);
    if (!problems.empty()) text += "\n" + problems;
    return text + "\n" + node_lines(all, now);
}

}  // namespace program
