// What log entries do to the state of a cluster, and what its snapshots hold.
#include <lockstep/machine/command_format.hpp>
#include <lockstep/machine/machine_state.hpp>
#include <lockstep/machine/replicable.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

/// Adds numbers, and throws at a negative one.
template <std::uint32_t Version>
struct adder {
    static constexpr std::uint32_t version = Version;
    using command = int;
    using answer = int;
    int sum = 0;
    int apply(int number) { return number < 0 ? throw std::runtime_error("negative") : sum += number; }
    void serialize(auto& ar) { ar(sum); }
};

constexpr node_id self{1}, other{2};

machine_command add(int number, std::uint32_t version = 1) {
    byte_sink to;
    archives::write_value(to, number, version);
    return {.bytes = shared_bytes(std::move(to.held())), .version = version};
}
machine_command request(log_index client, std::uint64_t number, int added) {
    machine_command c = add(added);
    c.kind = machine_command::what::request;
    c.request = {client_id(client.value), number};
    return c;
}
int sum_in(const own_command& c) {
    int sum = 0;
    archives::read_value(c.answer.bytes, sum, 1);
    return sum;
}

/// The state of node 1 in a cluster of two, and its log.
struct logged {
    explicit logged(const machine_kind& kind = kind_of<adder<1>>()) : state(kind, 4) {
        REQUIRE(!state.create().code);
        state.found({self, other});
        open(self, kind.version);
    }

    applied_batch append(const numbered_command& c) {
        log.push_back({log_index(log.size() + 1), term(1), raft::entry_kind::command, encode_numbered(c)});
        return state.apply({log.back()}, self, stop_flag(false));
    }
    void open(node_id node, std::uint32_t version) {
        append({numbered_command::what::open, node, state.nodes().session_of(node), 0, encode_opening(version), 2});
    }
    applied_batch numbered(std::uint64_t number, shared_bytes payload) {
        return append({numbered_command::what::command, self, log_index(1), number, std::move(payload), 2});
    }
    applied_batch send(const machine_command& c) {
        return numbered(state.nodes().last_of(self) + 1, encode_machine_command(c));
    }
    own_command answer(const machine_command& c) { return send(c).own.at(0); }
    log_index open_session(std::uint64_t sessions_max = 2) {
        return answer({.kind = machine_command::what::open_session, .sessions_max = sessions_max}).answer.index;
    }

    /// Replaces the state by its own snapshot, as loaded by a machine of that kind.
    storage_error reload(const machine_kind& kind = kind_of<adder<1>>()) {
        const frozen_state frozen = state.freeze();
        byte_sink to;
        frozen.write(to);
        byte_source from{byte_view(to.held())};
        state = machine_state(kind, 4);
        return state.load(frozen.at, from);
    }

    machine_state state;
    std::vector<raft::entry> log;
};

}  // namespace

TEST_CASE("of a command and its withdrawal, the first in the log counts") {
    logged l;
    l.numbered(1, {});
    CHECK(l.numbered(1, encode_machine_command(add(100))).own.at(0).what == session_table::outcome::duplicate);
    CHECK(sum_in(l.answer(add(1))) == 1);
    l.numbered(2, {});
    CHECK(sum_in(l.answer(add(1))) == 2);
}

TEST_CASE("a session applies a request once, also after a snapshot") {
    logged l;
    const log_index client = l.open_session();
    CHECK(sum_in(l.answer(request(client, 0, 5))) == 5);
    CHECK(sum_in(l.answer(request(client, 7, 5))) == 10);
    if (GENERATE(false, true)) REQUIRE(!l.reload().code);
    CHECK(sum_in(l.answer(request(client, 7, 5))) == 10);
    CHECK(l.answer(request(client, 6, 5)).error == errc::stale_request);
    CHECK(l.answer(request(client + 1, 8, 5)).error == errc::session_expired);
    CHECK(sum_in(l.answer(add(0))) == 10);
}

