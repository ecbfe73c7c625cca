// The status of a node as JSON. The keys are a stable interface: docs/http_api.md.
// These functions are inline even with separate compilation, so that only a program that calls them needs Boost.JSON.
#pragma once

#include <lockstep/admin/escapes.hpp>
#include <lockstep/admin/json_text.hpp>
#include <lockstep/cluster/http/members_json.hpp>
#include <lockstep/folder/node/status.hpp>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {
namespace detail {

inline boost::json::value or_null(std::optional<std::uint64_t> number) {
    return number ? boost::json::value(*number) : boost::json::value();
}

inline boost::json::array to_json_array(const named_paths& paths) {
    boost::json::array out;
    for (const auto& skipped : paths.first)
        out.push_back(boost::json::object{{"path", json_text(skipped.path)}, {"why", json_text(skipped.why)}});
    return out;
}

inline boost::json::array to_json_array(const std::vector<conflict_copy>& copies) {
    boost::json::array out;
    for (const auto& copy : copies) {
        if (out.size() == named_paths::named_max) break;
        out.push_back(boost::json::object{{"path", json_text(copy.path)},
                                          {"node", copy.node.value},
                                          {"index", copy.index.value},
                                          {"age_ms", milliseconds(copy.age)}});
    }
    return out;
}

inline boost::json::array to_json_array(const std::vector<transfer_status>& transfers) {
    boost::json::array out;
    for (const auto& one : transfers)
        out.push_back(boost::json::object{{"path", json_text(one.path)},
                                          {"what", one.what},
                                          {"bytes", one.bytes},
                                          {"done", one.done},
                                          {"arrived", one.arrived},
                                          {"rate", one.rate},
                                          {"left_ms", or_null(one.left_ms())}});
    return out;
}

inline boost::json::array to_json_array(const std::vector<work_status>& progress) {
    boost::json::array out;
    for (const auto& one : progress)
        out.push_back(boost::json::object{{"what", to_string(one.kind)},
                                          {"bytes", or_null(one.bytes)},
                                          {"done", one.done},
                                          {"rate", one.rate},
                                          {"left_ms", or_null(one.left_ms)}});
    return out;
}

inline boost::json::array to_json_array(const std::vector<lock_status>& locks) {
    boost::json::array out;
    for (const auto& one : locks)
        out.push_back(boost::json::object{
            {"name", json_text(one.name)}, {"node", one.node.value}, {"fence", one.fence}, {"waiters", one.waiters}});
    return out;
}

inline boost::json::array to_json_array(const std::vector<part_status>& part) {
    boost::json::array out;
    for (const auto& one : part)
        out.push_back(boost::json::object{{"path", json_text(one.path)}, {"exists", one.exists}});
    return out;
}

inline boost::json::value to_json_value(const std::optional<waiting_barrier>& barrier) {
    if (!barrier) return nullptr;
    return boost::json::object{{"age_ms", milliseconds(barrier->age)}, {"missing", json_text(barrier->missing)}};
}

}  // namespace detail

