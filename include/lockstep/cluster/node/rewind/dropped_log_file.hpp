// The file in which a rewind keeps what it drops: the state at the rewind's index, and all later entries. This header
// writes it, and reads single blocks. Blocking. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

namespace dropped_log_format {
inline constexpr std::string_view magic = "LSTEPDRP";
inline constexpr std::uint32_t version = 1;
inline constexpr std::size_t block_header_bytes = 12;
inline constexpr std::size_t block_bytes_max = 128 << 20;  ///< more than any log entry has
inline constexpr std::size_t state_block_bytes = 1 << 20;
inline constexpr std::string_view unfinished_name = "dropped-log.new";
}  // namespace dropped_log_format

/// No completed rewind of a directory has the index of another, since each moves the log beyond all former indexes.
inline std::string dropped_log_name(log_index kept) { return "dropped-log-" + std::to_string(kept.value); }

struct dropped_log_head {
    log_position kept;  ///< the last entry that the new cluster has
    log_index last;     ///< the last one that it has dropped
    log_index resumed;  ///< the index at which the new cluster has the state of `kept`
};

/// Reads the block at `offset`, and moves `offset` behind it. Errors: corrupt, and those of the file system.
template <file_system FileSystem>
result<shared_bytes> read_dropped_block(FileSystem& fs, typename FileSystem::file& file, std::uint64_t& offset) {
    const auto read = [&](std::uint64_t at, std::size_t count) -> result<byte_buffer> {
        byte_buffer bytes(count);
        const auto got = fs.read_at(file, at, bytes);
        if (!got) return got.error();
        if (*got != count) return make_error_code(errc::corrupt);
        return bytes;
    };
    const auto header = read(offset, dropped_log_format::block_header_bytes);
    if (!header) return header.error();
    byte_reader fields(*header);
    const auto length = fields.number<std::uint32_t>();
    if (length > dropped_log_format::block_bytes_max) return make_error_code(errc::corrupt);
    auto bytes = read(offset + header->size(), length);
    if (!bytes) return bytes.error();
    if (fields.number<std::uint64_t>() != checksum(*bytes, offset)) return make_error_code(errc::corrupt);
    offset += header->size() + length;
    return shared_bytes(std::move(*bytes));
}

/// Reads the first block, and sets `offset` to that of the second. Errors: newer_format, and as above.
template <file_system FileSystem>
result<dropped_log_head> read_dropped_head(FileSystem& fs, typename FileSystem::file& file, std::uint64_t& offset) {
    offset = 0;
    const auto block = read_dropped_block(fs, file, offset);
    if (!block) return block.error();
    byte_reader from(block->view());
    if (as_text(from.bytes(dropped_log_format::magic.size())) != dropped_log_format::magic)
        return make_error_code(errc::corrupt);
    if (from.number<std::uint32_t>() > dropped_log_format::version) return make_error_code(errc::newer_format);
    const auto number = [&from] { return from.number<std::uint64_t>(); };
    const dropped_log_head head{{log_index(number()), term(number())}, log_index(number()), log_index(number())};
    if (!from.finished() || head.last < head.kept.index) return make_error_code(errc::corrupt);
    return head;
}

/// Call begin(), add_state() for each piece, end_state(), add_entries() and finish(), from one job at a time. The file
/// gets its name only when it is whole and durable.
template <file_system FileSystem>
class dropped_log_writer {
public:
    dropped_log_writer(FileSystem& fs, const dropped_log_head& head) : fs_(fs), head_(head) {}

    result<> begin(const std::string& directory) {
        auto place = fs_.open_directory(directory);
        if (!place) return place.error();
        directory_.emplace(std::move(*place));
        discard();  // what a crash has left
        auto file = fs_.open_file(*directory_, dropped_log_format::unfinished_name, open_mode::create_new, 0600);
        if (!file) return file.error();
        file_.emplace(std::move(*file));
        add_block(as_bytes(dropped_log_format::magic),
                  bytes_le(dropped_log_format::version, head_.kept.index.value, head_.kept.term.value, head_.last.value,
                           head_.resumed.value));
        return flush();
    }
    result<> add_state(byte_view piece) {
        if (!piece.empty()) add_block({}, piece);
        return flush();
    }
    result<> end_state() {
        add_block({}, {});
        return flush();
    }
    result<> add_entries(const std::vector<log_record>& records) {
        for (const log_record& r : records) add_block(bytes_le(r.term.value, r.kind), r.data.view());
        return flush();
    }
    result<> finish() {
        LOCKSTEP_TRY(fs_.sync_file(*file_));
        LOCKSTEP_TRY(fs_.rename(*directory_, dropped_log_format::unfinished_name, *directory_,
                                dropped_log_name(head_.kept.index), rename_mode::replace));
        return fs_.sync_directory(*directory_);
    }
    /// Removes an unfinished file.
    void discard() {
        file_.reset();
        if (directory_) (void)fs_.remove_file(*directory_, dropped_log_format::unfinished_name);
    }

private:
    void add_block(byte_view first, byte_view rest) {
        const shared_bytes block = shared_bytes::joined(first, rest);
        const std::uint64_t offset = written_ + unwritten_.size();
        append_le(unwritten_, static_cast<std::uint32_t>(block.size()));
        append_le(unwritten_, checksum(block.view(), offset));
        append_bytes(unwritten_, block.view());
    }
    result<> flush() {
        const byte_buffer bytes = std::exchange(unwritten_, {});
        return fs_.write_at(*file_, std::exchange(written_, written_ + bytes.size()), bytes);
    }

    FileSystem& fs_;
    dropped_log_head head_;
    std::optional<typename FileSystem::directory> directory_;
    std::optional<typename FileSystem::file> file_;
    byte_buffer unwritten_;
    std::uint64_t written_ = 0;
};

}  // namespace lockstep::detail
