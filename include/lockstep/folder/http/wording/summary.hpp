// Says in words whether a cluster and each of its nodes are in sync, for the page and for `lockstep status`.
#pragma once

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/http/wording/cluster_view.hpp>
#include <lockstep/folder/http/wording/figures.hpp>

#include <map>
#include <optional>

namespace lockstep::wording::view {

/// How long a node has lacked a change or has been blocked; 0 if the delay is normal for an edit in transit.
inline milliseconds delay_of(const object& node) {
    const milliseconds delay = std::max(time_of(node, "behind_ms"), time_of(node, "blocked_ms"));
    return delay > brief ? delay : milliseconds(0);
}

inline std::string name_of(const object& node) { return "node " + text_of(node, "id"); }

/// Returns a text such as "waits for a leader since 10:32".
inline std::string waits_text(const object& node, wall_time now) {
    return "waits for " + reason_of(node, "waiting_for") + since(delay_of(node), now);
}

// --- the summary line ------------------------------------------------------------------------------------------------

/// Returns a text such as "lacks 14 changes since 10:32". The number is unknown until the node has reached a log index.
inline std::string lacks_text(const cluster& all, const object& node, wall_time now) {
    const bool is_known = number_of(node, "synced") != 0;
    return "lacks " + (is_known ? counted(all.lacks(node), "change", "changes") : "files") + since(delay_of(node), now);
}

/// The long work of this kind. Empty if the node has none.
inline const object& work_of(const object& status, work_kind kind) {
    static const object none;
    for (const auto* work : list_of(status, "progress"))
        if (text_of(*work, "what") == to_string(kind)) return *work;
    return none;
}

/// Returns a text such as " (1.2 GiB of 3.9 GiB, 30%, 4 min left)". Empty unless the node has long work of this kind.
inline std::string progress_note(const object& status, work_kind kind) {
    const object& work = work_of(status, kind);
    const auto known = [&](std::string_view key) {
        return has(work, key, boost::json::kind::null) ? std::nullopt : std::optional(number_of(work, key));
    };
    return work.empty() ? "" : " (" + progress_text(number_of(work, "done"), known("bytes"), known("left_ms")) + ")";
}

/// Whether the node's start waits only for files that are arriving.
inline bool starts_by_copying(const cluster& all) {
    return all.is(node_state::starting) && all.has_leader() &&
           (all.is_joining(all.status) || !work_of(all.status, work_kind::receiving).empty());
}

inline std::string copying_text(const cluster& all) {
    // The entry that makes a newcomer a member is the last one that it gets.
    const bool is_new = !all.members.empty() && all.member(number_of(all.status, "id")).empty();
    return is_new || all.is_joining(all.status) ? "receives its first copy" : "catches up";
}

inline std::string offline_text(const cluster& all, wall_time now) {
    const std::uint64_t count = number_of(group_of(all.status, "counters"), "unsent_files");
    const std::string edits = count == 0   ? "Edits are safe on its disk, and are sent"
                              : count == 1 ? "1 edit is safe on its disk, and is sent"
                                           : grouped(count) + " edits are safe on its disk, and are sent";
    return name_of(all.status) + " is offline" + since(all.shortest_silence(), now) + ". " + edits + " when it is back";
}

/// The problems of the node that answered.
inline void add_own_problems(const cluster& all, wall_time now, std::vector<std::string>& problems) {
    const object& counters = group_of(all.status, "counters");
    const std::string here = name_of(all.status);
    const auto add = [&](std::uint64_t count, const char* one, const char* many) {
        if (count != 0) problems.push_back(counted(count, one, many) + " " + here + since(delay_of(all.status), now));
    };
    add(number_of(counters, "damaged_files"), "file is damaged on", "files are damaged on");
    add(number_of(counters, "unreadable_files"), "file cannot be read on", "files cannot be read on");
    add(number_of(counters, "unwritable_files"), "file cannot be written on", "files cannot be written on");
    add(number_of(counters, "held_files"), "file is missing on", "files are missing on");
    if (!reason_of(all.status, "ignore_error").empty()) problems.push_back(here + " cannot use .lockstepignore");
    if (!problems.empty()) return;
    const std::string received = progress_note(all.status, work_kind::receiving);
    const std::string sent = progress_note(all.status, work_kind::sending);
    const std::string scanned = progress_note(all.status, work_kind::scanning);
    // A node writes nothing before its first scan has ended.
    if (!scanned.empty()) return problems.push_back(here + " reads its files" + scanned);
    // During an upload, the changes that it lacks are its own.
    const bool lacks = all.lacks(all.status) != 0 && (sent.empty() || !received.empty());
    if (all.is_joining(all.status)) problems.push_back(here + " receives its first copy" + received);
    else if (number_of(work_of(all.status, work_kind::receiving), "rate") != 0)
        problems.push_back(here + " receives files" + since(delay_of(all.status), now) + received);
    else if (lacks) problems.push_back(here + " " + lacks_text(all, all.status, now) + received);
    else if (const std::uint64_t bytes = number_of(all.status, "fetching_bytes"); bytes != 0)
        problems.push_back(here + " has yet to receive " + size_text(bytes));
    const object& queues = group_of(all.status, "queue_depths");
    const std::uint64_t undecided = number_of(queues, "proposals") + number_of(queues, "large_edits");
    if (!sent.empty()) problems.push_back(here + " sends its edits" + sent);
    else if (undecided != 0)
        problems.push_back(counted(undecided, "edit", "edits") + " made on " + here +
                           (undecided == 1 ? " is" : " are") + " not replicated yet");
}

/// Returns a text such as "node 3 is unreachable since 10:32" or "2 nodes are away since 10:32", or an empty one.
inline std::string absence_text(const cluster& all, bool of_learners, wall_time now) {
    auto absent = all.unreachable();
    std::erase_if(absent, [&](const object* peer) { return all.is_away(*peer) != of_learners; });
    if (absent.empty()) return {};
    return (absent.size() == 1 ? name_of(*absent[0]) + " is " : std::to_string(absent.size()) + " nodes are ") +
           (of_learners ? "away" : "unreachable") + since(cluster::shortest_silence_of(absent), now);
}

inline void add_problems_of_peers(const cluster& all, wall_time now, std::vector<std::string>& problems) {
    if (const std::string text = absence_text(all, /*of_learners=*/false, now); !text.empty()) problems.push_back(text);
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
inline std::string file_count_text(const cluster& all, std::size_t nodes) {
    if (is_a(member_kind::witness, all.status)) return "this node is a witness, and holds no files";
    std::size_t holders = all.size();
    for (const auto* peer : all.peers) {
        if (!is_a(member_kind::witness, *peer)) continue;
        --holders;
        if (standing_of(*peer) == standing::in_step) --nodes;
    }
    const std::uint64_t count = number_of(all.status, "files");
    const std::string files = count == 0 ? "no files yet" : counted(count, "file", "files");
    if (!list_of(all.status, "only").empty()) return "this node holds " + files + " in its part of the directory";
    if (holders == 1) return (all.members.size() > 1 ? "this node holds " : "the only node holds ") + files;
    const bool are_all = nodes == holders && count != 0;
    const std::string same_files = "the same " + (count == 1 ? "file" : files);
    return std::to_string(nodes) + " of " + std::to_string(holders) + (nodes == 1 ? " nodes holds " : " nodes hold ") +
           (are_all ? same_files : files);
}

/// Returns a text such as ", but node 2 has lost its vote", or an empty one.
inline std::string lost_votes_text(const cluster& all) {
    const std::vector<node_id> ids = all.lost_votes();
    if (ids.empty()) return {};
    return ", but " + nodes_text(ids) + (ids.size() == 1 ? " has lost its vote" : " have lost their votes");
}

struct summary {
    std::string detail;
    std::string headline = "Not in sync";
    bool is_in_sync = false;  ///< all nodes are; the headline also says so if only learners are away
};

inline summary summary_of(const cluster& all, wall_time now) {
    const std::string waiting_for = text_of(all.status, "waiting_for");
    if (all.is_offline()) return {offline_text(all, now)};
    if (starts_by_copying(all))
        return {name_of(all.status) + " " + copying_text(all) + progress_note(all.status, work_kind::receiving)};
    if (!all.has_leader() && all.distant_leader() != 0 && (all.works() || all.is(node_state::starting)))
        return {name_of(all.status) + " does not reach the leader, node " + std::to_string(all.distant_leader())};
    if (const auto absent = all.absent_beside_witness();
        !all.has_leader() && !absent.empty() && all.needed().empty() && (all.works() || all.is(node_state::starting)))
        return {"there is no leader: edits wait for " + nodes_text(absent) +
                ", which may hold the only copy of the last ones"};
    if (!all.works()) return {name_of(all.status) + " " + waits_text(all.status, now)};
    if (!all.has_leader()) {
        const std::size_t voters = all.voters(), reachable = all.reachable_voters();
        if (reachable < voters && reachable <= voters / 2)
            return {"only " + std::to_string(reachable) + " of " + std::to_string(voters) +
                    (voters == all.size() ? " nodes " : " voters ") + (reachable == 1 ? "is" : "are") + " reachable" +
                    since(all.shortest_silence(), now) + ", so edits wait"};
        if (waiting_for.empty() && !all.needed().empty())
            return {"no leader can be elected without " + nodes_text(all.needed())};
        return {waiting_for.empty() ? std::string("the nodes are electing a leader")
                                    : name_of(all.status) + " " + waits_text(all.status, now)};
    }
    std::vector<std::string> problems;
    add_own_problems(all, now, problems);
    const bool is_in_step = problems.empty();
    add_problems_of_peers(all, now, problems);
    const std::string away = absence_text(all, /*of_learners=*/true, now);
    if (problems.empty())
        return {.detail =
                    file_count_text(all, all.reachable()) + lost_votes_text(all) + (away.empty() ? "" : "; ") + away,
                .headline = "In sync",
                .is_in_sync = away.empty()};
    if (!away.empty()) problems.push_back(away);
    std::string text;
    for (const auto& problem : problems) text += (&problem == problems.data() ? "" : ", ") + problem;
    const std::size_t in_step = all.count(standing::in_step) + (is_in_step ? 1 : 0);
    const bool has_files = number_of(all.status, "files") != 0;
    return {in_step > 1 && has_files ? text + "; " + file_count_text(all, in_step) : text};
}

// --- one line per node -----------------------------------------------------------------------------------------------

struct node_line {
    standing how = standing::unknown;
    std::string text;  ///< such as "in sync" or "lacks 14 changes since 10:32"
};

inline std::string line_of(const cluster& all, const object& peer, wall_time now) {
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
    if (is_a(member_kind::reader, peer)) return "away" + since(time_of(peer, "silent_ms"), now);
    const std::string why = reason_of(peer, "why_unreachable");
    const std::string address = text_of(peer, "address");
    return (all.is_away(peer) ? "away" : "unreachable") + since(time_of(peer, "silent_ms"), now) +
           (address.empty() ? "" : " (" + address + ")") + (why.empty() ? "" : ": " + why);
}

inline node_line own_line(const cluster& all, wall_time now) {
    const std::string waiting_for = text_of(all.status, "waiting_for");
    if (all.is_offline()) return {standing::waiting, "offline"};
    if (starts_by_copying(all)) return {standing::catching_up, copying_text(all)};
    if (!all.works() || !waiting_for.empty()) return {standing::waiting, waits_text(all.status, now)};
    if (!all.has_leader()) return {standing::waiting, "waits for a leader"};
    std::vector<std::string> problems;
    add_own_problems(all, now, problems);
    return problems.empty() ? node_line{standing::in_step, "in sync"} : node_line{standing::behind, "not in sync"};
}

/// By the ids of the nodes.
inline std::map<std::uint64_t, node_line> progress_of_nodes(const cluster& all, wall_time now) {
    std::map<std::uint64_t, node_line> lines{{number_of(all.status, "id"), own_line(all, now)}};
    for (const auto* peer : all.peers) lines[number_of(*peer, "id")] = {standing_of(*peer), line_of(all, *peer, now)};
    return lines;
}

/// Readers have no lines of their own, so this names the first few that cannot catch up by themselves.
inline void add_troubles_of_readers(const cluster& all, std::vector<std::string>& notes) {
    constexpr std::size_t named_max = 3;
    std::size_t named = 0;
    for (const auto* reader : all.readers) {
        const standing how = standing_of(*reader);
        const std::string path = reason_of(*reader, "unwritable"), name = "Reader " + text_of(*reader, "id");
        if (how == standing::waiting) notes.push_back(name + " waits for " + reason_of(*reader, "waiting_for"));
        else if (how == standing::behind && !path.empty()) notes.push_back(name + " cannot write " + path);
        else continue;
        if (++named == named_max) return;
    }
}

/// Lines about the witness, stored files and readers, such as "40 readers: 39 in sync, 1 away".
inline std::vector<std::string> shape_notes(const cluster& all) {
    std::vector<std::string> notes;
    if (is_true(all.status, "on_one_disk"))
        notes.emplace_back("Edits are on one disk only, until both servers vote and are in sync");
    if (const std::uint64_t thin_files = number_of(all.status, "thin_files"); thin_files != 0)
        notes.push_back(counted(thin_files, "file", "files") + " (" + size_text(number_of(all.status, "thin_bytes")) +
                        (thin_files == 1 ? ") is" : ") are") + " stored once on this node");
    if (const std::uint64_t bytes = number_of(group_of(all.status, "counters"), "unverified_bytes"); bytes != 0)
        notes.push_back("This node checks its files after a boot: " + size_text(bytes) +
                        " left. No edit waits for that");
    if (all.readers.empty()) return notes;
    const auto count = [&](standing how) {
        return std::ranges::count(all.readers, how, [](const object* reader) { return standing_of(*reader); });
    };
    const auto in_sync = count(standing::in_step), away = count(standing::unreachable);
    const auto behind = std::ssize(all.readers) - in_sync - away;
    notes.push_back(counted(all.readers.size(), "reader", "readers") + ": " + std::to_string(in_sync) + " in sync" +
                    (behind == 0 ? "" : ", " + std::to_string(behind) + " behind") +
                    (away == 0 ? "" : ", " + std::to_string(away) + " away"));
    add_troubles_of_readers(all, notes);
    return notes;
}

/// Whether recent edits are still on their way. If so, ask again a moment later.
inline bool is_catching_up(const object& status) {
    const cluster all(status);
    if (!all.works() || !all.has_leader()) return false;
    if (all.count(standing::catching_up) != 0) return true;
    for (const auto* reader : all.readers)
        if (standing_of(*reader) == standing::catching_up) return true;
    // The answer of a peer is up to a second old, and the peer may have stopped waiting since.
    for (const auto* peer : all.peers)
        if (standing_of(*peer) == standing::waiting && time_of(*peer, "blocked_ms") <= brief) return true;
    const bool is_behind = all.lacks(status) != 0 && time_of(status, "behind_ms") <= brief;
    return is_behind || number_of(group_of(status, "queue_depths"), "proposals") != 0;
}

}  // namespace lockstep::wording::view
