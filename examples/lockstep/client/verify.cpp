// The command `verify`: lets a node check and repair its files, and shows the progress.
#include "../command_line.hpp"
#include "../commands.hpp"
#include "../printable.hpp"
#include "node_connection.hpp"

#include <lockstep/folder/http/wording/cluster_view.hpp>
#include <lockstep/folder/http/wording/figures.hpp>

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <map>

namespace program {
namespace {

using std::chrono::steady_clock;

/// Rewrites one line of a terminal. A log gets a new line now and then.
class verify_meter {
public:
    void show(const boost::json::object& progress) {
        if (!is_terminal_ && steady_clock::now() < log_at_) return;
        log_at_ = steady_clock::now() + log_every;
        std::string text = grouped(number_of(progress, "files_done")) + " of " +
                           counted(number_of(progress, "files_total"), "file", "files") + ", " +
                           size_text(number_of(progress, "bytes_done")) + " of " +
                           size_text(number_of(progress, "bytes_total"));
        if (const std::uint64_t waiting = number_of(progress, "waiting"); waiting != 0)
            text += ", waiting for " + grouped(waiting);
        clear();
        std::fprintf(stderr, "verifying: %s%s", text.c_str(), is_terminal_ ? "" : "\n");
    }
    void clear() const {
        if (is_terminal_) std::fputs("\r\033[K", stderr);
    }

private:
    static constexpr std::chrono::seconds log_every{10};

    bool is_terminal_ = ::isatty(STDERR_FILENO) == 1;
    steady_clock::time_point log_at_{};
};

class verify_report {
public:
    verify_report(bool json, bool is_reader) : json_(json), is_reader_(is_reader) {}

    void take(std::string_view text, const boost::json::object& line) {
        const std::string what = text_of(line, "what");
        ++counts_[what];
        if (json_) std::puts(std::string(text).c_str());
        else if (what == "progress") meter_.show(line);
        else if (what == "end") print_summary(line);
        else print_finding(what, line);
        std::fflush(stdout);
    }

    /// Returns the exit status.
    int end(bool is_complete) const {
        meter_.clear();
        if (!is_complete) return complain("the node has stopped answering: not all files are verified");
        if (std::ferror(stdout) != 0) return complain("cannot write the output");
        return count("damaged") + count("unverified") == 0 ? 0 : 1;
    }

private:
    std::uint64_t count(const std::string& what) const { return counts_.contains(what) ? counts_.at(what) : 0; }

    void print_finding(const std::string& what, const boost::json::object& line) const {
        const std::string path = text_of(line, "path"), why = text_of(line, "why");
        meter_.clear();
        if (what == "repaired") std::printf("repaired %s\n", path.c_str());
        else if (what == "edited") std::printf("skipped %s: %s\n", path.c_str(), why.c_str());
        else complain(path + (what == "damaged" ? " is damaged, and not repaired: " : " is not verified: ") + why);
    }

    void print_summary(const boost::json::object& totals) const {
        std::uint64_t intact = number_of(totals, "files_total");
        std::string others;
        for (const auto& [what, words] : {std::pair{"repaired", "repaired"},
                                          {"damaged", "not repaired"},
                                          {"unverified", "not verified"},
                                          {"edited", "skipped"}}) {
            intact -= count(what);
            if (count(what) != 0) others += ", " + grouped(count(what)) + " " + words;
        }
        meter_.clear();
        std::printf("%s (%s): %s intact%s\n", counted(number_of(totals, "files_total"), "file", "files").c_str(),
                    size_text(number_of(totals, "bytes_total")).c_str(), grouped(intact).c_str(), others.c_str());
        if (count("repaired") != 0)
            std::printf("The damaged bytes are kept: see `lockstep %s`\n", is_reader_ ? "status" : "conflicts");
    }

    bool json_;
    bool is_reader_;
    verify_meter meter_;
    std::map<std::string, std::uint64_t> counts_;  ///< of the lines, by their `what`
};

/// Waits a moment for a node that is starting.
answer begin_verification(node_connection& node, const std::string& path) {
    constexpr std::chrono::seconds start_max{10};
    const auto give_up_at = steady_clock::now() + start_max;
    for (;; wait_for(std::chrono::milliseconds(100))) {
        answer got = node.open(with_query("/verify", {{"path", path}}), "POST");
        if (got.status != 503 || steady_clock::now() >= give_up_at) return got;
    }
}

}  // namespace

int verify_files(node_target target, const std::vector<std::string>& operands, bool json) {
    // From outside, a directory is read like that of -C. So it may be a link, or the node's state.
    std::error_code ignored;
    const bool names_directory = !operands.empty() && std::filesystem::is_directory(operands.front(), ignored);
    const bool is_from_outside =
        names_directory && !target.directory && !search_local_node(target, /*takes_admin=*/false).node;
    if (is_from_outside) target.directory = operands.front();
    else if (!operands.empty()) target.path = operands.front();
    const auto place = find_local_node(target);
    if (!place) return 1;
    const auto path = operands.empty() ? std::string() : tree_path(*place, is_from_outside ? "." : operands.front());
    if (!path) return wrong_usage;
    node_connection node(*place);
    const answer got = begin_verification(node, *path);
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    verify_report report(json, view::is_a(lockstep::member_kind::reader, ask_status(target).body));
    return report.end(node.read_lines([&](std::string_view text, const auto& line) { report.take(text, line); }));
}

}  // namespace program
