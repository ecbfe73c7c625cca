#include "restore_plan.hpp"

#include "removal_run.hpp"

#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <set>
#include <vector>

namespace program {
namespace {

int plan_moment(node_connection& node, const history_request& asked, restore_plan& plan) {
    const std::string top = path_at(node, asked.path, asked.at);
    past_listing past = list_tree(node, top, asked.at);
    plan.existed = past.got.status == 200;
    if (!past.is_known() || (!plan.existed && !asked.deletes)) return complain_of(past.got);
    for (auto& [path, item] : past.items)
        plan.wanted.emplace(asked.path + path.substr(top.size()), wanted_item{std::move(item), path, past.index});
    return 0;
}

/// The latest run may be only that of a lock file. So this also finds an `earlier` one, of paths that did not return.
int read_runs(node_connection& node, const std::string& path, removal_run& latest, removal_run& earlier) {
    constexpr std::size_t records_between_max = 1000;
    using lockstep::history::change;
    std::set<std::string> returned;
    std::size_t between = 0;
    const answer got = read_log_while(node, path, [&](lockstep::history::record record) {
        latest.add(record);
        std::erase_if(record.changes, [&](const change& c) {
            return c.what == change::kind::removed && (latest.contains(c.path) || returned.contains(c.path));
        });
        for (const change& c : record.changes)
            if (c.what != change::kind::removed) returned.insert(c.path);
        earlier.add(record);
        if (!latest.is_complete()) return true;
        if (earlier.empty()) ++between;
        return !earlier.is_complete() && between < records_between_max;
    });
    return got.problem.empty() && got.status == 200 ? 0 : complain_of(got);
}

/// The topmost directory above `path` whose name starts with a dot. Empty if there is none.
std::string hidden_directory_of(const std::string& path) {
    const std::size_t end = path.find('/', ("/" + path).find("/."));
    return end == std::string::npos ? std::string() : path.substr(0, end);
}

/// Proposes no path in a directory such as `.git`, where programs remove their own files.
std::string earlier_removals_text(const removal_run& run) {
    const auto removed = run.removed();
    if (removed.empty()) return {};
    const auto visible = std::ranges::find_if(
        removed, [&](const auto& one) { return hidden_directory_of(run.present_path(one.first)).empty(); });
    if (visible == removed.end())
        return "earlier removals in " + hidden_directory_of(run.present_path(removed.begin()->first)) +
               " are not undone: see `lockstep log`";
    const auto& [path, index] = *visible;
    return "earlier removals are not undone: " + shown_path(run.present_path(path)) +
           (removed.size() == 1 ? "" : " and " + std::to_string(removed.size() - 1) + " more") +
           ". Name such a path, or use --at " + std::to_string(index);
}

int read_run(node_connection& node, const std::string& path, removal_run& run) {
    const answer got = read_log_while(node, path, [&run](const lockstep::history::record& record) {
        run.add(record);
        return !run.is_complete();
    });
    return got.problem.empty() && got.status == 200 ? 0 : complain_of(got);
}

int plan_removals(node_connection& node, const history_request& asked, restore_plan& plan) {
    const std::string& top = asked.path;
    const auto self = own_id(node);
    if (!self) return 1;
    removal_run run(top, *self, asked.removals), earlier(top, *self);
    if (const int code = asked.removals ? read_run(node, top, run) : read_runs(node, top, run, earlier)) return code;
    plan.earlier_removals = earlier_removals_text(earlier);
    std::map<std::uint64_t, std::vector<std::string>> by_index;
    for (const auto& [path, index] : run.removed()) by_index[index].push_back(path);
    plan.lacks_beginning = run.is_in_gap();
    plan.may_be_outdated = run.is_before_gap();
    if (by_index.empty() && run.is_in_gap())
        return complain("the history of this node has a gap where " + shown_path(top) +
                            " may have had its last removals: ask another node, or use --at",
                        version_gone);
    if (by_index.empty())
        return complain("the history of this node has no removal at or below " + shown_path(top) +
                        (asked.removals ? " at those indexes" : "") + ". To go back to an older version, use --at");
    for (const auto& [index, paths] : by_index) {
        std::string common = paths.front();
        for (const std::string& path : paths)
            while (!is_within(path, common)) common.resize(lockstep::folder::split_last(common).first.size());
        const std::string at = std::to_string(index);
        const past_listing past = list_tree(node, common, at, paths.size() == 1 ? reach::path : reach::all_below);
        if (!past.is_known()) return complain_of(past.got);
        for (const std::string& path : paths) {
            const auto found = past.items.find(path);
            if (found == past.items.end()) return complain("cannot find " + path + " at index " + at + ": use --at");
            plan.wanted.insert_or_assign(run.present_path(path), wanted_item{found->second, path, index});
        }
    }
    return 0;
}

/// Goes backwards, so that it also visits the parents that it adds.
int add_parents(node_connection& node, restore_plan& plan) {
    for (auto at = plan.wanted.end(); at != plan.wanted.begin();) {
        const auto& [path, wanted] = *--at;
        const std::string parent(lockstep::folder::split_last(path).first);
        if (parent.empty() || plan.wanted.contains(parent)) continue;
        // A path that was moved may lie deeper now than its source did.
        const std::string source(lockstep::folder::split_last(wanted.source).first);
        if (source.empty()) {
            const tree_item plain{lockstep::folder::entry_type::directory, 0755, 0, 0, {}};
            plan.wanted.emplace(parent, wanted_item{plain, source, wanted.index, /*is_parent=*/true});
            continue;
        }
        const past_listing past = list_tree(node, source, std::to_string(wanted.index), reach::path);
        if (past.items.empty()) return complain_of(past.got);
        plan.wanted.emplace(parent, wanted_item{past.items.begin()->second, source, wanted.index, /*is_parent=*/true});
    }
    return 0;
}

/// A run may remove a directory, and later a file of the same name. The later one comes back.
void drop_paths_below_files(restore_plan& plan) {
    std::vector<std::string> dropped;
    for (const auto& [path, wanted] : plan.wanted)
        if (!wanted.item.is_directory())
            for_each_below(plan.wanted, path, [&](const std::string& below, const auto&) { dropped.push_back(below); });
    for (const std::string& path : dropped) plan.wanted.erase(path);
}

}  // namespace

int plan_restore(node_connection& node, const history_request& asked, restore_plan& plan) {
    const int code = asked.at.empty() ? plan_removals(node, asked, plan) : plan_moment(node, asked, plan);
    if (code != 0) return code;
    drop_paths_below_files(plan);
    return add_parents(node, plan);
}

}  // namespace program
