// Decides when unused chunks are worth a garbage collection, and when they are worth a compaction of the log. Pure.
//
// The sizes of removed and replaced files only suggest that chunks are unused, since files share chunks. So they lead
// to a collection. The collection measures what only the log and the snapshot keep, and that leads to a compaction.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/storage/chunk_store_types.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace lockstep {

class unused_chunks {
    using status = storage::chunk_store_status;

public:
    /// `bytes_max` is collection_options::unused_bytes_max. `pause` limits the rate of collections that few removed
    /// bytes cause.
    unused_chunks(std::uint64_t bytes_max, duration pause) : bytes_max_(bytes_max), pause_(pause) {}

    /// Call when files of this size were removed or replaced.
    void released(std::uint64_t bytes) noexcept { released_ += std::min(bytes, released_max - released_); }
    /// Sets an upper bound for the size of the committed tree and its contents in the store.
    void set_needed(std::uint64_t bytes) noexcept { needed_ = bytes; }
    /// Sets the size of the files that the store need not keep. They make a collection slower too.
    void set_thin(std::uint64_t bytes) noexcept { thin_ = bytes; }

    void collection_began(time_point now) noexcept {
        released_ = 0;
        began_at_ = now;
    }

    bool is_collection_due(const status& store, time_point now) const noexcept {
        const std::uint64_t allowed = allowance(store);
        if (store.bytes < allowed / 2) return false;
        if (released_ > allowed / 2) return true;
        // A collection leaves packs that are half unused. Beyond that are chunks that it had to keep for a transfer,
        // or that an earlier run left behind.
        if (store.bytes <= allowed || (store.bytes - allowed) / 2 < needed_) return false;
        return !began_at_ || now - *began_at_ >= (released_ != 0 ? pause_ : look_again_after);
    }
    /// Whether it pays to make `bytes` of chunks removable, by compacting the log or by sealing the open pack.
    bool is_worth_freeing(std::uint64_t bytes, const status& store) const noexcept {
        return bytes > allowance(store) / 4;
    }

    bool is_disk_small(const status& store) const noexcept {
        return store.free_bytes && *store.free_bytes < bytes_max_;
    }
    bool is_disk_nearly_full(const status& store) const noexcept {
        return store.free_bytes && *store.free_bytes < bytes_max_ / 16;
    }

private:
    static constexpr duration look_again_after = std::chrono::seconds(60);
    static constexpr std::uint64_t released_max = std::uint64_t{1} << 62;

    /// The size of the unused chunks that may remain. It grows with the store, because so does the cost of a
    /// collection. It shrinks with the free space, but not to zero: each edit would then cause a collection.
    std::uint64_t allowance(const status& store) const noexcept {
        const std::uint64_t usual = std::max({bytes_max_, store.bytes / 4, thin_ / 100});
        return store.free_bytes ? std::clamp(*store.free_bytes / 3, usual / 128, usual) : usual;
    }

    std::uint64_t bytes_max_;
    duration pause_;
    std::uint64_t released_ = 0;  ///< since the last collection began
    std::uint64_t needed_ = 0;
    std::uint64_t thin_ = 0;
    std::optional<time_point> began_at_;
};

}  // namespace lockstep
