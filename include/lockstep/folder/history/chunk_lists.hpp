// Finds the chunks of a large content without fetching or protecting any.
#pragma once

#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/history/host.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep::history {

struct chunk_list {
    std::vector<content_hash> lists;         ///< the manifest, and the chunks that hold its list
    std::vector<content::chunk_ref> data{};  ///< in the order of the file
    bool may_be_thin = false;
};

/// `done` gets an error unless the store has the whole content. If that may be thin, its lists are enough.
/// After would_block, the store may have the content, but cannot be read now.
inline void list_chunks(host& node, const content_hash& manifest, unique_function<void(result<chunk_list>)> done) {
    auto finish = [&node, then = std::move(done)](result<chunk_list> list) {
        const auto is_missing = [&node](const content::chunk_ref& c) { return node.bytes_of(c.hash) == 0; };
        if (list && !list->may_be_thin && std::ranges::any_of(list->data, is_missing))
            return then(make_error_code(errc::not_found));
        then(std::move(list));
    };
    node.peek({manifest}, [&node, manifest, end = std::move(finish)](const auto& read) mutable {
        if (!read.front()) return end(read.front().error());
        const auto top = content::decode_manifest(read.front()->view());
        if (!top) return end(top.error());
        const bool may_be_thin = node.may_be_thin(top->bytes);
        if (top->level == 1) return end(chunk_list{{manifest}, top->refs, may_be_thin});
        std::vector<content_hash> pieces;
        for (const content::chunk_ref& piece : top->refs) pieces.push_back(piece.hash);
        node.peek(pieces, [list = chunk_list{pieces, {}, may_be_thin}, manifest,
                           last = std::move(end)](const auto& parts) mutable {
            list.lists.push_back(manifest);
            for (const auto& part : parts) {
                if (!part) return last(part.error());
                const auto refs = content::decode_piece(part->view());
                if (!refs) return last(refs.error());
                list.data.append_range(*refs);
            }
            last(std::move(list));
        });
    });
}

}  // namespace lockstep::history
