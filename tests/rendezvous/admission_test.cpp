// Whose place the leader gives to a newcomer with a secret.
#include <lockstep/folder/rendezvous/admission.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

/// Three voters, and an earlier attempt to replace node 3. Only nodes 1 and 2 answer.
struct emptied_twice {
    emptied_twice() {
        present.keyed = true;
        for (const char* address : {"a:1", "b:1", "c:1", "c:1"}) {
            const node_id id = ++present.highest;
            present.members[id].address = address;
            present.members[id].key = {{static_cast<std::uint8_t>(id.value)}};
            if (id != attempt) present.voters[id] = disk_id::from(1, id.value);
            progress[id].answers = id < old;
        }
        present.members[attempt].replaces = old;
    }
    granted_request granted() const {
        change_request request = rendezvous::addition_for({{9}}, query);
        request.seen = present.highest;
        return grant(present, request, progress);
    }

    node_id old{3}, attempt{4}, added{5};
    raft::configuration present;
    progress_map progress;
    rendezvous::probe_query query{.joins = true, .address = "c:1", .highest = attempt};
};

}  // namespace

TEST_CASE_METHOD(emptied_twice, "a newcomer replaces the oldest member at its address, and the others there leave") {
    const raft::configuration next = granted().next.value();
    CHECK(next.members.at(added).replaces == old);
    CHECK(next.members.at(attempt).goal == raft::member_goal::gone);
    CHECK(next.voters == present.voters);
    CHECK(next.log_format == shapes_log_format);

    present.members[old].goal = raft::member_goal::gone;
    CHECK(granted().next.value().members.at(added).replaces == attempt);
}

TEST_CASE_METHOD(emptied_twice, "a newcomer waits while a member answers at its address") {
    progress[attempt].answers = true;
    CHECK_FALSE(granted().next);
    CHECK(granted().waits_for == "node 4 to stop using c:1");
}

TEST_CASE_METHOD(emptied_twice,
                 "a newcomer waits for a member that has moved to its address, and is not listed there") {
    query.address = progress[node_id(2)].address = "d:1";
    CHECK_FALSE(granted().next);
    CHECK(granted().waits_for == "node 2 to stop using d:1");
}

TEST_CASE_METHOD(emptied_twice, "a member takes the listed address of another only if it has lived to see that list") {
    const node_id one(1), two(2);
    progress[one].address = "b:1";
    progress[two].address = "a:1";
    CHECK(next_move(present, progress).next.value_or(present).members == present.members);

    progress[one].stored = progress[two].stored = true;
    const raft::configuration swapped = next_move(present, progress).next.value();
    CHECK(swapped.members.at(one).address == "b:1");
    CHECK(swapped.members.at(two).address == "a:1");
    CHECK(swapped.members.size() == present.members.size());
}

TEST_CASE_METHOD(emptied_twice, "a late request displaces no member that has joined since") {
    query.highest = old;
    CHECK_FALSE(granted().next);
}

TEST_CASE_METHOD(emptied_twice, "a reader displaces nobody, whatever address it claims") {
    query.role = newcomer_role::reader;
    raft::configuration next = granted().next.value();
    CHECK(next.members.at(added).kind == member_kind::reader);
    CHECK(next.members.at(added).replaces == no_node);
    next.members.erase(added);
    CHECK(next.members == present.members);
}
