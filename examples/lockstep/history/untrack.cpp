// The command `untrack`. The node does the work, and finishes it even if this command is interrupted. No file of this
// node is moved or opened for it.
#include "../printable.hpp"
#include "history_client.hpp"
#include "history_commands.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <vector>

namespace program {
namespace {

/// The cluster refuses the removal of a file that another node has just edited. The next round takes its new version.
constexpr int untrack_rounds_max = 3;

/// The replicated paths at or below a path that a rule matches.
struct tracked_matches {
    bool exists = false;            ///< the path itself is replicated
    std::uint64_t count = 0;        ///< with all below them
    std::vector<std::string> tops;  ///< those whose directory does not match; a directory ends with a slash
    std::string last{};             ///< the last of all, which has nothing below it
};

/// Reads the rules that the node applies into `text`. Returns the exit status, or 0 to go on.
int read_rule_text(node_connection& node, std::string& text) {
    const std::string name(lockstep::folder::ignore_file_name);
    if (const std::string why = text_of(node.get("/status").body, "ignore_error"); !why.empty())
        return complain(name + ": " + why);
    std::string bytes;
    const answer got = read_content(node, name, "", [&](std::string_view piece) { bytes += piece; });
    if (!got.problem.empty() || (got.status != 200 && got.status != 404)) return complain_of(got);
    text = lockstep::folder::decode_ignore_file(bytes).text;
    return 0;
}

/// Returns the exit status, or 0 to go on.
int find_matches(node_connection& node, const lockstep::folder::ignore_rules& rules, const std::string& top,
                 tracked_matches& found) {
    found = {};
    const auto take = [&](std::string_view, const boost::json::object& line) {
        const std::string path = lockstep::detail::get_path(line, "path");
        const bool is_directory = text_of(line, "type") == "directory";
        found.exists = true;
        if (path.empty() || !rules.find(path, is_directory)) return;
        ++found.count;
        found.last = path;
        const std::string_view parent = lockstep::folder::split_last(path).first;
        if (path == top || parent.empty() || !rules.find(parent, /*is_directory=*/true))
            found.tops.push_back(is_directory ? path + "/" : path);
    };
    const answer got = read_listing(node, with_query("/tree", {{"path", top}}), take);
    return got.problem.empty() && (got.status == 200 || got.status == 404) ? 0 : complain_of(got);
}

/// Returns the exit status, or 0 if PATH may be untracked, or is untracked already.
int check_has_rule(node_connection& node, const history_request& asked, const tracked_matches& found) {
    const std::string shown = shown_path(asked.path);
    if (!found.exists) {
        const answer why = node.get(with_query("/why", {{"path", asked.path}}));
        return text_of(why.body, "state") == "ignored" ? 0 : complain(shown + " is not replicated, and has no rule");
    }
    const bool has_rule = found.count != 0 && (found.tops[0] == asked.path || found.tops[0] == asked.path + "/");
    if (has_rule || asked.takes_all) return 0;
    const std::string start = "no rule in .lockstepignore matches " + shown;
    if (found.count == 0) return complain(start + ": add one first");
    return complain(start + ". To untrack the " + counted(found.count, "path", "paths") +
                    " with a rule below it, add --all");
}

/// Returns the exit status, or 0 once the node has done what it can, and the reachable nodes have followed.
int untrack_once(node_connection& node, const std::string& path) {
    const answer got = node.post(with_query("/untrack", {{"path", path}}));
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    const std::string missing = pass_barrier(node);
    return missing.empty() ? 0 : complain(missing + ". This node keeps its files: give the command again later");
}

void print_untracked(const history_request& asked, const tracked_matches& found, std::uint64_t count) {
    if (asked.is_dry) {
        for (const std::string& path : found.tops) {
            boost::json::object line{{"action", "untrack"}};
            lockstep::detail::put_path(line, "path", path.substr(0, path.find_last_not_of('/') + 1));
            print_line(asked.json ? boost::json::serialize(line) : "would untrack " + printable(path));
        }
    }
    if (asked.json) print_line(boost::json::serialize(boost::json::object{{"untracked", count}}));
    else if (found.count == 0) print_line("nothing to untrack: no replicated path there has a rule");
    else if (asked.is_dry) print_line("the other nodes would lose " + counted(count, "path", "paths"));
    else print_line("untracked " + counted(count, "path", "paths") + "; only this node keeps its files");
}

}  // namespace

int untrack_paths(node_connection& node, const history_request& asked) {
    // The rule may be a moment old. Other nodes must have it first, or they would send what they build there.
    if (const std::string missing = pass_barrier(node); !missing.empty())
        return complain(missing + ". Nothing was untracked");
    std::string text;
    if (const int code = read_rule_text(node, text)) return code;
    const lockstep::folder::ignore_rules rules(std::move(text));
    tracked_matches found;
    if (const int code = find_matches(node, rules, asked.path, found)) return code;
    if (const int code = check_has_rule(node, asked, found)) return code;

    tracked_matches left = asked.is_dry ? tracked_matches() : found;
    for (int round = 0; round < untrack_rounds_max && left.count != 0; ++round) {
        if (const int code = untrack_once(node, asked.path)) return code;
        if (const int code = find_matches(node, rules, asked.path, left)) return code;
    }
    print_untracked(asked, found, found.count - std::min(left.count, found.count));
    if (left.count == 0) return 0;
    return complain(counted(left.count, "path stays", "paths stay") + " replicated, such as " + left.last +
                    ": this node lacks it, or another node keeps editing it. See `lockstep why`");
}

}  // namespace program
