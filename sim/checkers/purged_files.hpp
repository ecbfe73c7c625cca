// Checks that a finished purge leaves no content file with a purged version.
// Source: docs/operating/history.md, "Purge a secret".
#pragma once

#include <sim/checkers/disk_chunks.hpp>
#include <sim/world.hpp>

#include <string>

namespace lockstep::sim {

/// `hash` is of a version that had left the tree before the purge. It is exempt if it was committed twice, or if other
/// contents have all its chunks. If the purge has `warned` of this node, volumes out of its reach are exempt too.
inline void check_purged(world& w, node_id node, disk_chunks& disk, const chunked_contents& contents,
                         const content_hash& hash, bool warned = false) {
    const chunked_content* const c = contents.find(hash);
    const auto is_shared = [&](const content_hash& chunk) { return contents.with(chunk).size() > 1; };
    if (!c || c->first != c->last || std::ranges::all_of(c->data, is_shared)) return;
    w.judged(checker_id::purged_files);
    for (const auto& [serial, file] : disk.files())
        if (file.in == disk_chunks::reach::content_files && file.hash == hash && !(warned && file.is_hidden))
            w.fail(exit_class::correctness, "a purge leaves " + c->path + " of index " +
                                                std::to_string(c->first.value) + " as a content file on node " +
                                                std::to_string(node.value));
}

}  // namespace lockstep::sim
