// Edits of one user that build on each other, and that are not known to be committed. This class states all that a
// power failure of their node may do to them. docs/internals/simulator.md has the same rules as a table.
#pragma once

#include <sim/folder/turns/plain_tree.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim::turns {

using path_set = std::set<std::string>;

/// Whether a path of one set is at or below a path of the other.
bool overlap(const path_set& a, const path_set& b);

class open_edits {
public:
    /// Records an edit, or one call of it, that has touched `paths`.
    void add(const path_set& paths, const plain_tree& before, const plain_tree& after);
    /// Precondition: neither is in doubt, and their paths do not overlap.
    void join(open_edits other);

    /// The node has had the time to read them.
    void were_read() { is_read_ = true; }
    /// `disk` is what the power failure has left.
    void lost_power(const plain_tree& disk);
    /// `cluster` is the tree of the other nodes. No path may go back behind it.
    void committed(const plain_tree& cluster);

    path_set paths() const;
    /// Whether these edits decide about `path`. That includes their conflict copies and temporary names.
    bool covers(const std::string& path) const;
    bool is_committed() const;
    bool is_in_doubt() const { return doubt_ != doubt::none; }
    /// Whether only the kernel's event tells `file` from damage of one of its earlier versions.
    bool has_no_trace_of(const item& file) const;
    /// Whether the node has yet to end a temporary name that it gave to these edits before it lost its power.
    bool awaits_name(const plain_tree& found) const;
    /// Judges the covered paths of a tree that these edits have reached. Unless `is_exact`, anything may be left over.
    std::optional<mismatch> judge(const plain_tree& found, bool is_exact) const;

private:
    enum class doubt : std::uint8_t {
        none,
        unproven,  ///< the disk has kept everything, but new bytes have the form of torn ones
        lost,      ///< the disk has lost or torn something
    };
    struct past {
        std::vector<item> states;  ///< the first is from before the edits
        std::size_t committed = 0;

        bool has(const item& state) const;
        bool has_given_up(const item& state) const;
    };

    plain_tree covered_part(plain_tree tree) const;
    plain_tree last_tree() const;
    std::vector<item> all_states() const;
    bool has_temporary_name_in(const plain_tree& tree) const;
    bool is_torn(const item& found) const;
    bool may_look_torn(const item& file) const;
    bool was_edited_and_moved(const item& file) const;
    bool is_copy(const std::string& path) const;
    bool is_kept_private(const std::string& path, const item& found) const;
    bool allows(const std::string& path, const item& found) const;
    std::optional<mismatch> find_lost_file(const plain_tree& found) const;

    std::map<std::string, past> paths_;
    std::vector<item> remains_;   ///< what the power failure has left at the covered paths
    std::vector<item> suspects_;  ///< whole files that a node may take for torn
    doubt doubt_ = doubt::none;
    bool has_temporary_name_ = false;  ///< in the cluster, until the last command of a rename
    bool is_read_ = false;
};

}  // namespace lockstep::sim::turns
