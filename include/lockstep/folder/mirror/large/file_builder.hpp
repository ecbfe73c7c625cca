// Builds a large file in staging from its chunks, one piece at a time. Blocking: each call is one job on a lane, and
// calls for the same file must not overlap.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/sparse.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Builds a file in staging. After a restart, recovery deletes the file unless an intent in the journal refers to it.
template <file_system FileSystem>
class file_builder {
public:
    file_builder(FileSystem& fs, root_location root, std::string name, std::uint64_t size, std::string volume = {})
        : fs_(fs), root_(std::move(root)), name_(std::move(name)), size_(size), room_needed_(size),
          volume_(std::move(volume)) {}

    /// Sets how many bytes are still to come that are not in holes. The next add() checks that they fit.
    void expect_data(std::uint64_t bytes) noexcept { room_needed_ = bytes; }
    /// Sets the size of a file that was begun before that was known.
    void set_size(std::uint64_t size) noexcept { size_ = size; }
    /// Lets the file start as a clone of the file at `path`, if the file system can do that. Blocks that are equal in
    /// both are then not written. Call before the first add().
    void start_from(std::string path) { old_path_ = std::move(path); }

    const std::string& name() const noexcept { return name_; }
    const std::string& volume() const noexcept { return volume_; }
    std::uint64_t bytes() const noexcept { return written_; }
    bool began_as_clone() const noexcept { return began_as_clone_; }
    /// Whether the last end_piece() failed in fsync. It is then unknown which data is durable.
    bool sync_failed() const noexcept { return sync_failed_; }

    /// Opens the existing file of this name, instead of replacing it. Call before the first add(). After an error the
    /// builder starts with an empty file. If an fsync of the file may have failed, use only rewrite_if().
    result<> resume() {
        auto root = open_root(fs_, root_);
        if (!root) return root.error();
        auto staging = open_staging(fs_, *root, volume_);
        if (!staging) return staging.error();
        auto file = fs_.open_file(*staging, name_, open_mode::read_write, 0);
        if (!file) return file.error();
        file_.emplace(std::move(*file));
        rest_ = rest::unread;
        replaces_file_ = true;
        return {};
    }

    /// Counts the next bytes of a resumed file as added, if they are this chunk. Otherwise returns false, now and in
    /// all later calls. The next add(), or the last end_piece(), cuts off the bytes that were not kept.
    bool keep_if(const content::chunk_ref& chunk) { return keep_or_refuse(is_next(chunk)); }
    /// Like keep_if(), for bytes that only the page cache may have. See storage/write_again.hpp.
    bool rewrite_if(const content::chunk_ref& chunk) {
        if (!is_next(chunk)) return keep_or_refuse(false);
        const auto data = write_with_holes(fs_, *file_, written_, old_block_);
        if (data) unsynced_ += *data;
        return keep_or_refuse(data.has_value());
    }
    /// Like keep_if(), but several times as fast. The caller must check the bytes with had_content().
    bool keep_unchecked(std::size_t bytes) { return keep_or_refuse(read_rest(bytes)); }
    /// Whether the first `size` bytes of a resumed file have this sparse_checksum. All but one chunk must be kept.
    bool had_content(std::uint64_t size, std::uint64_t checksum) {
        if (size - written_ > content::chunk_bytes_max || !read_rest(static_cast<std::size_t>(size - written_)))
            return false;
        sparse_checksum whole = sum_;
        whole.add(old_block_);
        return whole.finish() == checksum;
    }
    /// Whether it is certain that no program can see a resumed file, through another link or an open handle.
    bool is_unshared() {
        const auto status = fs_.status(*file_);
        const auto is_open = with_defaults(fs_).is_open_elsewhere(*file_);
        sometimes(probe::twin_in_use, is_open && *is_open);
        return status && status->links == 1 && is_open && !*is_open;
    }
    /// Undoes resume(), without a write to that file. Call before the first add().
    void start_anew() {
        file_.reset();
        rest_ = rest::none;
        sum_ = {};
        written_ = 0;
    }

    /// Appends a whole piece: add() for each chunk, and end_piece().
    result<> append(const std::vector<shared_bytes>& chunks, bool last) {
        for (const auto& chunk : chunks) LOCKSTEP_TRY(add(chunk));
        return end_piece(last);
    }

    /// Appends a chunk. Fails with no_space unless the expected data fit, so that a file that cannot be completed does
    /// not fill the disk.
    result<> add(const shared_bytes& chunk) {
        LOCKSTEP_TRY(cut_off_rest());
        if (room_needed_) LOCKSTEP_TRY(prepare());
        return is_hole(chunk) ? add_hole(chunk) : add_data(chunk.view());
    }

