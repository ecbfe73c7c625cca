// Rewrites data that an earlier process may not have fsynced. Blocking.
//
// After a failed fsync, Linux marks the pages as clean, although the device may lack them. A restarted process reads
// them from the page cache, and its own fsync succeeds because nothing is dirty. Then a power failure loses the data.
// So data that may not be fsynced must be written again before the fsync. See Rebello et al., "Can Applications Recover
// from fsync Failures?", 2020.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>

namespace lockstep::storage {

/// Reads the bytes [from, to) of a file and writes them back, without an fsync. Errors: truncated if the file is
/// shorter; and errors of the file system.
template <file_system FileSystem>
result<> write_again(FileSystem& fs, typename FileSystem::file& file, std::uint64_t from, std::uint64_t to) {
    constexpr std::uint64_t piece_max = std::uint64_t{1} << 20;
    while (from < to) {
        byte_buffer piece(static_cast<std::size_t>(std::min(piece_max, to - from)));
        const auto got = fs.read_at(file, from, piece);
        if (!got) return got.error();
        if (*got != piece.size()) return make_error_code(errc::truncated);
        LOCKSTEP_TRY(fs.write_at(file, from, piece));
        from += piece.size();
    }
    return {};
}

}  // namespace lockstep::storage
