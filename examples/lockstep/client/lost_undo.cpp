#include "lost_undo.hpp"

#include "../printable.hpp"
#include "node_connection.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/cluster_view.hpp>
#include <lockstep/folder/http/wording/figures.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace program {
namespace {

using std::chrono::steady_clock;
using former_version = lost_undo::former_version;

constexpr std::uint64_t undo_records_max = 50'000;
constexpr std::size_t undo_names_max = 5;
/// For all lookups before the removal, and again after it. A lookup may read a whole file.
constexpr std::chrono::seconds undo_lookups_max{5};

/// For each path that had a large file, the last version that another node than `leaving` has replaced or removed.
std::vector<former_version> replaced_large_files(node_connection& node, lockstep::node_id leaving) {
    if (node.open(with_query("/log", {{"limit", std::to_string(undo_records_max)}})).status != 200) return {};
    std::map<std::string, std::uint64_t> replaced_at;
    std::set<std::string> listed;
    std::vector<former_version> versions;
    node.read_lines([&](std::string_view, const boost::json::object& record) {  // the newest comes first
        for (const auto* change : list_of(record, "changes")) {
            const std::string path = lockstep::detail::get_path(*change, "path"), what = text_of(*change, "what");
            if ((what == "removed" || what == "changed") && number_of(record, "node") != leaving.value &&
                !record.contains("gap_from"))
                replaced_at.emplace(path, number_of(record, "index"));
            const bool is_large = number_of(*change, "size") >= lockstep::spares::options().thin_bytes_min;
            if (is_large && replaced_at.contains(path) && listed.insert(path).second)
                versions.push_back({path, replaced_at.at(path) - 1});
        }
    });
    // The oldest are the least likely to have had a spare, and the time for lookups is short.
    std::ranges::sort(versions, {}, &former_version::index);
    return versions;
}

enum class version_lookup : std::uint8_t { kept, gone, unknown };

version_lookup look_up(node_connection& node, const former_version& version) {
    const answer got = node.open(with_query("/file", {{"path", version.path}, {"at", std::to_string(version.index)}}));
    if (got.status == 200) return version_lookup::kept;
    return got.status == 410 && !got.body.contains("silent") ? version_lookup::gone : version_lookup::unknown;
}

}  // namespace

lost_undo::lost_undo(node_target target, lockstep::node_id leaving)
    : target_(std::move(target)), leaving_("node " + std::to_string(leaving.value)) {
    const answer status = ask_status(target_);
    const view::cluster all(status.body);
    const auto has_files = [](const auto* member) { return view::is_a(lockstep::member_kind::data, *member); };
    const boost::json::object& member = all.member(leaving.value);
    if (member.empty() || !has_files(&member)) return;
    if (const auto place = target_.admin ? std::nullopt : search_local_node(target_, /*takes_admin=*/true).node) {
        node_connection node(*place);
        at_risk_ = replaced_large_files(node, leaving);
        // Versions that have expired or were purged are no loss. A lookup would wait for each unreachable node.
        const auto give_up_at = steady_clock::now() + undo_lookups_max;
        if (all.unreachable().empty())
            std::erase_if(at_risk_, [&](const former_version& version) {
                return steady_clock::now() < give_up_at && look_up(node, version) == version_lookup::gone;
            });
    }
    const bool may_be_at_risk =
        target_.admin ? has(status.body, "spare_max", boost::json::kind::int64) : !at_risk_.empty();
    if (may_be_at_risk && std::ranges::count_if(all.members, has_files) == 2)
        guess_ = leaving_ + " may have had the only undo of large files that were removed or changed on the other node";
}

std::string lost_undo::warning() const {
    const auto place = at_risk_.empty() ? std::nullopt : search_local_node(target_, /*takes_admin=*/true).node;
    if (!place) return guess_;
    node_connection node(*place);
    const auto give_up_at = steady_clock::now() + undo_lookups_max;
    std::size_t lost = 0, unknown = 0;
    std::string names;
    for (const former_version& version : at_risk_) {
        const auto found = steady_clock::now() < give_up_at ? look_up(node, version) : version_lookup::unknown;
        if (found == version_lookup::unknown) ++unknown;
        if (found != version_lookup::gone) continue;
        if (lost < undo_names_max) names += (lost == 0 ? "" : ", ") + version.path;
        ++lost;
    }
    if (lost == 0) return unknown == 0 ? "" : guess_;
    if (lost > undo_names_max) names += " and " + grouped(lost - undo_names_max) + " more";
    return "without " + leaving_ + ", no node has the undo of " + (unknown == 0 ? "" : "at least ") +
           counted(lost, "removed or changed file", "removed or changed files") + ": " + names;
}

}  // namespace program
