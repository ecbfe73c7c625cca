// Real nodes with certificates: they found, change and rescue a cluster as plain ones do.
#include <lockstep/tls_policies.hpp>

#include <tests/certificates/authority.hpp>
#include <tests/cluster/nodes.hpp>

using namespace cluster_test;
using lockstep::testing::certificate_terms;
using lockstep::testing::certified;

namespace {

/// Nodes 1 to 3 are the founders.
class certified_nodes {
public:
    using node = cluster<diary<>, tls_policies>;

    peer_address peer(std::uint64_t id) { return {node_id(id), plain_.address(id)}; }
    certificate_files issue(std::uint64_t id, certificate_terms terms = {}) {
        if (terms.names.empty()) terms.names = "IP:" + host();
        return testing::install(place_.path() + "/" + std::to_string(id), root_.pem(), root_.issue(terms));
    }
    std::string host() { return testing::ip_of(plain_.address(1)); }
    cluster_options plain_options(std::uint64_t id) {
        cluster_options o = plain_.options(id);
        if (keeps_leader) o.raft.election_timeout_min = o.raft.election_timeout_max = id == 1 || id == 4 ? 3s : 1h;
        return o;
    }
    cluster_options options(std::uint64_t id, const certificate_terms& terms = {}) {
        cluster_options o = plain_options(id);
        o.certificates = issue(id, terms);
        return o;
    }

    /// Returns the text of the failure, if any.
    std::string try_start(std::uint64_t id, const cluster_options& o) {
        running_.erase(id);
        running_[id] = std::make_unique<node>(plain_.pool.get_executor(), o, [this, id](const report& r) {
            const std::lock_guard hold(mutex_);
            reports_.emplace(id, r.text);
        });
        return error_of(at(id).async_start(use_future)) ? at(id).failure() : "";
    }
    node& start(const cluster_options& o) {
        const std::string failure = try_start(o.id.value, o);
        INFO(failure);
        REQUIRE(failure.empty());
        return at(o.id.value);
    }
    node& start(std::uint64_t id) { return start(options(id)); }
    void found() {
        for (const std::uint64_t id : {1U, 2U, 3U}) start(id);
        for (const std::uint64_t id : {1U, 2U, 3U}) write(id);
    }
    void destroy(std::uint64_t id) { running_.erase(id); }
    node& at(std::uint64_t id) { return *running_.at(id); }

    std::uint64_t write(std::uint64_t id) { return get(at(id).async_apply("line", use_future)); }
    cluster_status status(std::uint64_t id) { return get(at(id).async_status(use_future)); }
    void add_leader(std::uint64_t id) {
        start(id);
        get(at(1).async_add_member(peer(id), use_future));
        get(at(1).async_promote(node_id(id), use_future));
        get(at(1).async_transfer_leadership(node_id(id), use_future));
    }

