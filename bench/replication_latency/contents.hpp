// Writes the files and trees of the file benchmark.
#pragma once

#include "measure.hpp"

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/random.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace bench {

inline lockstep::random_generator fresh_generator() {
    return lockstep::random_generator(static_cast<std::uint64_t>(clock::now().time_since_epoch().count()));
}

/// Returns new random bytes, so that deduplication cannot save any work.
inline lockstep::byte_buffer fresh_bytes(std::size_t count, lockstep::random_generator& random) {
    lockstep::byte_buffer bytes(count);
    for (std::size_t at = 0; at < count; at += sizeof(std::uint64_t)) {
        const std::uint64_t word = random();
        std::memcpy(bytes.data() + at, &word, std::min(sizeof word, count - at));
    }
    return bytes;
}

/// Writes the file without a sync, as an editor would. Returns the time at which its close began.
inline clock::time_point write_file(const std::filesystem::path& path, lockstep::byte_view bytes) {
    const int fd = ::open(path.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0644);
    bool good = fd >= 0;
    for (std::size_t at = 0; good && at < bytes.size();) {
        const auto done = ::write(fd, bytes.data() + at, bytes.size() - at);
        good = done > 0;
        if (good) at += static_cast<std::size_t>(done);
    }
    const int error = errno;
    const auto closed = clock::now();
    if (fd >= 0) ::close(fd);
    if (!good) throw failure("cannot write " + path.string() + ": " + std::strerror(error));
    return closed;
}

/// Writes files as `cp -r` of a source tree would.
inline void write_tree(const std::filesystem::path& top, std::size_t files, lockstep::random_generator& random) {
    constexpr std::size_t files_a_directory = 20, bytes_each = 8 << 10;
    for (std::size_t i = 0; i < files; ++i) {
        const auto directory = top / std::to_string(i / files_a_directory);
        if (i % files_a_directory == 0) std::filesystem::create_directories(directory);
        write_file(directory / std::to_string(i), fresh_bytes(bytes_each, random));
    }
}

}  // namespace bench
