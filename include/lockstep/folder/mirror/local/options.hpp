// The subset of the node's options that folder_mirror uses. See folder/node/options.hpp for their meanings and defaults.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

namespace lockstep {

/// What a node replicates beyond contents, permissions and times.
struct replicated_rights {
    folder::metadata_scope metadata{};
    bool is_undecided = false;  ///< disk work waits for the top's mode
    bool has_old_peer = false;  ///< a member would take the sender of a bare number for a name
};

struct mirror_options {
    // scans
    duration settle{};
    duration racy{};
    duration unreadable{};
    duration rescan_interval{};
    bool barriers_search = false;

    // files that programs have open
    duration open_file_interval{};
    std::uint64_t open_file_rate = 0;
    unsigned changing_scans_max = 0;
    std::uint64_t kept_bytes_max = 0;
    std::string kept_bytes_max_name;  ///< for messages
    duration kept_for{};

    // proposals
    std::uint64_t inline_max = 0;
    std::size_t proposals_max = 0;
    std::size_t proposal_bytes_max = 0;

    // large files
    content::chunking cuts;
    std::size_t piece_bytes = 0;
    std::size_t large_files_at_once = 0;

    // writes
    std::size_t batch_actions_max = 0;
    std::size_t batch_bytes_max = 0;
    duration retry_after{};

    /// Local edits are set back instead of proposed (edits/set_back.hpp).
    bool is_reader = false;
    std::string owners_name;  ///< for messages; empty if the node has that option

    /// The node takes the cluster's files on some volume (taking.hpp).
    bool is_taking = false;
    /// The top directories of those volumes. `root_entry` stands for the whole directory, and comes with `is_reader`.
    std::set<entry_id> taken_volumes{};
    bool follows_cut = false;     ///< the last run may have ended with a power failure
    bool stays_reader = false;    ///< after the taking
    bool may_have_taken = false;  ///< so there may be files aside, even if the node is no reader
};

}  // namespace lockstep
