#include <lockstep/os/name_lookups.hpp>

#include <tests/catch.hpp>
#include <tests/os/asio_fixture.hpp>

#include <atomic>
#include <future>
#include <optional>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Names that begin with "slow" resolve only after release(). No name server is asked.
struct slow_names {
    ~slow_names() { release(); }

    void release() {
        if (!std::exchange(is_released, true)) gate.set_value();
    }
    std::uint64_t look_up(const std::string& host) {
        return names->look_up(host, [this, host](const result<host_addresses>& found) {
            results.emplace_back(host, found ? error_code() : found.error());
        });
    }
    bool has_results(std::size_t count) {
        return testing::drive(rt, [&] { return results.size() == count; }, 30s);
    }
    name_lookups::resolver resolver() {
        return [opened = gate.get_future().share(), count = asked](const std::string& host) -> result<host_addresses> {
            ++*count;
            if (host.starts_with("slow")) opened.wait();
            return host_addresses{boost::asio::ip::address_v4::loopback()};
        };
    }

    asio_runtime rt;
    std::promise<void> gate;
    bool is_released = false;
    std::shared_ptr<std::atomic<int>> asked = std::make_shared<std::atomic<int>>(0);
    std::optional<name_lookups> names{std::in_place, rt.context(), resolver()};
    std::vector<std::pair<std::string, error_code>> results;
};

}  // namespace

TEST_CASE("a name that hangs delays no other name, and its callers share one look-up") {
    slow_names f;
    f.look_up("slow");
    f.look_up("slow");
    f.look_up("fast");
    REQUIRE(f.has_results(1));
    CHECK(f.results[0] == std::pair(std::string("fast"), error_code()));
    f.release();
    REQUIRE(f.has_results(3));
    CHECK(*f.asked == 2);
}

TEST_CASE("a stop does not wait for a name that hangs") {
    slow_names f;
    f.look_up("slow");
    f.names.reset();
    f.rt.stop();
    CHECK(f.results.empty());
}

TEST_CASE("addresses that come after their caller gave up go to the next caller, once") {
    slow_names f;
    f.names->cancel(f.look_up("slow"));
    f.release();
    f.rt.context().run_one();
    CHECK(f.results.empty());
    f.look_up("slow");
    REQUIRE(f.has_results(1));
    CHECK(*f.asked == 1);
    f.look_up("slow");
    REQUIRE(f.has_results(2));
    CHECK(*f.asked == 2);
}

TEST_CASE("the number of threads for names is limited") {
    slow_names f;
    for (std::size_t i = 0; i <= name_lookups::threads_max; ++i) f.look_up("slow" + std::to_string(i));
    REQUIRE(f.has_results(1));
    CHECK(f.results[0].second == errc::would_block);
    f.release();
    REQUIRE(f.has_results(name_lookups::threads_max + 1));
}
