#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/snapshot/kept_snapshot.hpp>
#include <lockstep/storage/memory_log.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <tests/catch.hpp>
#include <tests/member/idle_member.hpp>

#include <optional>
#include <vector>

using namespace lockstep;

namespace {

constexpr log_position installed_at{log_index(20), term(1)};

/// It has installed a snapshot, and has yet to clear its log.
struct installing_member : member_doubles::idle_member {
    using log_type = storage::memory_log<testing::manual_runtime>;

    installing_member() {
        stored.open([](const recovered_log&, const storage_error&) {});
        rt.run_until_idle();
        raft::initial_state initial;
        initial.self = id();
        initial.voters = {id(), node_id(2)};
        initial.snapshot = installed_at;
        running.emplace(rt, stored, raft::options{}, initial, replica_callbacks{});
    }
    const raft::core* core() const { return &running->core(); }
    installing_member& life() { return *this; }
    const installing_member& log() const { return *this; }
    log_index stored_index() const { return running->stored_index(); }

    testing::manual_runtime rt;
    log_type stored{rt};
    std::optional<replica<testing::manual_runtime, log_type>> running;
};

struct recorded_bases : kept_snapshot<installing_member, testing::manual_runtime, snapshot_record> {
    explicit recorded_bases(installing_member& of) : kept_snapshot(of, of.rt) {
        begin_with({installed_at, {}, {}, {}}, [this](const snapshot_record& record) {
            bases.push_back(record.log_base);
            return result<>();
        });
    }
    std::vector<log_position> bases;
};

}  // namespace

TEST_CASE("a snapshot records no base that a crash could leave ahead of the log") {
    installing_member node;
    recorded_bases state(node);
    const auto keep_next = [&] {
        state.keep_snapshot({{log_index(30), term(1)}, {}, {}, {}}, {}, [](bool) {});
        node.rt.run_until_idle();
    };
    keep_next();
    CHECK(state.bases.empty());
    keep_next();
    CHECK(state.bases == std::vector{installed_at});
}
