// Tests whether a transport fulfils the requirements of `changes_peers` and `carries_joins`
// (docs/concepts/transport.md).
//
// The Fixture is that of transport_conformance.hpp. Each call of make() gives the machine a new key, and it provides:
//     public_key key(node_id);                   the key of that machine
//
// check_membership<Fixture>(args...) creates fixtures from args, and returns one line per failure.
// check_open_membership does the same for a transport that only models `changes_peers`. Its Fixture needs no key().
#pragma once

#include <lockstep/testing/transport_harness.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class membership_check : transport_harness<Fixture> {
    static_assert(changes_peers<typename Fixture::transport>);
    using harness = transport_harness<Fixture>;
    using harness::expect, harness::wait, harness::pass, harness::address, harness::fixture_, harness::machines_;
    using typename harness::machine;

public:
    explicit membership_check(fixture_maker<Fixture> fixtures) : harness(std::move(fixtures)) {}
    /// Runs only the tests without keys and joins.
    std::vector<std::string> run_open() {
        test_changes();
        return this->take_failures();
    }
    std::vector<std::string> run() {
        static_assert(carries_joins<typename Fixture::transport>);
        for (const bool keyed : {false, true}) {
            keyed_ = keyed;
            test_changes();
        }
        test("another key is neither dialled nor admitted", [this] { other_key(); });
        test("a member cannot pass for another", [this] { other_id(); });
        test("an open cluster gets keys", [this] { gets_keys(); });
        test("a join request is answered later", [this] { join(); });
        test("a join request goes only to the inviter's key", [this] { wrong_inviter(); });
        return this->take_failures();
    }