    /// Writes all that was added. Calls fsync after every `sync_bytes`, and if `last` is set.
    result<> end_piece(bool last) {
        if (rest_ == rest::unread && !last) return {};
        LOCKSTEP_TRY(cut_off_rest());
        if (room_needed_) LOCKSTEP_TRY(prepare());
        LOCKSTEP_TRY(write_block());
        if (last && (has_holes_ || cloned_ > written_)) LOCKSTEP_TRY(fs_.resize(*file_, written_));
        write_behind();
        if (!last && unsynced_ < sync_bytes) return {};
        unsynced_ = 0;
        auto synced = fs_.sync_data(*file_);
        sync_failed_ = !synced && synced.error() != errc::halted;
        return synced;
    }

    /// Closes the file, and returns its sparse_checksum, or nothing if its size is wrong. The file is not hashed as a
    /// whole: each chunk was verified by its own hash when it arrived, and by a checksum when it was read.
    std::optional<std::uint64_t> finish() {
        file_.reset();
        block_ = byte_buffer();  // many finished files may wait for the writer
        old_block_ = byte_buffer();
        return written_ == size_ ? std::optional(sum_.finish()) : std::nullopt;
    }

    result<> remove() {
        file_.reset();
        auto root = open_root(fs_, root_);
        if (!root) return root.error();
        auto staging = open_staging(fs_, *root, volume_);
        return staging ? fs_.remove_file(*staging, name_) : staging.error();
    }

private:
    /// Bytes between two fsyncs. Each fsync also writes the new file size, so frequent ones cost more than the data.
    static constexpr std::uint64_t sync_bytes = 32 << 20;
    /// Chunks are written in aligned blocks of this size. That takes ext4 half the time of a write for each chunk.
    static constexpr std::size_t block_bytes = 256 << 10;
    /// The rest of a clone is given up after this many bytes in a row were different, as they are after an insertion.
    static constexpr std::uint64_t differing_bytes_max = 8 << 20;

    /// This much of a new file stays in the page cache.
    static constexpr std::uint64_t cached_bytes_max = 32 << 20;

    /// Lets the disk work while the next piece arrives, and keeps a huge file from filling the page cache. A file that
    /// has changed is left there: it is likely to be read for its next version.
    void write_behind() {
        const std::uint64_t from = std::max(cached_bytes_max, written_ - std::min(written_, 2 * sync_bytes));
        if (!replaces_file_ && from < written_) with_defaults(fs_).release_cache(*file_, from, written_ - from);
    }

    /// The bytes of a resumed file from written_ on.
    enum class rest : std::uint8_t { none, unread, refused };

    /// Reads the next bytes of a resumed file into old_block_.
    bool read_rest(std::size_t bytes) {
        if (rest_ != rest::unread) return false;
        old_block_.resize(bytes);
        const auto got = fs_.read_at(*file_, written_, std::span<std::byte>(old_block_));
        return got && *got == bytes;
    }
    bool is_next(const content::chunk_ref& chunk) {
        return read_rest(chunk.bytes) && sha256(byte_view(old_block_)) == chunk.hash;
    }
    bool keep_or_refuse(bool keeps) {
        if (keeps) {
            sum_.add(old_block_);
            written_ += old_block_.size();
        } else if (rest_ == rest::unread) {
            rest_ = rest::refused;
        }
        return keeps;
    }
    result<> cut_off_rest() {
        if (rest_ == rest::none) return {};
        LOCKSTEP_TRY(fs_.resize(*file_, written_));
        rest_ = rest::none;
        if (room_needed_ && size_ >= written_) room_needed_ = std::min(*room_needed_, size_ - written_);
        return {};
    }

    /// Checks the free space, and creates the file if it does not exist.
    result<> prepare() {
        auto root = open_root(fs_, root_);
        if (!root) return root.error();
        auto staging = open_staging(fs_, *root, volume_, /*make=*/true);
        if (!staging) return staging.error();
        if (!file_) (void)fs_.remove_file(*staging, name_);
        if (const auto room = fs_.available_bytes(*staging); room && *room < *room_needed_)
            return make_error_code(errc::no_space);
        if (!file_) LOCKSTEP_TRY(create(root->root, *staging));
        room_needed_.reset();
        return {};
    }

    result<> create(typename FileSystem::directory& root, typename FileSystem::directory& staging) {
        auto file = fs_.open_file(staging, name_, open_mode::create_new, 0600);
        if (!file) return file.error();
        file_.emplace(std::move(*file));
        return old_path_.empty() ? result<>() : clone_old(root);
    }

