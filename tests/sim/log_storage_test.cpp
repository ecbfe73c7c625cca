// Runs the log_storage conformance suite on the write-ahead log over the simulated disk.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>

#include <lockstep/storage/wal.hpp>
#include <lockstep/testing/log_storage_conformance.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

struct log_fixture {
    using storage = lockstep::storage::wal<sim_runtime, sim_file_system>;

    explicit log_fixture(bool lends_loop, bool bypasses_cache)
        : w(3), cables(w), network(w, cables), box(w, cables, network, nullptr, node_id(1)) {
        auto root = box.disk().open_directory(sim_disk::user, "/").value();
        REQUIRE(box.disk().make_directory(root, "state", 0700));
        REQUIRE(box.disk().sync_directory(root));
        box.options().runtime.lends_loop = lends_loop;
        box.set_program([bypasses_cache](node_system& s) {
            auto made = std::make_shared<storage>(s.runtime, s.file_system, "/state",
                                                  lockstep::storage::wal_options{65536, 100'000});
            if (bypasses_cache) made->bypass_page_cache();
            return made;
        });
        REQUIRE(box.start());
    }
    storage& log() { return *static_cast<storage*>(box.system()->program.get()); }
    /// Restarts after a power failure, so that only durable writes are sure to remain.
    void reopen() {
        box.crash(crash_kind::power);
        while (!box.start()) w.step();
    }
    template <class Predicate>
    bool drive(Predicate p) {
        return w.run_until(p, w.now() + std::chrono::minutes(10));
    }

    world w;
    links cables;
    sim_network network;
    machine box;
};

}  // namespace

TEST_CASE("the log conforms to log_storage on the simulated disk, including power failures") {
    const bool is_on_loop = GENERATE(false, true);
    const bool bypasses_cache = GENERATE(false, true);
    CHECK(testing::check_log_storage<log_fixture>(is_on_loop, bypasses_cache) == std::vector<std::string>{});
}
