// Tests TLS over real connections of the loopback interface, alone and below the transport.
#include <lockstep/os/tls_streams.hpp>

#include <lockstep/testing/membership_conformance.hpp>
#include <lockstep/testing/secure_streams_conformance.hpp>
#include <lockstep/transport/member_listener.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>
#include <tests/free_address.hpp>
#include <tests/os/asio_fixture.hpp>

#include <functional>
#include <list>
#include <map>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

struct tls_machines {
    using streams = tls_streams;
    using transport = stream_transport<asio_runtime, tls_streams>;

    explicit tls_machines(tls_streams_options o = {}) : options(o) {}
    streams& machine(std::uint64_t id) { return machines.try_emplace(id, runtime, options).first->second; }
    streams& dialler() { return machine(2); }
    streams& listener() { return machine(1); }
    std::unique_ptr<transport> make(node_id id) {
        streams& s = machine(id.value);
        keys[id] = s.set_key(s.new_key());
        return std::make_unique<transport>(runtime, s);
    }
    public_key key(node_id id) { return keys.at(id); }
    std::string address(node_id id = node_id(1)) {
        if (!addresses.contains(id)) addresses[id] = free_address();
        return addresses[id];
    }
    template <class Predicate>
    bool drive(Predicate p, duration most = 20s) {
        return testing::drive(runtime, p, most);
    }

    tls_streams_options options;
    asio_runtime runtime;
    std::map<std::uint64_t, streams> machines;
    std::map<node_id, public_key> keys;
    std::map<node_id, std::string> addresses;
};

/// Nodes 1 and 2 of a cluster with keys. Only node 2 dials, at `address`.
struct tls_pair : tls_machines {
    using tls_machines::tls_machines;
    void start(const std::string& dialled) {
        one.link = make(node_id(1));
        two.link = make(node_id(2));
        one.link->set_peers({{{node_id(2), "", key(node_id(2))}}, true, node_id(2)});
        two.link->set_peers({{{node_id(1), dialled, key(node_id(1))}}, true, node_id(2)});
        REQUIRE(one.link->start({node_id(1), disk_id::from(1, 1), {}}, address(), {}, one.callbacks()));
        REQUIRE(two.link->start({node_id(2), disk_id::from(2, 2), {}}, "", {}, two.callbacks()));
    }
    testing::watched_transport<transport> one, two;
};

/// Stands between a dialler and node 1, and records the bytes in both directions.
class tls_relay {
public:
    explicit tls_relay(tls_machines& m) : tcp_(m.runtime) {
        REQUIRE(tcp_.listen(address, [this, to = m.address()](std::shared_ptr<asio_stream> from) {
            tcp_.connect(to, [this, from](result<std::shared_ptr<asio_stream>> connected) {
                REQUIRE(connected);
                pump(ways_.emplace_back(from, *connected));
                pump(ways_.emplace_back(*connected, from));
            });
        }));
    }

    const std::string address = free_address();
    std::string seen;
    /// `is_first_way`: the bytes go to node 1 on the first connection.
    std::function<void(std::span<std::byte>, bool is_first_way)> on_bytes = [](std::span<std::byte>, bool) {};

private:
    struct way {
        way(std::shared_ptr<asio_stream> f, std::shared_ptr<asio_stream> t) : from(std::move(f)), to(std::move(t)) {}
        std::shared_ptr<asio_stream> from, to;
        byte_buffer buffer = byte_buffer(1);
    };
    void pump(way& w) {
        w.from->read(w.buffer, [this, &w](result<std::size_t> count) {
            if (!count) return w.to->close();
            const auto bytes = std::span(w.buffer).first(*count);
            on_bytes(bytes, &w == &ways_.front());
            seen += as_text(bytes);
            w.to->write({shared_bytes::copy_of(bytes)}, [this, &w](error_code) { pump(w); });
        });
    }
    asio_streams tcp_;
    std::list<way> ways_;
};

}  // namespace

TEST_CASE("tls_streams passes the secure_streams conformance tests") {
    tls_streams_options often;
    often.records_per_key = 10;
    CHECK(testing::check_secure_streams<tls_machines>(often) == std::vector<std::string>{});
}

TEST_CASE("stream_transport over TLS passes the tests of changing peers, keys and joins") {
    CHECK(testing::check_membership<tls_machines>() == std::vector<std::string>{});
}

TEST_CASE("the public key is that of Ed25519") {
    // RFC 8032, section 7.1, test 1.
    const private_key key{{0x9d, 0x61, 0xb1, 0x9d, 0xef, 0xfd, 0x5a, 0x60, 0xba, 0x84, 0x4a,
                           0xf4, 0x92, 0xec, 0x2c, 0xc4, 0x44, 0x49, 0xc5, 0x69, 0x7b, 0x32,
                           0x69, 0x19, 0x70, 0x3b, 0xac, 0x03, 0x1c, 0xae, 0x7f, 0x60}};
    tls_machines m;
    CHECK(content_hash{m.dialler().set_key(key).bytes}.to_string() ==
          "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a");
}

