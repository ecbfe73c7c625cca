// Tests whether a type fulfils the requirements of `transport` (docs/concepts/transport.md).
//
// A Fixture provides a network of machines. A new one is created for each test:
//     using transport = …;                       the type to test
//     std::unique_ptr<transport> make(node_id);  creates a transport for node 1, 2 or 3 on its own machine
//     std::string address(node_id);              the address where that machine listens
//     bool drive(predicate, duration most);      runs the event loop until predicate() is true; false after a timeout
//
// check_transport<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/concepts/transport.hpp>
#include <lockstep/testing/transport_harness.hpp>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class transport_check : transport_harness<Fixture> {
    static_assert(transport<typename Fixture::transport>);
    using harness = transport_harness<Fixture>;
    using harness::test, harness::expect, harness::wait, harness::pass, harness::address, harness::fixture_,
        harness::machines_;
    using typename harness::machine;

public:
    explicit transport_check(fixture_maker<Fixture> fixtures) : harness(std::move(fixtures)) {}
    std::vector<std::string> run() {
        test("frames arrive completely and in order", [this] { exchange(); });
        test("`connected` is called before the first frame", [this] { introduction(); });
        test("a full queue drops frames", [this] { full_queue(); });
        test("frames arrive in order on both channels", [this] { both_channels(); });
        test("a full bulk queue refuses frames and reports when there is room", [this] { full_bulk(); });
        test("control does not wait for bulk", [this] { control_first(); });
        test("sending to unknown or unconnected peers fails", [this] { nobody(); });
        test("connecting to the address of another node", [this] { wrong_node(); });
        test("connecting to a node of another cluster", [this] { other_cluster(); });
        test("a connection from a node that is not a peer", [this] { not_a_peer(); });
        test("a peer that stops and returns", [this] { back_again(); });
        test("listening on an address in use", [this] { address_in_use(); });
        test("stopping and destroying in a callback", [this] { stop_inside(); });
        return this->take_failures();
    }

