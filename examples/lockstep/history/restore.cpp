// The commands restore and resolve. They make ordinary edits, between two barriers.
#include "../client/node_user.hpp"
#include "../printable.hpp"
#include "history_commands.hpp"
#include "merged_conflict.hpp"
#include "restorer.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/mirror/scan/lost_rules.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <filesystem>

namespace program {
namespace {

int open_replicated(const local_node& place, guarded_directory& disk) {
    if (const auto taken = take_rights_of(place); !taken)
        return complain("cannot work with the rights of the node's user: " + taken.error().message());
    if (const auto opened = disk.open(open_for_output(place, place.directory, /*creates=*/false)); !opened)
        return complain(place.directory + ": " + opened.error().message());
    disk.give_entries_to_owner_of(place.state);
    return 0;
}

int open_copy(const local_node& place, const history_request& asked, guarded_directory& disk) {
    const auto opened = disk.open(open_for_output(place, asked.to, /*creates=*/!asked.is_dry));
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

/// Returns the exit status of edits that are on this disk.
int replicate_edits(node_connection& node) {
    std::fflush(stdout);
    const std::string missing = pass_barrier(node);
    return missing.empty() ? 0 : complain(missing + ". The other nodes get the edits later");
}

/// Applies --unchanged-since to `path`, whose present state is `now`. Returns the exit status, or 0 to go on.
int check_unchanged(node_connection& node, const history_request& asked, const std::string& path,
                    const past_listing& now) {
    if (asked.unchanged_since.empty()) return 0;
    const past_listing seen = list_tree(node, path, asked.unchanged_since);
    if (!seen.is_known()) return complain_of(seen.got);
    if (seen.items == now.items) return 0;
    return complain(shown_path(path) + " has changed since index " + asked.unchanged_since +
                    ". Nothing was done: look at it again");
}

/// Older rules would send ignored files to all nodes, and undoing the restore would then remove them.
void leave_ignore_rules(const history_request& asked, restore_plan& plan, tree_items& current) {
    // Removing a conflict copy of the rules would take them back.
    std::erase_if(current, [&](const auto& item) {
        return asked.path.empty() && lockstep::folder::is_copy_of(item.first, lockstep::folder::ignore_file_name);
    });
    const auto rules = current.find(std::string(lockstep::folder::ignore_file_name));
    if (!asked.path.empty() || rules == current.end() || rules->second.is_directory()) return;
    const auto old = plan.wanted.extract(rules->first);
    if (!asked.at.empty() && (old ? old.mapped().item.sha256 != rules->second.sha256 : asked.deletes))
        complain(rules->first + " stays as it is; to restore it, name it", 0);
    current.erase(rules);
}

/// Reads a version of `.lockstepignore` into `rules`, unless it has none that a node can use. Returns the exit status.
int read_rules(node_connection& node, const past_listing& version, lockstep::sync::shared_rules& rules) {
    if (version.items.empty()) return 0;
    const auto& [path, item] = *version.items.begin();
    if (item.type != lockstep::folder::entry_type::file || item.size > lockstep::folder::ignore_file_bytes_max)
        return 0;
    std::string bytes;
    const answer got = read_content(node, path, "", [&](std::string_view piece) { bytes += piece; });
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    rules = lockstep::sync::rules_of(lockstep::folder::decode_ignore_file(bytes).text);
    return 0;
}

/// Either version of the rules may keep files private on some node. Returns the exit status, or 0 to go on.
int check_no_rule_ends(node_connection& node, const past_listing& kept, const past_listing& dropped) {
    lockstep::sync::shared_rules staying, going;
    if (const int code = read_rules(node, kept, staying)) return code;
    if (const int code = read_rules(node, dropped, going)) return code;
    lockstep::sync::lost_rules ending;
    ending.add(going);
    if (staying) ending.drop_those_in(*staying);
    if (ending.all().empty()) return 0;
    return complain("without the rules of the other version, such as `" + ending.all().front()->patterns().front() +
                    "`, nodes would send ignored files. First add them to the end of the version that you keep");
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

/// The first conflict copy of `original` that was made after `index`. Empty if there is none.
std::string conflict_since(node_connection& node, const std::string& original, std::uint64_t index) {
    using lockstep::detail::get_path;
    const std::string directory(lockstep::folder::split_last(original).first);
    std::string copy;
    read_listing(node, with_query("/conflicts", {{"path", directory}}),
                 [&](std::string_view, const boost::json::object& line) {
                     if (copy.empty() && get_path(line, "original") == original && number_of(line, "index") > index)
                         copy = get_path(line, "path");
                 });
    return copy;
}

int merge_conflict(node_connection& node, const history_request& asked, const std::string& named_original) {
    const std::string& copy = asked.path;
    guarded_directory disk;
    if (const int code = open_replicated(node.node(), disk)) return code;
    merged_conflict merged;
    if (const int code = merge_versions(node, copy, named_original, merged)) return code;
    const std::string& original = merged.original_path;
    if (const int code = check_unchanged(node, asked, original, merged.original)) return code;
    if (const int code = check_unchanged(node, asked, copy, merged.copy)) return code;

    const std::uint64_t index = merged.original.index;
    merged.original.items.merge(merged.copy.items);
    const history_request quiet;
    restorer work(node, quiet, disk, std::move(merged.original.items));
    const bool is_done = work.absorb(original, merged.text, copy);
    if (work.finish().failed != 0 || !is_done) return 1;

    if (asked.json) {
        boost::json::object line{{"kept", "merged"}, {"undo_index", index}};
        lockstep::detail::put_path(line, "path", original);
        print_line(boost::json::serialize(line));
    } else {
        print_line("merged the copy into " + printable(original));
        print_line("the history has both versions at index " + std::to_string(index));
    }
    if (const int code = replicate_edits(node)) return code;
    const std::string later = conflict_since(node, original, index);
    return later.empty() ? 0 : complain(original + " was edited again meanwhile: now resolve " + later);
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

int resolve_conflict(node_connection& node, const history_request& asked) {
    using lockstep::detail::get_path;
    const std::string& copy = asked.path;
    if (const std::string missing = pass_barrier(node); !missing.empty())
        return complain(missing + ". Nothing was changed");
    std::string original;
    const answer got = read_listing(node, with_query("/conflicts", {{"path", copy}}),
                                    [&](std::string_view, const boost::json::object& line) {
                                        if (get_path(line, "path") == copy) original = get_path(line, "original");
                                    });
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    if (original.empty()) return complain(shown_path(copy) + " is no conflict copy: `lockstep conflicts` lists them");
    if (asked.merges) return merge_conflict(node, asked, original);
    const std::string &winner = asked.keeps_copy ? copy : original, &loser = asked.keeps_copy ? original : copy;
    past_listing lost = list_tree(node, loser, "");
    if (!lost.is_known()) return complain_of(lost.got);
    const past_listing won = list_tree(node, winner, "");
    if (!won.is_known()) return complain_of(won.got);
    if (const int code = check_unchanged(node, asked, loser, lost)) return code;
    if (const int code = check_unchanged(node, asked, winner, won)) return code;
    if (original == lockstep::folder::ignore_file_name)
        if (const int code = check_no_rule_ends(node, won, lost)) return code;
    guarded_directory disk;
    if (const int code = open_replicated(node.node(), disk)) return code;
    const auto kept = disk.look(winner), dropped = disk.look(loser);
    if (!kept || !dropped) return complain(copy + ": " + (kept ? dropped.error() : kept.error()).message());
    if (!*kept) return complain(winner + " does not exist, so it cannot be kept");

    history_request quiet;
    restorer work(node, quiet, disk, std::move(lost.items));
    const auto is_directory = [](const auto& seen) { return seen && seen->type == lockstep::file_type::directory; };
    bool is_done = false;
    if (asked.keeps_copy && *dropped && !is_directory(*kept) && !is_directory(*dropped))
        is_done = work.move_over(copy, original, **dropped);
    else is_done = work.remove_all(loser) && (!asked.keeps_copy || work.check(loser, disk.rename(copy, original, {})));
    if (work.finish().failed != 0 || !is_done) return 1;

    if (asked.json) {
        boost::json::object line{{"kept", asked.keeps_copy ? "copy" : "original"}, {"undo_index", lost.index}};
        lockstep::detail::put_path(line, "path", original);
        print_line(boost::json::serialize(line));
    } else {
        print_line((asked.keeps_copy ? "the copy is now " : "kept ") + printable(original));
        if (*dropped)
            print_line("the history has the other version: " + printable(loser) + " at index " +
                       std::to_string(lost.index));
    }
    return replicate_edits(node);
}

}  // namespace program
