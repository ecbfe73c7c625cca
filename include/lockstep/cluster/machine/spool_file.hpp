// Holds the bytes of a snapshot between serialize(), which pushes them and cannot pause, and the chunk store, which
// pulls them piece by piece. Blocking. Used by one background job at a time.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/cluster/machine/snapshot_source.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// One that a crash leaves behind is removed by the next start.
inline constexpr std::string_view spool_file_name = "snapshot.spool";

/// The file need not be durable, but it shares a disk with the Raft log. If the kernel writes or discards a gigabyte at
/// once, a sync of the log takes over a second, and a leader steps down. So a large file is written and freed in steps.
template <file_system FileSystem>
class spool_file final : public snapshot_source {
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
        pieces_.push_back({bytes.size(), checksum(bytes)});
        if (size_ - synced_ < step_bytes) return {};
        // The chunks will need as much room again, and the log must still find some.
        if (const auto room = fs_.available_bytes(*directory_); room && *room < size_ + log_room_bytes)
            return make_error_code(errc::no_space);
        synced_ = size_;
        return fs_.sync_data(*file_);
    }
    void remove() override {
        for (; synced_ > step_bytes; synced_ -= step_bytes)
            if (!fs_.resize(*file_, synced_ - step_bytes) || !fs_.sync_data(*file_)) break;
        file_.reset();
        if (directory_) (void)fs_.remove_file(*directory_, spool_file_name);
    }

    /// Returns the pieces as they were appended.
    byte_buffer next(std::size_t /*about*/) override {
        const piece written = pieces_.front();
        pieces_.pop_front();
        byte_buffer bytes(written.bytes);
        const auto got = fs_.read_at(*file_, read_, bytes);
        if (!got || *got != bytes.size()) error_ = got ? errc::truncated : got.error();
        else if (checksum(bytes) != written.sum) error_ = errc::corrupt;
        read_ += bytes.size();
        return bytes;
    }
    bool done() const noexcept override { return read_ == size_ || error_; }

private:
    static constexpr std::uint64_t step_bytes = 16 << 20;
    static constexpr std::uint64_t log_room_bytes = 64 << 20;

    /// Bytes that the disk has changed would get valid hashes in the chunk store, and spread to other nodes.
    struct piece {
        std::size_t bytes = 0;
        std::uint64_t sum = 0;
    };

    FileSystem& fs_;
    std::optional<typename FileSystem::directory> directory_;
    std::optional<typename FileSystem::file> file_;
    std::deque<piece> pieces_;  ///< not read yet
    std::uint64_t size_ = 0;
    std::uint64_t synced_ = 0;
    std::uint64_t read_ = 0;
};

}  // namespace lockstep
