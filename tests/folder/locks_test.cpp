// The rules for locks, their encodings, and the two sides of their time.
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/codec/tree_snapshot.hpp>
#include <lockstep/folder/node/locks/lock_expiry.hpp>
#include <lockstep/folder/node/locks/lock_lease.hpp>

#include <tests/catch.hpp>
#include <tests/folder/origin.hpp>

namespace locks_test {

using namespace lockstep;
using namespace lockstep::folder;
using namespace std::chrono_literals;

/// Nodes 1 to 3 have sessions. Each command passes through its encoding.
struct lock_log : test::history {
    lock_log() {
        for (std::uint64_t node = 1; node <= 3; ++node) add(test::origin(node).open());
    }
    outcome_kind send(std::uint64_t node, command c) {
        const session_state session = *committed.session(node_id(node));
        c.session = {node_id(node), session.number};
        c.sequence = session.last + 1;
        if (c.what == operation::lock) asked = c.entry = {c.session, c.sequence};
        encoded = encode_command(c);
        REQUIRE(decode_command(encoded).value() == c);
        return add(c).kind;
    }
    outcome_kind ask(std::uint64_t node, const std::string& name, bool queues = true, std::uint32_t ttl_ms = 2000) {
        command c = lock_command(operation::lock, name, {});
        c.ttl_ms = ttl_ms;
        c.queues = queues;
        return send(node, c);
    }
    entry_id queue_up(std::uint64_t node) {
        REQUIRE(ask(node, "job") == outcome_kind::applied);
        return asked;
    }
    outcome_kind renew(std::uint64_t node, entry_id id) {
        return send(node, lock_command(operation::renew, "job", id));
    }
    outcome_kind unlock(std::uint64_t node, entry_id id) {
        return send(node, lock_command(operation::unlock, "job", id));
    }
    lock_requests queue() const { return queue_of(committed.locks(), "job"); }

    entry_id asked;
    shared_bytes encoded;
};

TEST_CASE("requests hold a lock in the order of the log") {
    lock_log log;
    const entry_id first = log.queue_up(3), second = log.queue_up(1), third = log.queue_up(2);
    const lock_request holder = log.queue().front();
    CHECK(holder.id == first);
    CHECK(log.renew(1, second) == outcome_kind::refused);
    CHECK(log.renew(1, first) == outcome_kind::refused);
    CHECK(log.unlock(1, first) == outcome_kind::refused);
    CHECK(log.unlock(1, second) == outcome_kind::applied);
    CHECK(log.queue().front() == holder);
    CHECK(log.unlock(3, first) == outcome_kind::applied);
    CHECK(log.queue().front().id == third);
    CHECK(log.queue().front().fence == holder.fence + 2);
    CHECK(log.queue().front().renewed == log.last);
    CHECK(log.renew(3, first) == outcome_kind::refused);
    CHECK_FALSE(find_fault(log.committed));
}

TEST_CASE("a request is refused if it is invalid, would wait against its will, or is one too many") {
    lock_log log;
    for (const std::string& name : {std::string(), std::string("a\nb"), std::string(256, 'n')})
        CHECK(log.ask(1, name) == outcome_kind::invalid);
    for (const std::uint32_t ttl_ms : {1999u, 3'600'001u})
        CHECK(log.ask(1, "job", true, ttl_ms) == outcome_kind::invalid);
    CHECK(log.ask(1, "/../no path", false) == outcome_kind::applied);
    CHECK(log.ask(2, "/../no path", false) == outcome_kind::refused);
    while (log.committed.locks().size() < lock_requests_max) log.queue_up(1);
    CHECK(log.ask(2, "other") == outcome_kind::refused);
}

TEST_CASE("a new session ends the waiters of its node, and leaves its holders") {
    lock_log log;
    const entry_id holder = log.queue_up(1);
    log.queue_up(1);
    const entry_id other = log.queue_up(2);
    log.add(test::origin(1, 2).open());
    REQUIRE(log.queue().size() == 2);
    CHECK(log.queue()[0].id == holder);
    CHECK(log.queue()[1].id == other);
    CHECK(log.renew(1, holder) == outcome_kind::refused);
}

TEST_CASE("an expiry is due a ttl after the last renewal, and is refused after a newer one") {
    lock_log log;
    const entry_id holder = log.queue_up(1);
    log.queue_up(1);
    const entry_id waiter = log.queue_up(2);
    lock_expiry expiry;
    const auto is_due = [&](duration time) {
        expiry.look(log.committed.locks(), time_point(time));
        return expiry.is_due(log.queue().front(), time_point(time));
    };
    CHECK_FALSE(is_due(10s));
    CHECK_FALSE(is_due(11999ms));
    CHECK(is_due(12s));
    const auto late = expiry.expire(log.queue(), /*is_away=*/false);
    CHECK_FALSE(is_due(20s));
    CHECK(log.renew(1, holder) == outcome_kind::applied);
    CHECK(log.send(2, late.at(0)) == outcome_kind::refused);
    CHECK_FALSE(is_due(21s));
    CHECK(is_due(23s));
    for (const command& c : expiry.expire(log.queue(), /*is_away=*/true)) log.send(2, c);
    CHECK(log.queue().front().id == waiter);
    CHECK_FALSE(is_due(30s));
}

TEST_CASE("a lease counts from before its renewal was asked for") {
    lock_lease lease(12s, time_point(100s));
    CHECK(lease.may_begin(time_point(101s)));
    CHECK(lease.renew_at() == time_point(102s));
    lease.asking(time_point(102s));
    CHECK(lease.stop_at() == time_point(106s));
    lease.renewed(time_point(105s));
    CHECK_FALSE(lease.may_begin(time_point(105s)));
    CHECK(lease.stop_at() == time_point(108s));
    CHECK(lease.kill_at() == time_point(111s));
}

TEST_CASE("only a tree with requests has version 3, and no damage to it passes") {
    const auto encode = [](const tree& t) { return tree_encoder(t).next(1 << 20); };
    const auto decode = [](const byte_buffer& bytes) {
        tree_decoder decoder;
        for (const std::byte& one : bytes) (void)decoder.feed({&one, 1});
        return decoder.finish();
    };
    lock_log log;
    const entry_id holder = log.queue_up(1), waiter = log.queue_up(2);
    const byte_buffer bytes = encode(log.committed);
    CHECK(bytes.front() == std::byte{3});
    CHECK(decode(bytes).value() == log.committed);
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        byte_buffer damaged = bytes;
        damaged[at] ^= std::byte{1};
        CHECK_FALSE(decode(damaged).has_value());
    }
    log.unlock(1, holder);
    log.unlock(2, waiter);
    tree never_locked;
    log.committed.for_each_session([&](node_id node, session_state state) { never_locked.set_session(node, state); });
    CHECK(encode(log.committed) == encode(never_locked));
    CHECK(encode(never_locked).front() == std::byte{1});
}

TEST_CASE("a command about a lock has version 5 and no chunks") {
    lock_log log;
    log.queue_up(1);
    CHECK(version_of_command(log.encoded.view()) == 5);
    CHECK(log.encoded.size() == 62);
    CHECK_FALSE(is_chunked_command(log.encoded.view()));
    for (std::size_t size = 0; size < log.encoded.size(); ++size)
        CHECK_FALSE(decode_command(log.encoded.slice(0, size)).has_value());
}

}  // namespace locks_test
