// Reads and hashes a file or link that the scanner found. The result is the file's content at one moment, not a
// half-written version. Blocking: a part of the scanner.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/sync/own_watch.hpp>
#include <lockstep/sync/scan_handles.hpp>
#include <lockstep/sync/scan_types.hpp>
#include <lockstep/sync/time_grain.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

enum class read_outcome : std::uint8_t {
    read,       ///< the finding holds content and hash
    unchanged,  ///< its status is as recorded, so only writes through a mapping are possible
    changing,   ///< it is being written: scan it again
    unreadable,
    large,  ///< too large to be read by a scan: `disk` and `still` of the finding are set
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

    /// `known`: the record of the entry at this path, if there is one.
    read_outcome read(directory& parent, const std::string& name, finding& found, const local_record* known) {
        return found.disk.type == file_type::symlink ? read_link(parent, name, found)
                                                     : read_file(parent, name, found, known);
    }
    /// Whether the file needs a watch of its own (own_watch.hpp).
    bool needs_watch() const noexcept { return needs_watch_; }

private:
    read_outcome read_link(directory& parent, const std::string& name, finding& found) {
        auto target = fs_.read_symlink(parent, name);
        if (!target) return read_outcome::changing;
        found.content = shared_bytes::copy_of(*target);
        found.hash = sha256(found.content.view());
        found.size = found.content.size();
        // A link that replaces this one may get the same inode, and the same stamps if the clock has not advanced. Then
        // only a birth time can tell them apart.
        if (found.disk.birth_ns == 0)
            found.trusted_in_ns = until_stamps_reveal_writes(found.disk, fs_.clock_ns(), request_.racy_ns);
        found.stamps_trusted = found.trusted_in_ns == 0;
        return read_outcome::read;
    }

    read_outcome read_file(directory& parent, const std::string& name, finding& found, const local_record* known) {
        auto file = handles_.checked(fs_.open_file(parent, name, open_mode::read, 0));
        if (!file) return file.error() == errc::not_found ? read_outcome::changing : read_outcome::unreadable;
        auto before = fs_.status(*file);
        if (!before) return read_outcome::unreadable;
        const auto writers = fs_.has_writers(*file);
        found.maybe_open = !writers;
        found.has_writer = writers && *writers;
        const bool may_be_renamed = target_.by_other_name || (found.has_writer && request_.first_pass);
        needs_watch_ = before->links <= 1 &&
                       needs_own_watch(*before, may_be_renamed, writers ? std::optional(*writers) : std::nullopt);
        // A write through a mapping leaves no stamps. If there was one, it is found when the file is closed, or by the
        // next scan of the whole directory.
        if (found.has_writer && target_.written == open_file::wait)
            return known && same_state(known->disk, *before) ? read_outcome::unchanged : read_outcome::changing;
        if (before->size > request_.inline_max) return leave_large(found, *before);
        return read_whole(parent, name, *file, *before, found, known);
    }

    /// Large files are not read by scans, but in pieces (large_file.hpp), once no program is in the middle of writing
    /// them.
    read_outcome leave_large(finding& found, const file_status& disk) {
        found.still = is_past(disk.ctime_ns, fs_.clock_ns(), request_.quiet_ns);
        if (found.has_writer && !found.still && target_.written != open_file::take) return read_outcome::changing;
        found.disk = disk;
        return read_outcome::large;
    }

    read_outcome read_whole(directory& parent, const std::string& name, typename FileSystem::file& file,
                            const file_status& before, finding& found, const local_record* known) {
        byte_buffer bytes(static_cast<std::size_t>(before.size));
        const std::int64_t now = fs_.clock_ns();
        auto got = fs_.read_at(file, 0, std::span<std::byte>(bytes));
        auto after = fs_.status(file);
        if (!got || !after) return read_outcome::unreadable;
        const bool one_moment = *got == bytes.size() && same_state(before, *after);
        sometimes(probe::file_changed_while_read, !one_moment);
        if (!one_moment) return read_outcome::changing;
        // Writes through a mapping leave no stamps, and the clock has a limited resolution. If two reads agree, the
        // file held exactly this content between them.
        if (found.has_writer && !reads_again(file, bytes)) return read_outcome::changing;
        // Another file may have taken the name while this one was read.
        if (auto again = fs_.status_at(parent, name); !again || !same_inode(*again, *after))
            return read_outcome::changing;
        found.disk = *after;
        found.trusted_in_ns = until_stamps_reveal_writes(*after, now, request_.racy_ns);
        found.stamps_trusted = !found.has_writer && found.trusted_in_ns == 0;
        const bool quiet = is_past(after->ctime_ns, now, request_.quiet_ns);
        const bool between_writes = quiet || target_.written == open_file::take || has_grown(bytes, known);
        if (found.has_writer && !between_writes) return read_outcome::changing;
        sometimes(probe::open_file_read_between_writes,
                  found.has_writer && target_.written == open_file::between_writes);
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

    /// Whether the file was only appended to since its record. Every state of such a file is a valid version. A file
    /// that was overwritten may hold half a version.
    static bool has_grown(const byte_buffer& bytes, const local_record* known) {
        return known && known->type == folder::entry_type::file && known->size <= bytes.size() &&
               sha256(byte_view(bytes).first(static_cast<std::size_t>(known->size))) == known->hash;
    }

    FileSystem& fs_;
    scan_handles<FileSystem>& handles_;
    const scan_request& request_;
    const scan_target& target_;
    bool needs_watch_ = false;
};

}  // namespace lockstep::sync
