// The commands log, show, cat, conflicts and history.
#include "../printable.hpp"
#include "history_client.hpp"
#include "history_commands.hpp"
#include "text_merge.hpp"
#include "when.hpp"

#include <lockstep/folder/history/path_names.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

namespace program {
namespace {

int status_of_answer(const answer& got) { return got.problem.empty() && got.status == 200 ? 0 : complain_of(got); }

/// Such as "drwxr-x---".
std::string mode_text(const tree_item& item) {
    if (item.type == lockstep::folder::entry_type::symlink) return "lrwxrwxrwx";
    std::string text = item.is_directory() ? "drwxrwxrwx" : "-rwxrwxrwx";
    for (std::size_t bit = 0; bit < 9; ++bit)
        if ((item.mode >> bit & 1) == 0) text[9 - bit] = '-';
    if ((item.mode & lockstep::folder::sticky_bit) != 0) text[9] = text[9] == 'x' ? 't' : 'T';
    return text;
}

bool exists_now(node_connection& node, const std::string& path) {
    struct ::stat ignored{};
    return ::lstat((node.node().directory + "/" + path).c_str(), &ignored) == 0 ||
           node.head(with_query("/tree", {{"path", path}})).status != 404;
}

/// Whether the cluster has the path, or this node's history has an edit of it.
bool was_replicated(node_connection& node, const std::string& path) {
    if (node.head(with_query("/tree", {{"path", path}})).status == 200) return true;
    lockstep::history::path_names names(path);
    bool is_found = false;
    read_log_while(node, path, [&](const lockstep::history::record& record) {
        is_found = std::ranges::any_of(record.changes, [&](const auto& change) { return names.covers(change); });
        names.go_before(record);
        return !is_found;
    });
    return is_found;
}

/// Why a purge of `path` may miss what the user means. Empty if there is no reason.
std::string purge_doubt(node_connection& node, const std::string& path) {
    std::error_code is_no_link;
    const std::filesystem::path target = std::filesystem::read_symlink(node.node().directory + "/" + path, is_no_link);
    if (!is_no_link)
        return path + " is a link, which a purge does not follow. Also purge its target " + target.string();
    if (was_replicated(node, path)) return {};
    return path + " is not in the history of this node, so the purge may have taken nothing. PATH starts "
                  "at the current directory, and is no pattern: see `lockstep log`";
}

std::string holder_text(const std::string& holder, const std::string& purged) {
    if (!lockstep::folder::is_within(holder, purged)) return holder + " still has such a content";
    return "the present content of " + holder + " is not purged";
}

}  // namespace

int print_log(node_connection& node, const history_request& asked) {
    const host_names hosts = asked.json ? host_names() : ask_host_names(node);
    bool has_changes = false;
    const answer got =
        read_log(node, asked.path, asked.limit, [&](std::string_view text, const boost::json::object& line) {
            has_changes = has_changes || !list_of(line, "changes").empty();
            if (asked.json) print_line(text);
            else std::fputs(record_text(record_of(line), hosts).c_str(), stdout);
        });
    if (const int code = status_of_answer(got)) return code;
    if (has_changes || asked.limit == "0" || exists_now(node, asked.path)) return 0;
    return complain(asked.path + " is not in the history of this node");
}

int print_tree(node_connection& node, const history_request& asked) {
    const auto print = [&](std::string_view text, const boost::json::object& line) {
        if (asked.json) return print_line(text);
        const tree_item item = item_of(line);
        const bool is_directory = item.is_directory();
        std::printf("%s %14s  %19s  %s%s\n", mode_text(item).c_str(), is_directory ? "" : grouped(item.size).c_str(),
                    item.mtime_ns == 0 ? "" : local_time_text(item.mtime_ns / 1'000'000).c_str(),
                    printable(lockstep::detail::get_path(line, "path")).c_str(), is_directory ? "/" : "");
    };
    const std::string path = path_at(node, asked.path, asked.at);
    return status_of_answer(read_listing(node, with_query("/tree", {{"path", path}, {"at", asked.at}}), print));
}

int print_file(node_connection& node, const history_request& asked) {
    const auto print = [](std::string_view piece) { std::fwrite(piece.data(), 1, piece.size(), stdout); };
    const answer got = read_content(node, path_at(node, asked.path, asked.at), asked.at, print);
    if (got.status == 410) return complain(shown_path(asked.path) + ": " + text_of(got.body, "error"), version_gone);
    return status_of_answer(got);
}

/// The copies of the named path lie beside it, so the listing begins at its directory.
int print_conflicts(node_connection& node, const history_request& asked) {
    using lockstep::detail::get_path;
    const host_names hosts = asked.json ? host_names() : ask_host_names(node);
    bool has_copies = false;
    const auto print = [&](std::string_view text, const boost::json::object& line) {
        const std::string copy = get_path(line, "path"), original = get_path(line, "original");
        const std::string other = get_path(line, "or_original");
        if (!is_within(copy, asked.path) && original != asked.path && other != asked.path) return;
        has_copies = true;
        if (asked.json) return print_line(text);
        // For git's own files, `status` has better advice.
        const bool is_of_git = ("/" + copy).find("/.git/") != std::string::npos;
        const bool may_merge = !is_of_git && looks_like_text(node.node().directory + "/" + copy);
        print_line(printable(copy) + "  (an edit of " + printable(original + (other.empty() ? "" : " or " + other)) +
                   " on " + hosts.node_text(number_of(line, "node")) + ", index " + text_of(line, "index") + ")" +
                   (may_merge ? "  text: try `resolve --merge`" : ""));
    };
    const std::string directory(lockstep::folder::split_last(asked.path).first);
    const answer got = read_listing(node, with_query("/conflicts", {{"path", directory}}), print);
    // An ignored directory is not in the tree, and has no copies.
    std::error_code ignored;
    const bool is_on_disk = std::filesystem::exists(node.node().directory + "/" + asked.path, ignored);
    if (got.status == 404 && is_on_disk) return 0;
    if (const int code = status_of_answer(got)) return code;
    if (has_copies || is_on_disk || exists_now(node, asked.path)) return 0;
    return complain(shown_path(asked.path) + " does not exist");
}

int print_history(node_connection& node, const history_request& asked) {
    const answer got = node.get("/history");
    if (const int code = status_of_answer(got)) return code;
    if (asked.json) {
        print_line(got.text);
        return 0;
    }
    const auto oldest_ms = lockstep::detail::parse_rfc3339(text_of(got.body, "oldest_time"));
    print_line("from  index " + text_of(got.body, "oldest") + ", " + exact_time_text(oldest_ms.value_or(0)));
    print_line("to    index " + text_of(got.body, "newest"));
    for (const boost::json::object* gap : list_of(got.body, "gaps"))
        print_line("gap   between the indexes " + text_of(*gap, "from") + " and " + text_of(*gap, "to"));
    print_line("size  " + size_text(number_of(got.body, "bytes")));
    return 0;
}

int trim_history(node_connection& node, const history_request& asked) {
    if (const int code = status_of_answer(node.post("/history/trim"))) return code;
    return print_history(node, asked);
}

int purge_history(node_connection& node, const history_request& asked) {
    if (asked.path.empty()) return complain("PATH is the whole directory: name a path in it", wrong_usage);
    // The secret may have been removed a moment ago. It must be a former content before the purge.
    if (const std::string missing = pass_barrier(node); !missing.empty())
        return complain(missing + ". Nothing was purged");
    // An unknown path is purged all the same, since the history of another node may reach further back.
    const std::string doubt = purge_doubt(node, asked.path);
    const answer got = node.post(with_query("/history/purge", {{"path", asked.path}}), std::chrono::hours(1));
    if (!got.problem.empty() || !got.body.contains("ok")) return complain_of(got);
    if (asked.json) print_line(got.text);
    else if (got.status == 200 && doubt.empty()) print_line("purged the former contents of " + printable(asked.path));
    if (has(got.body, "not_waited_for", boost::json::kind::array))
        for (const boost::json::value& id : got.body.at("not_waited_for").get_array())
            complain("node " + boost::json::serialize(id) + " is unreachable; it purges when it is back");
    for (const boost::json::object* left : list_of(got.body, "left"))
        complain("node " + text_of(*left, "node") + " may still have such a content: " + text_of(*left, "reason"));
    if (has(got.body, "holders", boost::json::kind::array))
        for (const boost::json::value& path : got.body.at("holders").get_array())
            if (path.is_string()) complain(holder_text(std::string(path.get_string()), asked.path));
    if (got.status != 200) return complain("the purge goes on, and waits for " + text_of(got.body, "waiting_for"));
    return doubt.empty() ? 0 : complain(doubt);
}

}  // namespace program
