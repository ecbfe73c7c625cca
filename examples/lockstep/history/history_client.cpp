#include "history_client.hpp"

#include "../printable.hpp"
#include "when.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/history/path_names.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

#include <algorithm>
#include <cstdio>

namespace program {
namespace {

constexpr const char* cut_short = "the answer of the node is incomplete";

lockstep::folder::entry_type type_in(const boost::json::object& line) {
    using type = lockstep::folder::entry_type;
    const std::string name = text_of(line, "type");
    return name == "directory" ? type::directory : name == "symlink" ? type::symlink : type::file;
}

/// Root applies it, so it is checked like a command.
lockstep::file_metadata metadata_in(const boost::json::object& line) {
    const std::string bytes = lockstep::detail::from_base64(text_of(line, "metadata"));
    lockstep::byte_reader from(lockstep::as_bytes(bytes));
    const lockstep::file_metadata value = lockstep::folder::read_metadata(from);
    return from.finished() && may_have(type_in(line), value) ? value : lockstep::file_metadata();
}

std::uint64_t index_of_answer(const node_connection& node, const answer& got) {
    return got.status == 0 ? 0 : lockstep::parse_number<std::uint64_t>(node.header("Lockstep-Index")).value_or(0);
}

/// The refusal of a moment before the history ends with a time of RFC 3339. People get the form of `lockstep log`.
answer with_local_time(answer got) {
    if (got.status != 410) return got;
    const std::string text = text_of(got.body, "error");
    const std::size_t last_word = text.rfind(' ') + 1;
    if (const auto time_ms = lockstep::detail::parse_rfc3339(text.substr(last_word)))
        got.body["error"] = text.substr(0, last_word) + exact_time_text(*time_ms);
    return got;
}

std::string change_text(const lockstep::history::change& change) {
    const std::string end = change.type == lockstep::folder::entry_type::directory ? "/" : "";
    std::string text = lockstep::detail::change_names[static_cast<std::size_t>(change.what)];
    text.resize(12, ' ');
    if (!change.old_path.empty()) text += printable(change.old_path) + end + " -> ";
    text += printable(change.path) + end;
    if (!change.conflict_of.empty()) text += " (conflict copy of " + printable(change.conflict_of) + ")";
    if (!change.owner.empty()) text += " (owner " + printable(change.owner) + ")";
    return change.on_disk ? text : text + " (not on this disk: see `lockstep status`)";
}

}  // namespace

tree_item item_of(const boost::json::object& line) {
    const bool has_time = has(line, "mtime_ns", boost::json::kind::int64);
    return {type_in(line),           static_cast<std::uint32_t>(number_of(line, "mode") & mode_bits_of(type_in(line))),
            number_of(line, "size"), has_time ? line.at("mtime_ns").get_int64() : 0,
            text_of(line, "sha256"), metadata_in(line)};
}

lockstep::history::record record_of(const boost::json::object& line) {
    using lockstep::detail::change_names;
    using lockstep::detail::get_path;
    lockstep::history::record record{lockstep::log_index(number_of(line, "index")),
                                     lockstep::detail::parse_rfc3339(text_of(line, "time")).value_or(0),
                                     lockstep::node_id(number_of(line, "node"))};
    if (line.contains("gap_from")) record.gap_from = lockstep::log_index(number_of(line, "gap_from"));
    for (const boost::json::object* one : list_of(line, "changes")) {
        using what_changed = lockstep::history::change::kind;
        const auto* const name = std::find(std::begin(change_names), std::end(change_names), text_of(*one, "what"));
        const what_changed what =
            name == std::end(change_names) ? what_changed::changed : static_cast<what_changed>(name - change_names);
        record.changes.push_back({what, get_path(*one, "path"), get_path(*one, "old_path"),
                                  get_path(*one, "conflict_of"), type_in(*one), number_of(*one, "size"),
                                  !one->contains("on_disk") || is_true(*one, "on_disk"), get_path(*one, "owner")});
    }
    return record;
}

std::string record_text(const lockstep::history::record& record, const host_names& hosts) {
    std::string start = std::to_string(record.index.value);
    start.insert(0, 6 - std::min<std::size_t>(start.size(), 6), ' ');
    start += "  " + exact_time_text(record.time_ms) + "  ";
    std::string author = record.gap_from ? "gap   " : hosts.node_text(record.node.value);
    author.resize(std::max(author.size(), hosts.columns()), ' ');
    start += author + "  ";
    std::string text;
    if (record.gap_from)
        text = start + "this node has missed the edits after index " + std::to_string(record.gap_from->value) + "\n";
    for (const lockstep::history::change& change : record.changes) text += start + change_text(change) + "\n";
    return text;
}

answer read_listing(node_connection& node, const std::string& target,
                    const std::function<void(std::string_view, const boost::json::object&)>& take) {
    answer got = with_local_time(node.open(target));
    if (got.status == 200 && !node.read_lines(take)) got.problem = cut_short;
    return got;
}

answer read_log(node_connection& node, const std::string& path, const std::string& limit,
                const std::function<void(std::string_view, const boost::json::object&)>& take) {
    return read_listing(node, with_query("/log", {{"path", path}, {"limit", limit}, {"names", "all"}}), take);
}

/// Each request begins at the newest record, since the node finds the former names on its way back.
answer read_log_while(node_connection& node, const std::string& path,
                      const std::function<bool(const lockstep::history::record&)>& take) {
    std::uint64_t before = UINT64_MAX;
    bool wants_more = true;
    for (std::uint64_t limit = 1000;; limit *= 4) {
        std::uint64_t count = 0;
        answer got =
            read_log(node, path, std::to_string(limit), [&](std::string_view, const boost::json::object& line) {
                ++count;
                if (!wants_more || number_of(line, "index") >= before) return;
                before = number_of(line, "index");
                wants_more = take(record_of(line));
            });
        if (!got.problem.empty() || !wants_more || count < limit) return got;
    }
}

std::string path_at(node_connection& node, const std::string& path, const std::string& at) {
    if (at.empty() || path.empty()) return path;
    const past_listing past = list_tree(node, path, at, reach::path);
    if (!past.is_known() || !past.items.empty()) return path;
    lockstep::history::path_names names(path);
    read_log_while(node, path, [&](const lockstep::history::record& record) {
        const bool is_later = record.index.value > past.index;
        if (is_later) names.go_before(record);
        return is_later;
    });
    const std::string index = std::to_string(past.index);
    for (const std::string& former : names.former_paths()) {
        if (list_tree(node, former, index, reach::path).items.empty()) continue;
        complain(shown_path(path) + " was called " + shown_path(former) + " at index " + index, 0);
        return former;
    }
    return path;
}

past_listing list_tree(node_connection& node, const std::string& path, const std::string& at, reach how_far) {
    past_listing past;
    past.got = read_listing(
        node, with_query("/tree", {{"path", path}, {"at", at}, {"depth", how_far == reach::path ? "0" : ""}}),
        [&](std::string_view, const boost::json::object& line) {
            past.items.emplace(lockstep::detail::get_path(line, "path"), item_of(line));
        });
    past.index = index_of_answer(node, past.got);
    return past;
}

answer read_content(node_connection& node, const std::string& path, const std::string& at,
                    const std::function<void(std::string_view)>& take) {
    using reading = node_connection::reading;
    answer got = node.open(with_query("/file", {{"path", path}, {"at", at}}));
    if (got.status != 200) return with_local_time(std::move(got));
    std::string piece;
    reading state = reading::more;
    while (state == reading::more) {
        piece.clear();
        state = node.read(piece);
        take(piece);
    }
    if (state != reading::end) got.problem = cut_short;
    return got;
}

std::string pass_barrier(node_connection& node) {
    using std::chrono::seconds;
    std::string missing;
    for (const seconds limit : {seconds(10), seconds(600)}) {
        const std::string target = with_query("/barrier", {{"timeout_ms", std::to_string(limit.count() * 1000)}});
        const answer got = node.post(target, limit + seconds(60));
        if (!got.problem.empty()) return got.problem;
        if (!got.body.contains("reason")) return unexpected_answer_text({}, got);
        if (text_of(got.body, "reason") != "late") return {};
        missing = text_of(got.body, "missing");
        if (number_of(node.get("/status").body, "leader") == 0) break;
    }
    return "barrier: " + missing;
}

std::optional<lockstep::node_id> own_id(node_connection& node) {
    const answer got = node.get("/status");
    if (got.problem.empty() && got.status == 200) return lockstep::node_id(number_of(got.body, "id"));
    complain_of(got);
    return std::nullopt;
}

host_names ask_host_names(node_connection& node) { return host_names(node.get("/status").body); }

void print_line(std::string_view line) {
    std::fwrite(line.data(), 1, line.size(), stdout);
    std::fputc('\n', stdout);
}

}  // namespace program
