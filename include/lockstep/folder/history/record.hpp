// What one command did to the directory, as people and programs read it. See docs/operating/history.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/folder/tree/entry.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::history {

/// The version of a file that the author of an edit had before it.
struct edit_base {
    entry_id entry{};
    log_index version{};  ///< a content version
    friend bool operator==(const edit_base&, const edit_base&) = default;
};

struct change {
    enum class kind : std::uint8_t { created, changed, attributes, moved, removed };

    kind what = kind::created;
    std::string path{};
    std::string old_path{};     ///< only for `moved`
    std::string conflict_of{};  ///< for a new conflict copy: the path of the version that won
    folder::entry_type type = folder::entry_type::file;
    std::uint64_t size = 0;
    bool on_disk = true;  ///< false only from reader::follow(): this node cannot write the path until a person helps
    std::string owner{};  ///< "user:group", if an existing path has got another one
    std::optional<edit_base> base{};  ///< for a new conflict copy, if it is an edit of an existing file
    friend bool operator==(const change&, const change&) = default;
};

/// All nodes have the same record for an index, except for gaps.
struct record {
    log_index index{};
    std::int64_t time_ms = 0;  ///< since the Unix epoch; never less than in an earlier record
    node_id node{};            ///< where the edit was made; `no_node` for a gap
    /// Set if this node installed a snapshot. The changes are then all differences between that index and `index`.
    std::optional<log_index> gap_from{};
    std::vector<change> changes{};
    friend bool operator==(const record&, const record&) = default;
};

}  // namespace lockstep::history
