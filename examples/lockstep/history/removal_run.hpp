// Finds a run of removals in records: those of one node, with no long pause between them.
#pragma once

#include <lockstep/folder/history/path_names.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace program {

/// Includes both ends.
struct index_range {
    std::uint64_t first = 0, last = 0;
};

class removal_run {
public:
    static constexpr std::int64_t pause_max_ms = 10'000;

    /// Counts the removals at or below `path`, under all its names. `self` is the node whose records these are.
    /// Finds the latest run. With `within`, finds the latest one in that range instead, whatever its pauses.
    removal_run(std::string path, lockstep::node_id self, std::optional<index_range> within = std::nullopt)
        : names_(std::move(path)), self_(self), within_(within) {}

    /// Takes the records of the path, newest first, until is_complete().
    void add(const lockstep::history::record& record);
    bool is_complete() const { return is_complete_; }

    /// Each removed path, and an index at which it was as at its removal. Most paths share one index.
    std::map<std::string, std::uint64_t> removed() const;
    /// Where a path of removed() belongs now. A directory above it may have been moved since.
    const std::string& present_path(const std::string& removed_path) const { return present_.at(removed_path); }
    bool contains(const std::string& removed_path) const { return present_.contains(removed_path); }
    bool empty() const { return present_.empty(); }
    /// Whether a gap hides the run, or may hide its beginning.
    bool is_in_gap() const { return is_in_gap_ || (is_before_gap_ && edited_at_.empty()); }
    /// Whether a gap follows the run. Files may have come and gone in it without a trace.
    bool is_before_gap() const { return is_before_gap_; }

private:
    bool is_before_run(const lockstep::history::record& record) const;
    void note_edit(const lockstep::history::change& change, std::uint64_t index);

    lockstep::history::path_names names_;
    lockstep::node_id self_;
    std::optional<index_range> within_;
    /// For each removed path, the index of the last edit before its removal; 0 if none was seen.
    std::map<std::string, std::uint64_t> edited_at_;
    std::map<std::string, std::string> present_;
    std::optional<lockstep::history::record> first_;  ///< the oldest removal so far, without its changes
    bool is_complete_ = false;
    bool is_in_gap_ = false;
    bool is_before_gap_ = false;
};

}  // namespace program
