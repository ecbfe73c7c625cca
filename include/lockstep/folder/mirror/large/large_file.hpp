// Cuts a user's large file into chunks, with one piece in memory at a time. Blocking: each call is one job on a lane, and
// calls for the same file must not overlap, except as file_cutter::hash() says.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/size_limit.hpp>
#include <lockstep/folder/mirror/local/sparse.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/torn_bytes.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Whether the file still has the inode of `found`, and has not shrunk. Looks at the name `staged` in staging, or at
/// `path` if `staged` is empty. With `unwritten`, it must also have the same size and mtime.
template <file_system FileSystem>
bool still_there(FileSystem& fs, const root_location& where, const std::string& path, const std::string& staged,
                 const file_status& found, const std::string& volume = {}, bool unwritten = false) {
    auto root = open_root(fs, where);
    if (!root) return false;
    const split_path at(path);
    auto parent = staged.empty() ? fs.open_directory_at(root->root, at.parent) : open_staging(fs, *root, volume);
    if (!parent) return false;
    const auto now = fs.status_at(*parent, staged.empty() ? at.name : staged);
    if (!now || !same_inode(*now, found)) return false;
    return unwritten ? now->size == found.size && now->mtime_ns == found.mtime_ns : now->size >= found.size;
}

/// How long after a write the timestamps of a large file could hide another write.
inline constexpr std::int64_t cut_racy_ns = 50'000'000;

/// The state of a cut just before the end of its file. If the file grows, the next cut can start from there.
struct cut_ending {
    content::cutter cut;
    sha256_hasher whole;
    std::uint64_t checksum = 0;  ///< the sparse_checksum of the file
    std::size_t chunks = 0;      ///< how many chunks were cut up to there
};

/// The result of one read: either data or a hole.
struct file_piece {
    shared_bytes bytes;
    std::uint64_t hole_bytes = 0;

    /// A slice of the piece, or a copy if `part` lies elsewhere.
    shared_bytes share(byte_view part) const {
        const std::less_equal<> in_order;
        const bool is_inside =
            in_order(bytes.data(), part.data()) && in_order(part.data() + part.size(), bytes.data() + bytes.size());
        if (!is_inside) return shared_bytes::copy_of(part);
        return bytes.slice(static_cast<std::size_t>(part.data() - bytes.data()), part.size());
    }
};

/// Progress of cutting a file. The chunks are of use only if the cut ends with `done`.
struct cut_progress {
    error_code error;  ///< from the file system, or from opening the root if `root_gone` is set
    bool root_gone = false;
    bool changed = false;  ///< the file changed while it was read: start again
    bool done = false;
    bool resumed = false;  ///< the file begins with the chunks before the cut_ending; they are not returned again
    std::vector<content::named_chunk> chunks;  ///< the chunks cut by this call, in order
    std::optional<file_piece> unhashed;        ///< the caller must pass this to file_cutter::hash()
};

/// Cuts a file into chunks, and ensures that they are the file's content at one moment. For a closed file, equal stat
/// results before and after the read prove this. A file is read twice if it is open for writing, if it has grown during the
/// read, or as far as it was read while its timestamps were too recent. Both reads must return the same bytes.
template <file_system FileSystem>
class file_cutter {
public:
    /// Reads the file named `staged` in staging, or the file at `found.path` if `staged` is empty. `expected` is the
    /// hash that the file probably has. If it is given, the file is hashed first, and cut only if the hash differs.
    file_cutter(FileSystem& fs, root_location root, finding found, std::string staged,
                std::optional<content_hash> expected, content::chunking cuts, std::size_t piece_bytes)
        : fs_(fs), root_(std::move(root)), found_(std::move(found)), staged_(std::move(staged)), expected_(expected),
          cut_(cuts), piece_bytes_(piece_bytes) {}

    /// Gives the checksum() of the expected content. The file is then compared by checksum instead of by hash, which is
    /// much faster.
    void expect_checksum(std::uint64_t checksum) noexcept { expected_sum_ = checksum; }
    /// Gives the ending of an earlier cut of a shorter file. If this file begins with the same bytes, only the rest is
    /// cut and hashed. Call before the first next().
    void resume_from(std::shared_ptr<const cut_ending> ending) noexcept { earlier_ = std::move(ending); }

    /// Has finding::looks_torn set. `size_before` is that of the file's record. Call instead of resume_from().
    void judge_form(std::uint64_t size_before) { size_before_ = size_before; }

