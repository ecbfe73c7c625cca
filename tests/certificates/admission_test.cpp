// For which node a certificate may speak, and what the operators of both ends are told.
#include <lockstep/os/tls_streams.hpp>
#include <lockstep/testing/watched_transport.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>
#include <tests/certificates/authority.hpp>
#include <tests/free_address.hpp>
#include <tests/os/asio_fixture.hpp>
#include <tests/os/temporary_directory.hpp>

#include <map>

using namespace lockstep;
using namespace lockstep::testing;
using namespace std::chrono_literals;

namespace {

/// Node 1 is always right. Node 2 varies, and each of the two dials the other.
struct certified_pair {
    using transport_type = stream_transport<asio_runtime, tls_streams>;
    using end = watched_transport<transport_type>;

    /// Without `names`, the node has no certificate.
    void start(end& node, std::uint64_t id, const std::string& names, peer_list list) {
        tls_streams& streams = machines.try_emplace(id, runtime).first->second;
        node.link = std::make_unique<transport_type>(runtime, streams, stream_transport_options{.back_off_max = 50ms});
        if (!names.empty()) {
            const auto tell = [this](const report& r) { told.push_back(r.text); };
            REQUIRE(!streams.use_certificates(renew(id, {names}), tell).code);
            node.link->require_certificates();
        }
        list.other_addresses[node_id(id)] = id == 1 ? first.address : second.address;
        node.link->set_peers(list);
        const hello self{node_id(id), disk_id::from(id, id), cluster_id::from(1, 1), newest_log_format, id};
        transport_callbacks callbacks = node.callbacks();
        callbacks.gone = [this](node_id peer) { gone.push_back(peer); };
        REQUIRE(node.link->start(self, list.other_addresses[node_id(id)], {}, std::move(callbacks)));
    }
    void start_first(peer_list list) { start(one, 1, right, std::move(list)); }
    void start_second(const std::string& names) { start(two, 2, names, listing(first)); }
    certificate_files renew(std::uint64_t id, const certificate_terms& terms) const {
        return install(place.path() + "/" + std::to_string(id), root.pem(), root.issue(terms));
    }

    static peer_list listing(const peer_address& peer) {
        peer_list list;
        list.peers = {peer};
        return list;
    }
    static peer_list for_guests(std::map<node_id, std::string> addresses) {
        peer_list list;
        list.admits_guests = true;
        list.other_addresses = std::move(addresses);
        return list;
    }

    void restart_second() {
        two.link.reset();
        machines.erase(2);
        start_second(right);
    }

    template <class Predicate>
    bool soon(Predicate holds) {
        return drive(runtime, holds, 20s);
    }
    /// Whether many attempts pass, and neither node learns who the other is.
    bool stay_apart() {
        const auto refusals = [this] { return one.link->counters().rejected; };
        REQUIRE(soon([&, before = refusals()] { return refusals() >= before + 20; }));
        return one.hellos.empty() && two.hellos.empty();
    }

    temporary_directory place;
    certified root = certified::authority("root");
    peer_address first{node_id(1), free_address()}, second{node_id(2), free_address()};
    std::string right = "IP:" + ip_of(first.address);
    std::vector<std::string> told;  ///< about the files of both nodes
    std::vector<node_id> gone;
    asio_runtime runtime;
    std::map<std::uint64_t, tls_streams> machines;
    end one, two;
};

}  // namespace

TEST_CASE_METHOD(certified_pair, "a certificate for another host gets nothing, and each end is told once") {
    start_first(listing(second));
    start_second("DNS:another.example");
    CHECK(stay_apart());
    CHECK(one.reported_only(("does not name the host " + ip_of(second.address)).c_str()));
    CHECK(two.reported_only(("does not name its host " + ip_of(second.address)).c_str()));
    CHECK(one.link->has_explained(second.node));

    renew(2, {right});
    REQUIRE(soon([&] { return one.reaches(2) && two.reaches(1); }));
    CHECK(!one.link->has_explained(second.node));
}

TEST_CASE_METHOD(certified_pair, "a node without a certificate gets nothing, and both ends name the option") {
    start_first(listing(second));
    start_second("");
    CHECK(stay_apart());
    CHECK(one.reported_only("Give all nodes the option certificates"));
    CHECK(std::ranges::count_if(two.problems, [](const auto& text) { return text.ends_with("certificates"); }) == 1);
}

