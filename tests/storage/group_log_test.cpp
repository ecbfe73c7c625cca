#include <tests/catch.hpp>

#include <lockstep/testing/log_storage_conformance.hpp>
#include <tests/storage/shared_log_fixture.hpp>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

/// Whenever the tested group waits, each neighbour replaces its entry.
template <class Disk>
struct one_group {
    using storage = typename shared_log_fixture<Disk>::host_type::group_log;

    explicit one_group(std::uint64_t count) : neighbours(count) {}
    storage& log() { return all.group(100); }
    void reopen() { REQUIRE_FALSE(all.restart().code); }
    template <class Predicate>
    bool drive(Predicate done) {
        for (std::uint64_t id = 1; id <= neighbours; ++id)
            all.group(id).append(one_record(1, std::string(4000, 'n')), [](const storage_error&) {});
        return all.drive(done);
    }

    std::uint64_t neighbours;
    shared_log_fixture<Disk> all;
};

}  // namespace

TEST_CASE("group_log passes the log_storage conformance tests, alone and beside busy neighbours") {
    for (const auto& failure : check_log_storage<one_group<memory_disk>>(0u)) FAIL_CHECK(failure);
    for (const auto& failure : check_log_storage<one_group<memory_disk>>(5u)) FAIL_CHECK(failure);
    for (const auto& failure : check_log_storage<one_group<wal_fixture>>(2u)) FAIL_CHECK(failure);
}

TEST_CASE("a handler that throws or destroys its group_log disturbs no other group") {
    shared_log_fixture<memory_disk> f;
    f.group(1).append(one_record(1, "a"), [](const storage_error&) { throw std::runtime_error("a bug"); });
    f.group(2).append(one_record(1, "b"), [&](const storage_error&) { f.host->destroy_log(group_id(2)); });
    f.group(2).append(one_record(2, "c"), [](const storage_error&) { FAIL_CHECK("the log is destroyed"); });
    CHECK_FALSE(f.append(3, "d").code);
    CHECK(f.host->thrown_by == std::vector{group_id(1)});
    CHECK(f.read(2).records.size() == 2);
}

TEST_CASE("a closed group_log destroys its handlers at once, and refuses calls") {
    shared_log_fixture<memory_disk> f;
    const auto owned = std::make_shared<int>();
    f.group(1).append(one_record(1, "a"), [owned](const storage_error&) {});
    f.group(1).read(log_index(1), log_index(1), 0, [owned](const std::vector<log_record>&, const storage_error&) {});
    f.group(1).close();
    CHECK(owned.use_count() == 1);
    CHECK(f.append(1, "b").code == errc::halted);
    CHECK(f.read(1).error.code == errc::halted);
}
