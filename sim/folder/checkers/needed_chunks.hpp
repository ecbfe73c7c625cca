// Names the chunks that a node needs for a chunked content. If the list of chunks is in pieces, the manifest names only
// the pieces. The chunks are then found by cutting the bytes that the user wrote, so no node's store is trusted.
#pragma once

#include <sim/folder/users/edit_history.hpp>

#include <lockstep/content/chunker.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <map>
#include <vector>

namespace lockstep::sim {

/// The first words nearly always decide, and then no memcmp() is called.
struct by_first_word {
    bool operator()(const content_hash& a, const content_hash& b) const noexcept {
        using words = std::array<std::uint64_t, 4>;
        const std::uint64_t of_a = std::bit_cast<words>(a)[0], of_b = std::bit_cast<words>(b)[0];
        return of_a != of_b ? of_a < of_b : a < b;
    }
};
template <class T>
using map_by_hash = std::map<content_hash, T, by_first_word>;

inline std::vector<content_hash> chunks_of(byte_view rest, const content::chunking& cuts) {
    std::vector<content_hash> names;
    while (!rest.empty()) {
        const std::size_t size = content::next_cut(rest, cuts);
        names.push_back(sha256(rest.first(size)));
        rest = rest.subspan(size);
    }
    return names;
}

struct content_chunks {
    std::vector<content_hash> list;  ///< the manifest, and the pieces of the list if that is too long for the manifest
    std::vector<content_hash> data;

    bool all(const auto& is) const { return std::ranges::all_of(list, is) && std::ranges::all_of(data, is); }
    bool any(const auto& is) const { return std::ranges::any_of(list, is) || std::ranges::any_of(data, is); }
};

class needed_chunks {
public:
    /// Knows no contents, and so names no chunks behind the pieces of a list.
    needed_chunks() = default;
    /// `history` must outlive this object. `cuts` are the sizes that all nodes use.
    needed_chunks(const edit_history& history, content::chunking cuts) : history_(&history), cuts_(cuts) {}

    /// Empty if there is no manifest. Pieces lead to no data if no user wrote the content, which provenance reports.
    content_chunks of(const folder::command& command) const {
        if (!command.chunked) return {};
        const auto manifest = content::decode_manifest(command.content.view());
        if (!manifest) return {};
        content_chunks chunks{{sha256(command.content.view())}, {}};
        for (const content::chunk_ref& ref : manifest->refs)
            (manifest->level == 1 ? chunks.data : chunks.list).push_back(ref.hash);
        if (manifest->level != 1) chunks.data = data_of(command);
        return chunks;
    }
    /// Needs no manifest, but finds only a content that a user wrote.
    std::vector<content_hash> data_of(const folder::command& command) const {
        if (!command.chunked || !history_) return {};
        return chunks_of(history_->bytes_of(command.hash), cuts_);
    }
    const content::chunking& cuts() const noexcept { return cuts_; }

private:
    const edit_history* history_ = nullptr;
    content::chunking cuts_;
};

}  // namespace lockstep::sim
