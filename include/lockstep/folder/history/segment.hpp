// Encodes and decodes one file of records, in the format of a journal. Pure. Format: docs/internals/formats/records.md.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/folder/history/stored_record.hpp>
#include <lockstep/storage/journal_format.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::history {

/// A gap is always the first record of its segment. So a start learns all gaps from the heads.
struct segment_head {
    point start;                          ///< the state before the first record
    std::optional<log_index> gap_from{};  ///< if the first record is a gap
    log_index gap_to{};
};

/// A segment as far as it is written, or was read.
class segment {
public:
    /// How much of a file holds its head.
    static constexpr std::uint64_t head_bytes = 256;

    /// A new segment. Its first bytes go to `out`.
    segment(segment_head head, byte_buffer& out) : head_(head), end_(head.start) {
        stored_record first{.at = head.start, .previous = head.gap_to, .gap_from = head.gap_from};
        salt_ = checksum(encode(first));
        out = storage::journal_format::encode_header(salt_);
        bytes_ = out.size();
        add_parts(encode(first), out);
    }

    /// Reads the head. `file` may be only the beginning of the file.
    static std::optional<segment> open(byte_view file) {
        const auto salt = storage::journal_format::decode_header(file);
        if (!salt) return std::nullopt;
        segment s;
        s.salt_ = *salt;
        s.bytes_ = storage::journal_format::header_size;
        const auto first = s.read_parts(file);
        if (!first) return std::nullopt;
        s.head_ = {first->at, first->gap_from, first->previous};
        s.end_ = first->at;
        return s;
    }

    /// Reads the next record, if it is whole, follows the last one and is not beyond `last`.
    std::optional<stored_record> next(byte_view file, log_index last) {
        segment further = *this;
        auto r = further.read_parts(file);
        if (!r || r->previous != end_.index || r->at.index <= end_.index || r->at.index > last) return std::nullopt;
        *this = further;
        end_ = r->at;
        return r;
    }

    /// Appends the bytes of the next record to `out`.
    void add(const stored_record& r, byte_buffer& out) {
        add_parts(encode(r), out);
        end_ = r.at;
    }

    const segment_head& head() const noexcept { return head_; }
    const point& end() const noexcept { return end_; }
    bool is_empty() const noexcept { return end_.index == head_.start.index; }
    std::uint64_t bytes() const noexcept { return bytes_; }

private:
    /// A record may exceed what a journal can hold in one piece. Each part begins with 1 if another follows.
    static constexpr std::size_t part_bytes_max = 1 << 20;

    segment() = default;

    void add_parts(byte_view rest, byte_buffer& out) {
        while (!rest.empty()) {
            const byte_view part = rest.first(std::min(rest.size(), part_bytes_max));
            rest = rest.subspan(part.size());
            byte_buffer data(part.size() + 1, static_cast<std::byte>(!rest.empty()));
            std::ranges::copy(part, data.begin() + 1);
            storage::journal_format::append_record(out, bytes_, salt_, ++parts_, 0, data);
            bytes_ += storage::journal_format::record_size(data.size());
        }
    }

    std::optional<stored_record> read_parts(byte_view file) {
        byte_buffer whole;
        for (bool more = true; more;) {
            const auto part = storage::journal_format::read_record(file, bytes_, salt_);
            if (!part || part->data.empty()) return std::nullopt;
            more = part->data.front() != std::byte{0};
            whole.insert(whole.end(), part->data.begin() + 1, part->data.end());
            bytes_ += part->size;
            ++parts_;
        }
        return decode_record(whole);
    }

    segment_head head_;
    point end_;
    std::uint64_t salt_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t parts_ = 0;
};

}  // namespace lockstep::history
