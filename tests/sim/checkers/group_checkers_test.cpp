// Shows that each checker of the workload `groups` passes a correct history, and fails a wrong one.
#include <tests/catch.hpp>

#include <sim/groups/checkers/acknowledged_bytes.hpp>
#include <sim/groups/checkers/announced_room.hpp>
#include <sim/groups/checkers/bounded_log.hpp>
#include <sim/groups/checkers/counted_commands.hpp>
#include <sim/groups/checkers/erased_groups.hpp>
#include <sim/groups/checkers/frame_routes.hpp>
#include <sim/groups/checkers/full_hosts.hpp>
#include <sim/groups/checkers/kept_votes.hpp>
#include <sim/groups/checkers/lone_failures.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

struct checked_group {
    std::string checker() const { return w.failed() ? w.failed()->checker : ""; }

    world w{1};
    const group_place place{node_id(1), group_id(2)};
    const log_record first{log_index(1), term(1), 0, shared_bytes(byte_buffer(1000))};
};

}  // namespace

TEST_CASE_METHOD(checked_group, "a group must recover its acknowledged bytes") {
    acknowledged_bytes log(w, place);
    log.ledger().asked({term(1), no_node, first.index, {mark_of(first.term, 0, first.data.view())}, {}});
    log.ledger().acknowledged();
    log.recovered({term(1), no_node, {}, {{first.index, first.term}}, first.index});
    log.was_read(first.index, {first}, {});
    REQUIRE(checker().empty());
    SECTION("a lost write") { log.recovered({}); }
    SECTION("a start before the last write") {
        log.ledger().asked({term(2), no_node, {}, {}, {}});
        log.ledger().found({term(1), no_node, {}, {{first.index, first.term}}, first.index});
        log.reopened();
    }
    SECTION("an unasked drop") { log.recovered({term(1), no_node, {first.index, first.term}, {}, first.index}); }
    SECTION("other bytes") { log.was_read(first.index, {{first.index, first.term, 0, {}}}, {}); }
    SECTION("two losses for one damaged record") {
        log.damage().add(first.index, first.index, {});
        log.damage().noticed();
        log.recovered({});
        log.damage().look({});
        log.damage().start_begins();
        log.adopt({term(1), no_node, {}, {{first.index, first.term}}, first.index}, {first});
        log.damage().start_succeeded();
        REQUIRE(checker().empty());
        log.recovered({});
    }
    SECTION("a loss after the damaged record has died unnoticed") {
        log.damage().add(first.index, first.index, {});
        log.damage().look({term(1), no_node, {first.index, first.term}, {}, first.index});
        log.recovered({});
    }
    SECTION("a cut before the damage") {
        log.damage().add(first.index + 1, first.index + 1, {});
        CHECK(log.is_cut({term(1), no_node, {}, {}, {}}));
    }
    SECTION("a failed read") { log.was_read(first.index, {}, {errc::not_found, {}}); }
    CHECK(checker() == "acknowledged_bytes");
}

TEST_CASE_METHOD(checked_group, "an erasure must be whole, and must last") {
    erased_groups group(w, place);
    group.write_acknowledged();
    group.erasure_begins();
    group.check({.directory = true, .log = true});
    group.check({.renamed_directory = true, .log = true});
    REQUIRE(checker().empty());
    SECTION("a start beside the renamed directory") { group.admitted({.renamed_directory = true}); }
    SECTION("a stored member that is listed as lost") {
        group.member_starts();
        group.listed(no_node);
    }
    SECTION("only the directory") { group.check({.directory = true}); }
    SECTION("only the directory, once a destroyed log was written again") {
        group.log_destroyed();
        group.check({.directory = true});
        REQUIRE(checker().empty());
        group.write_acknowledged();
        group.check({.directory = true});
    }
    SECTION("only the log") { group.check({.log = true}); }
    SECTION("a return") {
        group.erasure_succeeded({});
        REQUIRE(checker().empty());
        group.check({.directory = true, .log = true});
    }
    CHECK(checker() == "erased_groups");
}

TEST_CASE_METHOD(checked_group, "a shared log must shrink when its groups need less") {
    bounded_log log(w, place.host, {.slack_bytes = 1, .piece_bytes = 1}, 100);
    log.appended(place.group, {term(1), no_node, {first}});
    log.check_at_rest(4000);
    SECTION("after a drop") { log.set_base(place.group, first.index); }
    SECTION("after an erasure") { log.erased(place.group); }
    log.check(4000);
    REQUIRE(checker().empty());
    log.check_at_rest(4000);
    CHECK(checker() == "bounded_log");
}

