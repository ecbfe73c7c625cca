// Stores large files once, beyond a budget for spares. Reasons: docs/internals/decisions/0035-stored-once.md.
//
// Every chunk of the committed tree is durable on a majority of the voters, in a private copy or in a thin file. Its
// author keeps a private copy until every voter has it. A node never destroys bytes that the tree or its history needs.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/spares/held_versions.hpp>
#include <lockstep/folder/spares/host.hpp>
#include <lockstep/folder/spares/options.hpp>
#include <lockstep/folder/spares/verification.hpp>

#include <set>
#include <string>

namespace lockstep::spares {

/// Runs on the event loop.
class service : public sync::thin_files {
public:
    virtual ~service() = default;

    /// Call once, when the committed tree is that of the snapshot.
    virtual void open(std::shared_ptr<files> disk) = 0;
    /// Call before the consensus core starts. `done` gets the positions that earlier runs knew as committed.
    /// It gets an error only for a lack of descriptors or memory.
    virtual void recall(cluster_id cluster, unique_function<void(result<std::vector<log_position>>)> done) = 0;
    virtual void close() = 0;
    /// Call once, before the first turn in which the host allows thin files. `salt` is a random number.
    virtual void activate(std::uint64_t salt) = 0;
    [[nodiscard]] virtual detail::output turn(const cluster_id& cluster) = 0;
    /// Call when another program may have removed files of the node.
    virtual void doubt_files() = 0;
    /// The volumes whose `.lockstep` was out of reach at the last look. A collection has not covered them.
    virtual std::set<std::string> unread_volumes() const = 0;
    /// Call when the packs have lost damaged chunks. The files of the affected spares then become sources.
    virtual void doubt_packs() = 0;

    /// Call with the new states of all entries that have changed, and then with their old ones. `e` may be null.
    virtual void added(const folder::entry* e) = 0;
    virtual void removed(const folder::entry* e) = 0;

    virtual held_versions held() = 0;
    virtual void peer_synced(node_id peer, const held_versions& versions) = 0;

    virtual void set_budget(std::optional<std::uint64_t> bytes) = 0;
    /// Drops and makes spares without the usual pauses, and removes twins. `done` may run inside the call.
    virtual void apply_budget(unique_function<void()> done) = 0;
    /// Call repeatedly while a member is to be dropped. False until the last data member has all spares, and
    /// while a damaged file has none.
    virtual bool may_lose_member() = 0;
    /// Rises when a file does not give its content of the tree.
    virtual std::uint64_t failed_reads() const = 0;

    /// Checks the files at or below `path`. Errors: not_found; would_block until the mirror works.
    virtual result<std::shared_ptr<verification>> verify(const std::string& path) = 0;
    /// The damaged files that are not repaired yet.
    virtual named_paths damaged() const = 0;
    /// The number of damaged files that were found since the start.
    virtual std::uint64_t damage_found() const = 0;

    virtual spares::status status() const = 0;
    virtual void check_invariants() const = 0;
    /// How much the check after a boot has still to read.
    virtual std::uint64_t unverified_bytes() const = 0;
    /// Whether this content of the tree is in the directory, and has no spare.
    virtual bool is_thin(const content_hash& manifest) const = 0;
    /// How much of old_bytes() the disks can spare.
    virtual std::uint64_t old_bytes_max() const = 0;
    /// The size of the files of the tree whose contents the packs need not keep.
    virtual std::uint64_t unpacked_bytes() const = 0;
};

/// Calls neither `node` nor `mirror` before open(). Both must outlive the service.
LOCKSTEP_DECL std::unique_ptr<service> make_service(host& node, directory& mirror, const settings& limits);

}  // namespace lockstep::spares

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/spares/impl/service.ipp>
#endif