TEST_CASE_METHOD(certified_pair, "a certificate of another authority is reported once") {
    start_first(listing(second));
    root = certified::authority("another");
    start_second(right);
    CHECK(stay_apart());
    CHECK(one.reported_only("its certificate is not from a trusted authority"));
}

TEST_CASE_METHOD(certified_pair, "a dialler learns that its certificate is refused") {
    start_first(for_guests({}));
    const std::string trusted = root.pem();
    root = certified::authority("another");
    start_second(right);
    write_pem(files_in(place.path() + "/2").authority, trusted + root.pem());
    CHECK(soon([&] { return two.link->why_unconnected(first.node) == "it refuses the certificate of this node"; }));
    CHECK(two.problems.empty());
}

TEST_CASE_METHOD(certified_pair, "a guest needs an address from the options, whatever its certificate names") {
    start_first(for_guests({}));
    start_second(right + ",DNS:two.example");
    CHECK(stay_apart());
    CHECK(two.problems.empty());
    CHECK(two.link->why_unconnected(first.node).find("has not heard of node 2") != std::string::npos);
    REQUIRE(soon([&] { return !one.problems.empty(); }));
    CHECK(stay_apart());
    CHECK(one.reported_only("add it to the option addresses"));

    one.link->set_peers(for_guests({{second.node, "three.example:7101"}}));
    CHECK(stay_apart());
    one.link->set_peers(for_guests({{second.node, "two.example:7101"}}));
    CHECK(soon([&] { return two.reaches(1); }));
}

TEST_CASE_METHOD(certified_pair, "the connections of a peer end if it is no longer listed at its host") {
    start_first(listing(second));
    start_second(right);
    REQUIRE(soon([&] { return one.reaches(2, channel::bulk) && one.hellos.size() >= 2; }));
    one.link->set_peers(listing({second.node, ""}));
    CHECK(!one.reaches(2));
    CHECK(!one.reaches(2, channel::bulk));
}

TEST_CASE_METHOD(certified_pair, "a peer that restarts after a renewal for another host is not cut off") {
    const bool knows_address = GENERATE(true, false);
    start_first(listing(second));
    if (!knows_address) one.link->set_peers(listing(second));
    start_second(right);
    if (!knows_address) REQUIRE(soon([&] { return one.reaches(2); }));
    renew(1, {GENERATE("", "DNS:another.example")});
    restart_second();
    CHECK(soon([&] { return two.reaches(1); }));
    CHECK(two.problems.empty());
}

TEST_CASE_METHOD(certified_pair, "a node whose files change to another authority reaches peers with either") {
    start_first(listing(second));
    certified other = std::exchange(root, certified::authority("next"));
    renew(1, {right});
    if (GENERATE(true, false)) std::swap(root, other);
    start_second(right);
    CHECK(soon([&] { return two.reaches(1) && two.reaches(1, channel::bulk); }));
    CHECK(std::ranges::count_if(told, [](const auto& text) { return text.contains("has changed together"); }) == 1);
}

TEST_CASE("the refusal of a host with two labels explains that no wildcard fits it") {
    CHECK(framing::other_host_cause("bank-1.bank:7101").contains("The wildcard *.bank does not count"));
    for (const char* address : {"bank:1", "bank-1.bank.svc:1", "10.0.0.1:1", "[::1]:1"})
        CHECK(framing::other_host_cause(address).ends_with("subjectAltName"));
}

TEST_CASE_METHOD(certified_pair, "a dead peer behind a proxy is gone, and its certificate is not blamed") {
    const std::string names = GENERATE(true, false) ? right : "";
    start(one, 1, names, listing(second));
    start_second(names);
    REQUIRE(soon([&] { return one.link->reached_at(second.node) == second.address; }));
    two.link.reset();

    asio_streams proxy(runtime);
    std::array<std::byte, 4096> request{};
    std::vector<std::shared_ptr<asio_stream>> accepted;
    const bool resets = GENERATE(true, false);  // by closing with unread bytes
    REQUIRE(proxy.listen(second.address, [&](const std::shared_ptr<asio_stream>& s) {
        accepted.push_back(s);
        s->read(std::span(request).first(resets ? 1 : request.size()), [end = s.get()](auto) { end->close(); });
    }));
    REQUIRE(soon([&] { return accepted.size() > 5; }));
    CHECK(gone == std::vector{second.node});
    CHECK(one.problems.empty());
}
