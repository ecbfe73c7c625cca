// The command resolve. It makes ordinary edits, between two barriers.
#include "../printable.hpp"
#include "local_edits.hpp"
#include "merged_conflict.hpp"
#include "restorer.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace program {
namespace {

struct conflict {
    std::string copy;
    std::string original{};
    std::string or_original{};  ///< if the node cannot tell which of two removed files it is
};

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

/// The merged file keeps the rights of the original, but also holds the text of the copy.
int check_merge_hides_copy(const std::string& copy, const merged_conflict& merged) {
    const tree_item &original = merged.original.items.begin()->second, &edit = merged.copy.items.begin()->second;
    const path_rights next{original.mode, original.metadata->only(edit.metadata->known())};
    const path_rights old{edit.mode, edit.metadata->only(original.metadata->known())};
    if ((rights_gained(next, old) & may_read) == 0 && !has_new_reader_as_owner(next, old)) return 0;
    return complain("cannot merge " + shown_path(copy) + ": users who may not read it may read " +
                    shown_path(merged.original_path) + ". Give both the same rights first. Nothing was changed");
}

int merge_conflict(node_connection& node, const history_request& asked, const conflict& named) {
    const std::string& copy = named.copy;
    guarded_directory disk;
    if (const int code = open_replicated(node.node(), disk)) return code;
    merged_conflict merged;
    if (const int code = merge_versions(node, copy, named.original, merged)) return code;
    const std::string& original = merged.original_path;
    if (const int code = check_unchanged(node, asked, original, merged.original)) return code;
    if (const int code = check_unchanged(node, asked, copy, merged.copy)) return code;
    if (const int code = check_merge_hides_copy(copy, merged)) return code;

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

int keep_version(node_connection& node, const history_request& asked, const conflict& named) {
    const std::string &copy = named.copy, &original = named.original;
    const std::string &winner = asked.keeps_copy ? copy : original, &loser = asked.keeps_copy ? original : copy;
    past_listing lost = list_tree(node, loser, "");
    if (!lost.is_known()) return complain_of(lost.got);
    const past_listing won = list_tree(node, winner, "");
    if (!won.is_known()) return complain_of(won.got);
    if (const int code = check_unchanged(node, asked, loser, lost)) return code;
    if (const int code = check_unchanged(node, asked, winner, won)) return code;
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
    return 0;
}

/// Returns the exit status, or 0 to go on.
int find_original(node_connection& node, conflict& named) {
    using lockstep::detail::get_path;
    const answer got = read_listing(node, with_query("/conflicts", {{"path", named.copy}}),
                                    [&](std::string_view, const boost::json::object& line) {
                                        if (get_path(line, "path") != named.copy) return;
                                        named.original = get_path(line, "original");
                                        named.or_original = get_path(line, "or_original");
                                    });
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    if (!named.original.empty()) return 0;
    return complain(shown_path(named.copy) + " is no conflict copy: `lockstep conflicts` lists them");
}

/// With --keep copy, each copy needs a name that is certain, and that no other copy takes.
int check_new_names(node_connection& node, const std::vector<conflict>& all) {
    std::map<std::string, std::string> copy_at;
    for (const auto& [copy, original, or_original] : all) {
        if (!or_original.empty() && is_true(node.get("/status").body, "hide_conflicts"))
            return complain(shown_path(copy) + " is a copy of " + shown_path(original) + " or of " +
                            shown_path(or_original) + ", and both are gone: rename it with `mv`");
        if (const auto [taken, is_free] = copy_at.emplace(original, copy); !is_free)
            return complain(shown_path(taken->second) + " and " + shown_path(copy) +
                            " are copies of the same file: " + "keep one of them. Nothing was changed");
    }
    return 0;
}

}  // namespace

/// Checks all names before it changes anything. A copy that cannot be resolved does not stop the others.
int resolve_conflicts(node_connection& node, const history_request& asked) {
    if (const std::string missing = pass_barrier(node); !missing.empty())
        return complain(missing + ". Nothing was changed");
    std::vector<conflict> all;
    std::set<std::string> seen;
    for (const std::string& copy : asked.paths) {
        if (!seen.insert(copy).second) continue;
        if (const int code = find_original(node, all.emplace_back(conflict{copy}))) return code;
    }
    if (const int code = asked.keeps_copy ? check_new_names(node, all) : 0) return code;

    int worst = 0;
    bool has_unsent_edits = false;  // a merge passes its own barrier, since the next one starts from its result
    for (const conflict& named : all) {
        const int code = asked.merges ? merge_conflict(node, asked, named) : keep_version(node, asked, named);
        has_unsent_edits = has_unsent_edits || (code == 0 && !asked.merges);
        worst = std::max(worst, code);
        if (restorer::was_interrupted()) return 1;
    }
    return std::max(worst, has_unsent_edits ? replicate_edits(node) : 0);
}

}  // namespace program
