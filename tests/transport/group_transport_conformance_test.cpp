#include <lockstep/testing/membership_conformance.hpp>
#include <lockstep/testing/transport_conformance.hpp>

#include <tests/catch.hpp>
#include <tests/transport/group_hosts.hpp>

#include <deque>

using namespace lockstep;
using namespace lockstep::group_hosts;

static_assert(measures_links<member_transport> && changes_peers<member_transport>);

namespace {

/// The suite lets one machine listen at the address of another. So the address chooses the host here.
struct roaming_transport : member_transport {
    roaming_transport(lent_runtime& rt, site& hosts) : member_transport(rt, hosts.net), lent(rt), all(hosts) {}
    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks c) {
        lent.home = &all.hosts.at(lockstep::detail::host_of(listen)->value);
        return member_transport::start(self, listen, std::move(peers), std::move(c));
    }
    lent_runtime& lent;
    site& all;
};

struct group_fixture {
    using transport = roaming_transport;
    std::unique_ptr<transport> make(node_id) {
        runtimes.push_back({&hosts.rt, nullptr, group_id(7)});
        return std::make_unique<transport>(runtimes.back(), hosts);
    }
    /// No member has the id of its host.
    std::string address(node_id id) { return on_host(node_id(id.value % 3 + 1)); }
    template <class Predicate>
    bool drive(Predicate p, duration most) {
        return hosts.rt.run_until(p, most);
    }
    site hosts;
    std::deque<lent_runtime> runtimes;
};

}  // namespace

TEST_CASE("group_transport passes the transport conformance tests") {
    CHECK(testing::check_transport<group_fixture>() == std::vector<std::string>{});
}

TEST_CASE("group_transport passes the tests of changing peers") {
    CHECK(testing::check_open_membership<group_fixture>() == std::vector<std::string>{});
}
