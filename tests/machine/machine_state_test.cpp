// What log entries do to the state of a cluster, and what its snapshots hold.
#include <lockstep/cluster/machine/command_format.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/machine/replicable.hpp>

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

struct forgetful_adder : adder<1> {
    void serialize(auto&) {}
};
/// Answers with the float that has the bits of the command.
struct float_caster : adder<1> {
    using answer = float;
    static float apply(int bits) { return std::bit_cast<float>(bits); }
};
/// Version 2 of adder, with one more field in its answer.
struct telling_adder : adder<2> {
    struct answer {
        int sum = 0;
        bool is_large = false;
        void serialize(auto& ar) {
            ar(sum);
            if (ar.version() >= 2) ar(is_large);
        }
    };
    answer apply(int number) { return {adder::apply(number), number > 9}; }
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

    applied_batch append(const numbered_command& c) { return append_entry(encode_numbered(c)); }
    applied_batch mark(const log_mark& m = {}) { return append_entry(encode_mark(m)); }
    applied_batch append_entry(shared_bytes data) {
        log.push_back({log_index(log.size() + 1), term(1), raft::entry_kind::command, std::move(data)});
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

TEST_CASE("a machine without time stops at a time entry, unless a later version has given time up") {
    const shared_bytes of_version_1 = encode_time_entry({duration(5), 1});
    CHECK(logged().append_entry(of_version_1).failure.code == errc::newer_format);
    CHECK(!logged(kind_of<adder<2>>()).append_entry(of_version_1).failure.code);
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

TEST_CASE("a mark ends a window, and a snapshot behind it keeps the shapes and the open window") {
    const command_shapes shapes{{1, {{0, 7}}}};
    const auto digest = [&](bool reloads) {
        logged l;
        CHECK(!l.state.marks().shapes);
        for (const node_id member : {self, other, no_node}) CHECK(l.mark({member, shapes}).windows.size() == 1);
        CHECK(!l.state.marks().unchecked_after);
        CHECK(l.send(add(1)).marks.unchecked_after == log_index(4));
        if (reloads) REQUIRE(!l.reload().code);
        CHECK(l.state.marks().shapes->agreed() == shapes);
        return l.mark().windows.at(0).digest;
    };
    CHECK(digest(true) == machine_digest{log_index(6), digest(false).digest, log_index(5)});
}

TEST_CASE("from the first mark on, all NaNs of answers have one pattern") {
    constexpr int negative_nan = -0x3fffff, infinity = 0x7f800000, usual_nan = 0x7fc00000;
    logged l(kind_of<float_caster>());
    CHECK(sum_in(l.answer(add(negative_nan))) == negative_nan);
    l.mark();
    if (GENERATE(false, true)) REQUIRE(!l.reload(kind_of<float_caster>()).code);
    CHECK(sum_in(l.answer(add(negative_nan))) == usual_nan);
    CHECK(sum_in(l.answer(add(infinity + 1))) == usual_nan);
    CHECK(sum_in(l.answer(add(infinity))) == infinity);
}

TEST_CASE("a reloaded copy vouches for the machine only after a whole window with commands") {
    const bool forgets = GENERATE(false, true);
    logged l(forgets ? kind_of<forgetful_adder>() : kind_of<adder<1>>());
    l.mark();
    l.send(add(1));
    l.state.begin_trial();
    CHECK(l.send(add(1)).windows.at(0).trial != trial_result::alike);
    CHECK(l.mark().windows.at(0).trial != trial_result::alike);
    l.send(add(1));
    CHECK(l.mark().windows.at(0).trial == (forgets ? trial_result::differs : trial_result::alike));
}

TEST_CASE("an old node repeats the kept answer of an upgraded one only if it can read all of it") {
    logged l(kind_of<telling_adder>());
    l.open(other, 1);
    const machine_command small = request(l.open_session(), 1, 5), large = request(l.open_session(), 1, 50);
    l.send(small);
    l.send(large);
    REQUIRE(!l.reload().code);
    CHECK(!l.answer(small).error);
    CHECK(sum_in(l.answer(small)) == 5);
    CHECK(l.answer(large).error == errc::outcome_unknown);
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
    const machine_command bound{.kind = machine_command::what::in_term, .term = term(7)};
    CHECK(as_text(encode_machine_command(bound).view()) == "\3\1\0\0\0\7\0\0\0\0\0\0\0"sv);
    CHECK(as_text(encode_time_entry({duration(5), 2}).view()) == "\4\5\0\0\0\0\0\0\0\2\0\0\0"sv);
    CHECK(decode_machine_command(shared_bytes::copy_of("\4")).error() == errc::newer_format);
    CHECK(decode_machine_command(shared_bytes::copy_of("\1\1")).error() == errc::corrupt);
    const shared_bytes mark = encode_mark({other, {{4, {{5, 6}}}}});
    CHECK(as_text(mark.view()) == "\3\2\0\0\0\0\0\0\0\1\0\0\0\4\0\0\0\1\0\0\0\5\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0"sv);
    for (std::size_t size = 0; size < mark.size(); ++size) CHECK(!decode_mark(mark.view().first(size)));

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
