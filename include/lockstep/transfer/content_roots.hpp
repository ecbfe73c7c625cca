// The roots of a garbage collection: it keeps these chunks, these manifests, and every chunk that the manifests list.
#pragma once

#include <lockstep/content/chunk.hpp>
#include <lockstep/transfer/log_contents.hpp>
#include <lockstep/transfer/tree_store.hpp>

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

    /// Adds the snapshot that the next start loads. The log entries that carried its small files may be compacted away,
    /// so those contents must be in the chunk store.
    void add_saved(const tree_snapshot& snapshot) {
        add_past(snapshot);
        snapshot.tree.for_each([this](const folder::entry& e) {
            for_each_inline_content(e, [this](const content::chunk_ref& ref) { stored.push_back(ref); });
        });
    }
    /// The encoded tree does not count as past, since a compaction would only replace it.
    void add_past(const tree_snapshot& snapshot) {
        add_encoded(snapshot);
        add_contents(snapshot.tree, past_manifests, past_chunks);
    }
    void add(const folder::tree& tree) { add_contents(tree, manifests, chunks); }
    void add(const tree_snapshot& snapshot) {
        add_encoded(snapshot);
        add(snapshot.tree);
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

private:
    void add_encoded(const tree_snapshot& snapshot) {
        if (!snapshot.manifest.empty()) manifests.push_back(sha256(snapshot.manifest.view()));
    }
    static void add_contents(const folder::tree& tree, std::vector<content_hash>& large,
                             std::vector<content_hash>& small) {
        tree.for_each([&](const folder::entry& e) {
            if (e.manifest != content_hash{}) large.push_back(e.manifest);
            for_each_inline_content(e, [&](const content::chunk_ref& ref) { small.push_back(ref.hash); });
        });
    }
};

}  // namespace lockstep