inline std::string to_json(const node_status& s) {
    boost::json::array peers;
    for (const auto& peer : s.peers)
        peers.push_back(boost::json::object{{"id", peer.id.value},
                                            {"address", detail::json_text(peer.address)},
                                            {"kind", to_string(peer.kind)},
                                            {"connected", peer.connected},
                                            {"counts", peer.counts},
                                            {"lost_entries", peer.lost_entries},
                                            {"match", peer.match.value},
                                            {"queued_bytes", peer.queued_bytes},
                                            {"synced", peer.synced.value},
                                            {"behind_ms", detail::milliseconds(peer.behind)},
                                            {"blocked_ms", detail::milliseconds(peer.blocked)},
                                            {"silent_ms", detail::milliseconds(peer.silent)},
                                            {"round_trip_ms", detail::milliseconds(peer.round_trip)},
                                            {"reachable", peer.connected && peer.why_unreachable.empty()},
                                            {"why_unreachable", detail::json_text(peer.why_unreachable)},
                                            {"unwritable", detail::json_text(peer.unwritable)},
                                            {"waiting_for", detail::json_text(peer.waiting_for)},
                                            {"machine", detail::json_text(peer.machine)}});
    boost::json::array warnings;
    for (const std::string& text : s.warnings) warnings.emplace_back(detail::json_text(text));
    boost::json::object out{
        {"id", s.id.value},
        {"role", s.role},
        {"state", s.state},
        {"waiting_for", detail::json_text(s.waiting_for)},
        {"term", s.term.value},
        {"leader", s.leader.value},
        {"commit", s.commit.value},
        {"applied", s.applied.value},
        {"synced", s.synced.value},
        {"behind_ms", detail::milliseconds(s.behind)},
        {"blocked_ms", detail::milliseconds(s.blocked)},
        {"files", s.files},
        {"bytes", s.bytes},
        {"log_bytes", s.log_bytes},
        {"snapshot", s.snapshot.value},
        {"chunk_bytes", s.chunk_bytes},
        {"history_bytes", s.history_bytes},
        {"tree_bytes", s.tree_bytes},
        {"spare_bytes", s.spare_bytes},
        {"spare_max", detail::or_null(s.spare_max)},
        {"thin_files", s.thin_files},
        {"thin_bytes", s.thin_bytes},
        {"kept_files", s.kept_files},
        {"kept_bytes", s.kept_bytes},
        {"fetching_bytes", s.fetching},
        {"watches", s.watches},
        {"polling", s.polling},
        {"peers", std::move(peers)},
        {"queue_depths", boost::json::object{{"hints", s.hints},
                                             {"proposals", s.proposals},
                                             {"large_edits", s.large_edits},
                                             {"to_write", s.to_write},
                                             {"displaced", s.displaced}}},
        {"counters", boost::json::object{{"bytes_sent", s.bytes_sent},
                                         {"bytes_received", s.bytes_received},
                                         {"malformed_frames", s.malformed_frames},
                                         {"commands", s.commands},
                                         {"conflicts", s.conflicts},
                                         {"rescans", s.rescans},
                                         {"files_read", s.files_read},
                                         {"compactions", s.compactions},
                                         {"installs", s.installs},
                                         {"collections", s.collections},
                                         {"overflows", s.overflows},
                                         {"held_files", s.held_files},
                                         {"skipped_files", s.skipped.count},
                                         {"unreadable_files", s.unreadable},
                                         {"conflict_copies", s.conflict_copies.size()},
                                         {"left_over", s.left_over.count},
                                         {"aside_files", s.aside.count},
                                         {"damaged_files", s.damaged.count},
                                         {"damages_found", s.damages_found},
                                         {"unverified_bytes", s.unverified_bytes},
                                         {"unsent_files", s.unsent.count},
                                         {"unwritable_files", s.unwritable.count}}},
        {"transfers", detail::to_json_array(s.transfers)},
        {"progress", detail::to_json_array(s.progress)},
        {"unsent", detail::to_json_array(s.unsent)},
        {"held", detail::to_json_array(s.held)},
        {"skipped", detail::to_json_array(s.skipped)},
        {"unwritable", detail::to_json_array(s.unwritable)},
        {"left_over", detail::to_json_array(s.left_over)},
        {"aside", detail::to_json_array(s.aside)},
        {"taking", s.is_taking},
        {"damaged", detail::to_json_array(s.damaged)},
        {"ignore_error", detail::json_text(s.ignore_error)},
        {"warnings", std::move(warnings)},
        {"conflict_copies", detail::to_json_array(s.conflict_copies)},
        {"locks", detail::to_json_array(s.locks)},
        {"barrier", detail::to_json_value(s.barrier)},
        {"members", detail::to_json_array(s.members.list)},
        {"encrypted", s.members.encrypted},
        {"kind", to_string(s.kind)},
        {"only", detail::to_json_array(s.only)},
        {"stays_learner", s.stays_learner},
        {"on_one_disk", s.on_one_disk},
        {"may_fail", s.members.may_fail},
        {"preferred_leader", s.members.preferred_leader.value},
        {"machine", detail::json_text(s.machine)},
        {"owners", to_string(s.owners)},
        {"xattrs", s.xattrs},
        {"hide_conflicts", s.hide_conflicts},
    };
    return boost::json::serialize(out);
}

/// `index` covers the edits that the barrier has waited for.
inline std::string to_json(const barrier_result& result, std::optional<log_index> index = std::nullopt) {
    static constexpr std::string_view reasons[] = {"late",         "unwritable",   "unreadable", "disk_absent",
                                                   "removal_held", "ignore_error", "too_large"};
    const std::string_view reason = result.ok ? std::string_view{} : reasons[static_cast<std::size_t>(result.why)];
    boost::json::array not_waited_for;
    for (const node_id node : result.not_waited_for) not_waited_for.emplace_back(node.value);
    boost::json::object out{{"ok", result.ok},
                            {"reason", reason},
                            {"missing", detail::json_text(result.missing)},
                            {"not_waited_for", std::move(not_waited_for)}};
    if (index && (result.ok || result.why != barrier_failure::late)) out["index"] = index->value;
    return boost::json::serialize(out);
}

/// The bytes of a path that the status shows as `text`, with \xNN for bytes that are not UTF-8. Returns `text` itself if
/// no other path is shown that way.
inline std::string path_shown_as(const std::string& text) { return wording::unescaped(text, /*keeps_controls=*/true); }

}  // namespace lockstep
