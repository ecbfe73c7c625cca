// The roots of a garbage collection: it keeps these chunks, these manifests, and every chunk that the manifests list.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep {

struct content_roots {
    std::vector<content_hash> manifests;
    std::vector<content_hash> chunks;
    std::vector<content::chunk_ref> stored;  ///< small contents that the log may no longer have; fetched if missing

    /// The roots of the past are those of the snapshot and of applied log entries. They are kept like the others, but a
    /// compaction of the log would release them.
    std::vector<content_hash> past_manifests{};
    std::vector<content_hash> past_chunks{};
    log_index applied{};  ///< the last applied log entry

    /// Adds the encoded state of a snapshot, unless `manifest` is empty. It does not count as past, since a compaction
    /// would only replace it.
    void add_manifest(const shared_bytes& manifest) {
        if (!manifest.empty()) manifests.push_back(sha256(manifest.view()));
    }

    /// Sorts the hashes and removes duplicates.
    static void tidy(std::vector<content_hash>& names) {
        std::sort(names.begin(), names.end());
        names.erase(std::unique(names.begin(), names.end()), names.end());
    }
    /// Leaves in `past` only the hashes that `all` lacks, and adds them to `all`. Tidies both.
    static void merge(std::vector<content_hash>& past, std::vector<content_hash>& all) {
        tidy(all);
        std::erase_if(past, [&all](const content_hash& name) { return std::ranges::binary_search(all, name); });
        tidy(past);
        std::vector<content_hash> both(all.size() + past.size());
        std::ranges::merge(all, past, both.begin());
        all = std::move(both);
    }
};

}  // namespace lockstep
