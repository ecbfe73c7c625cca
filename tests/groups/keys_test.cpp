// Hosts with tls_policies talk only to the keys that they list, or to the hosts that certificates name.
#include <lockstep/tls_policies.hpp>

#include <tests/certificates/authority.hpp>
#include <tests/groups/hosts.hpp>

#include <filesystem>

using namespace groups_test;

TEST_CASE("hosts with keys link once each lists the key of the other", "[groups]") {
    hosts<tls_policies> net(2);
    net.start_hosts();
    CHECK(net.reports_soon("host 2 is listed without a key"));
    net.start(1, 1);
    net.start(2, 1);
    const auto times_out = [&] {
        return error_of(net.at(1, 1).async_apply("early", within{2s}, use_future)) != error_code();
    };
    CHECK(times_out());

    for (peer_address& listed : net.all) listed.key = get(net.host(listed.node.value).async_key(use_future));
    std::vector<peer_address> mistyped = net.all;
    mistyped[1].key.bytes[0] ^= 1U;
    get(net.host(1).async_set_hosts(mistyped, use_future));
    get(net.host(2).async_set_hosts(net.all, use_future));
    CHECK(times_out());

    get(net.host(1).async_set_hosts(net.all, use_future));
    add_line(net.at(1, 1), "secret");

    net.destroy_host(2);
    const group_host_options in_clear{.id = node_id(2), .directory = net.directory(2)};
    check_refusal(std::make_unique<group_host<>>(net.pool.get_executor(), in_clear), errc::unsupported, "tls_policies");
    CHECK(get(net.start_host(2).async_key(use_future)) == net.all[1].key);
    CHECK(read_all(net.start(2, 1)) == lines{"secret"});

    net.destroy_host(2);
    std::filesystem::remove(net.directory(2) + "/key");
    const public_key fresh = get(net.start_host(2).async_key(use_future));
    CHECK(net.reports_soon("give the new key " + fresh.to_string()));
    CHECK(net.reports_soon("give its new key to async_set_hosts()"));
    net.all[1].key = fresh;
    get(net.host(1).async_set_hosts(net.all, use_future));
    CHECK(add_line(net.start(2, 1), "with the same vote") == 2);
}

TEST_CASE("hosts with certificates link without keys, unless one names another host", "[groups]") {
    using lockstep::testing::certified;
    hosts<tls_policies> net(2);
    const certified root = certified::authority("root");
    const std::string ip = lockstep::testing::ip_of(net.all[0].address);
    const auto options_naming = [&](std::uint64_t id, const std::string& names) {
        group_host_options o = net.host_options(id);
        o.certificates = lockstep::testing::install(net.directory(id) + "-tls", root.pem(), root.issue({names}));
        return o;
    };
    check_refusal(std::make_unique<group_host<>>(net.pool.get_executor(), options_naming(1, "IP:" + ip)),
                  errc::invalid_argument, "tls_policies");
    net.start_host(1);  // its key is of no use later
    net.destroy_host(1);
    net.start_host(options_naming(1, "IP:" + ip));
    net.start_host(options_naming(2, "DNS:another.example"));
    CHECK(net.reports_soon("does not name the host " + ip));
    net.start(1, 1);
    net.start(2, 1);
    CHECK(error_of(net.at(1, 1).async_apply("early", within{7s}, use_future)));
    CHECK(net.reports().find("is unreachable") == std::string::npos);  // one cause gives one report

    cluster_options with_own = net.options(2);
    with_own.certificates = options_naming(2, "IP:" + ip).certificates;
    add_line(net.at(2, 1), "after the renewal");
    options_naming(1, "DNS:another.example");
    CHECK(net.reports_soon("lacks the host " + ip + " in its subjectAltName. The last good files stay in use"));
    check_refusal(net.make(2, 7, with_own), errc::invalid_argument, "its host takes them");
    CHECK(metrics_text(get(net.host(2).async_metrics(use_future))).find("\nlockstep_certificate_expiry_seconds 777") !=
          std::string::npos);
}
