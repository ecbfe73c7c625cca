// A plan: steps that bring a disk closer to the committed tree, and the entries left for later.
#pragma once

#include <lockstep/folder/tree/local_entry.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::folder {

/// One step of a plan. Its paths assume that all earlier steps are done. An empty path means the staging directory.
struct action {
    enum class kind : std::uint8_t {
        make_directory,
        write_content,  ///< creates or replaces a file or symlink, with its attributes
        move,           ///< from `path`, or from staging, to `to_path`
        park,           ///< moves `path` into staging, to free its name
        set_attributes,
        remove_file,       ///< a file or symlink
        remove_directory,  ///< a directory that earlier steps have emptied
        adopt,             ///< no change to the disk: it already holds this content, only version numbers change
    };
    kind what = kind::adopt;
    entry_id entry;
    std::string path;
    std::string to_path;
    local_entry result;  ///< the state of the entry after the step; for removals, before it
    friend bool operator==(const action&, const action&) = default;
};

struct plan {
    std::vector<action> actions;
    std::vector<entry_id> deferred;  ///< entries that wait for the commit of a local edit, or for this plan
    std::vector<entry_id> rest;      ///< entries left out because of plan_limits; retry after these actions
    /// The entries that have begun with steps of others, such as a directory with the removals of its first files. If
    /// one of these steps fails, planning them again gives the same steps.
    std::vector<entry_id> interrupted;
    friend bool operator==(const plan&, const plan&) = default;
};

/// Limits of one plan. They are checked between entries, so the steps of the last entry may exceed them.
struct plan_limits {
    std::size_t actions_max = 256;
    std::uint64_t bytes_max = 32u << 20;
};

}  // namespace lockstep::folder
