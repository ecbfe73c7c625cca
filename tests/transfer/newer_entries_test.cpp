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
    constexpr char newest = newest_command_version, newer = newest_command_version + 1;
    raft::message m;
    m.body = raft::append_request{{}, {}, {}, {entry(5, 1), entry(6, newest)}};
    CHECK(newer_entry_in(m) == std::nullopt);
    m.body = raft::append_request{{}, {}, {}, {entry(5, newest), entry(6, newer), entry(7, newer)}};
    CHECK(newer_entry_in(m) == log_index(6));
    m.body = raft::append_request{{}, {}, {}, {entry(5, newer, raft::entry_kind::configuration)}};
    CHECK(newer_entry_in(m) == std::nullopt);
    m.body = raft::heartbeat{};
    CHECK(newer_entry_in(m) == std::nullopt);
}
