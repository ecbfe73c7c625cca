// The in-memory state of a chunk store: the place of each chunk, the packs and their readers, and the chunks that a
// garbage collection must keep. Pure: no files and no background jobs.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/storage/chunk_reader.hpp>
#include <lockstep/storage/chunk_table.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <span>

namespace lockstep::storage {

struct placed_chunk {
    content_hash hash;
    chunk_place place;
};

struct pack_size {
    std::uint32_t pack = 0;
    std::uint64_t bytes = 0;
};

class chunk_catalog {
public:
    explicit chunk_catalog(std::uint64_t salt = 0) : table_(salt) {}

    // --- chunks ---

    std::size_t size() const noexcept { return table_.size(); }
    std::uint64_t chunk_bytes() const noexcept { return chunk_bytes_; }
    bool knows(const content_hash& hash) const noexcept { return table_.find(hash) != nullptr; }
    /// The length of a chunk; 0 if it is unknown.
    std::uint64_t length_of(const content_hash& hash) const noexcept {
        const chunk_place* place = table_.find(hash);
        return place != nullptr ? place->length : 0;
    }

    /// Returns the place of a chunk, or nullptr. The caller may now rely on the chunk, so a running garbage collection
    /// will not remove it.
    const chunk_place* use(const content_hash& hash) {
        const chunk_place* place = table_.find(hash);
        if (place != nullptr && collecting_ && is_candidate(place->pack)) used_.insert(hash);
        return place;
    }

    void set(const placed_chunk& chunk) {
        if (const chunk_place* old = table_.find(chunk.hash)) chunk_bytes_ -= old->length;
        chunk_bytes_ += chunk.place.length;
        table_.set(chunk.hash, chunk.place);
    }
    /// Removes the chunk. Returns false and changes nothing if the chunk is not at the given place.
    bool erase(const placed_chunk& chunk) {
        const chunk_place* place = table_.find(chunk.hash);
        if (place == nullptr || *place != chunk.place) return false;
        chunk_bytes_ -= place->length;
        table_.erase(chunk.hash);
        return true;
    }
    /// Records the new place of a copied chunk. Returns false and changes nothing if it is no longer in pack `from`.
    bool move(const placed_chunk& chunk, std::uint32_t from) {
        const chunk_place* place = table_.find(chunk.hash);
        if (place == nullptr || place->pack != from) return false;
        set(chunk);
        return true;
    }

    std::vector<located_chunks::item> locate(std::span<const content_hash> hashes) {
        for (const content_hash& hash : hashes) use(hash);
        return peek(hashes);
    }
    /// Like locate(), but a running garbage collection may still remove the chunks from the catalog.
    std::vector<located_chunks::item> peek(std::span<const content_hash> hashes) const {
        std::vector<located_chunks::item> items;
        items.reserve(hashes.size());
        for (const content_hash& hash : hashes) {
            const chunk_place* place = table_.find(hash);
            if (place == nullptr) items.push_back({hash, {}, nullptr});
            else items.push_back({hash, *place, packs_.at(place->pack).pin});
        }
        return items;
    }

    // --- packs ---

    void grow(const pack_size& pack) {
        pack_state& state = packs_[pack.pack];
        if (!state.pin) state.pin = std::make_shared<const std::uint32_t>(pack.pack);
        bytes_ += pack.bytes - state.bytes;
        state.bytes = pack.bytes;
    }
    void set_active(std::uint32_t pack) noexcept { active_ = std::max(active_, pack); }
    void seal_active() noexcept { active_ = 0; }
    std::uint64_t active_bytes() const { return active_ == 0 ? 0 : bytes_of(active_); }
    std::uint64_t bytes() const noexcept { return bytes_; }  ///< includes packs that are about to be removed
    std::size_t packs() const noexcept { return packs_.size() + marked_.size(); }
    std::uint64_t bytes_of(std::uint32_t pack) const { return packs_.at(pack).bytes; }