private:
    using ids = std::vector<std::uint64_t>;

    /// Makes all three machines first, since each list of peers needs their keys.
    template <class Body>
    void test(const std::string& name, Body body) {
        harness::test((keyed_ ? "with keys: " : "open: ") + name, [&] {
            for (std::uint64_t id = 1; id <= 3; ++id) machines_[id].link = fixture_->make(node_id(id));
            body();
        });
    }

    void test_changes() {
        test("a peer is added and removed", [this] { add_and_remove(); });
        test("a peer gets an address, and then another", [this] { addresses(); });
        test("a node above the highest id is not told that it was removed", [this] { too_new(); });
        test("a peer with an old log format is refused", [this] { old_format(); });
        test("peers change inside a callback", [this] { change_inside(); });
    }

    public_key key(std::uint64_t id) {
        if constexpr (carries_joins<typename Fixture::transport>) return fixture_->key(node_id(id));
        else return {};
    }
    peer_list listing(const ids& peers) {
        peer_list list{{}, keyed_, node_id(3)};
        for (const auto id : peers) list.peers.push_back({node_id(id), address(id), keyed_ ? key(id) : public_key{}});
        return list;
    }
    machine& start(std::uint64_t id, peer_list list, std::uint8_t log_format = newest_log_format) {
        machine& m = machines_[id];
        m.link->set_peers(std::move(list));
        const hello self{node_id(id), disk_id::from(id, 77), cluster_id::from(5, 5), log_format};
        expect(m.link->start(self, address(id), {}, m.callbacks()).has_value(), "start failed");
        return m;
    }
    /// Sends frames until one arrives.
    bool carries(std::uint64_t from, std::uint64_t to, channel on = channel::control) {
        const std::size_t before = machines_[to].received();
        bool sent = false;
        return wait(
            [&] {
                sent = sent || machines_[from].link->send(node_id(to), on, shared_bytes::copy_of("frame"));
                return machines_[to].received() > before;
            },
            "a frame did not arrive");
    }

    void add_and_remove() {
        machine& a = start(1, listing({1, 3}));
        machine& c = start(3, listing({1}));
        a.link->set_peers(listing({1, 2, 3}));
        machine& b = start(2, listing({1}));
        if (!carries(1, 2) || !carries(2, 1) || !carries(2, 1, channel::bulk) || !carries(1, 3)) return;
        const std::size_t frames = a.received();
        b.link->send(node_id(1), channel::control, shared_bytes::copy_of("late"));
        b.link->send(node_id(1), channel::bulk, shared_bytes::copy_of("late"));
        a.link->set_peers(listing({1, 3}));
        expect(a.lost.empty(), "a callback ran inside set_peers()");
        expect(!a.link->send(node_id(2), channel::control, {}), "send() took a frame for the removed peer");
        if (!wait([&] { return !b.removed_by.empty() && !a.lost.empty(); }, "the removal was not reported")) return;
        expect(b.removed_by[0] == node_id(1) && !b.reaches(1), "the removed peer is still connected");
        expect(a.received() == frames, "a frame of the removed peer was delivered");
        expect(a.lost == std::vector{node_id(2)} && c.lost.empty(), "another peer was disconnected");
    }

    void addresses() {
        peer_list list = listing({2}), list_of_b = listing({1});
        list.peers[0].address.clear();
        list_of_b.peers[0].address.clear();
        machine& a = start(1, list);
        start(2, list_of_b);
        pass();
        expect(!a.reaches(2) && a.problems.empty(), "a peer without an address was dialled");
        a.link->set_peers(listing({2}));
        if (!carries(1, 2)) return;
        list.peers[0].address = address(3);
        a.link->set_peers(list);
        expect(!a.reaches(2), "the connection to the old address stayed");
        wait([&] { return !a.lost.empty(); }, "`disconnected` was not called");
    }

    void too_new() {
        peer_list list = listing({});
        list.highest = node_id(1);
        machine& a = start(1, list);
        machine& b = start(2, listing({1}));
        if (!wait([&] { return !b.problems.empty(); }, "the refusal was not reported")) return;
        expect(b.removed_by.empty() && a.hellos.empty(), "the node was admitted, or told that it was removed");
        a.link->set_peers(listing({2}));
        carries(2, 1);
    }

    void old_format() {
        machine& a = start(1, listing({2}));
        machine& b = start(2, listing({1}), oldest_log_format);
        if (!carries(1, 2) || !carries(2, 1)) return;
        peer_list list = listing({2});
        list.log_format_min = newest_log_format;
        a.link->set_peers(list);
        if (!wait([&] { return !a.problems.empty() && !b.problems.empty(); }, "the refusal was not reported")) return;
        // The old peer admits each attempt of the other, until that has read its answer.
        wait([&] { return !a.reaches(2) && !b.reaches(1); }, "the old peer is connected");
        expect(a.reported_only("node 2 reads log format 5"), "the newer node does not name the format");
        expect(b.reported_only("upgrade the older node"), "the older node is not asked to upgrade");
    }

    void change_inside() {
        machine& a = start(1, listing({2}));
        start(2, listing({1}));
        std::size_t calls = 0;
        a.in_callback = [&] {
            if (++calls > 6) return;
            a.link->set_peers(listing({}));
            a.link->set_peers(listing({2}));
        };
        if (!wait([&] { return calls > 6; }, "the peer did not connect again")) return;
        pass();
        if (carries(1, 2)) carries(2, 1);
    }

    void other_key() {
        machine& a = start(1, listing({2}));
        machine& b = start(2, listing({1}));
        if (!carries(1, 2) || !carries(2, 1)) return;
        peer_list list = listing({2});
        list.peers[0].key = key(3);
        a.link->set_peers(list);
        std::size_t hellos = a.hellos.size();
        if (!wait([&] { return a.problems.size() >= 2 && !b.problems.empty(); }, "the key was not reported")) return;
        hellos += b.hellos.size();  // while its connections ended, one may have taken over from another
        pass();
        expect(!a.reaches(2) && !b.reaches(1), "a connection with the wrong key stayed");
        expect(a.hellos.size() + b.hellos.size() == hellos, "a hello passed to or from the wrong key");
        expect(a.problems.size() == 2 && b.reported_only("does not know this node's key"), "wrong problems");
        expect(b.removed_by.empty(), "a listed id was told that it was removed");
    }

    void other_id() {
        peer_list list = listing({2, 3});
        std::swap(list.peers[0].key, list.peers[1].key);
        machine& a = start(1, list);
        machine& b = start(2, listing({1}));
        wait([&] { return !b.problems.empty(); }, "the refusal was not reported");
        expect(a.hellos.empty(), "a member's key was admitted with the id of another");
    }

    void gets_keys() {
        peer_list open = listing({1, 2});
        open.keyed = false;
        machine& a = start(1, open);
        machine& b = start(2, open);
        if (!carries(1, 2) || !carries(2, 1)) return;
        a.link->set_peers(listing({1, 2}));
        expect(!a.reaches(2), "a clear connection stayed");
        if (!wait([&] { return !a.problems.empty() && !b.problems.empty(); }, "the refusal was not reported")) return;
        expect(b.reported_only("accepts only encrypted"), "a clear connection was not refused");
        expect(a.reported_only("without encryption"), "the clear connection was not reported");
        if (!carries(1, 2)) return;  // the node that knows of no keys can learn of them
        b.link->set_peers(listing({1, 2}));
        carries(2, 1);
    }

    void join() {
        machine& a = start(1, listing({}));
        const shared_bytes request(byte_buffer(1024, std::byte{1})), answer(byte_buffer(64 * 1024, std::byte{2}));
        std::optional<result<shared_bytes>> got;
        machines_[2].link->ask_to_join(address(1), hash_of(key(1)), request,
                                       [&](result<shared_bytes> r) { got = std::move(r); });
        if (!wait([&] { return !a.joins.empty(); }, "the request did not arrive")) return;
        expect(a.joins[0].key == key(2) && a.joins[0].bytes == request, "another key or request arrived");
        a.link->set_peers(listing({2}));
        pass();
        a.joins[0].answer(answer);
        if (!wait([&] { return got.has_value(); }, "the answer did not arrive")) return;
        expect(got->has_value() && **got == answer, "another answer arrived");
        expect(a.hellos.empty() && a.problems.empty(), "the newcomer was reported as a peer or a problem");
    }

    void wrong_inviter() {
        machine& a = start(1, listing({}));
        std::vector<error_code> errors;
        const auto note = [&](const result<shared_bytes>& r) { errors.push_back(r ? error_code() : r.error()); };
        machines_[2].link->ask_to_join(address(1), hash_of(key(1)), shared_bytes(byte_buffer(1025)), note);
        expect(errors.empty(), "the callback ran inside ask_to_join()");
        wait([&] { return !errors.empty(); }, "a request that is too large did not fail");
        machines_[2].link->ask_to_join(address(1), hash_of(key(3)), shared_bytes::copy_of("secret"), note);
        machines_[3].link->ask_to_join(address(1), hash_of(key(3)), shared_bytes::copy_of("secret"), note);
        machines_[3].link->stop();
        wait([&] { return errors.size() >= 2; }, "a request to another key did not fail");
        pass();
        expect(errors == std::vector<error_code>{errc::too_large, errc::wrong_node}, "wrong errors");
        expect(a.joins.empty(), "a request arrived");
    }

    bool keyed_ = false;
};

/// Runs all tests and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_membership(const Args&... args) {
    return membership_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

/// Runs the tests that need neither keys nor joins, and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_open_membership(const Args&... args) {
    return membership_check<Fixture>(fixtures_from<Fixture>(args...)).run_open();
}

}  // namespace lockstep::testing