    /// Users can edit the old file at any time, so nothing is assumed about the clone: see write_over_clone().
    result<> clone_old(typename FileSystem::directory& root) {
        if constexpr (clones_files<FileSystem>) {
            const split_path at(old_path_);
            auto parent = fs_.open_directory_at(root, at.parent);
            if (!parent) return {};
            const auto found = fs_.status_at(*parent, at.name);
            if (!found || found->type != file_type::regular) return {};
            replaces_file_ = true;
            auto old = fs_.open_file(*parent, at.name, open_mode::read, 0);
            if (!old) return {};
            (void)fs_.clone(*old, *file_);  // the size shows how much was cloned, also after an error
            const auto clone = fs_.status(*file_);
            if (!clone) return clone.error();
            cloned_ = clone->size;
            began_as_clone_ = cloned_ != 0;
        }
        return {};
    }

    /// Cuts off the clone at the current position. Only then does the rest of the file read as zeros.
    result<> end_clone() {
        if (cloned_ <= written_) return {};
        cloned_ = 0;
        return fs_.resize(*file_, written_);
    }

    bool is_hole(const shared_bytes& chunk) const {
        return chunk.size() >= hole_bytes_min && (chunk.data() == zeros_.data() || is_zero(chunk.view()));
    }

    result<> add_hole(const shared_bytes& chunk) {
        LOCKSTEP_TRY(write_block());
        LOCKSTEP_TRY(end_clone());
        zeros_ = chunk;
        sum_.add_zeros(chunk.size());
        written_ += chunk.size();
        has_holes_ = true;
        return {};
    }

    result<> add_data(byte_view bytes) {
        while (!bytes.empty()) {
            const auto room = static_cast<std::size_t>(block_bytes - written_ % block_bytes) - block_.size();
            const byte_view part = bytes.first(std::min(room, bytes.size()));
            block_.append_range(part);
            bytes = bytes.subspan(part.size());
            if (part.size() == room) LOCKSTEP_TRY(write_block());
        }
        return {};
    }

    result<> write_block() {
        if (block_.empty()) return {};
        LOCKSTEP_TRY(written_ < cloned_ ? write_over_clone() : write_at_end());
        sum_.add(block_);
        written_ += block_.size();
        block_.clear();
        return {};
    }

    /// Reads the block back from the clone, which no user can change, and writes it only if it differs.
    result<> write_over_clone() {
        old_block_.resize(block_.size());
        const auto got = fs_.read_at(*file_, written_, std::span<std::byte>(old_block_));
        if (!got || differing_ >= differing_bytes_max) {
            LOCKSTEP_TRY(end_clone());
            return write_at_end();
        }
        const bool is_equal = equal(byte_view(old_block_).first(*got), block_);
        sometimes(probe::block_of_old_version_reused, is_equal);
        differing_ = is_equal ? 0 : differing_ + block_.size();
        if (is_equal) return {};
        unsynced_ += block_.size();
        return fs_.write_at(*file_, written_, block_);
    }

    result<> write_at_end() {
        const auto data = write_with_holes(fs_, *file_, written_, block_);
        if (!data) return data.error();
        unsynced_ += *data;
        has_holes_ = has_holes_ || *data < block_.size();
        return {};
    }

    FileSystem& fs_;
    root_location root_;
    std::string name_;
    std::uint64_t size_;
    std::optional<std::uint64_t> room_needed_;  ///< free bytes that prepare() has yet to find
    std::string volume_;                        ///< the volume whose staging directory holds the file
    std::optional<typename FileSystem::file> file_;
    sparse_checksum sum_;
    /// The last chunk that was all zeros. Further chunks of a hole share its buffer, so is_hole() recognises them by
    /// their address.
    shared_bytes zeros_;
    std::uint64_t written_ = 0;
    byte_buffer block_;  ///< the bytes from written_ on that are not in the file yet
    std::string old_path_;
    std::uint64_t cloned_ = 0;     ///< from written_ up to here, the file holds unchecked bytes of the old one
    std::uint64_t differing_ = 0;  ///< how many bytes before written_ were different in the clone, in a row
    byte_buffer old_block_;        ///< the last bytes that were read from a clone or a resumed file
    rest rest_ = rest::none;
    bool sync_failed_ = false;
    std::uint64_t unsynced_ = 0;
    bool has_holes_ = false;
    bool began_as_clone_ = false;
    bool replaces_file_ = false;
};

}  // namespace lockstep::sync
