// Names the chunks that a node needs for a chunked content. If the list of chunks is in pieces, the manifest names only
// the pieces. The chunks are then found by cutting the bytes that the user wrote, so no node's store is trusted.
#pragma once

#include <sim/workload/edit_history.hpp>

#include <lockstep/content/chunker.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/command.hpp>

#include <vector>

namespace lockstep::sim {

class needed_chunks {
public:
    /// Knows no contents, and so names no chunks behind the pieces of a list.
    needed_chunks() = default;
    /// `history` must outlive this object. `cuts` are the sizes that all nodes use.
    needed_chunks(const edit_history& history, content::chunking cuts) : history_(&history), cuts_(cuts) {}

    /// The manifest, the pieces of its list if it has any, and the content's chunks. Empty if there is no manifest.
    std::vector<content_hash> of(const folder::command& command) const {
        if (!command.chunked) return {};
        const auto manifest = content::decode_manifest(command.content.view());
        if (!manifest) return {};
        std::vector<content_hash> names{sha256(command.content.view())};
        for (const content::chunk_ref& ref : manifest->refs) names.push_back(ref.hash);
        if (manifest->level == 1 || !history_) return names;
        // stood_somewhere reports a content that the history lacks.
        for (byte_view rest = history_->bytes_of(command.hash); !rest.empty();) {
            const std::size_t size = content::next_cut(rest, cuts_);
            names.push_back(sha256(rest.first(size)));
            rest = rest.subspan(size);
        }
        return names;
    }

private:
    const edit_history* history_ = nullptr;
    content::chunking cuts_;
};

}  // namespace lockstep::sim