    cut_progress next() {
        cut_progress out;
        if (!file_ && !open(out)) return out;
        if (is_too_large(found_.disk.size, accepted_bytes_)) {  // it may grow at any time
            out.error = errc::too_large;
            return out;
        }
        note_settled_stamps();
        const auto piece = read(out);
        if (!piece) return out;
        sum_.add(piece->bytes.view());
        sum_.add_zeros(piece->hole_bytes);
        if (verifying_) return verify(std::move(out));
        if (expected_ && !as_expected_) return compare(*piece, std::move(out));
        if (earlier_) return resume(std::move(out));
        return cut(*piece, std::move(out));
    }

    /// Adds a piece to the hash of the whole file. That takes longer than cutting it, so this call may run on another
    /// lane, beside later calls of next(). Pass the pieces in order.
    void hash(const file_piece& piece) {
        whole_.update(piece.bytes.view());
        content::hash_zeros(whole_, piece.hole_bytes);
    }

    /// The finding, with the hash of the whole file. Precondition: next() returned `done`, and all pieces are hashed.
    finding take_found() {
        sha256_hasher ended_here;
        ended_here.continue_from(whole_);
        found_.hash = as_expected_ ? *expected_ : ended_here.finish();
        return std::move(found_);
    }
    /// Shares the descriptor of the file. Precondition: next() has read a piece, and is not running.
    inode_sync sync() const { return sync_through(fs_, file_); }
    /// Many finished cutters may wait for peers. Precondition: next() returned `done`.
    void close() noexcept { file_.reset(); }
    /// The finding of a read that is given up. hash() may still be running.
    finding take_unfinished() { return std::move(found_); }
    /// Whether the file has the hash `expected`. If so, next() returned no chunks.
    bool as_expected() const noexcept { return as_expected_; }
    /// The sparse_checksum of the file. Precondition: next() returned `done`.
    std::uint64_t checksum() const noexcept { return checksum_; }
    /// Null if the file was not cut, or is no larger than a piece. Precondition: as for take_found().
    std::shared_ptr<const cut_ending> take_ending() {
        if (ending_) ending_->whole.continue_from(whole_);
        return std::move(ending_);
    }
    /// The position of the current read, including holes. During the verifying read, the size of the file.
    std::uint64_t bytes_read() const noexcept { return verifying_ ? found_.disk.size : read_; }

private:
    bool open(cut_progress& out) {
        auto root = open_root(fs_, root_);
        if (!root) {
            out.root_gone = true;
            out.error = root.error();
            return false;
        }
        const split_path at(found_.path);
        auto parent =
            staged_.empty() ? fs_.open_directory_at(root->root, at.parent) : open_staging(fs_, *root, found_.volume);
        if (!parent) {
            out.changed = true;
            return false;
        }
        auto file = fs_.open_file(*parent, staged_.empty() ? at.name : staged_, open_mode::read, 0);
        if (!file) {
            out.error = file.error();
            out.changed = file.error() == errc::not_found;
            return false;
        }
        const auto now = fs_.status(*file);
        // The scan has read the owner and the ACLs, and a newer mode must not be sent with them.
        const bool is_outdated =
            now && ((found_.metadata.seen && now->mode != found_.disk.mode) || has_other_rights(found_.disk, *now));
        if (!now || !same_inode(*now, found_.disk) || now->size < found_.disk.size || is_outdated) {
            out.changed = true;
            return false;
        }
        // The scan found the file some time ago. A program that opened it since then may be in the middle of a save.
        if (const auto writers = fs_.has_writers(*file); !found_.has_writer && writers && *writers) {
            out.changed = true;
            return false;
        }
        found_.disk = last_ = *now;
        started_ns_ = fs_.clock_ns();
        file_ = std::make_shared<typename FileSystem::file>(std::move(*file));
        return true;
    }

    /// The next piece. Returns nothing if it cannot be read.
    std::optional<file_piece> read(cut_progress& out) {
        const std::uint64_t left = (earlier_     ? earlier_->cut.bytes()
                                    : verifying_ ? unproven_.bytes
                                                 : found_.disk.size) -
                                   read_;
        const auto wanted = std::min<std::uint64_t>(piece_bytes_, left);
        if (const std::uint64_t hole = std::min(hole_bytes(), left); hole != 0 && hole >= wanted) {
            if (!found_.has_writer && !is_unchanged()) {
                out.changed = true;
                return std::nullopt;
            }
            const std::uint64_t skipped = std::min(hole == left ? hole : hole - hole % piece_bytes_, hole_at_once_max);
            read_ += skipped;
            return file_piece{{}, skipped};
        }
        auto [owner, bytes] = shared_bytes::for_overwrite(static_cast<std::size_t>(wanted));
        const auto got = fs_.read_at(*file_, read_, bytes);
        if (!got) {
            out.error = got.error();
            return std::nullopt;
        }
        const bool is_truncated = *got != bytes.size();
        if (is_truncated || (found_.has_writer && is_written_over())) {
            out.changed = true;
            return std::nullopt;
        }
        read_ += *got;
        return file_piece{std::move(owner), 0};
    }

