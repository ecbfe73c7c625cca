#include <lockstep/folder/transfer/newer_entries.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

namespace {

shared_bytes command_of_version(char version) { return shared_bytes::copy_of(std::string(1, version)); }

raft::entry entry(std::uint64_t index, char version, raft::entry_kind kind = raft::entry_kind::command) {
    return {log_index(index), term(1), kind, command_of_version(version)};
}

}  // namespace

TEST_CASE("newer_entry_in finds the first command of an append whose format is too new") {
    raft::message m;
    m.body = raft::append_request{{}, {}, {}, {entry(5, 1), entry(6, 4), entry(7, 5)}};
    CHECK(newer_entry_in(m, 5) == std::nullopt);
    CHECK(newer_entry_in(m, 4) == log_index(7));
    CHECK(newer_entry_in(m, 3) == log_index(6));
    m.body = raft::append_request{{}, {}, {}, {entry(5, 9, raft::entry_kind::configuration)}};
    CHECK(newer_entry_in(m, 3) == std::nullopt);
    m.body = raft::heartbeat{};
    CHECK(newer_entry_in(m, 3) == std::nullopt);
}

TEST_CASE("a forwarded proposal is cut before its first command whose format is too new") {
    raft::message m;
    m.body = raft::forwarded_proposal{
        {command_of_version(1), command_of_version(3), command_of_version(4), command_of_version(1)}};
    drop_newer_commands(m, 4);
    CHECK(std::get<raft::forwarded_proposal>(m.body).commands.size() == 4);
    drop_newer_commands(m, 3);
    CHECK(std::get<raft::forwarded_proposal>(m.body).commands.size() == 2);
}