TEST_CASE("a relay of single bytes sees no plain text, and a byte that it changes ends the connection") {
    tls_pair p;
    tls_relay relay(p);
    p.start(relay.address);
    REQUIRE(p.drive([&] { return p.two.reaches(1); }));
    const shared_bytes frame = shared_bytes::copy_of("the name of a file");
    p.two.link->send(node_id(1), channel::control, frame);
    REQUIRE(p.drive([&] { return !p.one.frames.empty(); }));
    CHECK(p.one.frames[0].second == frame);
    CHECK(starts_like_tls(as_bytes(relay.seen)));
    for (const char* text : {"name of a file", "LOCKSTEP", "lockstep"})
        CHECK(relay.seen.find(text) == std::string::npos);

    relay.on_bytes = [passed = 0](std::span<std::byte> bytes, bool is_first_way) mutable {
        if (is_first_way && passed++ == 30) bytes[0] ^= std::byte{1};
    };
    p.two.link->send(node_id(1), channel::control, frame);
    REQUIRE(p.drive([&] { return !p.two.lost.empty(); }));
    CHECK(p.one.frames.size() == 1);
    CHECK(p.one.link->counters().malformed == 1);
}

TEST_CASE("idle connections during a TLS handshake do not keep a member out") {
    tls_pair p;
    tls_relay relay(p);
    asio_streams crowd(p.runtime);
    std::vector<std::shared_ptr<asio_stream>> idle;
    relay.on_bytes = [&](std::span<std::byte>, bool) {
        if (relay.seen.size() % 8 != 7) return;
        crowd.connect(p.address(), [&](result<std::shared_ptr<asio_stream>> s) { idle.push_back(s.value()); });
    };
    p.start(relay.address);
    REQUIRE(p.drive([&] { return p.two.reaches(1) || idle.size() > 400; }));
    CHECK(p.two.reaches(1));
    CHECK(p.one.link->counters().rejected > stream_transport_options{}.strangers_max);
    CHECK(p.one.problems.empty());
}

TEST_CASE("both ends report TLS that meets a node without a key") {
    tls_pair p;
    tls_machines::transport keyless(p.runtime, p.machine(3));
    testing::watched_transport<tls_machines::transport> three;
    REQUIRE(keyless.start({node_id(1), disk_id::from(3, 3), {}}, p.address(node_id(3)), {}, three.callbacks()));
    p.start(p.address(node_id(3)));
    REQUIRE(p.drive([&] { return !p.two.problems.empty(); }));
    CHECK(p.two.reported_only("does not answer encrypted connections"));
    CHECK(three.reported_only("refused an encrypted connection"));
}

TEST_CASE("a TLS handshake that gets no answer times out") {
    tls_streams_options options;
    options.handshake_timeout = 50ms;
    tls_machines m(options);
    std::shared_ptr<tls_stream> silent;
    REQUIRE(m.listener().listen(m.address(), [&](std::shared_ptr<tls_stream> s) { silent = std::move(s); }));
    m.dialler().set_key(m.dialler().new_key());
    error_code error;
    m.dialler().connect_secure(m.address(), [&](result<std::shared_ptr<tls_stream>> s) { error = s.error(); });
    REQUIRE(m.drive([&] { return error.failed(); }));
    CHECK(error == errc::timed_out);
}

TEST_CASE("a listener with a new key tells a member of a cluster from a port probe") {
    tls_machines m;
    const public_key lost = m.listener().set_key(m.listener().new_key());
    m.listener().set_key(m.listener().new_key());
    framing::member_listener<tls_streams> listener(m.listener());
    REQUIRE(listener.listen(m.address()));
    const auto has_met_member = [&] { return listener.has_met_member(); };

    int probes = 0;
    for (const std::string_view text : {"GET /health HTTP/1.1\r\n\r\n", "\x16\x03\x01 and no key"})
        m.dialler().connect(m.address(), [&probes, text](result<std::shared_ptr<tls_stream>> s) {
            s.value()->write({shared_bytes::copy_of(text)}, [&probes, s](error_code) { ++probes; });
        });
    REQUIRE(m.drive([&] { return probes == 2; }));
    CHECK_FALSE(m.drive(has_met_member, 200ms));

    const auto member = m.make(node_id(2));
    member->set_peers({{{node_id(1), m.address(), lost}}, true, node_id(2)});
    REQUIRE(member->start({node_id(2), disk_id::from(2, 2), cluster_id::from(1, 1)}, "", {}, {}));
    CHECK(m.drive(has_met_member));
}