    cut_progress cut(const file_piece& piece, cut_progress out) {
        const auto keep = [&](const content::chunk_ref& ref, byte_view bytes) {
            // Equal chunks in a row, such as the zeros of a hole, share one buffer.
            const bool repeats = !out.chunks.empty() && out.chunks.back().hash == ref.hash;
            out.chunks.push_back({ref.hash, repeats ? out.chunks.back().bytes : piece.share(bytes)});
            ++chunks_;
        };
        if (piece.hole_bytes == 0) cut_.feed_unhashed(piece.bytes.view(), keep);
        else cut_.feed_zeros_unhashed(piece.hole_bytes, keep);
        if (size_before_) {
            form_.add(piece.bytes.view());
            form_.add_zeros(piece.hole_bytes);
            found_.looks_torn = form_.looks_torn(*size_before_);
        }
        const bool is_last = read_ >= found_.disk.size && ended(out);
        has_several_pieces_ = has_several_pieces_ || !is_last;
        if (has_several_pieces_) out.unhashed = piece;
        else hash(piece);  // so a short file does not queue behind the pieces of long ones
        if (!is_last) return out;
        checksum_ = sum_.finish();
        if (read_ > piece_bytes_) keep_ending();
        cut_.finish(keep);
        finish(out);
        return out;
    }

    /// Called before each hole. Hashing a hole is slow, and is wasted if the file was written since it was opened.
    bool is_unchanged() {
        const auto now = fs_.status(*file_);
        return now && same_state(*now, found_.disk);
    }

    /// The length of the hole at the read position, or 0. If the file was truncated meanwhile, ended() detects that.
    std::uint64_t hole_bytes() {
        if (next_data_ <= read_) {
            const auto next = with_defaults(fs_).next_data(*file_, read_);
            next_data_ = next ? *next : read_;
        }
        return next_data_ - read_;
    }

    void read_again() {
        read_ = next_data_ = 0;
        if (!verifying_) unproven_ = {};
    }

    /// Once the timestamps are old enough to reveal a write, they vouch for the rest of the read.
    void note_settled_stamps() {
        if (found_.disk.size < root_.thin_bytes_min || verifying_ || found_.has_writer || growths_ != 0) return;
        if (stamps_reveal_writes(found_.disk, started_ns_, cut_racy_ns)) return;
        const std::int64_t now_ns = fs_.clock_ns();
        if (!stamps_reveal_writes(found_.disk, now_ns, cut_racy_ns)) return;
        // A write or a mapping that began earlier could go on without a new timestamp.
        if (const auto writers = fs_.has_writers(*file_); !writers || *writers) return;
        started_ns_ = now_ns;
        unproven_ = {read_, sparse_checksum(sum_).finish()};
    }

    /// Whether a program keeps overwriting the file: during two pieces in a row, the ctime changed but the size did
    /// not. The second read would then differ from the first, so the caller gives up early. One such piece is not
    /// enough, because an append also updates the ctime a moment before the size.
    bool is_written_over() {
        const auto now = fs_.status(*file_);
        if (!now) return false;  // try again after the next piece
        const file_status before = std::exchange(last_, *now);
        const bool over = now->size == before.size && now->ctime_ns != before.ctime_ns;
        return std::exchange(written_over_, over) && over;
    }

    /// Call after reading `found_.disk.size` bytes. Returns whether they are the whole file. If the file has grown,
    /// updates the size, so that reading continues. Stopping at the old size could give a content that never existed:
    /// the program may have overwritten the start of the file, too.
    bool ended(cut_progress& out) {
        const std::int64_t now_ns = fs_.clock_ns();
        const bool is_whole = growths_ == 0 || is_closed_in_place();
        const auto now = fs_.status(*file_);
        if (!now) {
            out.error = now.error();
            return false;
        }
        if (has_other_rights(found_.disk, *now)) {
            out.changed = true;
            return false;
        }
        const bool same = found_.has_writer ? now->size == found_.disk.size : same_state(*now, found_.disk);
        const bool grew = now->size > found_.disk.size && (found_.has_writer || ++growths_ <= growths_max);
        sometimes(probe::open_file_grew_while_read, grew);
        sometimes(probe::large_file_changed_while_read, !grew && !same);
        if (grew && !found_.has_writer) started_ns_ = now_ns;
        if (grew || (same && is_whole)) found_.disk = *now;
        else out.changed = true;
        return same && is_whole;
    }

