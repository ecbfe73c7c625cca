// Real hosts whose log is damaged or missing.
#include <tests/groups/hosts.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>

using namespace groups_test;

namespace {

void spoil_word(const std::string& host, const std::string& word) {
    std::fstream segment(host + "/log/wal/wal-0000000000000001.log", std::ios::in | std::ios::out | std::ios::binary);
    std::string bytes(1 << 20, '\0');
    segment.read(bytes.data(), std::ssize(bytes));
    REQUIRE(bytes.find(word) != std::string::npos);
    segment.seekp(static_cast<std::streamoff>(bytes.find(word))).put('?');
}

bool has_own_vote(group& member) {
    const cluster_status now = get(member.async_status(use_future));
    return std::ranges::any_of(now.members, [&](const member_info& m) { return m.id == now.id && m.votes; });
}

}  // namespace

TEST_CASE("a member that has lost records refills, and votes only after its promotion", "[groups]") {
    hosts net(3);
    net.start_hosts();
    net.found(2);
    add_line(net.at(3, 1), "precious");
    add_line(net.at(3, 2), "sound");
    add_line(net.at(3, 1), "later");
    net.destroy_host(3);
    const bool loses_all = GENERATE(false, true);
    if (loses_all) std::filesystem::remove_all(net.directory(3) + "/log");
    else spoil_word(net.directory(3), "precious");
    net.start_host(3);
    CHECK(net.reports_soon("group 1 may have lost a vote or entries"));
    net.destroy_host(3);

    net.start_host(3);
    CHECK(read_all(net.start(3, 1)) == lines{"precious", "later"});
    CHECK(read_all(net.start(3, 2)) == lines{"sound"});
    CHECK(!has_own_vote(net.at(3, 1)));
    CHECK(has_own_vote(net.at(3, 2)) == !loses_all);
    CHECK(!error_of(net.at(1, 1).async_promote(node_id(13), use_future)));
    read_all(net.at(3, 1));
    CHECK(has_own_vote(net.at(3, 1)));
}

TEST_CASE("a sole member that has lost an entry goes on only with found_anew", "[groups]") {
    hosts net(1);
    net.start_hosts();
    net.found(2);
    add_line(net.at(1, 2), "sound");
    add_line(net.at(1, 1), "earlier");
    add_line(net.at(1, 1), "precious");
    net.destroy_host(1);
    spoil_word(net.directory(1), "precious");

    net.start_host(1);
    CHECK(read_all(net.start(1, 2)) == lines{"sound"});
    check_refusal(net.make(1, 1), errc::corrupt, "found_anew");
    cluster_options anew = net.options(1);
    anew.found_anew = "after the damage";
    CHECK(read_all(net.start(1, 1, anew)) == lines{"earlier"});
}
