// Injects damage into a node's state files: bit flips on disk or during reads, unreadable sectors and misdirected
// writes. Users' files are spared, because corruption in them is indistinguishable from an edit.
#pragma once

#include <sim/disk/kept_files.hpp>

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace lockstep::sim {

struct damage_counts {
    std::uint64_t rotten_bits = 0;
    std::uint64_t rotten_reads = 0;
    std::uint64_t spoiled_sectors = 0;
    std::uint64_t astray_writes = 0;
};

/// Damages files below the native path `state` on one disk. Each fault derives its location from its own `pick` seed,
/// independently of other faults.
class disk_damage {
public:
    disk_damage(world& w, sim_disk& disk, std::uint64_t number, std::string state)
        : disk_(disk), state_(std::move(state)), random_(w.fork("disk damage", number)) {}
    disk_damage(const disk_damage&) = delete;
    disk_damage& operator=(const disk_damage&) = delete;

    /// Optional. Called with the bytes that each fault has damaged, or has let a read get wrong.
    std::function<void(const kept_place&)> on_hit;

    void set_state(std::string state) { state_ = std::move(state); }

    /// Flips a stored bit in a state file. Returns false if no file is eligible.
    bool rot(std::uint64_t pick) {
        random_generator random(mix64(pick));
        const auto place = pick_place(kept_places(disk_, state_), random);
        if (!place) return false;
        const std::byte bit = std::byte{1} << random.below(8);
        const std::uint64_t at = random.between(place->from, place->to - 1);
        place->file->altered[at] = bit;
        hit(*place, at, 1);
        ++counts_.rotten_bits;
        return true;
    }

    /// Makes a sector of a state file unreadable until it is rewritten.
    bool spoil_sector(std::uint64_t pick) {
        random_generator random(mix64(pick));
        auto places = kept_places(disk_, state_);
        // Avoid sectors that also hold data beyond the eligible range.
        std::erase_if(places, [](const kept_place& p) {
            return p.kind != kept_kind::chunks && p.to / sector_bytes <= p.from / sector_bytes;
        });
        const auto place = pick_place(places, random);
        if (!place) return false;
        const std::uint64_t end = place->kind == kept_kind::log || place->kind == kept_kind::journal
                                      ? place->to / sector_bytes
                                      : (place->to + sector_bytes - 1) / sector_bytes;
        if (end == 0) return false;
        const std::uint64_t sector = random.below(end);
        place->file->unreadable.insert(sector);
        constexpr std::uint64_t page_bytes = 4096;  // a real kernel fails to read the whole page
        hit(*place, sector * sector_bytes / page_bytes * page_bytes, page_bytes);
        ++counts_.spoiled_sectors;
        return true;
    }

    /// Makes one of the next chunk writes land in another state file instead of its destination.
    void misdirect(std::uint64_t pick) {
        astray_ = pick;
        astray_in_ = 1 + mix64(pick) % 8;
    }
    /// Flips a bit in one of every `one_in` reads of state files, leaving the disk intact. 0 disables this.
    void rot_reads(std::uint64_t one_in) noexcept { rotten_one_in_ = one_in; }
    bool rots_reads() const noexcept { return rotten_one_in_ != 0; }
    /// Stops injecting damage.
    void calm() noexcept { astray_in_ = rotten_one_in_ = 0; }

    const damage_counts& counts() const noexcept { return counts_; }
    /// The name of the most recently damaged file, for messages.
    const std::string& last() const noexcept { return last_; }

    // --- called by the node's file system ---

    void was_read(const inode_ptr& file, std::uint64_t at, std::span<std::byte> got) {
        if (rotten_one_in_ == 0 || got.empty() || !random_.one_in(rotten_one_in_)) return;
        for (const kept_place& p : kept_places(disk_, state_)) {
            const std::uint64_t from = std::max(at, p.from), to = std::min(at + got.size(), p.to);
            if (p.file != file || from >= to) continue;
            const std::uint64_t wrong = random_.between(from, to - 1);
            flip(got[static_cast<std::size_t>(wrong - at)], random_);
            hit(p, wrong, 1);
            ++counts_.rotten_reads;
            return;
        }
    }

    /// Called before `in` is written. If the write is misdirected, returns the old bytes that remain at its intended
    /// destination. Otherwise returns nullopt.
    std::optional<byte_buffer> leads_astray(const inode_ptr& file, std::uint64_t at, byte_view in) {
        if (astray_in_ == 0 || in.empty() || !is_chunks(file) || --astray_in_ != 0) return std::nullopt;
        hit({file, "chunks", kept_kind::chunks}, at, in.size());
        random_generator random(mix64(astray_));
        auto places = kept_places(disk_, state_);
        std::erase_if(places, [&](const kept_place& p) { return p.file == file || p.to - p.from < sector_bytes; });
        if (const auto place = pick_place(places, random)) {
            const std::uint64_t first = (place->from + sector_bytes - 1) / sector_bytes,
                                sectors = place->to / sector_bytes - first;
            if (sectors != 0) {
                const std::uint64_t to = (first + random.below(sectors)) * sector_bytes;
                const std::uint64_t whole = std::min<std::uint64_t>(in.size(), place->to - to);
                place->file->alter(to, in.first(static_cast<std::size_t>(whole)));
                hit(*place, to, whole);
            }
        }
        byte_buffer old(in.size());
        if (at < file->content.size()) {
            const auto from = file->content.begin() + static_cast<std::ptrdiff_t>(at);
            std::copy_n(from,
                        static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(old.size(), file->content.size() - at)),
                        old.begin());
        }
        ++counts_.astray_writes;
        return old;
    }

private:
    void hit(const kept_place& in, std::uint64_t at, std::uint64_t bytes) {
        last_ = in.name;
        if (on_hit) on_hit({in.file, in.name, in.kind, at, at + bytes});
    }
    static void flip(std::byte& b, random_generator& random) { b ^= std::byte{1} << random.below(8); }

    bool is_chunks(const inode_ptr& file) const {
        const inode_ptr chunks = disk_.find(state_ + "/chunks");
        return chunks && std::ranges::any_of(chunks->entries, [&](const auto& entry) { return entry.second == file; });
    }

    sim_disk& disk_;
    std::string state_;
    random_generator random_;
    std::uint64_t rotten_one_in_ = 0;
    std::uint64_t astray_ = 0;
    std::uint64_t astray_in_ = 0;
    std::string last_;
    damage_counts counts_;
};

}  // namespace lockstep::sim
