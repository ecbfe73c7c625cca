// Holds the bytes of a snapshot between serialize(), which pushes them and cannot pause, and the chunk store, which
// pulls them piece by piece. Blocking. Used by one background job at a time.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// Never synced. One that a crash leaves behind is removed by the next start.
inline constexpr std::string_view spool_file_name = "snapshot.spool";

template <file_system FileSystem>
class spool_file {
public:
    explicit spool_file(FileSystem& fs) : fs_(fs) {}

    result<> create(const std::string& directory) {
        auto place = fs_.open_directory(directory);
        if (!place) return place.error();
        directory_.emplace(std::move(*place));
        auto file = fs_.open_file(*directory_, spool_file_name, open_mode::create_or_open, 0600);
        if (!file) return file.error();
        file_.emplace(std::move(*file));
        return {};
    }
    result<> append(byte_view bytes) {
        LOCKSTEP_TRY(fs_.write_at(*file_, size_, bytes));
        size_ += bytes.size();
        return {};
    }
    void remove() {
        file_.reset();
        if (directory_) (void)fs_.remove_file(*directory_, spool_file_name);
    }

    // For a snapshot_writer. After an error, the bytes end early.
    byte_buffer next(std::size_t most) {
        byte_buffer bytes(static_cast<std::size_t>(std::min<std::uint64_t>(most, size_ - read_)));
        const auto got = fs_.read_at(*file_, read_, bytes);
        if (!got || *got != bytes.size()) error_ = got ? errc::truncated : got.error();
        read_ += bytes.size();
        return bytes;
    }
    bool done() const noexcept { return read_ == size_ || error_; }
    error_code error() const noexcept { return error_; }

private:
    FileSystem& fs_;
    std::optional<typename FileSystem::directory> directory_;
    std::optional<typename FileSystem::file> file_;
    std::uint64_t size_ = 0;
    std::uint64_t read_ = 0;
    error_code error_;
};

}  // namespace lockstep
