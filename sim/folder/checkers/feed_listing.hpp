// Checks the copy of the directory that a client keeps from the feed of changes. After each event it must equal the
// committed tree of that index, and in the end the disk. A content is reported only once the node's disk has it.
// Source: docs/operating/scripts.md.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class feed_listing {
public:
    /// Returns the committed tree of an index that some node has applied, or the newest tree for a later index.
    using find_tree = std::function<const folder::tree&(log_index)>;

    feed_listing(world& w, node_id client, const edit_history& history, find_tree committed)
        : world_(w), client_(client), history_(history), committed_(std::move(committed)) {}

    /// The client has read the whole tree.
    LOCKSTEP_DECL void reset(log_index index, const folder::tree& tree);
    /// The client has got an event that is no gap. `source` is the disk of the node that sent it; or null, if that node
    /// may be wrong about its disk. If that node is a reader, `local` has the edits of its users.
    LOCKSTEP_DECL void apply(const history::record& record, const sim_disk* source,
                             const edit_history* local = nullptr);
    /// A run has not settled until this holds for the disk of the client's machine.
    LOCKSTEP_DECL bool equals(const sim_disk& disk, const std::string& root) const;

private:
    struct item {
        folder::entry_type type{};
        std::uint64_t size = 0;
        content_hash hash{};
        std::uint32_t mode = 0;
        friend bool operator==(const item&, const item&) = default;
    };
    using listing = std::map<std::string, item>;

    LOCKSTEP_DECL static listing listing_of(const folder::tree& tree);
    LOCKSTEP_DECL void move_and_remove(const history::record& record);
    LOCKSTEP_DECL bool has_moved_on(const std::string& path) const;
    LOCKSTEP_DECL bool lacks(const sim_disk& disk, const content_hash& hash) const;
    LOCKSTEP_DECL void compare(const listing& right);
    LOCKSTEP_DECL void wrong(const std::string& what, std::string kind);

    world& world_;
    node_id client_;
    const edit_history& history_;
    find_tree committed_;
    listing items_;
    log_index index_;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/checkers/impl/feed_listing.ipp>
#endif
