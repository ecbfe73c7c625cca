// The command restore. It makes ordinary edits, between two barriers.
#include "../printable.hpp"
#include "history_commands.hpp"
#include "local_edits.hpp"
#include "restorer.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <filesystem>
#include <tuple>

namespace program {
namespace {

/// A new directory for the copies of a closed one is private, so that the copies can have their former modes.
int open_copy(const local_node& place, const history_request& asked, guarded_directory& disk) {
    using std::filesystem::perms;
    std::error_code ignored;
    const bool is_new = !std::filesystem::exists(asked.to, ignored);
    const bool is_closed =
        (std::filesystem::status(place.directory, ignored).permissions() & perms::others_exec) == perms::none;
    auto top = open_for_output(place, asked.to, /*creates=*/!asked.is_dry);
    if (top && is_new && is_closed) std::ignore = lockstep::os::posix_file_system().set_mode(*top, 0700);
    const auto opened = disk.open(std::move(top));
    if (opened || (asked.is_dry && opened.error() == lockstep::errc::not_found)) return 0;
    return complain("--to " + asked.to + ": " + opened.error().message());
}

/// The command that brings `path` back to `index`, for the user's current directory.
std::string undo_command(const local_node& place, const std::string& path, std::uint64_t index) {
    const std::filesystem::path whole = path.empty() ? place.directory : place.directory + "/" + path;
    std::error_code ignored;
    const bool is_here =
        is_within(place.here, place.directory) && std::filesystem::equivalent(".", place.here, ignored);
    std::string operand = whole.lexically_relative(is_here ? place.here : place.directory).string();
    if (operand.starts_with('-')) operand.insert(0, "./");
    return "lockstep " + (is_here ? "" : "-C " + shell_word(place.directory) + " ") + "restore " + shell_word(operand) +
           " --at " + std::to_string(index) + " --delete";
}

void print_tally(const local_node& place, const history_request& asked, const restorer::tally& made,
                 std::uint64_t undo_index) {
    const bool has_undo = !asked.is_dry && asked.to.empty();
    if (asked.json) {
        boost::json::object line{{"restored", made.restored}, {"removed", made.removed}};
        if (has_undo) line["undo_index"] = undo_index;
        return print_line(boost::json::serialize(line));
    }
    std::string text = (asked.is_dry ? "would restore " : "restored ") + counted(made.restored, "path", "paths");
    if (made.removed != 0) text += (asked.is_dry ? ", and remove " : ", and removed ") + grouped(made.removed);
    if (made.present != 0) text += "; left " + counted(made.present, "file that exists", "files that exist") + " again";
    print_line(text);
    if (has_undo && made.restored + made.removed != 0)
        print_line("to undo: " + undo_command(place, asked.path, undo_index));
}

/// The rules are a setting rather than a part of the files: with older ones, all nodes would send new build products.
void leave_ignore_rules(const history_request& asked, restore_plan& plan, tree_items& current) {
    const auto rules = current.find(std::string(lockstep::folder::ignore_file_name));
    if (!asked.path.empty() || rules == current.end() || rules->second.is_directory()) return;
    const auto old = plan.wanted.extract(rules->first);
    if (!asked.at.empty() && (old ? old.mapped().item.sha256 != rules->second.sha256 : asked.deletes))
        complain(rules->first + " stays as it is; to restore it, name it", 0);
    current.erase(rules);
}

/// A removed directory stays on a disk where it holds ignored files, so no edit can bring it back. This has the node
/// propose the wanted ones, and returns their number.
std::uint64_t restore_left_overs(node_connection& node, const restore_plan& plan, const tree_items& current,
                                 guarded_directory& disk) {
    std::uint64_t count = 0;
    for (const auto& [path, wanted] : plan.wanted) {
        if (!wanted.item.is_directory() || current.contains(path)) continue;
        if (const auto seen = disk.look(path); !seen || !*seen) continue;
        if (text_of(node.get(with_query("/why", {{"path", path}})).body, "state") != "removed") continue;
        const node_target target{std::nullopt, node.node().directory};
        count += number_of(post(target, "/restore-removals", std::chrono::minutes(1), path).body, "paths");
    }
    return count;
}

/// A path that the cluster has removed is new to it, so ignore rules apply. Names only the topmost.
void name_unreplicated(node_connection& node, const history_request& asked, const restore_plan& plan) {
    const past_listing now = list_tree(node, asked.path, "");
    if (!now.is_known()) return;
    const auto is_lacking = [&](const std::string& path) {
        return !path.empty() && is_within(path, asked.path) && !now.items.contains(path);
    };
    for (const auto& [path, wanted] : plan.wanted)
        if (is_lacking(path) && !is_lacking(std::string(lockstep::folder::split_last(path).first)))
            complain(path + " is back on this node only: see `lockstep why`", 0);
}

}  // namespace

int restore_paths(node_connection& node, const history_request& asked) {
    const bool edits = asked.to.empty() && !asked.is_dry;
    if (edits) {
        if (const std::string missing = pass_barrier(node); !missing.empty())
            return complain(missing + ". Nothing was restored; --to DIR needs no majority");
    } else if (asked.at.empty() || asked.is_dry) {
        node.post("/barrier?timeout_ms=3000");  // for the edits of a moment ago; these commands work without it
    }
    restore_plan plan;
    if (const int code = plan_restore(node, asked, plan)) return code;
    past_listing now = asked.to.empty() ? list_tree(node, asked.path, "") : past_listing();
    if (asked.to.empty() && (!now.is_known() || (!plan.existed && now.items.empty()))) return complain_of(now.got);
    if (const int code = check_unchanged(node, asked, asked.path, now)) return code;
    guarded_directory disk;
    if (const int code = asked.to.empty() ? open_replicated(node.node(), disk) : open_copy(node.node(), asked, disk))
        return code;

    if (!asked.is_dry && disk.finish_killed_commands() != 0 && edits) {
        if (const int code = replicate_edits(node)) return code;
        now = list_tree(node, asked.path, "");
        if (!now.is_known()) return complain_of(now.got);
    }
    const std::uint64_t left_overs = edits ? restore_left_overs(node, plan, now.items, disk) : 0;
    if (left_overs != 0) {
        if (const int code = replicate_edits(node)) return code;
        now.items.merge(list_tree(node, asked.path, "").items);
    }
    leave_ignore_rules(asked, plan, now.items);
    restorer work(node, asked, disk, std::move(now.items));
    work.restore(plan);
    restorer::tally made = work.finish();
    made.restored += left_overs;
    print_tally(node.node(), asked, made, now.index);
    if (made.present != 0)
        complain("to go back to an older version of a file that exists, use --at: see `lockstep log`", 0);
    if (!plan.earlier_removals.empty()) complain(plan.earlier_removals, 0);
    if (plan.lacks_beginning)
        complain("these removals may have begun in a gap of this node's history: ask another node");
    if (plan.may_be_outdated)
        complain("this node's history has a gap after these removals; another node may know of later ones", 0);
    if ((edits && replicate_edits(node) != 0) || made.failed != 0) return 1;
    if (edits && made.gone == 0) name_unreplicated(node, asked, plan);
    return made.gone != 0 || plan.lacks_beginning ? version_gone : 0;
}

}  // namespace program
