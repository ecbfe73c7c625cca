#include <lockstep/testing/byte_streams_conformance.hpp>
#include <lockstep/testing/loopback_streams.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/testing/membership_conformance.hpp>
#include <lockstep/testing/secure_streams_conformance.hpp>
#include <lockstep/testing/transport_conformance.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

using runtime_type = testing::manual_runtime;
using network = testing::loopback_network<runtime_type>;

struct streams_fixture {
    using streams = network::node;
    streams& dialler() { return dialler_; }
    streams& listener() { return listener_; }
    std::string address() { return "b:1"; }
    template <class Predicate>
    bool drive(Predicate p, duration most) {
        return runtime_.run_until(p, most);
    }
    runtime_type runtime_;
    network network_{runtime_};
    streams dialler_{network_};
    streams listener_{network_};
};

struct transport_fixture {
    using transport = stream_transport<runtime_type, network::node>;
    std::unique_ptr<transport> make(node_id id) {
        auto& streams = streams_[id];
        streams = std::make_unique<network::node>(network_);
        keys_[id] = streams->set_key(streams->new_key());
        return std::make_unique<transport>(runtime_, *streams);
    }
    public_key key(node_id id) { return keys_.at(id); }
    std::string address(node_id id) { return "node" + std::to_string(id.value) + ":1"; }
    template <class Predicate>
    bool drive(Predicate p, duration most) {
        return runtime_.run_until(p, most);
    }
    runtime_type runtime_;
    network network_{runtime_};
    std::map<node_id, std::unique_ptr<network::node>> streams_;
    std::map<node_id, public_key> keys_;
};

}  // namespace

TEST_CASE("loopback_streams passes the byte_streams conformance tests") {
    CHECK(testing::check_byte_streams<streams_fixture>() == std::vector<std::string>{});
}

TEST_CASE("loopback_streams passes the secure_streams conformance tests") {
    CHECK(testing::check_secure_streams<streams_fixture>() == std::vector<std::string>{});
}

TEST_CASE("stream_transport in virtual time passes the tests of changing peers, keys and joins") {
    CHECK(testing::check_membership<transport_fixture>() == std::vector<std::string>{});
}

TEST_CASE("stream_transport in virtual time passes the transport conformance tests") {
    CHECK(testing::check_transport<transport_fixture>() == std::vector<std::string>{});
}
