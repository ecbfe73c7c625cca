// Parts of a host's directory are older than the rest, or damaged.
#include <tests/groups/hosts.hpp>

#include <filesystem>
#include <fstream>

using namespace groups_test;
namespace fs = std::filesystem;

namespace {

/// Host 1 is the one that is restored.
struct restored_hosts : hosts<> {
    restored_hosts(std::uint64_t count, std::uint64_t groups) : hosts(count) {
        start_hosts();
        found(groups);
        destroy_host(1);
        fs::copy(home / "log", home / "other", fs::copy_options::recursive);
        start_host(1);
    }
    void restart() {
        destroy_host(1);
        start_host(1);
    }
    /// Without the log's summaries, only the groups' directories reveal an older log.
    void exchange_logs(bool keeps_summaries = false) {
        destroy_host(1);
        if (!keeps_summaries)
            for (const char* name : {"summary.0", "summary.1"}) fs::remove(home / name);
        fs::rename(home / "log", home / "aside");
        fs::rename(home / "other", home / "log");
        fs::rename(home / "aside", home / "other");
        start_host(1);
    }
    bool starts_with_vote(std::uint64_t id) { return get(start(1, id).async_status(use_future)).members.at(0).votes; }
    void damage(const std::string& file) const { std::fstream(home / file).put('?'); }

    const fs::path home = directory(1);
};

}  // namespace

TEST_CASE("one group's proof of an older log takes the votes of all groups, once", "[groups]") {
    restored_hosts net(3, 2);
    const auto lose_notes = [&](const fs::path& of) {
        net.destroy_host(1);
        fs::remove(net.home / of / "applied");
    };
    SECTION("an applied entry") { add_line(net.start(1, 1), "later"); }
    SECTION("a snapshot") {
        add_line(net.start(1, 1), "later");
        get(net.at(1, 1).async_snapshot(use_future));
        lose_notes("groups/1");
    }
    SECTION("a group that is younger than the log") {
        for (const std::uint64_t on : {1U, 2U, 3U}) net.start(on, 3);
        read_all(net.at(1, 3));
        lose_notes("groups/3");
    }
    net.exchange_logs();
    net.restart();
    REQUIRE(!net.starts_with_vote(2));
    CHECK(net.reports_soon("return its vote is async_promote()"));
    get(net.at(1, 2).async_promote(node_id(11), use_future));

    net.restart();
    CHECK(net.starts_with_vote(2));
    CHECK(!net.starts_with_vote(1));
}

TEST_CASE("a later start with state_moved does not return the vote of an older log", "[groups]") {
    restored_hosts net(3, 1);
    add_line(net.start(1, 1), "saved");
    get(net.at(1, 1).async_snapshot(use_future));
    net.destroy_host(1);
    fs::remove_all(net.home / "other");
    fs::copy(net.home / "log", net.home / "other", fs::copy_options::recursive);
    net.start_host(1);
    add_line(net.start(1, 1), "later");
    for (const std::uint64_t on : {1U, 2U, 3U}) net.destroy_host(on);

    const bool only_summaries_tell = GENERATE(false, true);
    if (only_summaries_tell) fs::remove(net.home / "groups/1/applied");
    net.exchange_logs(only_summaries_tell);
    REQUIRE(!net.starts_with_vote(1));
    net.restart();
    cluster_options moved = net.options(1);
    moved.state_moved = true;
    CHECK(!get(net.start(1, 1, moved).async_status(use_future)).members.at(0).votes);
}

TEST_CASE("a sole member does not start on an older log, and both of its remedies work", "[groups]") {
    restored_hosts net(1, 1);
    for (const std::uint64_t id : {1U, 2U}) {
        add_line(net.start(1, id), "saved");
        get(net.at(1, id).async_snapshot(use_future));
        add_line(net.at(1, id), "logged");
    }
    const bool keeps_summaries = GENERATE(false, true);
    net.exchange_logs(keeps_summaries);
    for (const std::uint64_t id : {1U, 2U, 1U}) check_refusal(net.make(1, id), errc::corrupt, "found_anew");

    cluster_options o = net.options(1);
    SECTION("the newer log") {
        net.exchange_logs(keeps_summaries);
        if (keeps_summaries) o.found_anew = "despite the mark";
        for (const std::uint64_t id : {1U, 2U}) CHECK(read_all(net.start(1, id, o)) == lines{"saved", "logged"});
    }
    SECTION("found_anew") {
        o.found_anew = "after the loss";
        for (const std::uint64_t id : {1U, 2U}) net.start(1, id, o);
        net.restart();
        for (const std::uint64_t id : {1U, 2U}) CHECK(read_all(net.start(1, id)) == lines{"saved"});
    }
}

TEST_CASE("the remedy for a damaged file of a host keeps the commands", "[groups]") {
    restored_hosts net(1, 1);
    add_line(net.start(1, 1), "kept");
    net.destroy_host(1);
    SECTION("stamp") { net.damage("groups/1/stamp"); }
    SECTION("machine") { REQUIRE(fs::remove(net.home / "groups/1/machine")); }
    SECTION("members") {
        net.damage("groups/1/members");
        net.start_host(1);
        check_refusal(net.make(1, 1), errc::corrupt, "Remove that file");
        fs::remove(net.home / "groups/1/members");
    }
    SECTION("host") {
        net.damage("host");
        group_host_options o = net.host_options(1);
        check_refusal(net.make_host(o), errc::corrupt, "in an empty directory");
        o.directory = net.home / "empty";
        started(net.make_host(o));
        fs::rename(net.home / "empty/host", net.home / "host");
    }
    net.restart();
    CHECK(read_all(net.start(1, 1)) == lines{"kept"});
}
