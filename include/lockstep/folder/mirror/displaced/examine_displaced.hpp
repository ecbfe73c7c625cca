// Checks a displaced file (a replaced or removed file that is still in staging) for a user's edit. Deletes the file
// once it is closed, and either unchanged or committed. Blocking: runs on a lane.
#pragma once

#include <lockstep/folder/mirror/local/keep.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <utility>

namespace lockstep::sync {

struct displaced_result {
    enum class state : std::uint8_t {
        gone,      ///< deleted: the file was unchanged, or its edit is committed
        kept,      ///< unchanged, but a program may have it open: `item` has its new stat result
        open,      ///< a program can still write to it
        changing,  ///< written just now, maybe by a program that is still writing
        edited,    ///< `found` holds the user's edit
        large,     ///< edited, but too large to be read here: read it in pieces
        stuck,     ///< cannot be read
        returned,  ///< return_displaced() has renamed the file, ready to be moved out of staging
    };
    state what = state::stuck;
    error_code root_error{};
    finding found{};  ///< `found.has_writer` is set if a program may still write to the file
    displaced_item item{};
};

struct displaced_request {
    displaced_item item;
    bool safe = false;    ///< its content is committed: delete the file
    bool closed = false;  ///< no program can have it open any more
    bool take = false;    ///< read it even if it was written just now
};

/// A program that has not written for this long is not in the middle of a save.
inline constexpr std::int64_t displaced_quiet_ns = 500'000'000;

/// `Journal` has the same requirements as in materialiser.hpp. Does not read files larger than `bytes_max`.
template <file_system FileSystem, class Journal>
displaced_result examine_displaced(FileSystem& fs, Journal& journal, const root_location& where,
                                   const displaced_request& request, std::uint64_t bytes_max) {
    const displaced_item& item = request.item;
    displaced_result out;
    auto root = open_root(fs, where);
    if (!root) return {.root_error = root.error()};
    auto staging = open_staging(fs, *root, item.volume);
    // If the file's volume is unmounted or swapped, the file is out of reach but may still contain an edit. Report it
    // as open, so that it is checked again.
    const bool is_away = !staging || is_other_volume(fs, root->root, item.volume, item.volume_number);
    if (is_away && !item.volume.empty()) return {.what = displaced_result::state::open};
    if (!staging) return {.root_error = staging.error()};

    const auto state = request.safe ? displaced_state::expected
                                    : check_displaced(fs, *staging, item.staged, item.expected, request.closed);
    if (state == displaced_state::written) {
        out.what = displaced_result::state::open;
        out.found.has_writer = true;
        return out;
    }
    if (state == displaced_state::unknown) return out;
    if (state == displaced_state::maybe_open) {
        out.item = keep_unchanged(fs, *staging, item);
        (void)journal.append({encode_record(displaced_intent(out.item))}, /*sync=*/false);
        out.what = displaced_result::state::kept;
        return out;
    }
    const bool maybe_open = state == displaced_state::edited_maybe_open;
    if (state != displaced_state::edited && !maybe_open) {
        const bool is_retired =
            !request.safe && state == displaced_state::expected && item.expected.size >= where.thin_bytes_min;
        const result<> done = is_retired ? retire(fs, where, *staging, item.staged, item.expected)
                                         : remove_old(fs, *staging, item.staged);
        // Without the intent, a start would delete a large file, or take the file for the draft in its name.
        const bool needs_intent = is_retired || !draft_named_in(item.staged).empty();
        if (!done && needs_intent) return {.what = displaced_result::state::open};
        (void)journal.append({encode_record(intent_done_record{item.staged})}, /*sync=*/false);
        return {.what = displaced_result::state::gone};
    }
    auto status = fs.status_at(*staging, item.staged);
    if (!status) return out;
    if (maybe_open && !request.take && !is_far_from_now(status->ctime_ns, fs.clock_ns(), displaced_quiet_ns))
        return {.what = displaced_result::state::changing};
    out.found.path = item.path;
    out.found.entry = item.expected.id;
    out.found.disk = *status;
    out.found.has_writer = maybe_open;
    out.found.volume = item.volume;
    if (status->type == file_type::symlink) {
        auto target = fs.read_symlink(*staging, item.staged);
        if (!target) return out;
        out.found.content = shared_bytes::copy_of(*target);
    } else if (status->size > bytes_max) {
        out.found.what = finding::kind::large;
        out.what = displaced_result::state::large;
        return out;
    } else {
        auto bytes = read_small_file(fs, *staging, item.staged, static_cast<std::size_t>(bytes_max));
        if (maybe_open) {
            const auto after = fs.status_at(*staging, item.staged);
            const bool one_moment = bytes && after && same_state(*status, *after) && bytes->size() == after->size;
            if (!one_moment) return {.what = displaced_result::state::changing};
        }
        if (!bytes) return out;
        out.found.content = shared_bytes(std::move(*bytes));
    }
    out.found.hash = sha256(out.found.content.view());
    out.found.size = out.found.content.size();
    out.what = displaced_result::state::edited;
    return out;
}

/// Call when the edit in a staging file was committed as `entry`, for example as a conflict copy. Renames the file to
/// parked_name(entry), from where a later step moves it to the entry's path. A program that still has the file open
/// then writes to a file that users see.
template <file_system FileSystem>
displaced_result return_displaced(FileSystem& fs, const root_location& where, const displaced_item& item,
                                  entry_id entry) {
    displaced_result out;
    auto root = open_root(fs, where);
    if (!root) return {.root_error = root.error()};
    auto staging = open_staging(fs, *root, item.volume);
    if (!staging && !item.volume.empty()) return out;
    if (!staging) return {.root_error = staging.error()};
    const auto parked = fs.rename(*staging, item.staged, *staging, parked_name(entry), rename_mode::no_replace);
    if (!parked) return out;
    // Nothing is written to the journal, since the user's edit is not fsynced yet. After a crash, recovery finds the
    // file under either name: the new name contains the entry's id, and an intent has the old name.
    out.what = displaced_result::state::returned;
    return out;
}

}  // namespace lockstep::sync
