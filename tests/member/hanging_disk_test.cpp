#include <lockstep/cluster/member/hanging_disk.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Stands in for a runtime whose lane `chunks` has a job.
struct one_job {
    time_point now() const { return time; }
    std::optional<std::uint64_t> progress_of(lane l) const { return l == lane::chunks ? progress : std::nullopt; }

    void pass(duration length, std::uint64_t progress_per_look) {
        for (const time_point end = time + length; time < end; time += 200ms) {
            if (progress) *progress += progress_per_look;
            disk.look(*this);
        }
    }

    time_point time{1h};
    std::optional<std::uint64_t> progress = 0;
    hanging_disk disk{{lane::log, lane::chunks}};
};

}  // namespace

TEST_CASE("a disk hangs while a job has made no progress for ten seconds") {
    one_job job;
    job.pass(9s, 0);
    CHECK_FALSE(job.disk.hangs());
    job.pass(2s, 0);
    CHECK(job.disk.hangs(lane::chunks));
    CHECK_FALSE(job.disk.hangs(lane::log));
    job.pass(200ms, 1);
    CHECK_FALSE(job.disk.hangs());
}

TEST_CASE("a side lane that hangs counts as its main lane, if that is watched") {
    struct hanging_fsync : one_job {
        std::optional<std::uint64_t> progress_aside(side_lane l) const {
            return l == side_lane::syncs ? progress : std::nullopt;
        }
    } rt;
    const lane watched = GENERATE(lane::large, lane::reads);
    hanging_disk disk({watched});
    for (int second = 0; second < 12; ++second, rt.time += 1s) disk.look(rt);
    CHECK(disk.hangs(watched) == (watched == lane::large));
}

TEST_CASE("a long job, an idle lane and a suspended process are no hanging disk") {
    one_job job;
    SECTION("a long job") { job.pass(1min, 1); }
    SECTION("an idle lane") {
        job.progress.reset();
        job.pass(1min, 0);
    }
    SECTION("a suspended process") {
        job.pass(1s, 1);
        job.time += 1h;
        job.pass(1s, 0);
    }
    CHECK_FALSE(job.disk.hangs());
}
