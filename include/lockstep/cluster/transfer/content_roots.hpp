// The roots of a garbage collection: it keeps these chunks, these manifests, and every chunk that the manifests list.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <functional>
#include <iterator>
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
    /// False on a node from which no other fetches. What it lacks of the past is not missed: a reader with a part may
    /// never have had it, and the others may have removed it.
    bool serves_past = true;

    /// Functions that add many roots, such as those of a tree. They run outside the event loop.
    std::vector<std::function<void(content_roots&)>> later{};

    /// Calls the functions in `later`. Trees share most contents, so duplicates are removed after each call.
    void complete() {
        for (const auto& add : std::exchange(later, {})) {
            add(*this);
            subtract(past_chunks, chunks);
        }
    }

    /// Adds the encoded state of a snapshot, unless `manifest` is empty. It does not count as past, since a compaction
    /// would only replace it.
    void add_manifest(const shared_bytes& manifest) {
        if (!manifest.empty()) manifests.push_back(sha256(manifest.view()));
    }

    /// Sorts the hashes and removes duplicates. Takes linear time if only a few at the end are out of order.
    static void tidy(std::vector<content_hash>& names) {
        const auto sorted_end = std::is_sorted_until(names.begin(), names.end());
        std::sort(sorted_end, names.end());
        if (sorted_end != names.end()) {
            std::vector<content_hash> both;
            both.reserve(names.size());
            std::set_union(names.begin(), sorted_end, sorted_end, names.end(), std::back_inserter(both));
            names = std::move(both);
        }
        names.erase(std::unique(names.begin(), names.end()), names.end());
    }
    /// Leaves in `past` only the hashes that `all` lacks. Tidies both.
    static void subtract(std::vector<content_hash>& past, std::vector<content_hash>& all) {
        tidy(all);
        tidy(past);
        std::vector<content_hash> rest;
        std::ranges::set_difference(past, all, std::back_inserter(rest));
        past = std::move(rest);
    }
    /// Like subtract(), and then adds the rest of `past` to `all`.
    static void merge(std::vector<content_hash>& past, std::vector<content_hash>& all) {
        subtract(past, all);
        all.append_range(past);
        tidy(all);
    }
};

}  // namespace lockstep
