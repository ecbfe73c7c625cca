// The reserve: disk space that a node holds back, so that it can still free space when its disk is full. It consists of
// equal files ("pieces") in <state>/reserve/, whose contents mean nothing. Removing a piece is atomic, so jobs on any
// lane may draw on the reserve. Blocking.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/concepts/with_defaults.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::storage {

inline constexpr std::string_view reserve_name = "reserve";

/// Removes one piece of the reserve in the directory `state`. Returns false if there is none.
template <file_system FileSystem>
bool draw_on_reserve(FileSystem& fs, typename FileSystem::directory& state) {
    auto dir = fs.open_directory_at(state, reserve_name);
    if (!dir) return false;
    const auto pieces = fs.list(*dir);
    if (!pieces) return false;
    // Some file systems free the space only once the removal is durable.
    for (const directory_item& piece : *pieces)
        if (fs.remove_file(*dir, piece.name)) return fs.sync_directory(*dir).has_value();
    return false;
}

/// Calls `write` again for as long as it fails with no_space and `draw` returns true. Returns its last result.
template <class Write, class Draw>
auto write_drawing(Write write, Draw draw) {
    for (;;) {
        auto written = write();
        if (written || written.error() != errc::no_space || !draw()) return written;
    }
}

/// The sizes that determine how large the reserve must be.
struct disk_use {
    std::uint64_t chunk_bytes = 0;  ///< size of the packs
    std::uint64_t log_bytes = 0;    ///< size of the log entries, whose small contents a snapshot must copy
};

struct disk_room {
    std::uint64_t free_bytes = 0;   ///< without the reserve
    std::uint64_t share_bytes = 0;  ///< a sixteenth of the space that is free or holds chunks; at least one piece
    bool is_short = false;          ///< the reserve is too small, and the disk has no room to refill it
};

/// Keeps the reserve filled. Used by one thread at a time. Errors are ignored: a node works without a reserve.
template <file_system FileSystem>
class reserve {
public:
    /// `state` is the path of the state directory. `bytes_max` is described in chunk_store_options::reserve_bytes.
    reserve(FileSystem& fs, std::string state, std::uint64_t bytes_max)
        : fs_(fs), state_(std::move(state)), bytes_max_(bytes_max), piece_bytes_(piece_bytes_of(bytes_max)) {}

    static std::uint64_t piece_bytes_of(std::uint64_t bytes_max) noexcept { return (bytes_max + pieces - 1) / pieces; }

    /// Adjusts the reserve to `use`. Returns nothing if the free space is unknown. Without `recount`, the pieces are
    /// listed only on a nearly full disk, where other jobs may have removed some.
    std::optional<disk_room> refill(const disk_use& use, bool recount) {
        auto state = open_state_directory(fs_, state_);
        if (!state) return std::nullopt;
        const auto available = fs_.available_bytes(*state);
        if (!available) return std::nullopt;
        if (recount || *available < bytes_max_) count(*state);
        const std::uint64_t room = *available + use.chunk_bytes + held_bytes();
        disk_room found{*available, std::max(room / 16, piece_bytes_), false};
        // More would be useless: a write that is larger than all packs cannot pay for itself.
        const std::uint64_t useful = use.chunk_bytes + 2 * piece_bytes_;
        const std::uint64_t needed = std::min(bytes_max_, found.share_bytes) + std::min(use.log_bytes, room / 8);
        const std::uint64_t wanted = std::min({useful, needed, room / 4});
        while (held_bytes() > useful + piece_bytes_ && draw_on_reserve(fs_, *state)) count(*state);
        for (std::uint64_t number = 0; held_bytes() + piece_bytes_ <= wanted; ++number) {
            if (held_.contains(std::to_string(number))) continue;
            // Leave a piece free: another job may have just removed it for its own write.
            found.is_short = found.free_bytes < 2 * piece_bytes_;
            if (found.is_short || !add_piece(*state, number)) break;
            found.free_bytes -= piece_bytes_;
        }
        return found;
    }

    /// Whether the free space and the reserve together have room for `bytes`.
    bool covers(std::uint64_t bytes) {
        auto state = open_state_directory(fs_, state_);
        if (!state) return false;
        count(*state);
        const auto available = fs_.available_bytes(*state);
        return available && *available + held_bytes() >= bytes;
    }

    /// Removes one piece. Returns false if there is none.
    bool draw() {
        auto state = open_state_directory(fs_, state_);
        return state && draw_on_reserve(fs_, *state);
    }

private:
    using directory = typename FileSystem::directory;
    static constexpr std::uint64_t pieces = 40;  ///< in `bytes_max`

    std::uint64_t held_bytes() const noexcept { return held_.size() * piece_bytes_; }

    /// Pieces are not fsynced, so a crash may leave incomplete ones. They are removed.
    void count(directory& state) {
        held_.clear();
        auto dir = fs_.open_directory_at(state, reserve_name);
        if (!dir) return;
        const auto items = fs_.list(*dir);
        if (!items) return;
        for (const directory_item& item : *items) {
            const auto status = fs_.status_at(*dir, item.name);
            if (status && status->size == piece_bytes_) held_.insert(item.name);
            else if (status) (void)fs_.remove_file(*dir, item.name);
        }
    }

    bool add_piece(directory& state, std::uint64_t number) {
        if (held_.empty()) (void)fs_.make_directory(state, reserve_name, 0700);
        auto dir = fs_.open_directory_at(state, reserve_name);
        if (!dir) return false;
        const std::string name = std::to_string(number);
        auto file = fs_.open_file(*dir, name, open_mode::create_new, 0600);
        if (!file) return false;
        if (!allocate(*dir, name, *file) && !fs_.write_at(*file, 0, noise(number))) {
            (void)fs_.remove_file(*dir, name);
            return false;
        }
        held_.insert(name);
        return true;
    }

    /// Takes the space of a piece without writing it. ZFS accepts that call and takes none, so the result is checked.
    bool allocate(directory& dir, const std::string& name, typename FileSystem::file& file) {
        if (!with_defaults(fs_).allocate(file, piece_bytes_)) return false;
        const auto taken = with_defaults(fs_).allocated_bytes_at(dir, name);
        return taken && *taken >= piece_bytes_;
    }

    /// Zeros would take no space on a file system that compresses.
    byte_buffer noise(std::uint64_t seed) const {
        random_generator next(seed);
        byte_buffer bytes(static_cast<std::size_t>(piece_bytes_));
        for (std::size_t at = 0; at + 8 <= bytes.size(); at += 8) store_le(bytes.data() + at, next());
        return bytes;
    }

    FileSystem& fs_;
    std::string state_;
    std::uint64_t bytes_max_;
    std::uint64_t piece_bytes_;
    std::set<std::string> held_;  ///< names of the pieces
};

}  // namespace lockstep::storage
