#include <tests/catch.hpp>

#include <sim/folder/checkers/remembered_log.hpp>

#include <lockstep/storage/make_directories.hpp>

#include <cstdint>
#include <memory>
#include <optional>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("a node's note must be neither ahead of its log, nor behind it at rest") {
    world w(1);
    links cables(w);
    sim_network network(w, cables);
    machine box(w, cables, network, nullptr, node_id(1));
    box.set_state("/state");
    box.set_program([](node_system&) { return std::make_shared<int>(0); });
    REQUIRE(box.start());

    raft_record record({node_id(1)});
    (void)record.persisted(node_id(1), {term(2), node_id(1), log_index{}, {}, std::nullopt});
    const std::uint64_t noted = GENERATE(1u, 2u, 3u);
    {
        log_note note;
        note.promise = {term(noted), node_id(1), log_index{}};
        auto& fs = box.system()->file_system;
        auto state = storage::make_directories(fs, "/state").value();
        REQUIRE(storage::overwrite_file(fs, state, applied_file_name, encode_log_note(note), /*syncs=*/true));
    }

    raft::initial_state initial;
    initial.self = node_id(1);
    initial.voters = {node_id(1)};
    const raft::core core({}, initial, {});
    remembered_log remembered(w, record);
    remembered.starts(box);
    remembered.await_rest(box, [&core] { return &core; });
    REQUIRE(w.failed().has_value() == (noted != 2));
    if (noted == 2) return;
    CHECK(w.failed()->checker == "remembered_log");
}
