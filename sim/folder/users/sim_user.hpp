// A user on a simulated machine, who edits the directory as editors, shells and scripts do. The user makes one edit at
// a time. Each edit consists of separate calls, between which the node may run.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/planned_edit.hpp>
#include <sim/trace/recorder.hpp>

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

namespace lockstep::sim {

class sim_user {
public:
    LOCKSTEP_DECL sim_user(world& w, sim_disk& disk, node_id node, edit_history& history, user_options options = {});
    sim_user(const sim_user&) = delete;
    sim_user& operator=(const sim_user&) = delete;

    /// Schedules this user's edits relative to the current time. An edit that is due waits for the one in progress.
    LOCKSTEP_DECL void start(const std::vector<planned_edit>& edits);
    /// Drops the edits that are waiting to start. An edit in progress runs to completion.
    void stop() { due_.clear(), at_calls_due_.clear(); }
    /// Like stop(), and also drops the edits that are scheduled for later.
    void leave() {
        stop();
        has_left_ = true;
    }
    /// While it is set, the edits that become due are dropped.
    void set_away(bool is_away) noexcept { is_away_ = is_away; }
    /// Called before each file-system call of the node.
    LOCKSTEP_DECL void before_call();
    /// Runs the next call of the current edit, though only rarely if it is pausing. Called from within a node's call.
    LOCKSTEP_DECL void act();
    /// If the user is idle, starts an edit of `path` and runs its first call. Called from within a node's call.
    LOCKSTEP_DECL void race(const std::string& path);
    /// If the user is idle, starts an edit and runs its first call. `queue_calls` calls the specific edits below.
    LOCKSTEP_DECL void edit(const std::function<void()>& queue_calls);
    /// Returns the path of a random existing file or directory, or an empty string if there is none.
    LOCKSTEP_DECL std::string some_path(bool directories);
    /// Called after a power failure. Abandons the current edit and its descriptor.
    LOCKSTEP_DECL void power_lost();
    bool idle() const noexcept { return steps_.empty() && due_.empty(); }
    std::uint64_t edits() const noexcept { return edits_; }

    // Specific edits. Each queues its steps, which world events or act() then run.
    LOCKSTEP_DECL void write_file(const std::string& path, shared_bytes content, bool truncate, bool synced);
    LOCKSTEP_DECL void save_by_rename(const std::string& path, shared_bytes content, bool synced);
    LOCKSTEP_DECL void append(const std::string& path, shared_bytes content);
    LOCKSTEP_DECL void truncate(const std::string& path, std::uint64_t size);
    /// Overwrites a file several times in quick succession, so that neither size nor timestamps reveal the changes.
    LOCKSTEP_DECL void rewrite(const std::string& path);
    LOCKSTEP_DECL void patch(const std::string& path);
    LOCKSTEP_DECL void write_mapped(const std::string& path);
    /// Like `mv d ../x; echo text > ../x/sub/f; mv ../x d`, for the path d/sub/f.
    LOCKSTEP_DECL void detour(const std::string& path);
    LOCKSTEP_DECL void queue_same_size(const std::string& path, std::string line, bool keeps_mtime);
    LOCKSTEP_DECL void remove(const std::string& path);
    LOCKSTEP_DECL void remove_tree(const std::string& path);
    LOCKSTEP_DECL void make_directory(const std::string& path);
    /// Creates a tree like `cp -r`, but in one step, so that no node can watch a directory before it is filled.
    LOCKSTEP_DECL void make_tree(const std::string& path);
    LOCKSTEP_DECL void rename(const std::string& path, const std::string& to);
    LOCKSTEP_DECL void make_symlink(const std::string& path, const std::string& target);
    LOCKSTEP_DECL void make_hard_link(const std::string& path, const std::string& to);
    LOCKSTEP_DECL void set_mode(const std::string& path, std::uint32_t mode);
    LOCKSTEP_DECL void set_directory_mode(const std::string& path, std::uint32_t mode);
    /// Precondition: changes_rights(order.verb). Follows no link.
    LOCKSTEP_DECL void change_rights(const edit_order& order);
    LOCKSTEP_DECL void touch(const std::string& path);
    LOCKSTEP_DECL void copy(const std::string& path, const std::string& to, bool synced);
    LOCKSTEP_DECL void read(const std::string& path);
    LOCKSTEP_DECL void decay(const std::string& path);

private:
    /// One call of an edit. Returns false on failure, which abandons the rest of the edit.
    using step = std::function<bool()>;
    using fd = sim_disk::fd;
    static constexpr std::uint64_t append_at = ~std::uint64_t{0};
    static constexpr int rewrites = 3;  ///< writes per rewrite()

