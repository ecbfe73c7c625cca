// Maps a chunk to all listed contents that have it, with its offset in each. Takes about 56 bytes a chunk. Pure.
#pragma once

#include <lockstep/content/chunk.hpp>

#include <span>
#include <vector>

namespace lockstep::spares {

/// `Owner` identifies a content for the caller.
template <class Owner>
class thin_index {
public:
    using list_id = std::uint32_t;  ///< never 0

    /// With an unknown `salt`, no user can make files whose chunks all share one chain. Call before add().
    void set_salt(std::uint64_t salt) noexcept { multiplier_ *= salt | 1; }

    list_id add(Owner owner, std::span<const content::chunk_ref> chunks) {
        if (free_.empty()) {
            free_.push_back(static_cast<list_id>(lists_.size()));
            lists_.emplace_back();
        }
        const list_id id = free_.back();
        free_.pop_back();
        lists_[id].owner = owner;
        lists_[id].items.reserve(chunks.size());
        std::uint64_t end = 0;
        for (const content::chunk_ref& chunk : chunks) {
            end += chunk.bytes;
            lists_[id].items.push_back({chunk.hash, end, {}});
        }
        for (std::uint32_t number = 0; number < chunks.size(); ++number) chain({id, number});
        return id;
    }

    void remove(list_id id) {
        for (const item& chunk : lists_[id].items) {
            link* to = &head_of(chunk.hash);
            while (to->list != 0 && to->list != id) to = &at(*to).next;
            if (to->list == 0) continue;  // a repeated chunk is chained once
            *to = at(*to).next;
            --shard_of(chunk.hash).size;
        }
        lists_[id] = {};
        free_.push_back(id);
    }

    std::vector<content::chunk_ref> chunks(list_id id) const {
        std::vector<content::chunk_ref> all;
        std::uint64_t begin = 0;
        for (const item& chunk : lists_[id].items) {
            all.push_back({chunk.hash, static_cast<std::uint32_t>(chunk.end - begin)});
            begin = chunk.end;
        }
        return all;
    }

    /// Calls f(owner, offset, bytes) for each content that has the chunk, until it returns true.
    template <class F>
    bool any_of(const content_hash& chunk, F f) {
        for (link l = head_of(chunk); l.list != 0; l = at(l).next) {
            if (at(l).hash != chunk) continue;
            const std::uint64_t begin = l.number == 0 ? 0 : at({l.list, l.number - 1}).end;
            if (f(lists_[l.list].owner, begin, static_cast<std::uint32_t>(at(l).end - begin))) return true;
        }
        return false;
    }

private:
    struct link {
        list_id list = 0;
        std::uint32_t number = 0;
    };
    struct item {
        content_hash hash;
        std::uint64_t end = 0;  ///< the offset of the next chunk
        link next;
    };
    struct list {
        Owner owner{};
        std::vector<item> items;
    };
    /// A hash table with chains. Each shard grows alone, so that growing never holds up the event loop.
    struct shard {
        std::vector<link> heads;
        std::size_t size = 0;
    };

    item& at(link l) { return lists_[l.list].items[l.number]; }
    shard& shard_of(const content_hash& hash) { return shards_[hash.bytes.back()]; }

    link& head_of(const content_hash& hash) {
        std::uint64_t bits = 0;
        for (std::size_t i = 0; i < sizeof bits; ++i) bits = bits << 8 | hash.bytes[i];
        auto& heads = shard_of(hash).heads;
        if (heads.empty()) heads.resize(1);
        return heads[((bits * multiplier_) >> 32) % heads.size()];
    }

    void chain(link added) {
        const content_hash& hash = at(added).hash;
        for (link l = head_of(hash); l.list != 0; l = at(l).next)
            if (l.list == added.list && at(l).hash == hash) return;
        at(added).next = std::exchange(head_of(hash), added);
        shard& table = shard_of(hash);
        if (++table.size <= 2 * table.heads.size()) return;
        for (link l : std::exchange(table.heads, std::vector<link>(2 * table.heads.size())))
            while (l.list != 0) {
                const link next = at(l).next;
                at(l).next = std::exchange(head_of(at(l).hash), l);
                l = next;
            }
    }

    std::uint64_t multiplier_ = 0x9e37'79b9'7f4a'7c15;
    std::array<shard, 256> shards_;
    std::vector<list> lists_{1};
    std::vector<list_id> free_;
};

}  // namespace lockstep::spares
