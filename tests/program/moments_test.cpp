// Which moment a command means: WHEN, and the latest run of removals.
#include <examples/lockstep/history/removal_run.hpp>
#include <examples/lockstep/history/when.hpp>

#include <lockstep/folder/http/time_text.hpp>
#include <tests/catch.hpp>

#include <cstdlib>
#include <ctime>

namespace {

using what = lockstep::history::change::kind;
using indexes = std::map<std::string, std::uint64_t>;

lockstep::history::record edit(std::uint64_t index, std::int64_t second, std::uint64_t node, what kind,
                               std::string path) {
    return {lockstep::log_index(index), second * 1000, lockstep::node_id(node), {}, {{kind, std::move(path)}}};
}

lockstep::history::record gap(std::uint64_t index, std::int64_t second, what kind) {
    lockstep::history::record record = edit(index, second, 0, kind, "p/missed");
    record.gap_from = lockstep::log_index(1);
    return record;
}

/// The run below "p", as node 1 finds it.
program::removal_run run_in(const std::vector<lockstep::history::record>& newest_first) {
    program::removal_run run("p", lockstep::node_id(1));
    for (const auto& record : newest_first) run.add(record);
    return run;
}

struct in_time_zone {
    explicit in_time_zone(const char* zone) {
        if (const char* const set = std::getenv("TZ")) former = set;
        ::setenv("TZ", zone, 1);
        ::tzset();
    }
    ~in_time_zone() {
        if (former) ::setenv("TZ", former->c_str(), 1);
        else ::unsetenv("TZ");
        ::tzset();
    }
    std::optional<std::string> former;
};

}  // namespace

TEST_CASE("WHEN is an index, a time, a local time or an age") {
    const in_time_zone zone("CET-1CEST,M3.5.0,M10.5.0/3");
    const program::wall_time now(std::chrono::milliseconds(1'893'596'645'678));  // 2030-01-02T15:04:05.678Z
    const auto when = [&](const char* text) { return program::parse_when(text, now).at; };
    CHECK(when("17") == "17");
    CHECK(when("2030-01-02T15:04:05+02:00") == "2030-01-02T15:04:05+02:00");
    CHECK(when("2029-07-02 15:04") == "2029-07-02T13:04:00.000Z");
    CHECK(when("2030-01-02") == "2030-01-01T23:00:00.000Z");
    CHECK(when("9:30:10.5") == "2030-01-02T08:30:10.500Z");
    CHECK(when("16:05") == "2030-01-01T15:05:00.000Z");
    CHECK(when("10m") == "2030-01-02T14:54:05.678Z");
    CHECK(when("1d1.5h") == "2030-01-01T13:34:05.678Z");
    CHECK(when("99999999d") == "1970-01-01T00:00:00.000Z");
    for (const char* text : {"", "-1", "-1m", "1.5", "10x", "m", "24:00", "2030-02-30 10:00", "99999999999999999999"})
        CHECK(when(text).empty());
}

TEST_CASE("a printed time means its own moment, and a local time with two meanings is refused") {
    using lockstep::detail::parse_rfc3339;
    const in_time_zone zone(GENERATE("CET-1CEST,M3.5.0,M10.5.0/3", "WST5WDT,M3.5.0,M10.5.0/3"));
    const auto when = [](const std::string& text, std::int64_t now_ms = 0) {
        return program::parse_when(text, program::wall_time(std::chrono::milliseconds(now_ms)));
    };
    constexpr std::int64_t hour = 3'600'000;
    const std::int64_t midnight = parse_rfc3339(when("2030-10-27").at).value();
    for (std::int64_t time = midnight + 7; time < midnight + 5 * hour; time += hour / 2)
        CHECK(parse_rfc3339(when(program::exact_time_text(time)).at) == time);
    CHECK(when("2030-10-27 02:30").problem.starts_with("the clocks show that time twice: write '2030-10-27 02:30"));
    CHECK(when("2030-03-31 02:30").problem.starts_with("the clocks skip"));
    CHECK(parse_rfc3339(when("02:00", midnight + 2 * hour + 1).at) == midnight + 2 * hour);
    CHECK(when("02:00", midnight + 4 * hour).at.empty());
}

TEST_CASE("a run of removals has one node, and no pause over ten seconds") {
    const auto run = run_in({edit(9, 500, 2, what::created, "p/new"), edit(8, 100, 2, what::removed, "p/a"),
                             edit(7, 95, 3, what::removed, "p/of_another"), edit(6, 90, 2, what::removed, "p/b"),
                             edit(5, 85, 2, what::removed, "pq"), edit(4, 79, 2, what::removed, "p/early")});
    CHECK(run.removed() == indexes{{"p/a", 5}, {"p/b", 5}});
    CHECK(run.is_complete());
}

TEST_CASE("a path that was edited during a run comes back as it was at its removal") {
    const auto run = run_in({edit(9, 0, 2, what::removed, "p/d/x"), edit(8, 0, 2, what::removed, "p/b"),
                             edit(7, 0, 2, what::moved, "p/d"), edit(6, 0, 3, what::changed, "p/b"),
                             edit(5, 0, 2, what::removed, "p/a"), edit(2, 0, 2, what::created, "p/a")});
    CHECK(run.removed() == indexes{{"p/a", 4}, {"p/b", 6}, {"p/d/x", 7}});
}

TEST_CASE("a path that was replaced is not removed") {
    auto replaced = edit(9, 50, 2, what::removed, "p/a");
    replaced.changes.push_back({what::created, "p/a"});
    CHECK(run_in({replaced, edit(3, 0, 2, what::removed, "p/b")}).removed() == indexes{{"p/b", 2}});
}

TEST_CASE("a gap with removals hides a run, or its beginning") {
    const auto hidden = run_in({gap(9, 50, what::removed), edit(1, 49, 2, what::removed, "p/older")});
    CHECK(hidden.is_in_gap());
    CHECK(hidden.removed().empty());
    CHECK(run_in({gap(9, 50, what::created)}).is_in_gap());
    CHECK(!run_in({gap(9, 50, what::created), edit(1, 0, 2, what::removed, "p/a")}).is_in_gap());
    CHECK(run_in({edit(10, 51, 2, what::removed, "p/a"), gap(9, 50, what::removed)}).is_in_gap());
    CHECK(!run_in({edit(10, 51, 1, what::removed, "p/a"), gap(9, 50, what::removed)}).is_in_gap());
    CHECK(!run_in({edit(10, 70, 2, what::removed, "p/a"), gap(9, 50, what::removed)}).is_in_gap());
}
