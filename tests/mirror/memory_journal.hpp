// Records kept in memory: a journal that outlives its node.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/result.hpp>

#include <vector>

namespace sync_test {

struct memory_journal {
    lockstep::result<> append(const std::vector<lockstep::byte_buffer>& more, bool) {
        records.insert(records.end(), more.begin(), more.end());
        return {};
    }
    std::vector<lockstep::byte_buffer> records;
};

}  // namespace sync_test
