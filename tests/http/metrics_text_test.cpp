#include <lockstep/folder/http/metrics_text.hpp>

#include <tests/catch.hpp>

#include <string>

namespace {

using namespace std::chrono_literals;

bool has_sample(const lockstep::node_status& status, const std::string& sample) {
    return lockstep::metrics_text(status).find("\nlockstep_" + sample + "\n") != std::string::npos;
}

}  // namespace

TEST_CASE("a bucket of a histogram counts every duration up to its bound") {
    lockstep::node_status status;
    for (const lockstep::duration time : {250ms, 500ms, 60'000ms}) status.commit_durations.add(time);
    CHECK(has_sample(status, R"(commit_duration_seconds_bucket{le="0.00025"} 0)"));
    CHECK(has_sample(status, R"(commit_duration_seconds_bucket{le="0.25"} 1)"));
    CHECK(has_sample(status, R"(commit_duration_seconds_bucket{le="30"} 2)"));
    CHECK(has_sample(status, R"(commit_duration_seconds_bucket{le="+Inf"} 3)"));
    CHECK(has_sample(status, "commit_duration_seconds_sum 60.75"));
    CHECK(has_sample(status, "commit_duration_seconds_count 3"));
}

TEST_CASE("metrics give times in seconds, and large numbers exactly") {
    lockstep::node_status status;
    status.behind = 1500ms;
    status.history_oldest_ms = 1'900'000'000'125;
    status.bytes_sent = UINT64_MAX;
    status.state = "disk_full";
    CHECK(has_sample(status, "behind_seconds 1.5"));
    CHECK(has_sample(status, "history_oldest_timestamp_seconds 1900000000.125"));
    CHECK(has_sample(status, "sent_bytes_total 18446744073709551615"));
    CHECK(has_sample(status, R"(state{state="disk_full"} 1)"));
    CHECK(has_sample(status, R"(state{state="ready"} 0)"));
}
