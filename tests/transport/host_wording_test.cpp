#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/host_wording.hpp>

#include <tests/catch.hpp>

namespace host_wording_test {

using namespace lockstep;
using namespace lockstep::framing;
using lockstep::detail::worded_for_hosts;

TEST_CASE("no refusal between hosts speaks of the nodes of a cluster") {
    const hello self{node_id(1), disk_id::from(1, 1), cluster_id::from(1, 1)};
    const peer_address peer{node_id(2), "b:1", {{2}}};
    std::vector<std::string> reports{describe_other_key(peer), describe_no_tls(peer)};
    for (std::uint8_t n = 1; refusal_reason{n} <= refusal_reason::another_service; ++n)
        if (refusal_reason{n} != refusal_reason::removed)
            reports.push_back(describe({protocol_version, refusal_reason{n}, {}}, self, peer));
    for (const std::uint64_t id : {1u, 2u, 3u}) {
        const hello_message said{protocol_version, {node_id(id), {}, cluster_id::from(2, 2)}, self.node};
        for (const bool keyed : {false, true})
            for (const public_key& key : {public_key{}, public_key{{9}}})
                reports.push_back(judge_hello(said, key, self, {{peer}, keyed, no_node}).value().problem);
    }
    for (const std::string& text : reports) {
        CAPTURE(text);
        for (const char* word : {"node", "member", "cluster", "invitation"})
            CHECK(worded_for_hosts(text).find(word) == std::string::npos);
    }
}

TEST_CASE("a report between hosts keeps its addresses") {
    CHECK(worded_for_hosts("node 2 at node:1 or node.example:1") == "host 2 at node:1 or node.example:1");
}

}  // namespace host_wording_test