    // --- collection ---

    /// Starts a garbage collection: from now on, use() remembers the chunks that it finds. All existing packs except
    /// the one open for appends become candidates for removal. Has no effect if already started.
    void begin_collection() {
        if (collecting_) return;
        collecting_ = true;
        for (auto& [number, pack] : marked_) pack.waits = false;
        for (const auto& [number, pack] : packs_)
            if (number != active_) candidates_.push_back(number);
    }
    void end_collection() {
        collecting_ = false;
        candidates_.clear();
        used_.clear();
    }
    /// The packs that the running collection may remove, in ascending order.
    const std::vector<std::uint32_t>& candidates() const noexcept { return candidates_; }
    bool was_used(const content_hash& hash) const { return used_.contains(hash); }
    bool is_at(const content_hash& hash, std::uint32_t pack, std::uint32_t offset) const noexcept {
        const chunk_place* place = table_.find(hash);
        return place != nullptr && place->pack == pack && place->offset == offset;
    }

    /// Visits all chunks of the store, so it is only for a pack that cannot list its own.
    std::vector<pack_entry> chunks_in(std::uint32_t pack) const {
        std::vector<pack_entry> found;
        table_.for_each([&](const content_hash& hash, const chunk_place& place) {
            if (place.pack == pack) found.push_back({hash, place.offset, place.length});
        });
        return found;
    }

    /// Schedules a pack for removal, and returns its size. removable() returns the pack once no reader needs it.
    /// Precondition: the catalog lists no chunk in this pack.
    std::uint64_t mark_for_removal(std::uint32_t pack) {
        auto node = packs_.extract(pack);
        const std::uint64_t bytes = node.mapped().bytes;
        marked_.insert(std::move(node));
        return bytes;
    }
    /// Returns a pack that is scheduled for removal and has no readers, or 0. Each reader holds a copy of the pack's
    /// `pin`. No new reader can appear, because locate() finds no chunk in such a pack.
    std::uint32_t removable() const noexcept {
        for (const auto& [number, pack] : marked_)
            if (pack.pin.use_count() == 1 && !pack.waits) return number;
        return 0;
    }
    bool has_marked_packs() const noexcept { return !marked_.empty(); }
    /// Call after trying to delete the files of a pack that removable() returned. If the deletion failed (`gone` is
    /// false), the pack stays scheduled for the next collection.
    void removed(std::uint32_t pack, bool gone) {
        const auto at = marked_.find(pack);
        at->second.waits = !gone;
        if (!gone) return;
        bytes_ -= at->second.bytes;
        marked_.erase(at);
    }

    /// Visits all chunks.
    void check_invariants() const {
        std::uint64_t of_chunks = 0, of_packs = 0;
        table_.for_each([&](const content_hash&, const chunk_place& place) { of_chunks += place.length; });
        for (const auto* packs : {&packs_, &marked_})
            for (const auto& [number, pack] : *packs) of_packs += pack.bytes;
        LOCKSTEP_ASSERT(of_chunks == chunk_bytes_ && of_packs == bytes_);
    }

private:
    struct pack_state {
        std::uint64_t bytes = 0;
        located_chunks::pin pin;
        bool waits = false;  ///< its removal has failed
    };

    bool is_candidate(std::uint32_t pack) const noexcept { return std::ranges::binary_search(candidates_, pack); }

    chunk_table table_;
    std::map<std::uint32_t, pack_state> packs_;
    std::map<std::uint32_t, pack_state> marked_;
    std::uint32_t active_ = 0;  ///< the newest pack used for appending; 0 if none
    std::uint64_t bytes_ = 0;
    std::uint64_t chunk_bytes_ = 0;
    bool collecting_ = false;
    std::vector<std::uint32_t> candidates_;
    std::set<content_hash> used_;  ///< chunks in `candidates_` that use() found during this collection
};

}  // namespace lockstep::storage
