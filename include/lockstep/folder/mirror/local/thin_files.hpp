// The mirror's view of files that are stored once, and their names in staging. folder/spares/service.hpp implements it.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/folder/mirror/local/local_record.hpp>
#include <lockstep/folder/mirror/local/root.hpp>

namespace lockstep::sync {

inline constexpr std::string_view part_prefix = "part-";    ///< a draft that still grows
inline constexpr std::string_view draft_prefix = "draft-";  ///< a complete draft; the hash of its manifest follows
inline constexpr std::string_view retired_prefix = "old-";  ///< a retired file; the hash of its content follows

inline std::string retired_name(const content_hash& hash) { return std::string(retired_prefix) + hash.to_string(); }

/// The name of the draft that a batch has renamed to `staged`. Empty if it was no draft.
inline std::string draft_named_in(const std::string& staged) {
    const std::size_t length = draft_prefix.size() + 2 * sizeof(content_hash);
    const std::string end = staged.substr(staged.size() - std::min(staged.size(), length));
    return end.starts_with(draft_prefix) ? end : std::string();
}

/// Deletes an old file. One that has changed names with a draft must not come back as that draft. Blocking.
template <file_system FileSystem>
result<> remove_old(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged) {
    const result<> removed = fs.remove_file(staging, staged);
    const bool is_gone = removed || removed.error() == errc::not_found;  // an earlier call may have failed to sync
    return is_gone && !draft_named_in(staged).empty() ? fs.sync_directory(staging) : removed;
}

/// Takes an unchanged old file out of the mirror's hands. A small one is deleted. A large one may have the only copy of
/// chunks that are still needed, so it gets a name that no start clears away. Blocking.
template <file_system FileSystem>
result<> retire(FileSystem& fs, const root_location& root, typename FileSystem::directory& staging,
                const std::string& staged, const local_record& old) {
    const content_hash& hash = old.hash;
    if (old.size < root.thin_bytes_min) return remove_old(fs, staging, staged);
    const auto status = fs.status_at(staging, staged);
    if (!status) return status.error();
    const auto retired = fs.status_at(staging, retired_name(hash));
    const bool is_second_link = retired && retired->inode == status->inode;  // a rename would leave both names
    if (status->type != file_type::regular || is_second_link) return remove_old(fs, staging, staged);
    LOCKSTEP_TRY(fs.rename(staging, staged, staging, retired_name(hash), rename_mode::replace));
    return fs.sync_directory(staging);
}

/// Deletes a new file that did not reach its path. A draft is part of a majority, and gets its name back. Blocking.
/// Returns whether the call has failed, and is worth another try.
template <file_system FileSystem>
bool discard_built(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged) {
    const std::string draft = draft_named_in(staged);
    if (draft.empty()) return lockstep::detail::is_transient(fs.remove_file(staging, staged).error());
    sometimes(probe::draft_returned);
    if (auto file = fs.open_file(staging, staged, open_mode::read, 0)) (void)fs.set_mode(*file, 0600);
    return lockstep::detail::is_transient(fs.rename(staging, staged, staging, draft, rename_mode::replace).error());
}

/// An old version in staging.
struct retired_file {
    std::string volume;
    std::string name;
    content_hash hash;
    content_hash manifest{};  ///< empty if it is unknown
    std::uint64_t size = 0;
};

struct taken_draft {
    std::string name;                         ///< in staging; empty if the caller must build the file
    std::optional<std::uint64_t> checksum{};  ///< the file's sparse_checksum
    std::string equal_file{};   ///< without a draft: the path of a file with this content on that volume, if any
    bool lacks_chunks = false;  ///< without a draft: chunks must first be fetched into packs
};

/// All functions run on the event loop, and no callback runs inside its call.
class thin_files : public content::plain_files {
public:
    /// Call before a committed file is built. The caller may move the draft into the directory, but never deletes it.
    /// Errors: no_content; those of the disk. Returns a ticket.
    virtual std::uint64_t take_draft(entry_id entry, const content_hash& manifest, std::string volume,
                                     std::vector<content::chunk_ref> chunks,
                                     unique_function<void(result<taken_draft>)> done) = 0;

    /// Whether the content of the tree lacks a spare in the packs. Its file must then stay readable.
    virtual bool lacks_packed_spare(const content_hash& manifest) = 0;
    /// Whether the node need not store a chunk of a user's file. Either all voters have got it with a file that is thin
    /// here, or the committed content `brought` has it: somebody has brought that file here by other means.
    virtual bool is_spread(const content_hash& chunk, const content_hash& brought) = 0;
    /// Makes a user's file durable, and counts it as this node's copy of a new content. `done` gets false if the file
    /// has left its path. Call end_lending() once the local tree has the content, or will not get it.
    virtual void lend(const std::string& path, const file_status& disk, const content_hash& hash,
                      const content_hash& manifest, std::span<const content::chunk_ref> chunks,
                      unique_function<void(bool)> done) = 0;
    virtual void end_lending(const std::string& path) = 0;
    /// Call after disk work that may have retired a large file, or moved a draft.
    virtual void staging_changed() = 0;
    /// Call when a file of any size differs from `good`, although nobody has written to it.
    virtual void found_damage(const local_record& good) = 0;
    /// Call when further files have become local_record::unverified.
    virtual void check_unverified() = 0;
    /// A learner that is being removed does not count. It may be lost, and its removal waits for every content.
    virtual bool reaches_all_members() const = 0;

protected:
    ~thin_files() = default;
};

}  // namespace lockstep::sync
