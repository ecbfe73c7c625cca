// Checks "kept" files for writes: replaced files that stay in staging because a program may have them open. Compares
// stat results, and reads a file only if its timestamps are not conclusive. Deletes unchanged files that count as
// closed, unless the file system lists them as open. Blocking: runs on a lane.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/displaced/kept_files.hpp>
#include <lockstep/folder/mirror/local/keep.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct kept_checks {
    error_code root_error;
    std::vector<kept_check> checks;                        ///< one for each request
    std::map<std::string, std::uint64_t> available_bytes;  ///< free space on the volumes of these files
};

/// `Journal` has the same requirements as in materialiser.hpp.
template <file_system FileSystem, class Journal>
class kept_examiner {
    using directory = typename FileSystem::directory;

public:
    kept_examiner(FileSystem& fs, Journal& journal) : fs_(fs), journal_(journal) {}

    kept_checks run(const root_location& where, std::vector<kept_request> requests) {
        where_ = where;
        kept_checks out;
        auto root = open_root(fs_, where);
        auto main = root ? open_staging(fs_, *root, {}) : root.error();
        if (!main) {
            out.root_error = main.error();
            return out;
        }
        std::map<std::pair<std::string, std::uint64_t>, result<directory>> volumes;
        for (kept_request& request : requests) {
            const std::pair volume(request.item.volume, request.item.volume_number);
            if (!volume.first.empty() && !volumes.contains(volume))
                volumes.emplace(volume, is_other_volume(fs_, root->root, volume.first, volume.second)
                                            ? make_error_code(errc::not_found)
                                            : open_staging(fs_, *root, volume.first));
            auto* const staging = volume.first.empty() ? &main : &volumes.at(volume);
            if (*staging) out.checks.push_back(check(**staging, std::move(request)));
            else out.checks.push_back({kept_check::state::away, std::move(request.item)});
        }
        if (!records_.empty()) (void)journal_.append(records_, /*sync=*/false);
        if (const auto available = fs_.available_bytes(*main)) out.available_bytes[{}] = *available;
        for (auto& [volume, staging] : volumes) {
            if (!staging) continue;
            if (const auto available = fs_.available_bytes(*staging)) out.available_bytes[volume.first] = *available;
        }
        return out;
    }

private:
    static constexpr std::uint64_t read_bytes_max = 64 << 20;

    kept_check check(directory& staging, kept_request request) {
        kept_check out;
        out.item = std::move(request.item);
        local_record& known = out.item.expected;
        const auto now = fs_.status_at(staging, out.item.staged);
        if (!now) {
            out.what = now.error() == errc::not_found ? kept_check::state::gone : kept_check::state::changed;
            if (out.what == kept_check::state::gone)
                records_.push_back(encode_record(intent_done_record{out.item.staged}));
            return out;
        }
        out.age_ns = fs_.clock_ns() - now->ctime_ns;
        out.bytes = disk_bytes(fs_, staging, out.item.staged, *now);
        const bool same = same_state(*now, known.disk);
        // The caller assumes that a file is closed once it has not changed for `kept_for`. A new change disproves that,
        // except after a reboot (`doubted`), which has closed all files.
        out.closed = request.closed && (same || known.doubted) && !is_listed_as_open(*now);
        if (same && known.stamps_trusted && !out.closed) return out;
        // The timestamps are too recent to reveal a further write, so a read now would have to be repeated. Leave the
        // read to a later check.
        if (same && !request.thorough && !out.closed && !stamps_reveal_writes(*now, fs_.clock_ns(), kept_grain_ns))
            return out;
        if (read_ > read_bytes_max) {
            out.what = kept_check::state::later;
            return out;
        }
        read_ += now->size;
        read(staging, out, *now, request.gives_way);
        return out;
    }

    /// Call before the file is read. No program can newly open a file in staging, so the read sees all writes of the
    /// programs that closed it before the list was made. If the list cannot be made, every file counts as open.
    bool is_listed_as_open(const file_status& file) {
        if (!open_files_) {
            open_files_.emplace(with_defaults(fs_).open_files());
            if (*open_files_) std::ranges::sort(**open_files_);
        }
        if (!*open_files_) return true;
        const auto has = [&](std::uint64_t device) {
            return std::ranges::binary_search(**open_files_, open_inode{device, file.inode});
        };
        const bool is_open = has(file.device) || has(open_inode::any_device);
        sometimes(probe::kept_file_shown_open, is_open);
        return is_open;
    }

    void read(directory& staging, kept_check& out, const file_status& now, bool gives_way) {
        local_record untrusted = out.item.expected;
        untrusted.stamps_trusted = false;  // force a read: writes through mmap may not change the timestamps
        const auto state = check_displaced(fs_, staging, out.item.staged, untrusted, out.closed);
        if (state == displaced_state::expected && retire(fs_, where_, staging, out.item.staged, out.item.expected)) {
            records_.push_back(encode_record(intent_done_record{out.item.staged}));
            out.what = kept_check::state::gone;
            out.gave_way = gives_way;
        } else if (state == displaced_state::maybe_open) {
            out.item.expected.stamps_trusted = stamps_reveal_writes(now, fs_.clock_ns(), kept_grain_ns);
            out.item.expected.disk = now;  // taken before the read, so the next check sees a write during the read
            records_.push_back(encode_record(displaced_intent(out.item)));
        } else {
            out.what = kept_check::state::changed;
            // Only unchanged files give way. The program that edited this one may write again.
            if (gives_way && state == displaced_state::edited) out.closed = false;
        }
    }

    FileSystem& fs_;
    Journal& journal_;
    root_location where_;
    std::vector<byte_buffer> records_;
    std::uint64_t read_ = 0;
    std::optional<result<std::vector<open_inode>>> open_files_;  ///< sorted; listed at most once for each job
};

}  // namespace lockstep::sync