    LOCKSTEP_DECL void wake();
    LOCKSTEP_DECL void run_first_step();
    LOCKSTEP_DECL void run_step();
    LOCKSTEP_DECL void begin(const planned_edit& edit);
    LOCKSTEP_DECL void choose();
    LOCKSTEP_DECL void obey(const planned_edit& edit);
    LOCKSTEP_DECL void choose_race(const std::string& path);
    LOCKSTEP_DECL void choose_rights(const std::string& path);
    LOCKSTEP_DECL void choose_secret(bool synced);
    LOCKSTEP_DECL bool make_directory_in(fd dir, const std::string& name);
    LOCKSTEP_DECL std::string signature() const;
    LOCKSTEP_DECL void come_again();
    LOCKSTEP_DECL shared_bytes new_content();
    LOCKSTEP_DECL std::string new_path();
    LOCKSTEP_DECL void collect(const inode_ptr& directory, const std::string& path, bool directories,
                               std::vector<std::string>& into) const;
    LOCKSTEP_DECL void queue_open(const std::string& path, open_mode om, bool truncate);
    LOCKSTEP_DECL void queue_writes(const shared_bytes& content, std::uint64_t at);
    LOCKSTEP_DECL void queue_close(const std::string& path, bool synced);
    LOCKSTEP_DECL void queue_hold();
    LOCKSTEP_DECL void close_file();
    LOCKSTEP_DECL void give_up(const disk_inode& inode, byte_view held);
    LOCKSTEP_DECL void give_up(const std::string& path);
    LOCKSTEP_DECL void give_up_tree(const disk_inode& top);
    LOCKSTEP_DECL inode_ptr standing_in(fd dir, const std::string& name) const;
    LOCKSTEP_DECL bool misses_nothing(fd dir, const std::string& name) const;
    LOCKSTEP_DECL void sync_above(const std::string& path);
    /// Records in the history the move of a file, or of all files below a directory.
    LOCKSTEP_DECL void tell_moved(const inode_ptr& what);
    /// Calls f(descriptor of the parent directory, last path component). Returns false if the parent is missing.
    template <class F>
    bool in_directory(const std::string& path, F f);
    void queue(step s) { steps_.push_back(std::move(s)); }
    LOCKSTEP_DECL void tell(std::string what);
    LOCKSTEP_DECL void tell_end(bool done);

    world& world_;
    sim_disk& disk_;
    node_id node_;
    edit_history& history_;
    user_options options_;
    random_generator random_;  ///< generator of the current edit
    random_generator at_calls_;
    bool only_reads_ = false;  ///< the node's calls then do not end a pause early
    std::deque<planned_edit> due_;
    std::vector<planned_edit> at_calls_due_;  ///< each `call` counts down the node's remaining calls
    bool awake_ = false;
    bool has_left_ = false;
    bool is_away_ = false;
    std::uint64_t edits_ = 0;
    std::uint64_t told_ = 0;  ///< id of the current edit's last trace record; 0 if none
    std::uint64_t root_ = 0;  ///< serial of the root; another directory at its path is not edited
    bool slow_ = false;       ///< the current edit holds its file open for a random time
    duration hold_{};         ///< the hold time that a scenario specifies for the current edit
    time_point held_until_{};
    std::deque<step> steps_;
    fd file_ = 0;  ///< the current edit's open descriptor; 0 if none
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/users/impl/choose_edit.ipp>
#include <sim/folder/users/impl/sim_user.ipp>
#include <sim/folder/users/impl/user_edits.ipp>
#endif
