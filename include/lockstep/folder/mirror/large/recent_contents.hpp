// What a node remembers of the large files that it has lately read or built, so that it need not hash them again. The
// keys are the hashes of whole contents. The oldest items are forgotten first.
#pragma once

#include <lockstep/folder/mirror/large/large_file.hpp>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace lockstep::sync {

class recent_contents {
public:
    /// For each class of sizes, so that many short files do not displace the long ones. Each takes about 110 bytes.
    static constexpr std::size_t checksums_max = 16384;
    /// Each holds up to one chunk, and 36 bytes for each chunk of its file.
    static constexpr std::size_t cuts_max = 16;

    struct earlier_cut {
        content_hash hash;
        std::shared_ptr<const cut_ending> ending;
        std::vector<content::chunk_ref> chunks;  ///< those before the ending
    };

    void add_checksum(const content_hash& hash, std::uint64_t size, std::uint64_t checksum) {
        if (!checksums_.emplace(hash, checksum).second) return;
        auto& order = orders_[size_class(size)];
        order.push_back(hash);
        if (order.size() <= checksums_max) return;
        checksums_.erase(order.front());
        order.pop_front();
    }
    /// The sparse_checksum of a content.
    std::optional<std::uint64_t> checksum_of(const content_hash& hash) const {
        const auto at = checksums_.find(hash);
        return at == checksums_.end() ? std::nullopt : std::optional(at->second);
    }

    /// `chunks` are all chunks of the content. Does nothing if `ending` is null.
    void add_cut(const content_hash& hash, std::shared_ptr<const cut_ending> ending,
                 std::span<const content::chunk_ref> chunks) {
        if (!ending) return;
        (void)take_cut(hash);
        if (cuts_.size() == cuts_max) cuts_.pop_front();
        const auto before = chunks.first(ending->chunks);
        cuts_.push_back({hash, std::move(ending), {before.begin(), before.end()}});
    }
    /// Each cut is used once. So a read that fails because the earlier chunks are lost does not fail again.
    std::optional<earlier_cut> take_cut(const content_hash& hash) {
        const auto at = std::ranges::find(cuts_, hash, &earlier_cut::hash);
        if (at == cuts_.end()) return std::nullopt;
        earlier_cut taken = std::move(*at);
        cuts_.erase(at);
        return taken;
    }

private:
    /// A class spans a factor of 16.
    static int size_class(std::uint64_t size) noexcept { return std::countl_zero(size) / 4; }

    std::map<content_hash, std::uint64_t> checksums_;
    std::map<int, std::deque<content_hash>> orders_;  ///< the keys of checksums_ by size_class(), oldest first
    std::deque<earlier_cut> cuts_;
};

}  // namespace lockstep::sync