    /// A file that grows although it was closed is opened for each append, or is being saved anew. In both cases it is
    /// complete whenever no program has it open. It may have been renamed meanwhile.
    bool is_closed_in_place() {
        const auto writers = fs_.has_writers(*file_);
        return !(writers && *writers) && still_there(fs_, root_, found_.path, staged_, found_.disk, found_.volume);
    }

    /// Compares the start of the file with the earlier one, and continues from its ending if they are equal.
    cut_progress resume(cut_progress out) {
        if (read_ < earlier_->cut.bytes()) return out;
        const auto earlier = std::exchange(earlier_, nullptr);
        out.resumed = sparse_checksum(sum_).finish() == earlier->checksum;
        if (out.resumed) {
            cut_.continue_from(earlier->cut);
            whole_.continue_from(earlier->whole);
            chunks_ = earlier->chunks;
        } else {
            sum_ = {};
            read_again();
        }
        return out;
    }
    void keep_ending() {
        ending_ = std::make_shared<cut_ending>();
        ending_->cut.continue_from(cut_);
        ending_->checksum = checksum_;
        ending_->chunks = chunks_;
    }

    /// Ends the first read. Starts a second read if the timestamps could hide a write. That is so if the file is open
    /// for writing (perhaps through mmap), has grown, or was last written within one clock tick of the first read.
    void finish(cut_progress& out) {
        found_.size = found_.disk.size;
        const bool was_at_rest = !found_.has_writer && growths_ == 0;
        if (!was_at_rest || !stamps_reveal_writes(found_.disk, started_ns_, cut_racy_ns))
            unproven_ = {read_, checksum_};
        else if (unproven_.bytes == 0) return done(out);
        verifying_ = true;
        read_again();
    }

    cut_progress compare(const file_piece& found, cut_progress out) {
        if (!expected_sum_) hash(found);
        if (read_ < found_.disk.size) return out;
        checksum_ = sum_.finish();
        const bool is_same = expected_sum_ ? checksum_ == *expected_sum_ : whole_.finish() == *expected_;
        as_expected_ = is_same && ended(out);
        if (as_expected_) {
            finish(out);
            return out;
        }
        expected_.reset();
        read_again();
        return out;
    }

    cut_progress verify(cut_progress out) {
        if (read_ < unproven_.bytes) return out;
        if (sum_.finish() == unproven_.checksum) done(out);
        else out.changed = true;
        return out;
    }

    void done(cut_progress& out) {
        const file_status& disk = found_.disk;
        found_.trusted_in_ns = until_stamps_reveal_writes(disk, started_ns_, cut_racy_ns);
        found_.stamps_trusted = !found_.has_writer && found_.trusted_in_ns == 0;
        out.done = true;
    }

    /// How often the end of a closed file may move during one read.
    static constexpr unsigned growths_max = 256;
    /// Limits the time that hashing a hole takes in one call.
    static constexpr std::uint64_t hole_at_once_max = 256 << 20;

    FileSystem& fs_;
    root_location root_;
    finding found_;
    file_status last_;           ///< the file status after the previous piece
    bool written_over_ = false;  ///< whether the file was overwritten during the previous piece
    std::string staged_;
    std::uint64_t accepted_bytes_ = staged_.empty() ? found_.disk.size : 0;  ///< by the scan
    std::optional<content_hash> expected_;
    content::cutter cut_;
    std::size_t chunks_ = 0;                     ///< number of chunks so far
    std::shared_ptr<const cut_ending> earlier_;  ///< set while the start of the file is compared with it
    std::shared_ptr<cut_ending> ending_;
    std::optional<std::uint64_t> size_before_;  ///< see judge_form()
    detail::torn_bytes form_;
    unsigned growths_ = 0;  ///< how often the file has grown, although it was closed at the start
    sha256_hasher whole_;
    bool has_several_pieces_ = false;  ///< if set, next() leaves whole_ alone
    std::optional<std::uint64_t> expected_sum_;
    sparse_checksum sum_;         ///< checksum of the bytes read so far
    std::uint64_t checksum_ = 0;  ///< checksum of the whole file, after the first read
    std::size_t piece_bytes_;
    std::shared_ptr<typename FileSystem::file> file_;
    std::int64_t started_ns_ = 0;
    std::uint64_t read_ = 0;
    std::uint64_t next_data_ = 0;  ///< end of the hole at read_, if larger than read_
    struct prefix {
        std::uint64_t bytes = 0;
        std::uint64_t checksum = 0;
    };
    prefix unproven_;  ///< the part of the file that the second read covers
    bool verifying_ = false;
    bool as_expected_ = false;
};

}  // namespace lockstep::sync
