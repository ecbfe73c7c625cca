// How the proposals of an earlier run update the local records, if the cluster accepted them.
#include <lockstep/folder/mirror/recovery/own_edits.hpp>

#include <lockstep/folder/mirror/recovery/before_0_6.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::sync;
using folder::operation;

namespace {

constexpr session_id session{node_id(3), 7};
constexpr entry_id file{{node_id(1), 1}, 1};

local_record record_of(const std::string& text, std::uint64_t version, entry_id id = file,
                       const std::string& name = "f") {
    local_record r;
    r.id = id;
    r.where = {root_entry, name};
    r.mode = 0644;
    r.hash = sha256(as_bytes(text));
    r.size = text.size();
    r.content_version = r.placement_version = log_index(version);
    r.disk = {file_type::regular, 0644, text.size(), 1, 1000 + text.size(), 1, 5, 6, 7, {}};
    return r;
}

folder::entry committed_as(const local_record& r, std::uint64_t version) {
    folder::entry e;
    e.id = r.id;
    e.where = r.where;
    e.type = r.type;
    e.mode = r.mode;
    e.hash = r.hash;
    e.size = r.size;
    e.content_version = e.placement_version = log_index(version);
    return e;
}

proposed_edit edit_of(std::uint64_t sequence, operation what, const local_record& r) {
    return {session, sequence, what, r.id, r.content_version, r.placement_version, r};
}

/// The journal has the file with the text "old", and the cluster has `now`.
struct ended_run {
    explicit ended_run(const local_record& now) {
        state.synced.put(record_of("old", 1));
        changes.now.put(committed_as(now, 20));
    }
    std::map<entry_id, entry_states> after(const proposed_edit& edit) {
        REQUIRE(replay_record(state, encode_record(edit)));
        return take_own_edits(state, changes);
    }

    journal_state state;
    committed_changes changes{.ended = {{session.number, 4}}};
};

/// As Lockstep 0.4 wrote it: with another version and tag, and without the name in staging.
byte_buffer in_former_format(const proposed_edit& edit) {
    byte_buffer bytes = encode_record(edit);
    bytes[0] = bytes[1] = std::byte{1};
    bytes.resize(bytes.size() - sizeof(std::uint32_t));
    return bytes;
}

}  // namespace

TEST_CASE("an accepted edit follows the durable record, with its committed version") {
    ended_run run(record_of("first", 1));
    if (GENERATE(false, true)) run.changes.ended.clear();  // a snapshot hides the end of the session
    local_record wanted = record_of("first", 1);
    const auto states = run.after(edit_of(4, operation::write, wanted));
    wanted.content_version = log_index(20);
    CHECK((states.at(file) == entry_states{record_of("old", 1), wanted}));
}

TEST_CASE("an overwritten edit counts as accepted if an interrupted start has noted that") {
    ended_run run(record_of("later", 1));
    run.changes.ended.clear();
    const std::uint64_t noted = GENERATE(3U, 4U);
    REQUIRE(replay_record(run.state, encode_record(applied_record{session, noted})));
    CHECK(run.after(edit_of(4, operation::write, record_of("first", 1))).contains(file) == (noted == 4));
}

TEST_CASE("an edit that the cluster did not get only proves that its content was whole") {
    ended_run run(record_of("old", 1));
    auto edit = edit_of(5, operation::write, record_of("first", 1));
    const bool was_damage = GENERATE(false, true);
    if (was_damage) edit.content_base = {};
    CHECK(run.after(edit).empty());
    CHECK(run.state.read.contains(file) == !was_damage);
}

TEST_CASE("a new file that was merged with an equal one gets the id of that entry") {
    constexpr entry_id ours{session, 4}, theirs{{node_id(1), 2}, 8};
    ended_run run(record_of("same", 0, theirs));
    const auto states = run.after(edit_of(4, operation::create, record_of("same", 0, ours)));
    CHECK_FALSE(states.at(ours).back());
    CHECK(states.at(theirs).back() == record_of("same", 20, theirs));
}

TEST_CASE("a moved file outlives its removal only if the removal came first") {
    ended_run run(record_of("old", 1));
    run.changes.now = {};
    const bool came_first = GENERATE(false, true);
    if (came_first) run.changes.without_effect.insert({session, 4});
    const auto states = run.after(edit_of(4, operation::move, record_of("old", 1, file, "g")));
    CHECK(states.at(file).back().has_value() == !came_first);
}

TEST_CASE("a proposal of version 0.4 counts unless it is damaged, or the journal is newer") {
    const auto edit = edit_of(4, operation::write, record_of("first", 5));
    journal_state state;
    state.synced.put(record_of("recorded", 6));
    add_former_proposals(state, {in_former_format(edit)});
    CHECK(state.proposed.empty());
    state.synced.put(record_of("recorded", 5));
    byte_buffer damaged = in_former_format(edit);
    damaged.resize(20);
    add_former_proposals(state, {damaged, in_former_format(edit)});
    CHECK(state.proposed.at(file) == std::vector{edit});
}

TEST_CASE("torn bytes that became a conflict copy do not count as the committed version") {
    ended_run run(record_of("old", 1));
    proposed_edit edit = edit_of(4, operation::write, record_of("torn", 20));
    edit.content_base = {};
    CHECK(run.after(edit).at(file).back()->content_version == log_index{});
}
