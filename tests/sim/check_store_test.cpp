// Tests check_machine on machines on disk and with timers: it passes correct ones, and explains the faults of others.
#include <tests/catch.hpp>

#include <sim/check_machine.hpp>
#include <sim/user_machine/store/real_directory.hpp>

#include <chrono>
#include <filesystem>
#include <set>
#include <string>

using namespace lockstep;
using namespace lockstep::sim;
namespace fs = std::filesystem;

namespace {

enum class flaw {
    none,
    bookmark_second,  ///< in a transaction of its own
    bookmark_first,
    saves_in_apply,
    forgets_count,
    forgets_timer,
    copies_late,
    drops_bookmark,
};
flaw with = flaw::none;
std::set<fs::path> used_directories;

/// Each transaction replaces one file. The sum halves a second after a command. It has neither digest() nor operator==.
class store {
public:
    using command = std::uint64_t;
    using answer = std::uint64_t;

    explicit store(const fs::path& directory) : file_(directory / "store") {
        used_directories.insert(directory);
        if (fs::exists(file_)) archives::read_value(read_real_file(file_), saved_, 1);
        now_ = saved_.data;
        if (with == flaw::forgets_count) now_.count = 0;
        if (with == flaw::forgets_timer) now_.due = cluster_time::max();
    }

    answer apply(const command& amount, const apply_context& at) {
        now_.sum += amount;
        now_.due = std::min(now_.due, at.now + std::chrono::seconds(1));
        now_.tally += '|';
        ++now_.count;
        if (with == flaw::saves_in_apply) transact({saved_.mark, now_});
        return now_.sum + now_.count;
    }
    std::optional<cluster_time> next_due() const {
        return now_.due == cluster_time::max() ? std::nullopt : std::optional(now_.due);
    }
    void on_time(const apply_context&) {
        now_.sum /= 2;
        now_.due = cluster_time::max();
    }

    void commit(const shared_bytes& mark, bool /*durable*/) {
        if (with == flaw::bookmark_second) transact({saved_.mark, now_});
        if (with == flaw::bookmark_first) transact({mark, saved_.data});
        transact({with == flaw::drops_bookmark ? saved_.mark : mark, now_});
    }
    shared_bytes bookmark() const { return saved_.mark; }
    auto checkpoint(const fs::path& to) const {
        if (with != flaw::copies_late) fs::create_hard_link(file_, to / "store");
        return [this, to] {
            if (with == flaw::copies_late) fs::copy_file(file_, to / "store");
        };
    }

private:
    struct state {
        std::uint64_t sum = 0, count = 0;
        cluster_time due = cluster_time::max();
        std::string tally;
    };
    struct contents {
        shared_bytes mark;
        state data;
        void serialize(auto& ar) { ar(mark, data.sum, data.count, data.due, data.tally); }
    };

    void transact(const contents& next) {
        byte_sink to;
        archives::write_value(to, next, 1);
        const fs::path temporary = fs::path(file_).replace_extension("next");
        write_real_file(temporary, to.held());
        fs::rename(temporary, file_);
        saved_ = next;
    }

    fs::path file_;
    contents saved_;
    state now_;
};

machine_test<store> test_of(flaw planted) {
    with = planted;
    return {.draw = [](random_generator& r) { return r.between(1, 1000); }, .seeds = 2};
}

void check_says(const machine_report& report, std::initializer_list<const char*> parts) {
    INFO(report.text);
    CHECK_FALSE(report.passed);
    for (const char* part : parts) CHECK(report.text.find(part) != std::string::npos);
}

}  // namespace

TEST_CASE("a correct machine on disk with a timer passes, and leaves no directory") {
    const machine_report report = check_machine(test_of(flaw::none));
    INFO(report.text);
    CHECK(report.passed);
    CHECK(used_directories.size() > 100);
    CHECK(std::ranges::none_of(used_directories, [](const fs::path& path) { return fs::exists(path); }));
}

TEST_CASE("a bookmark in a transaction of its own is found, and its scenario repeats that") {
    const machine_test<store> test = test_of(GENERATE(flaw::bookmark_second, flaw::bookmark_first));
    const machine_report report = check_machine(test);
    check_says(report, {"after a crash within commit()", "Likely cause: commit() is not atomic"});
    CHECK(check_machine(test, parse_scenario(to_text(report.scenario)).what).text == report.text);
}

TEST_CASE("each other mistake of a machine on disk is named as the cause") {
    const auto report_of = [](flaw planted) { return check_machine(test_of(planted)); };
    check_says(report_of(flaw::saves_in_apply), {"commands reach the files apart from their bookmark"});
    check_says(report_of(flaw::forgets_count), {" answers command ", "keeps a field only in memory"});
    check_says(report_of(flaw::forgets_timer), {"has another next_due()", "keeps a field only in memory"});
    check_says(report_of(flaw::copies_late), {"a checkpoint leaks later commands"});
    check_says(report_of(flaw::drops_bookmark), {"bookmark() returns that of another commit, or of none"});
}

TEST_CASE("a node finds its files as the process has left them, but a power failure takes what was not durable") {
    const auto after = [](const std::string& crash) {
        const parsed_scenario read = parse_scenario("scenario 1\nworkload machine\nnodes 1\nquiet\nfaulty 4s\n"
                                                    "at 3s propose 1 o1\nat 3.02s propose 1 o2\nat 3.05s crash 1 " +
                                                    crash + " down 0.1s\n");
        REQUIRE(read.wrong.empty());
        return check_machine(test_of(flaw::saves_in_apply), read.what);
    };
    check_says(after("process"), {"node 1 ", "It has opened its directory after a crash"});
    CHECK(after("power").passed);
}

TEST_CASE("a report names no real directory") {
    const real_directory directory;
    CHECK(real_directory::without_paths("no room in [" + directory.path() + "/a], or " + directory.path()) ==
          "no room in [DIRECTORY/a], or DIRECTORY");
}
