#include "status_text.hpp"

#include "cluster_view.hpp"
#include "figures.hpp"
#include "json_fields.hpp"

#include <lockstep/member/node_names.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace program {
namespace {

using namespace view;

constexpr std::size_t paths_shown_max = 10;
constexpr std::size_t title_columns = 12;
constexpr milliseconds recovery_named_after = std::chrono::seconds(10);

/// How long a node has lacked a change or has been blocked; 0 if the delay is normal for an edit in transit.
milliseconds delay_of(const object& node) {
    const milliseconds delay = std::max(time_of(node, "behind_ms"), time_of(node, "blocked_ms"));
    return delay > brief ? delay : milliseconds(0);
}

std::string name_of(const object& node) { return "node " + text_of(node, "id"); }

/// Empty if there is none, or if the node is of a release without ignore rules.
std::string ignore_error_of(const object& status) {
    return status.contains("ignore_error") ? text_of(status, "ignore_error") : std::string();
}

/// Returns a text such as "waits for a leader since 10:32".
std::string waits_text(const object& node, wall_time now) {
    return "waits for " + reason_of(node, "waiting_for") + since(delay_of(node), now);
}

// --- the summary line ------------------------------------------------------------------------------------------------

/// Returns a text such as "lacks 14 changes since 10:32". The number is unknown until the node has reached a log index.
std::string lacks_text(const cluster& all, const object& node, wall_time now) {
    const bool is_known = number_of(node, "synced") != 0;
    return "lacks " + (is_known ? counted(all.lacks(node), "change", "changes") : "files") + since(delay_of(node), now);
}

/// The problems of the node that answered.
void add_own_problems(const cluster& all, wall_time now, std::vector<std::string>& problems) {
    const object& counters = group_of(all.status, "counters");
    const std::string here = name_of(all.status);
    const auto add = [&](std::uint64_t count, const char* one, const char* many) {
        if (count != 0) problems.push_back(counted(count, one, many) + " " + here + since(delay_of(all.status), now));
    };
    add(number_of(counters, "unreadable_files"), "file cannot be read on", "files cannot be read on");
    add(number_of(counters, "unwritable_files"), "file cannot be written on", "files cannot be written on");
    add(number_of(counters, "held_files"), "file is missing on", "files are missing on");
    if (!ignore_error_of(all.status).empty()) problems.push_back(here + " cannot use .lockstepignore");
    if (!problems.empty()) return;
    if (all.is_joining(all.status)) problems.push_back(here + " receives its first copy");
    else if (all.lacks(all.status) != 0) problems.push_back(here + " " + lacks_text(all, all.status, now));
    else if (const std::uint64_t bytes = number_of(all.status, "fetching_bytes"); bytes != 0)
        problems.push_back(here + " has yet to receive " + size_text(bytes));
    const object& queues = group_of(all.status, "queue_depths");
    const std::uint64_t undecided = number_of(queues, "proposals") + number_of(queues, "large_edits");
    if (undecided != 0)
        problems.push_back(counted(undecided, "edit", "edits") + " made on " + here +
                           (undecided == 1 ? " is" : " are") + " not replicated yet");
}

void add_problems_of_peers(const cluster& all, wall_time now, std::vector<std::string>& problems) {
    const auto unreachable = all.unreachable();
    if (unreachable.size() == 1)
        problems.push_back(name_of(*unreachable[0]) + " is unreachable" +
                           since(time_of(*unreachable[0], "silent_ms"), now));
    if (unreachable.size() > 1)
        problems.push_back(std::to_string(unreachable.size()) + " nodes are unreachable" +
                           since(all.shortest_silence(), now));
    for (const auto* peer : all.peers) {
        const standing how = standing_of(*peer);
        if (how != standing::unreachable && all.is_joining(*peer)) {
            problems.push_back(name_of(*peer) + " receives its first copy");
            continue;
        }
        if (how == standing::waiting) problems.push_back(name_of(*peer) + " " + waits_text(*peer, now));
        if (how != standing::behind && how != standing::catching_up) continue;
        const bool starts = how == standing::catching_up && number_of(*peer, "synced") == 0;
        problems.push_back(name_of(*peer) + " " + (starts ? "is starting" : lacks_text(all, *peer, now)));
    }
}

/// Returns a text such as "3 of 3 nodes hold the same 12,408 files".
std::string file_count_text(const cluster& all, std::size_t nodes) {
    const std::uint64_t count = number_of(all.status, "files");
    const std::string files = count == 0 ? "no files yet" : counted(count, "file", "files");
    if (all.size() == 1) return "the only node holds " + files;
    const bool are_all = nodes == all.size() && count != 0;
    const std::string same_files = "the same " + (count == 1 ? "file" : files);
    return std::to_string(nodes) + " of " + std::to_string(all.size()) + " nodes hold " +
           (are_all ? same_files : files);
}

std::string sentence(const cluster& all, wall_time now) {
    const std::string waiting_for = text_of(all.status, "waiting_for");
    if (text_of(all.status, "state") == "starting" && all.has_leader() && all.is_joining(all.status))
        return "Not in sync: " + name_of(all.status) + " receives its first copy";
    if (!all.has_leader() && all.distant_leader() != 0 && (all.works() || waiting_for == "a leader"))
        return "Not in sync: " + name_of(all.status) + " does not reach the leader, node " +
               std::to_string(all.distant_leader());
    if (!all.works()) return "Not in sync: " + name_of(all.status) + " " + waits_text(all.status, now);
    if (!all.has_leader()) {
        const std::size_t voters = all.voters(), reachable = all.reachable_voters();
        if (reachable < voters && reachable <= voters / 2)
            return "Not in sync: only " + std::to_string(reachable) + " of " + std::to_string(voters) +
                   (voters == all.size() ? " nodes " : " voters ") + (reachable == 1 ? "is" : "are") + " reachable" +
                   since(all.shortest_silence(), now) + ", so edits wait";
        if (waiting_for.empty() && !all.needed().empty())
            return "Not in sync: no leader can be elected without " + lockstep::nodes_text(all.needed());
        return "Not in sync: " + (waiting_for.empty() ? std::string("the nodes are electing a leader")
                                                      : name_of(all.status) + " " + waits_text(all.status, now));
    }
    std::vector<std::string> problems;
    add_own_problems(all, now, problems);
    const bool is_in_step = problems.empty();
    add_problems_of_peers(all, now, problems);
    if (problems.empty() && all.count(standing::unknown) == 0) return "In sync: " + file_count_text(all, all.size());
    if (problems.empty())
        return "Node " + text_of(all.status, "id") + " is in sync: it holds " +
               counted(number_of(all.status, "files"), "file", "files") + ", and " + std::to_string(all.reachable()) +
               " of " + std::to_string(all.size()) + " nodes are reachable";
    std::string text = "Not in sync: ";
    for (const auto& problem : problems) text += (&problem == problems.data() ? "" : ", ") + problem;
    const std::size_t in_step = all.count(standing::in_step) + (is_in_step ? 1 : 0);
    const bool has_files = number_of(all.status, "files") != 0;
    return in_step > 1 && has_files ? text + "; " + file_count_text(all, in_step) : text;
}

/// The way out for a cluster that has been without a majority for a while. Empty for any other.
std::string recovery_advice(const cluster& all) {
    if (all.has_leader() || all.distant_leader() != 0 || all.needed().empty()) return {};
    for (const auto* peer : all.unreachable())
        if (all.is_voter(*peer) && time_of(*peer, "silent_ms") < recovery_named_after) return {};
    return "\nThere is no majority without " + lockstep::nodes_text(all.needed()) +
           ".\nIf the majority is lost for good, stop one survivor and run `lockstep recover DIR` there.\n"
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

void add_ignore_notes(std::string& text, const object& status) {
    if (const std::string error = ignore_error_of(status); !error.empty())
        add_line(text, "ignore", ".lockstepignore: " + error);
    const auto directories = list_of(status, "left_over");
    for (std::size_t i = 0; i < std::min(directories.size(), paths_shown_max); ++i)
        add_line(text, "left over", text_of(*directories[i], "path") + ": " + text_of(*directories[i], "why"));
    const std::uint64_t all = number_of(group_of(status, "counters"), "left_over");
    if (all > paths_shown_max) add_line(text, "left over", "and " + std::to_string(all - paths_shown_max) + " more");
}

void add_conflicts(std::string& text, const object& status, wall_time now) {
    std::size_t named = 0;
    const auto copies = list_of(status, "conflict_copies");
    for (const auto* copy : copies) {
        if (named++ == paths_shown_max) break;
        add_line(text, "conflict",
                 text_of(*copy, "path") + ": a conflicting edit made on node " + text_of(*copy, "node") + ", kept" +
                     since(time_of(*copy, "age_ms"), now));
    }
    const std::uint64_t all = number_of(group_of(status, "counters"), "conflict_copies");
    if (all > paths_shown_max) add_line(text, "conflict", "and " + std::to_string(all - paths_shown_max) + " more");
}

// --- one line per node -----------------------------------------------------------------------------------------------

std::string line_of(const cluster& all, const object& peer, wall_time now) {
    switch (standing_of(peer)) {
        case standing::in_step: return "in sync";
        case standing::unknown: return "connected";
        case standing::catching_up:
            return number_of(peer, "synced") == 0 ? "starting"
                                                  : "receiving " + counted(all.lacks(peer), "change", "changes");
        case standing::waiting: return waits_text(peer, now);
        case standing::behind: {
            const std::string path = reason_of(peer, "unwritable");
            return lacks_text(all, peer, now) + (path.empty() ? "" : ": it cannot write " + path);
        }
        case standing::unreachable: break;
    }
    const std::string why = reason_of(peer, "why_unreachable");
    return "unreachable" + since(time_of(peer, "silent_ms"), now) + " (" + text_of(peer, "address") + ")" +
           (why.empty() ? "" : ": " + why);
}

std::string own_line(const cluster& all, wall_time now) {
    const std::string waiting_for = text_of(all.status, "waiting_for");
    if (!all.works() || !waiting_for.empty()) return waits_text(all.status, now);
    if (!all.has_leader()) return "waits for a leader";
    std::vector<std::string> problems;
    add_own_problems(all, now, problems);
    return problems.empty() ? "in sync" : "not in sync";
}

/// Returns a text such as " (learner, joining)". Empty for an ordinary voter.
std::string role_notes(const cluster& all, std::uint64_t id) {
    const object& member = all.member(id);
    std::string notes;
    if (id == number_of(all.status, "leader")) notes += ", leader";
    else if (!member.empty() && !is_true(member, "voter")) notes += ", learner";
    for (const char* key : {"joining", "leaving"})
        if (is_true(member, key)) notes += std::string(", ") + key;
    return notes.empty() ? notes : " (" + notes.substr(2) + ")";
}

std::string node_lines(const cluster& all, wall_time now) {
    std::string text;
    for (const auto& [id, line] : progress_of_nodes(all.status, now))
        text += "node " + std::to_string(id) + role_notes(all, id) + ": " + line + "\n";
    const bool may_be_new = all.status.contains("members") && text_of(all.status, "state") == "waiting";
    if (all.members.empty() && may_be_new && !all.unreachable().empty())
        return text + "\nA node that is new to a running cluster waits for `lockstep member add ID=HOST:PORT`.\n";
    if (all.members.empty()) return text;
    const object& self = all.member(number_of(all.status, "id"));
    const bool has_key = is_true(all.status, "encrypted") && self.contains("key");
    return text + "\n" + links_text(all.status) + (has_key ? " This node's key is " + text_of(self, "key") + "." : "") +
           "\n";
}

/// Returns a text such as "film: sending, 3.0 MiB of 24.0 MiB, 480.0 KiB/s, 45 s left".
std::string transfer_text(const object& one) {
    const std::string path = text_of(one, "path"), what = text_of(one, "what");
    const std::uint64_t progress = number_of(one, what == "reading" || what == "writing" ? "done" : "arrived");
    std::string text = (path.empty() ? "(name not known yet)" : path) + ": " + what + ", " +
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
    std::stable_partition(transfers.begin(), transfers.end(),
                          [](const object* one) { return number_of(*one, "rate") != 0; });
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
    for (const char* list : {"held", "skipped", "unwritable"}) add_paths(text, status, list, SIZE_MAX);
    return text;
}

}  // namespace

std::map<std::uint64_t, std::string> progress_of_nodes(const object& status, wall_time now) {
    const cluster all(status);
    std::map<std::uint64_t, std::string> lines{{number_of(status, "id"), own_line(all, now)}};
    for (const auto* peer : all.peers) lines[number_of(*peer, "id")] = line_of(all, *peer, now);
    return lines;
}

std::string links_text(const object& status) {
    return is_true(status, "encrypted") ? "Links are encrypted." : "Links are open: not encrypted, not authenticated.";
}

std::string status_text(const object& status, wall_time now, bool with_details) {
    const cluster all(status);
    std::string text = sentence(all, now) + "\n" + recovery_advice(all);
    std::string problems;
    add_conflicts(problems, status, now);
    add_ignore_notes(problems, status);
    add_warnings(problems, status);
    if (with_details)
        return text + (problems.empty() ? "" : "\n" + problems) + "\n" + node_lines(all, now) + "\n" +
               details_of(status);
    add_paths(problems, status, "held", paths_shown_max);
    add_paths(problems, status, "unwritable", paths_shown_max);
    add_paths(problems, status, "skipped", paths_shown_max, /*with_held=*/false);
    add_transfers(problems, status);
    if (!problems.empty()) text += "\n" + problems;
    return text + "\n" + node_lines(all, now);
}

bool is_catching_up(const object& status) {
    const cluster all(status);
    if (!all.works() || !all.has_leader()) return false;
    if (all.count(standing::catching_up) != 0) return true;
    // The answer of a peer is up to a second old, and the peer may have stopped waiting since.
    for (const auto* peer : all.peers)
        if (standing_of(*peer) == standing::waiting && time_of(*peer, "blocked_ms") <= brief) return true;
    const bool is_behind = all.lacks(status) != 0 && time_of(status, "behind_ms") <= brief;
    return is_behind || number_of(group_of(status, "queue_depths"), "proposals") != 0;
}

}  // namespace program
