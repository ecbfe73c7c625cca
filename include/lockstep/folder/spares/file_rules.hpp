// Decides whether a private file may go: a replaced file, a clone or a draft. Pure: content_files and drafts collect
// the facts, and act on the answer.
//
// Invariants, once the cluster allows thin files:
// 1. A complete file is deleted only if each of its needed chunks is in the packs, or in another file that was confirmed.
// 2. Only a collection takes a chunk for garbage, and never one of a content that is in the tree or in use.
// 3. One judgement packs chunks at most once, so it ends on a full disk too.
// 4. If a scrub keeps a file with garbage, the verdict says so. A purge then tries again.
// 5. The garbage of a file that a purge has missed never enters the packs, and any collection erases it.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/spares/role.hpp>

#include <cstdint>
#include <span>
#include <vector>

namespace lockstep::spares::detail {

/// Why a file is judged. A scrub is the collection of a purge or a trim.
enum class occasion : std::uint8_t { retirement, collection, scrub };

/// What a node knows about a complete private file and its content.
struct file_facts {
    occasion judged_at = occasion::retirement;
    bool allows_thin_files = true;  ///< otherwise the packs have all needed chunks
    bool is_listed = false;         ///< the chunks of the content are known
    bool is_in_tree = false;
    bool is_in_use = false;             ///< somebody has relied on the content since the collection began
    bool is_live = false;               ///< the collection keeps the manifest
    bool is_shared = false;             ///< a user can write to the file through another hard link
    bool has_missed_purge = false;      ///< it may have, on an absent disk or in the directory
    bool has_packed = false;            ///< this judgement has tried to pack chunks
    bool are_others_confirmed = false;  ///< the files that stand in for this one were found unchanged, and are durable
};

struct chunk_facts {
    content::chunk_ref chunk;
    bool is_live = false;       ///< the collection keeps the chunk
    bool is_elsewhere = false;  ///< in the packs or in another file; matters only if is_needed()
};

enum class file_step : std::uint8_t {
    keep,
    pack,     ///< copy the sole chunks into the packs, and judge again
    confirm,  ///< check and sync the files that stand in, and judge again
    remove,
};

struct file_verdict {
    file_step next = file_step::keep;
    bool has_garbage = false;                ///< the file may have bytes that the collection should erase
    std::vector<content::chunk_ref> sole{};  ///< the needed chunks that have no other place
};

/// If not, verdict_on() ignores the chunks.
constexpr bool depends_on_chunks(const file_facts& file) noexcept {
    return file.allows_thin_files && file.is_listed && (file.judged_at == occasion::retirement || !file.is_in_use);
}

constexpr bool is_needed(const file_facts& file, const chunk_facts& chunk) noexcept {
    return file.judged_at == occasion::retirement || file.is_in_tree || chunk.is_live;
}

/// A file stays whole if more than half of it has no other place, unless a user can change it or it must be erased.
inline file_verdict verdict_on(const file_facts& file, std::span<const chunk_facts> chunks) {
    if (!file.allows_thin_files) return {file_step::remove};
    if (!depends_on_chunks(file)) return {file_step::keep, !file.is_in_tree};
    file_verdict verdict;
    std::uint64_t bytes = 0, sole_bytes = 0;
    for (const chunk_facts& each : chunks) {
        bytes += each.chunk.bytes;
        if (!is_needed(file, each)) {
            verdict.has_garbage = !file.is_live;
        } else if (!each.is_elsewhere) {
            verdict.sole.push_back(each.chunk);
            sole_bytes += each.chunk.bytes;
        }
    }
    const bool collects = file.judged_at != occasion::retirement;
    LOCKSTEP_ASSERT(!verdict.has_garbage || (collects && !file.is_in_tree && !file.is_in_use));
    const bool erases = file.judged_at == occasion::scrub || file.has_missed_purge;
    const bool must_go = (collects && file.is_shared) || (erases && verdict.has_garbage);
    const bool may_pack = !file.has_packed && (collects || !file.has_missed_purge);
    if (verdict.sole.empty()) verdict.next = file.are_others_confirmed ? file_step::remove : file_step::confirm;
    else if (may_pack && (must_go || sole_bytes <= bytes / 2)) verdict.next = file_step::pack;
    return verdict;
}

/// What a node knows about a private file whose content is in the tree.
struct current_copy {
    role what = role::draft;
    bool is_damaged = false;
    bool is_written = false;    ///< the directory has a file with the content
    bool stays_packed = false;  ///< the packs have the content, and no budget will drop it
};

/// Whether a collection keeps the file without a judgement. A clone is a spare, and a draft waits for the writer.
constexpr bool serves_the_tree(const current_copy& copy) noexcept {
    if (copy.is_damaged) return false;
    if (copy.what == role::clone) return !copy.stays_packed;
    return copy.what == role::draft && !copy.is_written;
}

/// An incomplete draft counts for no majority, so its removal costs only a transfer.
struct incomplete_draft {
    bool is_wanted = false;
    bool is_writing = false;
    duration idle_for{};
};

constexpr bool may_go(const incomplete_draft& draft, duration kept_for) noexcept {
    return !draft.is_wanted && !draft.is_writing && draft.idle_for >= kept_for;
}

}  // namespace lockstep::spares::detail
