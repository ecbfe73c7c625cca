// Brings a directory to a state of the history. It overwrites and removes only what the cluster has, since only that is
// in the history afterwards. It never deletes the last copy of a thin file.
#pragma once

#include "guarded_directory.hpp"
#include "moved_contents.hpp"
#include "restore_plan.hpp"
#include "restored_metadata.hpp"
#include "small_contents.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace program {

/// Names each path that it cannot restore or remove on standard error, and goes on.
class restorer {
public:
    struct tally {
        std::uint64_t restored = 0, removed = 0;
        std::uint64_t present = 0;  ///< removed paths that exist again, and stay
        std::uint64_t gone = 0, failed = 0;
    };

    /// `current` is what the cluster has at or below the path. Until finish(), the usual signals only stop the work.
    restorer(node_connection& node, const history_request& asked, guarded_directory& disk, tree_items current);

    void restore(const restore_plan& plan);
    /// Removes the current paths at and below `top`, unless it holds others too. Returns whether all are gone.
    bool remove_all(const std::string& top);
    /// Renames a file or link over another in the same directory. Returns whether it did.
    bool move_over(const std::string& from, const std::string& to, const lockstep::file_status& seen);
    /// Saves `bytes` as the file `path`, which keeps its mode and owner, and then removes the file `copy`. Does neither
    /// if one of them has an edit that the cluster lacks. Returns whether it did both.
    bool absorb(const std::string& path, std::string_view bytes, const std::string& copy);
    /// Counts and names an error. Returns whether there was none.
    bool check(const std::string& path, const lockstep::result<>& outcome);
    tally finish();
    /// Whether a signal has asked the process to stop.
    static bool was_interrupted();

private:
    using old_entry = guarded_directory::old_entry;
    using path_set = std::set<std::string, std::less<>>;
    enum class action : std::uint8_t { restore, replace, remove };

    void restore_existing_directories(const restore_plan& plan);
    void remove_newer(const restore_plan& plan, path_set missing);
    void open_directories(const path_set& missing);
    /// Like release(), for a file that no program may have open for writing.
    std::optional<old_entry> release_closed(const std::string& path);
    /// Call before an entry is overwritten or removed. Complains, and returns nothing, if the history would lack it.
    std::optional<old_entry> release(const std::string& path, const lockstep::file_status& seen);
    bool is_in_history(const std::string& path, const lockstep::file_status& seen);
    bool withhold_ignored(const std::string& path);
    bool has_other_copy(const std::string& path);
    bool place(const std::string& path, const wanted_item& wanted);
    bool leave_in_place(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen);
    bool replace(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen);
    bool create(const std::string& path, const wanted_item& wanted, std::optional<old_entry> old);
    bool restore_directory_rights(const std::string& path, const wanted_item& wanted,
                                  const lockstep::file_status& seen);
    /// Call for a directory that keeps its present rights. Returns true.
    bool keep_directory(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen);
    const parent_directory& parent_of(const std::string& path) const;
    /// Complains, and returns nothing, if the path cannot get safe rights.
    std::optional<chosen_rights> rights_for(const std::string& path, const tree_item& item, const tree_item* replaced);
    /// Calls `set` with the first choice, and if that is refused, with the fallback. Returns whether one has worked.
    bool set_rights(const std::string& path, const chosen_rights& chosen,
                    const std::function<lockstep::result<>(const path_rights&)>& set);
    bool announce(const std::string& path, const path_rights& on_disk, const path_rights& real);
    bool fetch(const std::string& path, const wanted_item& wanted, std::uint32_t mode);
    bool holds_unknown(const std::string& top);
    bool remove(const std::string& path);
    bool fail(const std::string& path, const std::string& why);
    /// Counts and prints. Returns true.
    bool done(action what, const std::string& path);
    bool is_stopped() const;

    node_connection& node_;
    const history_request& asked_;
    guarded_directory& disk_;
    tree_items current_;
    small_contents ahead_;
    moved_contents moved_;
    restored_metadata metadata_{node_, asked_.to};
    std::map<std::string, parent_directory, std::less<>> directories_{{"", metadata_.top()}};  ///< those in place
    std::map<std::string, chosen_rights> still_closed_;  ///< directories whose wider modes wait for the end
    tally tally_;
    std::uint64_t announced_ = 0;
    bool has_missed_content_ = false;
    bool is_hopeless_ = false;  ///< the node is gone, or the disk is full
};

}  // namespace program
