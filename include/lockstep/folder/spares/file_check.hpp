// Compares a user's file with the hash in its local record, and tells damage from an edit.
#pragma once

#include <lockstep/folder/spares/context.hpp>

#include <memory>

namespace lockstep::spares {

/// Whether the result of a check shows that the disk has lost bytes.
inline bool shows_damage(error_code why) { return why == errc::corrupt || why == errc::io_error; }

/// Calls must not overlap.
class file_check {
public:
    file_check(place at, sync::local_record known) : at_(std::move(at)), record_(std::move(known)) {}

    const sync::local_record& record() const noexcept { return record_; }
    std::uint64_t bytes_read() const noexcept { return offset_; }
    bool has_passed() const noexcept { return has_passed_; }

    /// Reads the next piece. Blocking. Errors, besides those of the disk:
    /// - busy: the inode, size or mtime differs from the record;
    /// - would_block: the bytes differ, and only a scan can tell why, because of a new ctime or an open writer;
    /// - corrupt: the bytes differ without a sign of a write.
    result<> read_on(files& disk, std::size_t piece_bytes) {
        const auto opened = disk.open(at_);
        if (!opened) return opened.error();
        source_file& file = **opened;
        byte_buffer piece(static_cast<std::size_t>(std::min<std::uint64_t>(piece_bytes, record_.size - offset_)));
        if (offset_ == 0) file.release_cache(record_.size);  // the page cache hides damage of the disk
        const auto got = file.read_at(offset_, piece);
        const auto status = file.status();
        if (!status) return status.error();
        if (sync::shows_write(record_.disk, *status)) return make_error_code(errc::busy);
        if (!got) return got.error();
        hasher_.update(byte_view(piece).first(*got));
        offset_ += piece.size();
        if (offset_ < record_.size) return {};
        has_passed_ = hasher_.finish() == record_.hash;
        if (has_passed_) return {};
        const bool may_be_edit = !sync::same_state(*status, record_.disk) || file.has_writers();
        return make_error_code(may_be_edit ? errc::would_block : errc::corrupt);
    }

private:
    place at_;
    sync::local_record record_;
    sha256_hasher hasher_;
    std::uint64_t offset_ = 0;
    bool has_passed_ = false;
};

/// Runs file_check::read_on() as a job.
inline void check_piece(context& shared, const std::shared_ptr<file_check>& check,
                        unique_function<void(error_code)> done) {
    shared.run(
        lane::reads, [check, bytes = shared.limits.piece_bytes](files& disk) { return check->read_on(disk, bytes); },
        [then = std::move(done)](const result<>& read) { then(read.error()); });
}

inline void check_whole(context& shared, const std::shared_ptr<file_check>& check,
                        unique_function<void(error_code)> done) {
    check_piece(shared, check, [&shared, check, then = std::move(done)](error_code why) mutable {
        if (why || check->has_passed()) then(why);
        else check_whole(shared, check, std::move(then));
    });
}

}  // namespace lockstep::spares
