// The transport needs nothing beyond the concepts of its policies.
#include <lockstep/testing/archetypes/byte_streams.hpp>
#include <lockstep/testing/archetypes/runtime.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::testing;

TEST_CASE("stream_transport runs on the archetypes of its concepts") {
    runtime_archetype rt;
    byte_streams_archetype streams;
    stream_transport<runtime_archetype, byte_streams_archetype> t(rt, streams);
    REQUIRE(t.start({node_id(1), {}, {}}, "here:1", {{node_id(2), "there:1"}}, {}).has_value());
    CHECK_FALSE(t.send(node_id(2), channel::control, {}));
    t.stop();
}
