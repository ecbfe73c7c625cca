// Lists of journal records as vectors, which tests can compare.
#pragma once

#include <lockstep/base/record_list.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>

#include <vector>

namespace lockstep::test {

inline std::vector<byte_buffer> vector_of(const record_list& records) {
    std::vector<byte_buffer> all;
    const result<> listed = records.for_each([&](byte_view record) {
        all.emplace_back(record.begin(), record.end());
        return result<>();
    });
    listed.value();
    return all;
}

inline result<sync::journal_state> replay_journal(const std::vector<byte_buffer>& records) {
    sync::journal_state state;
    for (const byte_buffer& record : records) LOCKSTEP_TRY(sync::replay_record(state, record));
    return state;
}

inline result<std::vector<byte_buffer>> shorten_journal(const std::vector<byte_buffer>& records) {
    const auto needed = sync::needed_records(records);
    if (!needed) return needed.error();
    return vector_of(record_list(records).only(*needed));
}

}  // namespace lockstep::test
