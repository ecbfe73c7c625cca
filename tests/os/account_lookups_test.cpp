#include <lockstep/base/errc.hpp>
#include <lockstep/os/account_lookups.hpp>
#include <tests/catch.hpp>

#include <atomic>
#include <memory>
#include <optional>
#include <thread>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

constexpr std::uint32_t local_user = 33, remote_user = 1001;

/// A directory service whose look-ups of the numbers from `remote_user` on can hang.
struct service {
    std::atomic<bool> hangs = false;
    std::atomic<bool> knows_user = true;
    std::atomic<int> hanging = 0;

    result<system_account> resolve(const system_account& key) {
        if (key.number >= remote_user && hangs) {
            ++hanging;
            while (hangs) std::this_thread::sleep_for(1ms);
            --hanging;
        }
        if (!knows_user) return make_error_code(errc::unknown_account);
        return system_account{key.number, "ann"};
    }
};

struct fixture {
    std::shared_ptr<service> directory = std::make_shared<service>();
    std::optional<os::detail::account_lookups> lookups;

    explicit fixture(const os::detail::lookup_limits& limits) {
        lookups.emplace([d = directory](account_kind, const system_account& key) { return d->resolve(key); }, limits);
    }
    ~fixture() { directory->hangs = false; }

    result<system_account> find(std::uint32_t number) { return lookups->find(account_kind::user, {number}); }
    bool is_found(std::uint32_t number) {
        return becomes_true([&] { return find(number).has_value(); });
    }
    static bool becomes_true(const auto& condition) {
        for (int tries = 0; tries < 10'000; ++tries, std::this_thread::sleep_for(1ms))
            if (condition()) return true;
        return false;
    }
};

}  // namespace

TEST_CASE("a directory service that answers is asked each time") {
    fixture f({.wait_max = 10s});
    CHECK(f.find(remote_user).value().name == "ann");
    f.directory->knows_user = false;
    CHECK(f.find(remote_user).error() == errc::unknown_account);
    f.directory->knows_user = true;
    CHECK(f.find(remote_user).has_value());
}

TEST_CASE("a look-up that hangs is pending, then fails, and delays no other account") {
    fixture f({.wait_max = 5ms, .fails_after = 200ms});
    f.directory->hangs = true;
    CHECK(f.find(remote_user).error() == errc::lookup_pending);
    CHECK(f.is_found(local_user));
    CHECK(f.becomes_true([&] { return f.find(remote_user).error() == errc::lookup_failed; }));
    CHECK(f.becomes_true([&] { return f.directory->hanging == 1; }));
    f.directory->hangs = false;
    CHECK(f.is_found(remote_user));
}

TEST_CASE("the previous answer serves during a hang, until it is too old") {
    const bool is_too_old = GENERATE(false, true);
    fixture f({.wait_max = 50ms, .wait_min = 50ms, .kept_for = is_too_old ? duration(1ms) : duration(1h)});
    REQUIRE(f.is_found(remote_user));
    f.directory->hangs = true;
    CHECK(f.becomes_true([&] { return f.find(remote_user).has_value() != is_too_old; }));
}

TEST_CASE("hanging look-ups share one allowance for waiting, and a limit of threads") {
    fixture f({.wait_max = 200ms, .wait_min = 0ms, .threads_max = 40});
    f.directory->hangs = true;
    const auto began = std::chrono::steady_clock::now();
    for (std::uint32_t i = 0; i < 100; ++i) CHECK(!f.find(remote_user + i));
    CHECK(std::chrono::steady_clock::now() - began < 20 * 200ms);
    CHECK(f.becomes_true([&] { return f.directory->hanging == 40; }));
    f.lookups.reset();  // returns although the threads hang
}

TEST_CASE("a look-up that hangs is repeated, in at most half of the threads") {
    fixture f({.wait_max = 1ms, .wait_min = 1ms, .asked_again_after = 1ms, .threads_max = 6});
    f.directory->hangs = true;
    CHECK(f.becomes_true([&] { return !f.find(remote_user) && f.directory->hanging == 3; }));
    for (int i = 0; i < 10; ++i, std::this_thread::sleep_for(1ms)) CHECK(!f.find(remote_user));
    CHECK(f.is_found(local_user));
}
