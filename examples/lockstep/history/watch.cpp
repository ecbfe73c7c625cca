// The command `watch`: prints the changes that arrive, or runs a program for them.
#include "../printable.hpp"
#include "event_feed.hpp"
#include "history_commands.hpp"
#include "unwritten_changes.hpp"
#include "watched_program.hpp"

#include <lockstep/folder/http/wording/json_fields.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <set>

namespace program {
namespace {

/// Why changes of the path may never be reported; or nothing.
std::string why_silent(node_connection& node, const std::string& path) {
    namespace fs = std::filesystem;
    const fs::path top = node.node().directory;
    std::error_code ignored;
    fs::path above;
    for (const fs::path& name : fs::path(path)) {
        above /= name;
        if (fs::is_symlink(top / above, ignored))
            return above.string() + " is a link, and changes behind a link are reported only under their real path";
    }
    if (path.find_first_of("*?[") != std::string::npos && !fs::exists(top / path, ignored))
        return path + " does not exist, and PATH is no pattern";
    const std::string state = path.empty() ? "" : text_of(node.get(with_query("/why", {{"path", path}})).body, "state");
    if (state == "ignored") return path + " is ignored, and only replicated changes are reported";
    if (state == "outside")
        return path + " is not in the part that this reader holds, and no other changes are reported";
    return {};
}

class change_watch {
public:
    change_watch(const local_node& place, const history_request& asked)
        : place_(place), asked_(asked), feed_(place, asked.path), unwritten_(place, asked.path) {}

    int begin() {
        const auto resumed = asked_.cursor.empty() ? std::string() : read_cursor(place_, asked_.cursor);
        if (!resumed) return 1;
        if (const int code = feed_.begin(resumed->empty() ? asked_.after : *resumed)) return code;
        saved_ = feed_.position();
        // Otherwise the next start would begin at its own "now".
        const bool is_first = !asked_.cursor.empty() && resumed->empty() && asked_.after.empty();
        return !is_first || write() ? 0 : 1;
    }

    int print(const host_names& hosts) {
        while (feed_.failure() == 0) {
            for (const event_feed::event& one : feed_.next(node_connection::silence_max)) {
                if (asked_.json) print_line(one.text);
                else std::fputs(record_text(one.record, hosts).c_str(), stdout);
            }
            if (std::fflush(stdout) != 0 || !save(feed_.position())) return 1;
        }
        return feed_.failure();
    }

    int run(const std::string& file, lockstep::node_id self) {
        while (feed_.failure() == 0) {
            auto patience = paths_.empty() ? node_connection::silence_max : time_until_run();
            if (!unwritten_.empty()) patience = std::min(patience, unwritten_changes::poll_interval);
            if (paths_.size() >= paths_max || unwritten_.is_full()) wait_for(patience);
            else if (!collect(patience, self)) return 1;
            add_paths(unwritten_.take_written());
            if (!paths_.empty() && time_until_run().count() == 0 && !run_once(file)) return 1;
        }
        return feed_.failure();
    }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::chrono::milliseconds quiet_time{200}, delay_max{5000};
    static constexpr std::chrono::milliseconds back_off_min{500}, back_off_max{60'000};
    /// With this many paths, further events stay in the history until the program has run.
    static constexpr std::size_t paths_max = 100'000;

    std::chrono::milliseconds time_until_run() const {
        const auto due = std::max(std::min(last_change_ + quiet_time, first_change_ + delay_max), retry_at_);
        return std::max(std::chrono::ceil<std::chrono::milliseconds>(due - clock::now()), {});
    }

    bool collect(std::chrono::milliseconds patience, lockstep::node_id self) {
        const auto events = feed_.next(patience);
        for (const event_feed::event& one : events)
            if (one.record.node != self || asked_.counts_own) add(one);
        // A cursor that stood still would become older than the history.
        return !paths_.empty() || !events.empty() || save(feed_.position());
    }

    void add(const event_feed::event& one) {
        index_ = one.record.index.value;
        changed_paths paths = paths_of(one, asked_.path);
        if (!paths.unwritten.empty() && unwritten_.empty())
            complain("waiting for " + shown_path(*paths.unwritten.begin()) +
                         ", which this node cannot write: see `lockstep status`",
                     0);
        unwritten_.add(index_, std::move(paths.unwritten));
        add_paths(std::move(paths.written));
    }

    void add_paths(std::set<std::string> written) {
        if (written.empty()) return;
        last_change_ = clock::now();
        if (paths_.empty()) first_change_ = last_change_;
        paths_.merge(written);
    }

    bool run_once(const std::string& file) {
        const std::string failure = run_program(file, asked_.program, place_.directory, paths_, index_);
        if (failure.empty()) {
            paths_.clear();
            back_off_ = back_off_min;
            return save(index_);
        }
        complain(asked_.program.front() + " " + failure + "; it runs again in " +
                 (back_off_ < std::chrono::seconds(1) ? "a moment" : std::to_string(back_off_.count() / 1000) + " s"));
        retry_at_ = clock::now() + back_off_;
        back_off_ = std::min(back_off_ * 2, back_off_max);
        return true;
    }

    bool save(std::uint64_t index) {
        index = std::min(index, unwritten_.written_up_to());
        if (asked_.cursor.empty() || index <= saved_) return true;
        saved_ = index;
        return write();
    }
    bool write() const {
        const auto written = write_cursor(place_, asked_.cursor, saved_);
        if (!written) complain("--cursor " + asked_.cursor + ": " + written.error().message());
        return written.has_value();
    }

    const local_node& place_;
    const history_request& asked_;
    event_feed feed_;
    unwritten_changes unwritten_;
    std::uint64_t saved_ = 0;
    std::set<std::string> paths_;  ///< for the next run
    std::uint64_t index_ = 0;      ///< of the newest change so far
    clock::time_point first_change_, last_change_, retry_at_;
    std::chrono::milliseconds back_off_ = back_off_min;
};

}  // namespace

int watch_changes(node_connection& node, const history_request& asked) {
    change_watch watch(node.node(), asked);
    if (const int code = watch.begin()) return code;
    if (const std::string why = why_silent(node, asked.path); !why.empty()) complain(why, 0);
    // Scripts split the lines into fields, so only a terminal gets the names of hosts.
    if (asked.program.empty()) return watch.print(::isatty(STDOUT_FILENO) != 0 ? ask_host_names(node) : host_names());
    const auto file = find_program(asked.program.front(), node.node().here);
    if (!file) return complain(asked.program.front() + ": no such program");
    const auto self = own_id(node);
    return self ? watch.run(*file, *self) : 1;
}

}  // namespace program
