// Reads the records of a journal's file through a small buffer. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/journal_format.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>

namespace lockstep::storage {

/// A journal is read and written in pieces of this size, or of one record if that is larger.
inline constexpr std::size_t journal_piece_bytes = 1 << 20;

/// The file system and the file must outlive the reader. A returned view is valid until the next call.
template <file_system FileSystem>
class journal_reader {
public:
    journal_reader(FileSystem& fs, typename FileSystem::file& file, std::uint64_t size)
        : fs_(fs), file_(file), size_(size) {}

    /// The size of the file; less than was given if a read has found an earlier end.
    std::uint64_t size() const noexcept { return size_; }

    /// The bytes from `offset` on: at least `count`, unless the file ends earlier.
    result<byte_view> bytes_at(std::uint64_t offset, std::size_t count) {
        if (offset >= size_) return byte_view{};
        if (offset < start_ || std::min(offset + count, size_) > start_ + buffer_.size()) {
            start_ = offset;
            buffer_.resize(std::min<std::uint64_t>(std::max(count, journal_piece_bytes), size_ - offset));
            const auto read = fs_.read_at(file_, offset, buffer_);
            if (read && *read < buffer_.size()) size_ = offset + *read;
            buffer_.resize(read ? *read : 0);
            if (!read) return read.error();
        }
        return byte_view(buffer_).subspan(offset - start_);
    }

    /// The record at `offset`, if there is a complete one.
    result<std::optional<journal_format::record_view>> record_at(std::uint64_t offset, std::uint64_t salt) {
        auto bytes = bytes_at(offset, journal_format::record_header_size);
        if (bytes) bytes = bytes_at(offset, journal_format::claimed_size(*bytes));
        if (!bytes) return bytes.error();
        // A checksum covers the sum of the salt and the record's offset.
        return journal_format::read_record(*bytes, 0, salt + offset);
    }

private:
    FileSystem& fs_;
    typename FileSystem::file& file_;
    std::uint64_t size_;
    std::uint64_t start_ = 0;  ///< offset of the buffer in the file
    byte_buffer buffer_;
};

}  // namespace lockstep::storage