TEST_CASE("one session too many ends the one that was unused for longest") {
    logged l;
    const log_index first = l.open_session(), second = l.open_session();
    l.answer(request(first, 1, 1));
    if (GENERATE(false, true)) REQUIRE(!l.reload().code);
    const log_index third = l.open_session();
    CHECK(l.answer(request(second, 1, 1)).error == errc::session_expired);
    CHECK(!l.answer(request(first, 2, 1)).error);
    CHECK(!l.answer(request(third, 1, 1)).error);
}

TEST_CASE("a version is reached once every member has told it, and then stays") {
    logged l(kind_of<adder<2>>());
    CHECK(l.state.version_reached() == 1);
    l.open(other, 1);
    CHECK(l.state.version_reached() == 1);
    l.open(other, 3);
    CHECK(l.state.version_reached() == 2);
    l.open(other, 1);
    REQUIRE(!l.reload(kind_of<adder<2>>()).code);
    CHECK(l.state.version_reached() == 2);
}

TEST_CASE("a command or a snapshot of a newer machine is not read") {
    logged older;
    const applied_batch batch = older.send(add(1, 2));
    CHECK(batch.failure.code == errc::newer_format);
    CHECK(batch.entries.empty());
    CHECK(logged(kind_of<adder<2>>()).reload(kind_of<adder<1>>()).code == errc::newer_format);
    CHECK(!logged(kind_of<adder<1>>()).reload(kind_of<adder<2>>()).code);
}

TEST_CASE("an upgraded node writes snapshots that the oldest member reads") {
    const std::uint32_t of_other = GENERATE(1U, 2U);
    logged l(kind_of<adder<2>>());
    l.open(other, of_other);
    CHECK(l.reload(kind_of<adder<1>>()).code == (of_other == 1 ? error_code() : errc::newer_format));
}

TEST_CASE("an exception of apply() is a failure that names the entry") {
    const applied_batch batch = logged().send(add(-1));
    CHECK(batch.failure.code == errc::machine_failed);
    CHECK(batch.failure.detail == "the machine failed at entry 2 of the Raft log, this node stops (negative)");
    CHECK(batch.own.empty());
}

TEST_CASE("digests tell different answers apart, and skip a window that a snapshot cuts") {
    const auto digests = [](int second, bool reloads) {
        logged l;
        std::vector<digest_report> all;
        for (const int number : {second, 9 - second, 0, 1, 1, 1, 1}) {
            for (const digest_report& d : l.send(add(number)).digests) all.push_back(d);
            if (reloads && l.log.size() == 2) REQUIRE(!l.reload().code);
        }
        return all;
    };
    const auto usual = digests(1, false);
    REQUIRE(usual.size() == 2);
    CHECK(digests(2, false).at(0) != usual.at(0));
    CHECK(digests(1, true) == std::vector{usual.at(1)});
}

TEST_CASE("entries that the state has already are skipped") {
    logged l;
    l.send(add(1));
    CHECK(l.state.apply(l.log, self, stop_flag(false)).entries.empty());
}

TEST_CASE("the bytes of commands and snapshots are as documented") {
    using namespace std::string_view_literals;
    CHECK(as_text(encode_machine_command(add(3, 2)).view()) == "\0\2\0\0\0\3\0\0\0"sv);
    const machine_command once = request(log_index(5), 6, 3);
    CHECK(as_text(encode_machine_command(once).view()) == "\1\1\0\0\0\5\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0\3\0\0\0"sv);
    CHECK(decode_machine_command(encode_machine_command(once)).value() == once);
    CHECK(decode_machine_command(shared_bytes::copy_of("\3")).error() == errc::newer_format);
    CHECK(decode_machine_command(shared_bytes::copy_of("\1\1")).error() == errc::corrupt);

    logged l;
    l.send(add(3));
    byte_sink snapshot, expected;
    l.state.freeze().write(snapshot);
    using u32 = std::uint32_t;
    using u64 = std::uint64_t;
    archives::writer(expected, 1)(std::uint8_t{1}, u32{1}, u64{2}, u64{1}, u64{1}, u64{1}, u64{2}, u64{0}, u64{0},
                                  u64{2}, u64{1}, u32{1}, u64{2}, u32{0}, u32{1}, u64{0}, 3);
    CHECK(snapshot.held() == expected.held());
}
