// Builds a large file in staging from its chunks, one piece at a time. Blocking: each call is one job on a lane, and
// calls for the same file must not overlap.
#pragma once

#include <lockstep/mirror/local/root.hpp>
#include <lockstep/mirror/local/sparse.hpp>
#include <lockstep/mirror/local/staging.hpp>
#include <lockstep/mirror/local/volumes.hpp>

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
        : fs_(fs), root_(std::move(root)), name_(std::move(name)), size_(size), data_bytes_(size),
          volume_(std::move(volume)) {}

    /// Sets how many bytes of the file are not in holes. Call before the first append(), if the number is known.
    void expect_data(std::uint64_t bytes) noexcept { data_bytes_ = bytes; }

    const std::string& name() const noexcept { return name_; }
    std::uint64_t bytes() const noexcept { return written_; }
    /// Whether the last append() failed in fsync. It is then unknown which data is durable.
    bool sync_failed() const noexcept { return sync_failed_; }

    /// Appends chunks to the file. Calls fsync after every `sync_bytes`, and if `last` is set. The first call fails
    /// with no_space unless the whole file fits, so that a file that cannot be completed does not fill the disk.
    result<> append(const std::vector<shared_bytes>& chunks, bool last) {
        if (!file_) {
            auto root = open_root(fs_, root_);
            if (!root) return root.error();
            auto staging = open_staging(fs_, *root, volume_, /*make=*/true);
            if (!staging) return staging.error();
            (void)fs_.remove_file(*staging, name_);
            if (const auto room = fs_.available_bytes(*staging); room && *room < data_bytes_)
                return make_error_code(errc::no_space);
            auto file = fs_.open_file(*staging, name_, open_mode::create_new, 0600);
            if (!file) return file.error();
            file_.emplace(std::move(*file));
        }
        for (const auto& chunk : chunks) {
            if (chunk.data() == zeros_.data()) {
                written_ += chunk.size();
                sum_.add_zeros(chunk.size());
                continue;
            }
            const auto data = write_with_holes(fs_, *file_, written_, chunk.view());
            if (!data) return data.error();
            sum_.add(chunk.view());
            if (*data == 0) zeros_ = chunk;
            written_ += chunk.size();
            unsynced_ += *data;
            has_holes_ = has_holes_ || *data < chunk.size();
        }
        if (last && has_holes_) LOCKSTEP_TRY(fs_.resize(*file_, written_));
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
        return written_ == size_ ? std::optional(sum_.finish()) : std::nullopt;
    }

    void remove() {
        file_.reset();
        auto root = open_root(fs_, root_);
        if (!root) return;
        if (auto staging = open_staging(fs_, *root, volume_)) (void)fs_.remove_file(*staging, name_);
    }

private:
    /// Bytes between two fsyncs. Each fsync also writes the new file size, so frequent ones cost more than the data.
    static constexpr std::uint64_t sync_bytes = 32 << 20;

    FileSystem& fs_;
    root_location root_;
    std::string name_;
    std::uint64_t size_;
    std::uint64_t data_bytes_;  ///< bytes that are not in holes
    std::string volume_;        ///< the volume whose staging directory holds the file
    std::optional<typename FileSystem::file> file_;
    sparse_checksum sum_;
    /// The last chunk that was all zeros. Further chunks of a hole share its buffer, so append() recognises them by
    /// their address.
    shared_bytes zeros_;
    std::uint64_t written_ = 0;
    bool sync_failed_ = false;
    std::uint64_t unsynced_ = 0;
    bool has_holes_ = false;
};

}  // namespace lockstep::sync
