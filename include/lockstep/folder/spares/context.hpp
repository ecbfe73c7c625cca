// What the parts of spares::service share. Use it only on the event loop: a job may outlive it.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/catalog.hpp>

namespace lockstep::spares {

struct context {
    host& node;
    directory& mirror;
    settings limits;
    std::shared_ptr<files> disk{};
    catalog known{limits.thin_bytes_min};
    std::map<std::string, bool> clones{};               ///< for each volume that was tried, whether it can clone files
    time_point try_clones_at = never;                   ///< on the volumes that could not
    std::map<std::string, std::uint64_t> free_bytes{};  ///< of each volume, at the last sweep
    /// The manifests of contents with a failed place. Each has the ids of its failed user files, which may move.
    std::map<content_hash, std::set<entry_id>> suspects{};
    std::uint64_t failed_reads = 0;  ///< of contents of the tree
    std::set<place> vanishing{};     ///< files that are being deleted; a sweep may still find them
    bool is_active = false;          ///< the cluster allows thin files
    bool follows_mirror = false;
    detail::output out{};  ///< since the last turn
    lifetime alive{};

    time_point now() const { return node.now(); }
    /// Such a file arrives as a draft even within the budget, and gets its spare just after. It appears a third sooner.
    bool is_very_large(std::uint64_t size) const { return size / limits.piece_bytes >= 32; }
    /// Whether all these chunks are on their way into the packs. Gathering them too would send them twice.
    bool are_arriving(const chunk_list& chunks) const {
        const auto is_awaited = [this](const content::chunk_ref& chunk) { return node.is_awaited(chunk.hash); };
        return !chunks.empty() && !node.is_full() && std::ranges::all_of(chunks, is_awaited);
    }
    bool can_clone(const std::string& volume) const { return clones.contains(volume) && clones.at(volume); }

    /// After any error, the volume's spares go into packs. A full or absent disk is tried again.
    void tried_clone(const std::string& volume, error_code why) {
        clones[volume] = !why;
        known.fresh.has_changed = true;
        const bool may_pass = why == errc::no_space || why == errc::not_found || why == errc::io_error ||
                              lockstep::detail::is_shortage(why) || why == errc::permission_denied;
        if (may_pass) try_clones_at = std::min(try_clones_at, now() + std::chrono::seconds(30));
    }

    /// Brings the catalog up to date with the local tree.
    void follow() {
        if (!is_active || (known.empty() && !mirror.works())) return;
        known.follow(mirror.local(), follows_mirror ? std::optional(now()) : std::nullopt);
        follows_mirror = mirror.works();
    }

    /// Wraps a callback. It sees the present local tree, and a turn follows it.
    template <class F>
    auto later(F f) {
        return alive.guard([this, then = std::move(f)](auto value) mutable {
            follow();
            node.turn_soon();
            then(std::move(value));
        });
    }

    /// Runs `job(files&)`, which returns a `result`, and passes that to `done`. A failed sync stops the node instead.
    template <class Job, class Done>
    void run(lane on, Job job, Done done) {
        offload(
            node, on, [on_disk = disk, work = std::move(job)]() mutable { return work(*on_disk); },
            later([this, then = std::move(done)](auto outcome) mutable {
                if (outcome.error() == failed_sync)
                    return node.fail("syncing a large file or its record failed, this node stops (" +
                                     make_error_code(errc::io_error).message() + ")");
                if (outcome.error() != errc::halted) then(std::move(outcome));
            }));
    }

    /// Call when a place of the content did not give the right bytes.
    void failed(const content_hash& manifest, const place& at) {
        known_content* const c = known.find(manifest);
        if (!c || catalog::has_failed(*c, at) || !std::ranges::contains(known.places_of(*c), at)) return;
        sometimes(probe::source_file_failed);
        c->failed.push_back(at);
        if (!c->entries.empty()) ++failed_reads;
        std::set<entry_id>& ids = suspects[manifest];
        for (const catalog::user_file& file : known.user_files(c->hash))
            if (file.at == at) ids.insert(file.record.id);
        known.fresh.has_lost_place = known.fresh.has_changed = true;
        node.turn_soon();
    }
};

inline std::uint64_t size_of(std::span<const content::chunk_ref> chunks) {
    std::uint64_t bytes = 0;
    for (const content::chunk_ref& chunk : chunks) bytes += chunk.bytes;
    return bytes;
}

/// The first chunks, up to about `bytes`.
inline chunk_list first_piece(std::span<const content::chunk_ref> chunks, std::size_t bytes) {
    chunk_list piece;
    for (std::size_t sum = 0; piece.size() < chunks.size() && sum <= bytes; sum += piece.back().bytes)
        piece.push_back(chunks[piece.size()]);
    return piece;
}

/// Leaves out each chunk that equals the one before, as those of a hole do.
inline chunk_list without_runs(chunk_list chunks) {
    chunks.erase(std::unique(chunks.begin(), chunks.end()), chunks.end());
    return chunks;
}

}  // namespace lockstep::spares
