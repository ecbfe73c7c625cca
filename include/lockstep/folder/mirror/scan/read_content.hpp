// Reads and hashes a file or link for the scanner. Detects writes during the read, so that the result is never a mix of
// two versions. Blocking: a part of the scanner.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/own_watch.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>
#include <lockstep/folder/mirror/local/torn_bytes.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

enum class read_outcome : std::uint8_t {
    read,       ///< the finding holds content and hash
    unchanged,  ///< not read: the file is open for writing, but its stat result matches the local record
    changing,   ///< the file is being written: scan it again
    unreadable,
    large,  ///< too large for a scan to read; only `finding::disk` and `finding::still` were updated
};

/// Reads one file or link.
template <file_system FileSystem>
class content_reader {
public:
    using directory = typename FileSystem::directory;

    /// Lifetime: all arguments must outlive this object.
    content_reader(FileSystem& fs, scan_handles<FileSystem>& handles, const scan_request& request,
                   const scan_target& target)
        : fs_(fs), handles_(handles), request_(request), target_(target) {}

    /// `known` is the local record of this path, if any.
    read_outcome read(directory& parent, const std::string& name, finding& found, const known_record& known) {
        return found.disk.type == file_type::symlink ? read_link(parent, name, found)
                                                     : read_file(parent, name, found, known);
    }
    /// Whether the file needs a watch of its own (own_watch.hpp).
    bool needs_watch() const noexcept { return needs_watch_; }
    /// Hands over the descriptor of the file that was read. Empty if there is none.
    inode_sync take_sync() {
        if (!file_) return {};
        return sync_through(fs_, std::make_shared<typename FileSystem::file>(std::move(*file_)));
    }

private:
    read_outcome read_link(directory& parent, const std::string& name, finding& found) {
        auto target = fs_.read_symlink(parent, name);
        if (!target) return read_outcome::changing;
        found.content = shared_bytes::copy_of(*target);
        found.hash = sha256(found.content.view());
        found.size = found.content.size();
        // After `rm l; ln -s other l` within one clock tick, the new link may have the old inode number and timestamps.
        // If the file system stores no birth time to tell the two apart, the link must be read again after that tick.
        if (found.disk.birth_ns == 0)
            found.trusted_in_ns = until_stamps_reveal_writes(found.disk, fs_.clock_ns(), request_.racy_ns);
        found.stamps_trusted = found.trusted_in_ns == 0;
        return read_outcome::read;
    }

    read_outcome read_file(directory& parent, const std::string& name, finding& found, const known_record& known) {
        auto file = handles_.checked(fs_.open_file(parent, name, open_mode::read, 0));
        // `busy`: a program such as a file server holds a lease. The failed open has asked it to give the lease up.
        const bool will_pass = !file && (file.error() == errc::not_found || file.error() == errc::busy);
        if (!file) return will_pass ? read_outcome::changing : read_outcome::unreadable;
        auto before = fs_.status(*file);
        if (!before) return read_outcome::unreadable;
        const auto writers = fs_.has_writers(*file);
        found.maybe_open = !writers;
        found.has_writer = writers && *writers;
        const bool may_be_renamed = target_.by_other_name || (found.has_writer && request_.first_pass);
        needs_watch_ = before->links <= 1 &&
                       needs_own_watch(*before, may_be_renamed, writers ? std::optional(*writers) : std::nullopt);
        // Do not read an open file yet. This may miss a write through mmap, which need not change the timestamps. Such
        // a write is found when the file is closed, or by the next full scan.
        if (found.has_writer && target_.written == open_file::wait)
            return known && same_state(known->disk, *before) ? read_outcome::unchanged : read_outcome::changing;
        if (before->size > request_.inline_max) return leave_large(found, *before);
        const read_outcome outcome = read_whole(parent, name, *file, *before, found, known);
        if (outcome == read_outcome::read) file_.emplace(std::move(*file));
        return outcome;
    }

    /// Leaves a large file to file_cutter (large_file.hpp), which reads it in pieces. Returns `changing` instead if a
    /// program is still writing to the file and the scan may wait.
    read_outcome leave_large(finding& found, const file_status& disk) {
        found.still = is_far_from_now(disk.ctime_ns, fs_.clock_ns(), request_.quiet_ns);
        if (found.has_writer && !found.still && target_.written != open_file::take) return read_outcome::changing;
        found.disk = disk;
        return read_outcome::large;
    }

    read_outcome read_whole(directory& parent, const std::string& name, typename FileSystem::file& file,
                            const file_status& before, finding& found, const known_record& known) {
        byte_buffer bytes(static_cast<std::size_t>(before.size));
        const std::int64_t now = fs_.clock_ns();
        auto got = fs_.read_at(file, 0, std::span<std::byte>(bytes));
        auto after = fs_.status(file);
        if (!got || !after) return read_outcome::unreadable;
        const bool one_moment = *got == bytes.size() && same_state(before, *after);
        sometimes(probe::file_changed_while_read, !one_moment);
        if (!one_moment) return read_outcome::changing;
        // Equal timestamps do not rule out a write through mmap, or within one clock tick. So read an open file twice.
        // If both reads agree, the file held exactly this content between them.
        if (found.has_writer && !reads_again(file, bytes)) return read_outcome::changing;
        // Another file may have taken the name while this one was read. Only the inode matters here.
        if (auto again = with_defaults(fs_).status_at(parent, name, &*after); !again || !same_inode(*again, *after))
            return read_outcome::changing;
        found.disk = *after;
        found.trusted_in_ns = until_stamps_reveal_writes(*after, now, request_.racy_ns);
        found.stamps_trusted = !found.has_writer && found.trusted_in_ns == 0;
        const bool quiet = is_far_from_now(after->ctime_ns, now, request_.quiet_ns);
        const bool between_writes = quiet || target_.written == open_file::take || has_grown(bytes, known);
        if (found.has_writer && !between_writes) return read_outcome::changing;
        sometimes(probe::open_file_read_between_writes,
                  found.has_writer && target_.written == open_file::between_writes);
        if (known && known->doubted) {
            detail::torn_bytes form;
            form.add(bytes);
            found.looks_torn = form.looks_torn(known->size);
        }
        found.content = shared_bytes(std::move(bytes));
        found.hash = sha256(found.content.view());
        found.size = found.content.size();
        return read_outcome::read;
    }

    bool reads_again(typename FileSystem::file& file, const byte_buffer& bytes) {
        byte_buffer twice(bytes.size());
        const auto got = fs_.read_at(file, 0, std::span<std::byte>(twice));
        return got && *got == bytes.size() && twice == bytes;
    }

    /// Whether `bytes` begins with the content of `known`, so that the file was only appended to, like a log. Such a
    /// file can be replicated at any moment. A file that is being overwritten may be half old and half new.
    static bool has_grown(const byte_buffer& bytes, const known_record& known) {
        return known && known->type == folder::entry_type::file && known->size <= bytes.size() &&
               sha256(byte_view(bytes).first(static_cast<std::size_t>(known->size))) == known->hash;
    }

    FileSystem& fs_;
    scan_handles<FileSystem>& handles_;
    const scan_request& request_;
    const scan_target& target_;
    bool needs_watch_ = false;
    std::optional<typename FileSystem::file> file_;
};

}  // namespace lockstep::sync
