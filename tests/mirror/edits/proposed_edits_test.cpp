// Recorded proposals of an earlier run: their encoding, the handling of damage, and how they update the local tree if
// the cluster accepted them.
#include <lockstep/mirror/edits/proposed_edits.hpp>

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

std::vector<byte_buffer> encoded(const std::vector<proposal_record>& records) {
    std::vector<byte_buffer> all;
    for (const auto& r : records) all.push_back(encode_proposal(r));
    return all;
}

}  // namespace

TEST_CASE("proposals are read as they were written, and damaged ones are left out") {
    const auto write = edit_of(4, operation::write, record_of("text", 9));
    proposed_edit removal{session, 5, operation::remove, file, log_index(3), log_index(4), {}};
    for (const proposal_record& record :
         {proposal_record(write), proposal_record(removal), proposal_record(edit_recorded{file})}) {
        const byte_buffer bytes = encode_proposal(record);
        CHECK(decode_proposal(byte_view(bytes)).value() == record);
        for (std::size_t size = 0; size < bytes.size(); ++size) CHECK(!decode_proposal(byte_view(bytes).first(size)));
    }
    auto records = encoded({write, removal});
    records.front().resize(20);
    CHECK(read_proposals(records) == std::vector{removal});
}

TEST_CASE("a synced record supersedes earlier proposals, also in a shortened journal") {
    const auto first = edit_of(1, operation::write, record_of("first", 1)),
               second = edit_of(2, operation::write, record_of("second", 2));
    const auto third = edit_of(3, operation::write, record_of("third", 3)),
               fourth = edit_of(4, operation::write, record_of("fourth", 4));
    CHECK(read_proposals(encoded({first, edit_recorded{file}, second, third})) == std::vector{second, third});
    CHECK(needed_proposals(encoded({first, edit_recorded{file}, second, third, fourth})).value() ==
          std::vector{false, false, false, true, true});
    CHECK(needed_proposals(encoded({first, edit_recorded{file}})).value() == std::vector{false, false});
}

TEST_CASE("a proposed edit that the cluster accepted updates the local record") {
    local_tree synced;
    synced.put(record_of("old", 1));
    const auto edit = edit_of(4, operation::write, record_of("first", 1));
    folder::tree committed;
    committed.put(committed_as(*edit.record, 20));
    for (const ended_sessions& ended : {ended_sessions{{7, 4}}, ended_sessions{}}) {  // if empty, the tree is compared
        const auto known = with_decided_edits(synced, {edit}, ended, committed);
        REQUIRE(known.local.find(file));
        CHECK(known.local.find(file)->hash == edit.record->hash);
        CHECK(known.local.find(file)->content_version == log_index(20));
        CHECK(known.unsynced == std::set{file});
    }
}

TEST_CASE("an accepted edit counts even if the clock was set back before it") {
    local_tree synced;
    synced.put(record_of("old", 1));
    auto edit = edit_of(4, operation::write, record_of("new", 1));
    edit.record->disk.ctime_ns -= 1;
    folder::tree committed;
    committed.put(committed_as(*edit.record, 20));
    const auto known = with_decided_edits(synced, {edit}, {{7, 4}}, committed);
    CHECK(known.local.find(file)->hash == edit.record->hash);
    CHECK(known.local.find(file)->content_version == log_index(20));
}

TEST_CASE("a proposed edit is ignored if the cluster did not accept it, or a synced record is newer") {
    local_tree synced;
    synced.put(record_of("old", 1));
    folder::tree committed;
    committed.put(committed_as(*synced.find(file), 1));
    const auto undecided = edit_of(5, operation::write, record_of("first", 1));
    CHECK(*with_decided_edits(synced, {undecided}, {{7, 4}}, committed).local.find(file) == *synced.find(file));
    CHECK(*with_decided_edits(synced, {undecided}, {}, committed).local.find(file) == *synced.find(file));
    synced.put(record_of("newer", 30));
    const auto known = with_decided_edits(synced, {undecided}, {{7, 9}}, committed);
    CHECK(*known.local.find(file) == *synced.find(file));
    CHECK(known.unsynced.empty());
}

TEST_CASE("a new file that was merged with an equal one gets the id of that entry") {
    constexpr entry_id ours{session, 4}, theirs{{node_id(1), 2}, 8};
    const auto create = edit_of(4, operation::create, record_of("same", 0, ours));
    folder::tree committed;
    committed.put(committed_as(record_of("same", 0, theirs), 20));
    const auto known = with_decided_edits({}, {create}, {{7, 4}}, committed);
    CHECK(!known.local.find(ours));
    REQUIRE(known.local.find(theirs));
    CHECK(known.local.find(theirs)->content_version == log_index(20));
}

TEST_CASE("records of unsynced edits are not written as synced records") {
    local_tree synced;
    synced.put(record_of("old", 1));
    const auto edit = edit_of(4, operation::write, record_of("first", 1));
    folder::tree committed;
    committed.put(committed_as(*edit.record, 20));
    auto known = with_decided_edits(synced, {edit}, {{7, 4}}, committed);
    SECTION("the old record stays, and the proposal restores the edit at the next start") {
        const auto durable = durable_part(known.local, synced, known);
        CHECK(*durable.find(file) == *synced.find(file));
        const auto again = read_proposals(encode_unsynced(known.local, synced, known.unsynced));
        CHECK(*with_decided_edits(durable, again, {}, committed).local.find(file) == *known.local.find(file));
    }
    SECTION("a newer record of the entry is written") {
        local_tree now = known.local;
        now.put(record_of("written by the node", 40));
        CHECK(*durable_part(now, synced, known).find(file) == *now.find(file));
        CHECK(known.unsynced.empty());
    }
}
