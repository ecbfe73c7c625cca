// The messages that limit a barrier to one path. Format: docs/internals/formats/messages.md.
//
// A note with the path goes ahead of each query. If it is lost, the peer answers for the whole directory. That answer
// covers the path too, so the barrier keeps its promise.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Makes the notes, and keeps the last one of each peer until its query arrives.
class path_notes {
public:
    static synced_report ahead_of(const barrier_query& query, std::string path) {
        return {barrier_query_id, log_index(query.id), std::move(path)};
    }
    static synced_report ahead_of(const synced_query& query, std::string path) {
        return {synced_query_id, log_index(query.id), std::move(path)};
    }
    /// Says that the sender's disk has all changes of `path` up to `index`. It names no query, because a late answer
    /// must not count for a later barrier with the same number and another path.
    static synced_report arrival(std::string path, log_index index) { return {arrival_id, index, std::move(path)}; }

    /// Whether the report tells that its sender's disk has all changes of `path` up to `index`.
    static bool is_arrival(const synced_report& report, const std::string& path, log_index index) {
        return is_arrival(report) && !path.empty() && report.unwritable == path && report.synced >= index;
    }
    static bool is_arrival(const synced_report& report) noexcept { return report.id == arrival_id; }

    /// Returns false if the report is no note ahead of a query.
    bool takes(node_id from, const synced_report& report) {
        if (report.id != barrier_query_id && report.id != synced_query_id) return false;
        last_[from] = report;
        return true;
    }

    /// The path that a query is about. Empty for the whole directory. Call once for each query.
    template <class Query>
    std::string take_path(node_id from, const Query& query) {
        const auto at = last_.find(from);
        if (at == last_.end() || at->second != ahead_of(query, at->second.unwritable)) return {};
        return std::move(last_.extract(at).mapped().unwritable);
    }

private:
    static constexpr std::uint64_t barrier_query_id = ~std::uint64_t{0} - 60;
    static constexpr std::uint64_t synced_query_id = ~std::uint64_t{0} - 61;
    static constexpr std::uint64_t arrival_id = ~std::uint64_t{0} - 62;

    std::map<node_id, synced_report> last_;
};

}  // namespace lockstep::detail
