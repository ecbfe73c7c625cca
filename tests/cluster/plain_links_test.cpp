// Links without encryption stay on loopback, unless the option `insecure` is set.
#include <tests/cluster/nodes.hpp>

#include <filesystem>
#include <functional>

using namespace cluster_test;
using Catch::Matchers::Contains;
using Catch::Matchers::StartsWith;

TEST_CASE("plain links beyond loopback fail the start, which creates nothing") {
    using change = std::function<void(cluster_options&)>;
    const std::vector<std::pair<std::string, change>> cases{
        {"listen", [](auto& o) { o.listen = "0.0.0.0:0"; }},
        {"listen", [](auto& o) { o.listen = "[::]:0"; }},
        {"listen", [](auto& o) { o.listen = "0:0"; }},  // only the resolver takes this for an address
        {"advertise", [](auto& o) { o.advertise = "0.0.0.0:1"; }},
        {"founders", [](auto& o) { o.founders[1].address = "0.0.0.0:1"; }},
        {"addresses", [](auto& o) { o.addresses.push_back({node_id(2), "[::]:1"}); }},
    };
    nodes n(3);
    for (const auto& [name, spoil] : cases) {
        auto options = n.options(1);
        spoil(options);
        const auto node = n.make(options);
        CHECK(error_of(node->async_start(use_future)) == errc::invalid_argument);
        CHECK_THAT(node->failure(), StartsWith(name + ": ") && Contains("insecure"));
        CHECK(!std::filesystem::exists(n.directory(1)));
    }
}

TEST_CASE("a name of loopback needs no option, and any address starts with insecure") {
    nodes n(1);
    auto options = n.options(1);
    options.listen = "localhost:0";
    n.started(options);
    options.listen = "0.0.0.0:0";
    options.insecure = true;
    n.started(options);
}

TEST_CASE("no member with a plain link beyond loopback is added") {
    nodes n(1);
    CHECK(error_of(n.start(1).async_add_member({node_id(2), "0.0.0.0:1"}, use_future)) == errc::refused);
    CHECK(n.reports_soon("set the option insecure"));
}
