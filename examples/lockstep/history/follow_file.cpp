// The command `cat --follow`. A node replaces a file for each edit, so `tail -F` would print all of it again.
#include "event_feed.hpp"
#include "history_commands.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/http/query.hpp>

#include <algorithm>
#include <cstdio>

namespace program {
namespace {

/// Remembers the size and hash of what it has printed.
class followed_file {
public:
    followed_file(node_connection& node, std::string path) : node_(node), path_(std::move(path)) {}

    /// Prints what the version at `at` adds, or all of it if it does not begin with the former one.
    answer print(const std::string& at) {
        bool is_continued = false;
        answer got = print_rest(at, is_continued);
        if (is_continued || !got.problem.empty() || got.status != 200) return got;
        std::fflush(stdout);
        complain(path_ + " was rewritten; it follows from its beginning", 0);
        printed_bytes_ = 0;
        return print_rest(at, is_continued);
    }
    /// The index of the version that was printed last.
    std::uint64_t index() const { return index_; }

private:
    answer print_rest(const std::string& at, bool& is_continued) {
        lockstep::sha256_hasher beginning, whole;
        std::uint64_t size = 0;
        is_continued = printed_bytes_ == 0;
        answer got = read_content(node_, path_, at, [&](std::string_view piece) {
            const auto old = static_cast<std::size_t>(
                std::min<std::uint64_t>(piece.size(), printed_bytes_ - std::min(size, printed_bytes_)));
            beginning.update(lockstep::as_bytes(piece.substr(0, old)));
            if (old != 0 && size + old == printed_bytes_) is_continued = beginning.finish() == printed_hash_;
            if (is_continued) std::fwrite(piece.data() + old, 1, piece.size() - old, stdout);
            whole.update(lockstep::as_bytes(piece));
            size += piece.size();
        });
        if (!is_continued) return got;
        if (got.status == 200)
            index_ = lockstep::parse_number<std::uint64_t>(node_.header("Lockstep-Index")).value_or(0);
        printed_bytes_ = size;
        printed_hash_ = whole.finish();
        return got;
    }

    node_connection& node_;
    std::string path_;
    std::uint64_t index_ = 0;
    std::uint64_t printed_bytes_ = 0;
    lockstep::content_hash printed_hash_;
};

}  // namespace

int follow_file(node_connection& node, const history_request& asked) {
    constexpr std::chrono::milliseconds retry_after(500);
    event_feed feed(node.node(), asked.path);
    if (const int code = feed.begin("")) return code;
    followed_file file(node, asked.path);
    std::string at;  // empty for the newest version, which may still be arriving
    bool is_due = true, is_missing = false;
    for (bool is_first = true; feed.failure() == 0; is_first = false) {
        if (is_due) {
            const answer got = file.print(std::exchange(at, ""));
            const bool was_missing = std::exchange(is_missing, got.status == 404 || got.status == 400);
            if (is_missing && is_first) return complain_of(got);
            if (std::fflush(stdout) != 0) return 1;
            if (is_missing && !was_missing) complain(asked.path + " is gone; waiting for it", 0);
            is_due = !is_missing && (got.status != 200 || !got.problem.empty());
        }
        const auto events = feed.next(is_due ? retry_after : node_connection::silence_max);
        if (events.empty() || events.back().record.index.value <= file.index()) continue;
        at = std::to_string(events.back().record.index.value);
        is_due = true;
    }
    return feed.failure();
}

}  // namespace program
