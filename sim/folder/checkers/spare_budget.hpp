// At rest, a node's spares are those of the newest contents that fit its budget. With reflinks, each content has one.
// A run does not settle before that holds. Packs may keep garbage, so the upper limit is checked in the node's status.
// Source: docs/internals/decisions/0035-stored-once.md.
#pragma once

#include <sim/folder/checkers/disk_chunks.hpp>

#include <lockstep/folder/spares/options.hpp>

#include <map>
#include <string>

namespace lockstep::sim {

struct spare_budget {
    std::uint64_t bytes = all_spares;
    std::uint64_t thin_bytes_min = 0;
    bool clones = false;

    /// Empty if the disk has the right spares. `spare_bytes` is what the node reports.
    std::string difference(const chunked_contents& contents, disk_chunks& disk, std::uint64_t spare_bytes) const {
        struct use {
            const chunked_content* content = nullptr;
            log_index version;
            bool is_unreadable = false;
        };
        std::map<log_index, use, std::greater<>> newest_first;
        bool is_any_hit = false;
        contents.for_each_current([&](const folder::entry& e, const chunked_content& c) {
            // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
            const bool is_hit = c.any(disk.was_hit);
            is_any_hit = is_any_hit || is_hit;
            if (is_hit || c.size < thin_bytes_min) return;
            use& u = newest_first[c.versions.back()];
            u = {&c, std::max(u.version, e.content_version), u.is_unreadable || (e.mode & may_read) == 0};
        });
        // After its newest file has gone, the age of a content depends on whether the node has seen that file.
        const bool is_ordered =
            !is_any_hit && std::ranges::all_of(newest_first, [](auto& u) { return u.first == u.second.version; });
        const bool is_in_clones = clones && bytes != all_spares;
        const auto within = is_in_clones ? disk_chunks::reach::content_files : disk_chunks::reach::packs;
        std::uint64_t offered = 0, chosen = 0;
        for (const auto& [version, u] : newest_first) {
            const chunked_content& c = *u.content;
            if (!u.is_unreadable && !is_in_clones) {
                if (c.size > bytes) continue;
                offered += c.size;
                if (offered > bytes || !is_ordered) continue;
                chosen += c.size;
            }
            if (!std::ranges::all_of(c.data, [&](const content_hash& chunk) { return disk.has(chunk, within); }))
                return "no spare for " + c.path + " of index " + std::to_string(version.value);
        }
        if (is_ordered ? spare_bytes == chosen : spare_bytes <= bytes) return {};
        return std::to_string(spare_bytes) + " bytes of spares instead of " + std::to_string(chosen);
    }
};

}  // namespace lockstep::sim