private:
    static constexpr channel control = channel::control;
    static constexpr channel bulk = channel::bulk;

    static hello identity(std::uint64_t id, std::uint64_t cluster) {
        return {node_id(id), disk_id::from(id, 77), cluster ? cluster_id::from(cluster, cluster) : cluster_id()};
    }

    /// Starts a node on its machine. `peers` are node ids. Their addresses come from the fixture, unless `elsewhere`
    /// overrides them.
    machine& start(std::uint64_t id, std::vector<std::uint64_t> peers, std::uint64_t cluster = 0,
                   std::map<std::uint64_t, std::string> elsewhere = {}) {
        machine& m = machines_[id];
        m = machine();
        m.link = fixture_->make(node_id(id));
        std::vector<peer_address> list;
        for (const auto p : peers) list.push_back({node_id(p), elsewhere.contains(p) ? elsewhere[p] : address(p)});
        const auto started = m.link->start(identity(id, cluster), address(id), list, m.callbacks());
        expect(started.has_value(), "start failed");
        return m;
    }
    bool connected(std::uint64_t from, std::uint64_t to) {
        return wait([&] { return machines_[from].link->is_connected(node_id(to), control); },
                    "the connection was not made");
    }

    /// Waits for the bulk channel. A transport may connect it by itself, or only when it has refused a first frame.
    bool bulk_connected(std::uint64_t from, std::uint64_t to) {
        machine& m = machines_[from];
        if (m.link->is_connected(node_id(to), bulk)) return true;
        const std::size_t before = m.drained;
        expect(!m.link->send(node_id(to), bulk, numbered(0, 1)), "send() accepted a frame without a connection");
        const bool told = wait([&] { return m.drained > before; }, "`drained` was not called");
        return told && expect(m.link->is_connected(node_id(to), bulk), "bulk is not connected");
    }

    static shared_bytes numbered(std::size_t number, std::size_t bytes) {
        byte_buffer b(bytes);
        for (std::size_t i = 0; i < bytes; ++i) b[i] = static_cast<std::byte>((number * 131 + i * 7 + i / 256) & 0xff);
        return shared_bytes(std::move(b));
    }

    void exchange() {
        machine& a = start(1, {2});
        machine& b = start(2, {1});
        if (!connected(1, 2) || !connected(2, 1)) return;
        constexpr std::size_t count = 1000;
        const auto size = [](std::size_t i) { return i == 500 ? std::size_t(5u << 20) : i * i % 40'000; };
        for (std::size_t i = 0; i < count; ++i) {
            expect(a.link->send(node_id(2), control, numbered(i, size(i))), "send() refused a frame");
            expect(b.link->send(node_id(1), control, numbered(i + 1, i % 100)), "send() refused a frame");
        }
        expect(a.frames.empty() && b.frames.empty(), "a callback ran inside send()");
        wait([&] { return a.frames.size() >= count && b.frames.size() >= count; }, "not all frames arrived");
        bool right = a.frames.size() == count && b.frames.size() == count;
        for (std::size_t i = 0; right && i < count; ++i)
            right = b.frames[i].first == node_id(1) && b.frames[i].second == numbered(i, size(i)) &&
                    a.frames[i].first == node_id(2) && a.frames[i].second == numbered(i + 1, i % 100);
        expect(right, "different frames arrived");
        wait([&] { return a.link->queued_bytes(node_id(2), control) == 0; }, "the queue does not become empty");
        expect(a.link->counters().frames_sent == count, "wrong count of sent frames");
        expect(b.link->counters().frames_received == count, "wrong count of received frames");
    }

    void introduction() {
        machine& a = start(1, {2});
        machine& b = start(2, {1}, 5);
        if (!connected(1, 2) || !connected(2, 1)) return;
        a.link->send(node_id(2), control, numbered(1, 10));
        if (!wait([&] { return !b.frames.empty(); }, "the frame did not arrive")) return;
        expect(!b.frame_from_stranger, "a frame arrived before `connected` was called");
        if (!bulk_connected(2, 1)) return;
        expect(b.link->send(node_id(1), bulk, numbered(1, 10)), "send() refused a frame");
        if (!wait([&] { return !a.bulk.empty(); }, "the frame did not arrive")) return;
        expect(!a.frame_from_stranger, "a frame arrived on bulk before `connected` was called");
        expect(a.hellos.size() <= 2 && b.hellos.size() <= 2, "`connected` was called for bulk");
        expect(b.hellos.front() == identity(1, 0), "wrong hello of node 1");
        expect(!a.hellos.empty() && a.hellos.front() == identity(2, 5), "wrong hello of node 2");
    }

    void full_queue() {
        machine& a = start(1, {2});
        machine& b = start(2, {1});
        if (!connected(1, 2) || !connected(2, 1)) return;
        std::size_t sent = 0;
        const shared_bytes frame = numbered(1, 1u << 20);
        while (sent < 2000 && a.link->send(node_id(2), control, frame)) ++sent;
        expect(sent > 0 && sent < 2000, "the queue has no limit");
        expect(a.link->queued_bytes(node_id(2), control) <= sent * frame.size(),
               "queued_bytes() is larger than the sent frames");
        expect(a.link->counters().frames_dropped == 1, "the dropped frame was not counted");
        wait([&] { return b.frames.size() >= sent; }, "a frame that send() accepted was lost");
        expect(a.link->send(node_id(2), control, frame), "the queue stays full");
    }

    void both_channels() {
        constexpr std::size_t count = 600;
        const auto size = [](std::size_t i) { return i == 300 ? std::size_t(20u << 20) : i * i % 200'000; };
        std::vector<shared_bytes> frames;  // made first, since that is slow with a sanitizer
        for (std::size_t i = 0; i < count; ++i) frames.push_back(numbered(i, size(i)));
        machine& a = start(1, {2});
        machine& b = start(2, {1});
        if (!connected(1, 2) || !bulk_connected(1, 2)) return;
        const std::size_t drained = a.drained;
        std::size_t sent = 0;
        const auto produce = [&] {
            while (sent < count && a.link->send(node_id(2), bulk, frames[sent])) ++sent;
        };
        a.on_drained = [&](node_id to) {
            expect(to == node_id(2), "a callback named the wrong node");
            produce();
        };
        produce();
        expect(a.drained == drained, "a callback ran inside send()");
        std::size_t controls = 0;
        const auto done = [&] {
            if (controls < 200 && a.link->send(node_id(2), control, numbered(controls, controls))) ++controls;
            return b.bulk.size() >= count && b.frames.size() >= 200;
        };
        if (!wait(done, "not all frames arrived")) return;
        bool right = b.bulk.size() == count && b.frames.size() == 200;
        for (std::size_t i = 0; right && i < count; ++i)
            right = b.bulk[i].first == node_id(1) && b.bulk[i].second == frames[i];
        for (std::size_t i = 0; right && i < 200; ++i) right = b.frames[i].second == numbered(i, i);
        expect(right, "different frames arrived");
        wait([&] { return a.link->queued_bytes(node_id(2), bulk) == 0; }, "the queue does not become empty");
        std::size_t payloads = 0;
        for (const auto& f : b.bulk) payloads += f.second.size();
        const transport_counters out = a.link->counters(), in = b.link->counters();
        expect(out.bulk_bytes_sent >= payloads && out.bulk_bytes_sent < out.bytes_sent, "wrong count of sent bytes");
        expect(in.bulk_bytes_received >= payloads && in.bulk_bytes_received < in.bytes_received,
               "wrong count of received bytes");
    }

    /// Fills the bulk queue from node 1 to node 2. Returns the number of accepted frames.
    std::size_t fill_bulk(const shared_bytes& frame) {
        std::size_t sent = 0;
        while (sent < 2000 && machines_[1].link->send(node_id(2), bulk, frame)) ++sent;
        expect(sent > 0 && sent < 2000, "the queue has no limit");
        return sent;
    }

    void full_bulk() {
        machine& a = start(1, {2});
        machine& b = start(2, {1});
        if (!connected(1, 2) || !bulk_connected(1, 2)) return;
        const std::size_t drained = a.drained;
        const shared_bytes frame = numbered(1, 1u << 20);
        const std::size_t sent = fill_bulk(frame);
        const std::size_t full = a.link->queued_bytes(node_id(2), bulk);
        expect(full <= sent * frame.size(), "queued_bytes() is larger than the sent frames");
        expect(a.link->queued_bytes(node_id(2), control) == 0, "bulk frames count in the control queue");
        expect(a.link->send(node_id(2), control, frame), "a full bulk queue blocks control");
        std::size_t left = full;
        a.on_drained = [&](node_id to) { left = a.link->queued_bytes(to, bulk); };
        wait([&] { return a.drained == drained + 1; }, "`drained` was not called");
        expect(left <= full / 2, "`drained` was called while the queue was more than half full");
        wait([&] { return b.bulk.size() >= sent; }, "a frame that send() accepted was lost");
        expect(a.link->send(node_id(2), bulk, frame), "the queue stays full");
        pass();
        expect(a.drained == drained + 1, "`drained` was called again without a refused frame");
    }

    void control_first() {
        machine& a = start(1, {2});
        machine& b = start(2, {1});
        if (!connected(1, 2) || !bulk_connected(1, 2)) return;
        const std::size_t sent = fill_bulk(numbered(1, 1u << 20));
        expect(a.link->send(node_id(2), control, numbered(1, 100)), "a full bulk queue blocks control");
        wait([&] { return !b.frames.empty(); }, "the frame did not arrive");
        expect(b.bulk.size() < sent / 2, "control waited for the bulk frames");
        wait([&] { return b.bulk.size() == sent; }, "a frame that send() accepted was lost");
    }

    void nobody() {
        machine& a = start(1, {2});
        expect(!a.link->send(node_id(2), control, numbered(1, 1)), "send() accepted a frame for an unconnected peer");
        expect(!a.link->send(node_id(3), control, numbered(1, 1)), "send() accepted a frame for an unknown node");
        expect(!a.link->send(node_id(2), bulk, numbered(1, 1)), "send() accepted a frame for an unconnected peer");
        expect(!a.link->send(node_id(3), bulk, numbered(1, 1)), "send() accepted a frame for an unknown node");
        expect(a.link->counters().frames_dropped == 4, "wrong count of dropped frames");
        expect(!a.link->is_connected(node_id(2), bulk) && !a.link->is_connected(node_id(3), bulk),
               "bulk is connected to an unreachable peer");
        pass();
        expect(a.drained == 0, "`drained` was called for an unreachable peer");
        expect(!a.link->is_connected(node_id(2), control), "connected to an unreachable peer");
        expect(a.link->queued_bytes(node_id(2), control) == 0, "frames are queued for an unreachable peer");
    }

    void wrong_node() {
        start(3, {1});
        machine& a = start(1, {2, 3}, 0, {{2, address(3)}});
        if (!connected(1, 3)) return;
        wait([&] { return !a.problems.empty(); }, "`problem` was not called");
        pass();
        expect(!a.link->is_connected(node_id(2), control), "connected to the wrong node");
        expect(a.problems.size() == 1, "the problem was reported more than once");
        expect(a.link->counters().rejected > 0, "the rejected connection was not counted");
    }

    void other_cluster() {
        machine& a = start(1, {2}, 4);
        machine& b = start(2, {1}, 5);
        wait([&] { return !a.problems.empty() && !b.problems.empty(); }, "`problem` was not called");
        pass();
        const bool met = a.link->is_connected(node_id(2), control) || b.link->is_connected(node_id(1), control);
        expect(!met, "connected to another cluster");
        expect(a.hellos.empty() && b.hellos.empty(), "`connected` was called for a node of another cluster");
        wait([&] { return !a.foreign.empty() && !b.foreign.empty(); }, "`another_cluster` was not called");
        expect(a.foreign.at(0) == node_id(2) && b.foreign.at(0) == node_id(1), "a callback named the wrong node");
        // After set_cluster(), new handshakes use the new cluster.
        b.link->set_cluster(identity(2, 4).cluster);
        if (!connected(1, 2) || !connected(2, 1)) return;
        expect(a.hellos.front().cluster == identity(2, 4).cluster,
               "after the peer's set_cluster(), `connected` did not report its new cluster id");
    }

    void not_a_peer() {
        machine& a = start(1, {2});
        machine& b = start(2, {3});
        wait([&] { return !b.problems.empty() && !a.problems.empty(); }, "`problem` was not called");
        pass();
        expect(!a.link->is_connected(node_id(2), control) && b.hellos.empty(),
               "accepted a connection from a node that is not a peer");
        expect(b.link->counters().rejected > 0, "the rejected connection was not counted");
    }

    void back_again() {
        machine& a = start(1, {2});
        start(2, {1});
        std::size_t drained = 0;  // when the last frame was refused
        for (std::size_t round = 1; round <= 3; ++round) {
            if (!connected(1, 2) || !connected(2, 1)) return;
            a.link->send(node_id(2), control, numbered(round, 100));
            wait([&] { return !machines_[2].frames.empty(); }, "the frame did not arrive");
            // The bulk channel reconnects by itself while the sender waits for `drained`.
            if (round == 1 && !bulk_connected(1, 2)) return;
            if (round > 1) wait([&] { return a.drained == drained + 1; }, "`drained` was not called");
            expect(a.link->send(node_id(2), bulk, numbered(round, 200)), "bulk did not reconnect");
            wait([&] { return !machines_[2].bulk.empty(); }, "the frame on bulk did not arrive");
            const std::size_t lost = a.lost.size();
            machines_[2].link = nullptr;
            wait([&] { return a.lost.size() > lost; }, "`disconnected` was not called");
            wait([&] { return !a.reaches(2); }, "is_connected() returns true after the peer stopped");
            wait([&] { return !a.link->send(node_id(2), bulk, numbered(round, 300)); },
                 "bulk is connected to an unreachable peer");
            drained = a.drained;
            start(2, {1});
        }
        if (!connected(1, 2)) return;
        expect(a.link->counters().connects >= 4, "not all connections were counted");
    }

    void address_in_use() {
        machine& a = start(1, {});
        const auto second = fixture_->make(node_id(2));
        const auto started = second->start(identity(2, 0), address(1), {}, {});
        expect(!started && started.error() == errc::address_in_use, "the error is not address_in_use");
        a.link->stop();
        a.link->stop();
        const auto third = fixture_->make(node_id(2));
        expect(third->start(identity(2, 0), address(1), {}, {}).has_value(),
               "the address is still in use after stop()");
    }

    void stop_inside() {
        for (const int way : {0, 1, 2, 3}) {
            const bool destroy = way % 2 == 1, on_bulk = way >= 2;
            start(1, {2});
            auto b = fixture_->make(node_id(2));
            bool stopped = false;
            std::size_t late = 0;
            const auto leave = [&] {
                late += stopped;
                stopped = true;
                if (destroy) b.reset();
                else b->stop();
            };
            transport_callbacks c;
            c.frame = [&](node_id, channel, shared_bytes) { leave(); };
            c.drained = [&](node_id) { on_bulk ? leave() : void(late += stopped); };
            c.connected = [&](const hello&) { late += stopped; };
            c.disconnected = [&](node_id) { late += stopped; };
            c.problem = [&](std::string) { late += stopped; };
            const std::string at = address(2);
            const peer_address peer{node_id(1), address(1)};
            expect(b->start(identity(2, 0), at, {peer}, std::move(c)).has_value(), "start failed");
            if (!connected(1, 2)) return;
            if (on_bulk) {
                const shared_bytes frame = numbered(0, 1u << 20);
                std::size_t sent = 0;
                while (sent < 2000 && b->send(node_id(1), bulk, frame)) ++sent;
            } else {
                for (std::size_t i = 0; i < 10; ++i) machines_[1].link->send(node_id(2), control, numbered(i, 1000));
            }
            wait([&] { return stopped; }, on_bulk ? "`drained` was not called" : "the frame did not arrive");
            pass();
            expect(late == 0, "a callback ran after stop()");
            machines_.clear();
        }
    }
};

/// Runs all tests and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_transport(const Args&... args) {
    return transport_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

}  // namespace lockstep::testing
