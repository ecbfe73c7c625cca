// Runs the transport conformance suite on sim_transport, without random loss or reordering.
#include <tests/sim/three_machines.hpp>

#include <lockstep/testing/membership_conformance.hpp>
#include <lockstep/testing/transport_conformance.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

struct machines : test::three_machines {
    using transport = sim_transport;

    explicit machines(std::uint64_t seed) : three_machines(seed, {}, {}, in_order()) { messages.calm(); }
    static message_options in_order() {
        message_options o;
        o.in_order = true;
        return o;
    }
    std::unique_ptr<transport> make(node_id id) { return make_with_key<transport>(id); }
};

}  // namespace

TEST_CASE("sim_transport conforms to transport") {
    for (const std::uint64_t seed : {1u, 2u, 3u})
        CHECK(testing::check_transport<machines>(seed) == std::vector<std::string>{});
}

TEST_CASE("sim_transport changes peers, checks keys and carries joins") {
    for (const std::uint64_t seed : {1u, 2u, 3u})
        CHECK(testing::check_membership<machines>(seed) == std::vector<std::string>{});
}
