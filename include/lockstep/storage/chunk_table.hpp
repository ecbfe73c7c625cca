// Maps chunk hashes to their places: an open-addressing hash table of indexes into a dense list, with 52 to 60 bytes
// per chunk. It cannot be iterated.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/base/sha256.hpp>

#include <cstdint>
#include <deque>
#include <limits>
#include <vector>

namespace lockstep::storage {

struct chunk_place {
    std::uint32_t pack = 0;
    std::uint32_t offset = 0;  ///< offset of the record
    std::uint32_t length = 0;  ///< length of the data; never 0
    friend bool operator==(const chunk_place&, const chunk_place&) = default;
};

class chunk_table {
public:
    /// `salt` prevents an attacker from choosing hashes that collide in the table.
    explicit chunk_table(std::uint64_t salt = 0) : salt_(salt), slots_(size_min, unused) {}

    std::size_t size() const noexcept { return items_.size(); }

    /// Calls f(hash, place) for each chunk.
    template <class F>
    void for_each(F f) const {
        for (const item& each : items_) f(each.hash, each.place);
    }

    /// Returns nullptr if there is no such chunk. The pointer is valid until the next change.
    const chunk_place* find(const content_hash& hash) const noexcept {
        const std::uint32_t at = slots_[position(hash)];
        return at == unused ? nullptr : &items_[at].place;
    }

    void set(const content_hash& hash, const chunk_place& place) {
        LOCKSTEP_ASSERT(place.length != 0 && size() < unused);
        if (2 * size() >= slots_.size()) grow();
        std::uint32_t& at = slots_[position(hash)];
        if (at == unused) {
            items_.push_back({});
            at = static_cast<std::uint32_t>(size() - 1);
        }
        items_[at] = {hash, place};
    }

    void erase(const content_hash& hash) noexcept {
        const std::size_t slot = position(hash);
        const std::uint32_t at = slots_[slot];
        if (at == unused) return;
        free_slot(slot);
        if (at != size() - 1) {
            slots_[position(items_.back().hash)] = at;
            items_[at] = items_.back();
        }
        items_.pop_back();
    }

private:
    static constexpr std::size_t size_min = 64;
    static constexpr std::uint32_t unused = std::numeric_limits<std::uint32_t>::max();
    struct item {
        content_hash hash;
        chunk_place place;
    };

    /// Moves later slots of the probe sequence into the hole, so that they can still be found.
    void free_slot(std::size_t hole) noexcept {
        const std::size_t mask = slots_.size() - 1;
        for (std::size_t next = following(hole); slots_[next] != unused; next = following(next)) {
            const std::size_t home = home_of(items_[slots_[next]].hash);
            if (((next - home) & mask) < ((next - hole) & mask)) continue;
            slots_[hole] = slots_[next];
            hole = next;
        }
        slots_[hole] = unused;
    }

    std::size_t home_of(const content_hash& hash) const noexcept {
        const auto bytes = std::as_bytes(std::span(hash.bytes));
        const auto name = load_le<std::uint64_t>(bytes.data()) ^ load_le<std::uint64_t>(bytes.data() + 8);
        return static_cast<std::size_t>(mix64(name ^ salt_)) & (slots_.size() - 1);
    }
    std::size_t following(std::size_t at) const noexcept { return (at + 1) & (slots_.size() - 1); }
    /// The slot of the hash, or the empty slot where it would be inserted.
    std::size_t position(const content_hash& hash) const noexcept {
        std::size_t at = home_of(hash);
        while (slots_[at] != unused && items_[slots_[at]].hash != hash) at = following(at);
        return at;
    }
    void grow() {
        slots_.assign(slots_.size() * 2, unused);
        for (std::uint32_t at = 0; at < size(); ++at) {
            std::size_t slot = home_of(items_[at].hash);
            while (slots_[slot] != unused) slot = following(slot);
            slots_[slot] = at;
        }
    }

    std::uint64_t salt_;
    std::deque<item> items_;
    std::vector<std::uint32_t> slots_;  ///< indexes into `items_`; the number of slots is a power of two
};

}  // namespace lockstep::storage
