#include "restore_plan.hpp"

#include "removal_run.hpp"

#include <lockstep/folder/path.hpp>

#include <vector>

namespace program {
namespace {

int plan_moment(node_connection& node, const history_request& asked, restore_plan& plan) {
    past_listing past = list_tree(node, asked.path, asked.at);
    plan.existed = past.got.status == 200;
    if (!past.is_known() || (!plan.existed && !asked.deletes)) return complain_of(past.got);
    for (auto& [path, item] : past.items) plan.wanted.emplace(path, wanted_item{std::move(item), past.index});
    return 0;
}

int read_run(node_connection& node, const std::string& path, removal_run& run) {
    constexpr std::size_t records_a_page = 1000;
    std::string before;
    for (std::size_t count = records_a_page; count == records_a_page && !run.is_complete();) {
        count = 0;
        const std::string target =
            with_query("/log", {{"path", path}, {"before", before}, {"limit", std::to_string(records_a_page)}});
        const answer got = read_listing(node, target, [&](std::string_view, const boost::json::object& line) {
            const lockstep::history::record record = record_of(line);
            run.add(record);
            before = std::to_string(record.index.value);
            ++count;
        });
        if (!got.problem.empty() || got.status != 200) return complain_of(got);
    }
    return 0;
}

int plan_removals(node_connection& node, const std::string& top, restore_plan& plan) {
    const auto self = own_id(node);
    if (!self) return 1;
    removal_run run(top, *self);
    if (const int code = read_run(node, top, run)) return code;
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
                        ". To go back to an older version, use --at");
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
            plan.wanted.emplace(path, wanted_item{found->second, index});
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
        const past_listing past = list_tree(node, parent, std::to_string(wanted.index), reach::path);
        if (past.items.empty()) return complain_of(past.got);
        plan.wanted.emplace(parent, wanted_item{past.items.begin()->second, wanted.index, /*is_parent=*/true});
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
    const int code = asked.at.empty() ? plan_removals(node, asked.path, plan) : plan_moment(node, asked, plan);
    if (code != 0) return code;
    drop_paths_below_files(plan);
    return add_parents(node, plan);
}

}  // namespace program