    std::size_t count(std::uint64_t id, const std::string& text) {
        const std::lock_guard hold(mutex_);
        const auto has_it = [&](const auto& r) { return r.first == id && r.second.find(text) != std::string::npos; };
        return static_cast<std::size_t>(std::ranges::count_if(reports_, has_it));
    }
    bool reports_soon(std::uint64_t id, const std::string& text) {
        const auto end = std::chrono::steady_clock::now() + 60s;
        while (count(id, text) == 0 && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(10ms);
        return count(id, text) != 0;
    }

    bool keeps_leader = false;  ///< only nodes 1 and 4 call elections, and not soon

private:
    nodes plain_{3};
    testing::temporary_directory place_;
    certified root_ = certified::authority("root");
    std::mutex mutex_;
    std::multimap<std::uint64_t, std::string> reports_;  ///< guarded by mutex_
    std::map<std::uint64_t, std::unique_ptr<node>> running_;
};

}  // namespace

TEST_CASE_METHOD(certified_nodes, "a newcomer and a node that was down learn of a newer leader from a member") {
    keeps_leader = true;
    found();
    destroy(3);
    add_leader(4);
    start(5);
    get(at(2).async_add_member(peer(5), use_future));
    CHECK(write(5) == 4);
    CHECK(status(5).leader == node_id(4));

    start(3);
    CHECK(write(3) == 5);
    CHECK(status(3).leader == node_id(4));
    for (const std::uint64_t id : {2U, 3U, 4U, 5U}) CHECK(count(id, "refused ") == 0);
}

TEST_CASE_METHOD(certified_nodes, "a node that knows no running member needs the address of one") {
    found();
    add_leader(4);
    for (const std::uint64_t id : {1U, 2U, 3U}) {
        get(at(4).async_remove_member(node_id(id), use_future));
        CHECK(error_of(at(id).async_stopped(use_future)) == errc::removed);
    }
    start(5);
    auto added = at(4).async_add_member(peer(5), use_future);
    CHECK(reports_soon(5, "add it to the option addresses"));
    CHECK(status(5).leader == no_node);

    cluster_options told = options(5);
    told.addresses = {peer(4)};
    start(told);
    get(std::move(added));
    CHECK(write(5) == 4);
}

TEST_CASE_METHOD(certified_nodes, "a member that was replaced while it was down is told so") {
    found();
    destroy(3);
    start(4);
    get(at(1).async_replace_member(node_id(3), peer(4), use_future));
    CHECK(error_of(start(3).async_stopped(use_future)) == errc::removed);
}

TEST_CASE_METHOD(certified_nodes, "a certificate for another host gets nothing by announcing that host") {
    found();
    cluster_options announcing = options(3, {"DNS:localhost"});
    announcing.advertise = "localhost" + peer(3).address.substr(host().size());
    start(announcing);
    for (const std::uint64_t id : {1U, 2U}) CHECK(reports_soon(id, "does not name the host " + host()));
    CHECK(error_of(at(3).async_apply("line", within{3s}, use_future)));
    CHECK(status(3).leader == no_node);
    CHECK(write(1) == 4);
    CHECK(count(1, "does not name") == 1);
    CHECK(count(3, "does not name") == 1);
}

TEST_CASE_METHOD(certified_nodes, "a renewal for another host is not used, so a peer can restart") {
    found();
    for (const std::uint64_t id : {1U, 2U}) issue(id, {"DNS:another.example"});
    start(3);
    CHECK(write(3) == 4);
    CHECK(reports_soon(1, "lacks the host " + host()));
}

TEST_CASE_METHOD(certified_nodes, "a node with an expired certificate joins once that is renewed") {
    start(1);
    start(2);
    start(options(3, {.ends_in = -1h}));
    for (const std::uint64_t id : {1U, 2U, 3U}) CHECK(reports_soon(id, "expired"));
    const auto metrics = [this] { return get(at(3).async_metrics(use_future)); };
    CHECK(metrics_text(metrics()).find("\nlockstep_certificate_expiry_seconds -36") != std::string::npos);
    std::this_thread::sleep_for(7s);  // until an outage is reported
    CHECK(count(1, peer(3).address) == 1);

    issue(3, {.ends_in = 2h});
    CHECK(write(3) == 1);
    CHECK(metrics().certificate_expiry > 1h);
    for (const std::uint64_t id : {1U, 2U, 3U}) CHECK(count(id, "expired") == 1);
}

TEST_CASE_METHOD(certified_nodes, "a plain cluster gets certificates node by node, and founds anew with them") {
    for (const std::uint64_t id : {1U, 2U, 3U}) start(plain_options(id));
    for (const std::uint64_t id : {1U, 2U, 3U}) write(id);
    CHECK(!get(at(1).async_metrics(use_future)).certificate_expiry);
    start(1);
    CHECK(write(2) == 4);
    CHECK(reports_soon(1, "Give all nodes the option certificates"));
    CHECK(status(1).leader == no_node);
    start(2);
    CHECK(write(1) == 5);
    CHECK(reports_soon(3, "give this node the option certificates"));
    start(3);
    CHECK(write(3) == 6);

    for (const std::uint64_t id : {1U, 2U}) destroy(id);
    cluster_options alone = options(3);
    alone.found_anew = "rescue";
    start(alone);
    start(4);
    get(at(3).async_add_member(peer(4), use_future));
    CHECK(write(4) == 7);
}

TEST_CASE_METHOD(certified_nodes, "a lone founder that has lost its state hears its members dial") {
    cluster_options first = options(1);
    cluster_options second = options(2);
    first.founders = {};
    second.founders = {peer(1)};
    start(first);
    start(second);
    get(at(1).async_add_member(peer(2), use_future));
    first.directory += "-empty";
    first.founding_wait = 3s;
    CHECK(try_start(1, first).find("founds no cluster") != std::string::npos);
}

TEST_CASE_METHOD(certified_nodes, "a start with wrong certificate options fails with one line") {
    cluster_options o = options(1);
    o.founders = {};
    std::filesystem::remove(o.certificates.key);
    CHECK(try_start(1, o) == "certificates: " + o.certificates.key + ": not found");
    CHECK(count(1, o.certificates.key) == 1);
    CHECK(!std::filesystem::exists(o.directory));
    o.certificates.key = "";
    CHECK(try_start(1, o) == "certificates: authority, certificate and key must all be set");

    o.id = no_node;
    o.certificates = issue(1);
    CHECK(try_start(1, o).starts_with("certificates: such a node needs an id"));
    o.certificates = {};
    REQUIRE(try_start(1, o).empty());
    write(1);
    o.id = node_id(1);
    o.certificates = issue(1);
    CHECK(try_start(1, o).ends_with("belongs to a cluster with keys, which cannot use them"));
}