TEST_CASE_METHOD(checked_group, "a frame must not cross groups or runs") {
    const auto run_of = [](node_id node, std::uint64_t run) { return hello{node, {}, {}, newest_log_format, run}; };
    const node_id from(1), to(2);
    frame_routes sender(w, place), receiver(w, place), stranger(w, {place.host, group_id(3)});
    sender.started(run_of(from, 1));
    stranger.started(run_of(from, 1));
    receiver.started(run_of(to, 1));
    receiver.connected(run_of(from, 1));
    shared_bytes frame = sender.with_label(to, first.data);
    CHECK(receiver.arrived(from, frame) == first.data);
    REQUIRE(checker().empty());
    SECTION("another group") { frame = stranger.with_label(to, first.data); }
    SECTION("another member") { frame = sender.with_label(node_id(3), first.data); }
    SECTION("a restarted sender") { receiver.connected(run_of(from, 2)); }
    SECTION("a restarted receiver") {
        w.after({}, trace_kind::user, nullptr, 0, [&] { receiver.started(run_of(to, 2)); });
        w.step();
    }
    receiver.arrived(from, frame);
    CHECK(checker() == "frame_routes");
}

TEST_CASE_METHOD(checked_group, "a group must be told of room for a refused frame") {
    announced_room room(w, place);
    const auto is_empty = [](node_id) { return true; };
    room.refused(node_id(2));
    room.look(is_empty);
    room.drained(node_id(2));
    room.refused(node_id(2));
    room.look(is_empty);
    REQUIRE(checker().empty());
    room.look(is_empty);
    CHECK(checker() == "announced_room");
}

TEST_CASE_METHOD(checked_group, "a group must apply each answered command exactly once") {
    counted_commands commands(w, place.group);
    for (const std::uint64_t number : {7u, 8u, 9u}) commands.sent(number);
    commands.applied(7, 0);
    commands.applied(7, 0);
    commands.answered(7, 0);
    commands.refused(9);
    commands.loaded({7});
    REQUIRE(checker().empty());
    SECTION("twice") { commands.applied(7, 1); }
    SECTION("replaced") { commands.applied(8, 0); }
    SECTION("refused") { commands.applied(9, 1); }
    SECTION("never applied") { commands.answered(8, 1); }
    SECTION("a foreign snapshot") { commands.loaded({8}); }
    SECTION("a timer that no command has set") { commands.applied(counted_commands::timer_of(7), 1); }
    SECTION("a stale read") { commands.was_read(0, commands.visible()); }
    CHECK(checker() == "counted_commands");
}

TEST_CASE_METHOD(checked_group, "a group must stop only for a reason of its own") {
    lone_failures member(w, place, {});
    const lone_failures neighbour(w, {place.host, group_id(3)}, {});
    const std::string no_space = error_code(errc::no_space).message();
    member.stopped(member.planted().what(), {}, false);
    member.stopped(no_space, {.for_room = 1}, false);
    lone_failures::found_damage(w, place.host, /*was_hit=*/true);
    REQUIRE(checker().empty());
    SECTION("a neighbour's exception") { member.stopped(neighbour.planted().what(), {}, false); }
    SECTION("a disk that was never full") { member.stopped(no_space, {.for_io = 1}, false); }
    SECTION("a log that no fault has hit") { lone_failures::found_damage(w, place.host, /*was_hit=*/false); }
    CHECK(checker() == "lone_failures");
}

TEST_CASE_METHOD(checked_group, "only a member that has lost writes may lose its vote, and it must") {
    const node_id id(1);
    const auto disk = [](std::uint64_t number) { return disk_id::from(number, number); };
    raft::message request;
    request.from = id;
    request.body = raft::vote_request{};
    raft::configuration promoted;
    promoted.voters[id] = disk(2);

    kept_votes votes(w);
    votes.shows(id, disk(1));
    SECTION("the old disk votes") {
        votes.said({request, {}});
        votes.lost_writes(id);
        votes.shows(id, disk(1));
        REQUIRE(checker().empty());
        votes.said({request, {}});
    }
    SECTION("a sound member takes a new disk") { votes.shows(id, disk(2)); }
    SECTION("damage that has ended costs a vote") {
        votes.damaged(id);
        votes.damage_ended(id);
        votes.shows(id, disk(2));
    }
    SECTION("one damaged record costs two votes") {
        votes.damaged(id);
        votes.shows(id, disk(2));
        votes.committed(promoted);
        REQUIRE(checker().empty());
        votes.shows(id, disk(3));
    }
    CHECK(checker() == "kept_votes");
}

TEST_CASE_METHOD(checked_group, "a full host must start, erase and clean") {
    const fault_log faults(w);
    full_hosts host(w, place.host, faults);
    host.enter(full_hosts::phase::full);
    host.stopped(errc::no_space);
    host.enter(full_hosts::phase::clearing);
    host.erasure_ended(errc::io_error);
    REQUIRE(checker().empty());

    SECTION("a refused start") { host.start_ended(errc::no_space); }
    SECTION("a failed erasure") { host.erasure_ended(errc::no_space); }
    SECTION("a stop") { host.stopped(errc::no_space); }
    CHECK(checker() == "full_hosts");
}
