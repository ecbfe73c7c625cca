// Generates many small files with deterministic contents, and compares directory trees.
#pragma once

#include <lockstep/base/bytes.hpp>

#include <cstddef>
#include <filesystem>
#include <string>

namespace bench {

class file_set {
public:
    static constexpr std::size_t per_directory = 100;

    /// `prefix` begins the names of the top directories, so that two sets can share a root.
    file_set(std::string prefix, std::size_t count) : prefix_(std::move(prefix)), count_(count) {}

    std::size_t count() const noexcept { return count_; }
    std::size_t bytes() const;
    /// The file's directory, two levels deep. Each top directory holds up to 30 directories.
    std::filesystem::path directory_of(std::size_t file) const;
    std::filesystem::path path(std::size_t file) const { return directory_of(file) / std::to_string(file); }
    /// 100 to 2000 bytes that no other file has.
    lockstep::byte_buffer contents(std::size_t file) const;
    /// Writes all files in sequence, like unpacking an archive.
    void write(const std::filesystem::path& root) const;

private:
    std::size_t size_of(std::size_t file) const { return 100 + file * 7919 % 1901; }

    std::string prefix_;
    std::size_t count_;
};

/// Writes the file without a sync, as an editor would.
void write_small_file(const std::filesystem::path& path, lockstep::byte_view bytes);

/// Describes the first difference between two directory trees, ignoring `.lockstep`. Empty if they are equal.
std::string difference(const std::filesystem::path& a, const std::filesystem::path& b);

}  // namespace bench
