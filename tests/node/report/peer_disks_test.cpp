// How a node estimates for how long the disk of a peer has been behind.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/peer_disks.hpp>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

constexpr node_id peer(2);
const time_point start(1h);

void is_at(peer_disks& disks, std::uint64_t synced, time_point now) {
    disks.answered(peer, progress_report{log_index(synced), {}}, now);
}

}  // namespace

TEST_CASE("a disk is behind since the commit of the first entry that it lacks") {
    peer_disks disks;
    CHECK_FALSE(disks.synced(peer));
    disks.asked(log_index(10), start);
    is_at(disks, 10, start);
    CHECK(disks.synced(peer) == log_index(10));
    CHECK_FALSE(disks.behind_since(peer));
    disks.asked(log_index(11), start + 1s);
    disks.asked(log_index(12), start + 2s);
    CHECK(disks.behind_since(peer) == start + 1s);
    is_at(disks, 11, start + 2s);
    CHECK(disks.behind_since(peer) == start + 2s);
    is_at(disks, 12, start + 3s);
    CHECK_FALSE(disks.behind_since(peer));
}

TEST_CASE("a disk that loses an old file is behind since then, not since that file was committed") {
    peer_disks disks;
    disks.asked(log_index(10), start);
    is_at(disks, 10, start);
    disks.asked(log_index(10), start + 100s);
    is_at(disks, 10, start + 100s);
    is_at(disks, 9, start + 101s);
    CHECK(disks.behind_since(peer) == start + 100s);
    is_at(disks, 9, start + 200s);
    CHECK(disks.behind_since(peer) == start + 100s);
}

TEST_CASE("after a million commits, the start of a long or a short lag is known within ten seconds") {
    constexpr std::uint64_t last = 1'000'000;
    for (const std::uint64_t synced : {std::uint64_t{0}, last - 100}) {
        peer_disks disks;
        for (std::uint64_t i = 1; i <= last; ++i) {
            disks.asked(log_index(i), start + i * 1s);
            if (i == synced) is_at(disks, synced, start + i * 1s);
        }
        if (synced == 0) is_at(disks, 0, start + last * 1s);
        const auto since = disks.behind_since(peer);
        REQUIRE(since);
        CHECK(*since >= start + synced * 1s);
        CHECK(*since <= start + (synced + 10) * 1s);
    }
}

TEST_CASE("the unwritable path of a peer is reported until its disk is in sync") {
    peer_disks disks;
    disks.asked(log_index(10), start);
    is_at(disks, 9, start);
    CHECK(disks.unwritable(peer).empty());
    disks.answered(peer, trouble_report{log_index(9), "a: permission denied"}, start);
    is_at(disks, 9, start);
    CHECK(disks.unwritable(peer) == "a: permission denied");
    is_at(disks, 10, start);
    CHECK(disks.unwritable(peer).empty());
}

TEST_CASE("the reason why a peer waits is reported until it works again") {
    peer_disks disks;
    disks.answered(peer, progress_report{log_index(9), "its directory, which is gone"}, start);
    CHECK(disks.waiting_for(peer) == "its directory, which is gone");
    is_at(disks, 9, start);
    CHECK(disks.waiting_for(peer).empty());
}

TEST_CASE("a node is blocked since its first report of a reason, even if the reason changes") {
    peer_disks disks;
    disks.answered(peer, progress_report{log_index(1), "a leader"}, start);
    disks.answered(peer, progress_report{log_index(1), "its directory"}, start + 1s);
    CHECK(disks.blocked(peer, start + 5s) == 5s);
    is_at(disks, 1, start + 6s);
    CHECK(disks.blocked(peer, start + 7s) == 0s);
}
