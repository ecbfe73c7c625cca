// A user who edits the path that the node is working on, between the node's calls that read, replace and verify it.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/folder/users/log_writer.hpp>
#include <sim/folder/users/mount_points.hpp>
#include <sim/folder/users/private_names.hpp>
#include <sim/folder/users/saver.hpp>
#include <sim/folder/users/sim_user.hpp>

#include <lockstep/folder/tree/ignore_rules.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the node's calls.
class racing_user {
public:
    /// Starts a race at one in `one_in` calls; 0 disables races. Pauses between races, since each causes more calls.
    racing_user(world& w, machine& m, edit_history& history, const user_options& options, std::uint64_t one_in)
        : world_(w), machine_(m), root_(options.root), one_in_(one_in),
          user_(w, m.disk(), m.id(), history, as_racer(options)), chance_(w.fork("races", m.id().value)) {}
    racing_user(const racing_user&) = delete;
    racing_user& operator=(const racing_user&) = delete;

    /// Called before each file-system call of the node.
    void before_call(fs_call call) {
        if (stopped_ || one_in_ == 0) return;
        look();
        if (!user_.idle()) {
            if (chance_.one_in(2)) user_.act();
        } else if (call == fs_call::check_untouched && world_.now() >= next_ && is_new_file() && chance_.one_in(4)) {
            ++races_;
            next_ = world_.now() + pause;
            user_.edit([this] { user_.patch(path_); });
        } else if (world_.now() >= next_ && !path_.empty() && chance_.one_in(one_in_)) {
            ++races_;
            next_ = world_.now() + pause;
            user_.race(path_);
        }
    }
    /// Starts no further races.
    void stop() { stopped_ = true; }
    void power_lost() { user_.power_lost(); }
    bool idle() const noexcept { return user_.idle(); }
    std::uint64_t races() const noexcept { return races_; }

private:
    static user_options as_racer(user_options o) {
        o.author = "racing on";
        return o;
    }

    /// Whether the file was made in this tick of the clock. An edit that keeps its mtime then changes no timestamp.
    bool is_new_file() const {
        const inode_ptr file = machine_.disk().find(root_ + "/" + path_);
        return file && file->type == file_type::regular && file->birth_ns == machine_.disk().clock_ns();
    }

    /// Remembers the last user path that the node accessed. Later calls in its control directory concern that path.
    /// So does the look for ignore rules with which a scan begins.
    void look() {
        const auto& [directory, name] = machine_.system()->file_system.at_hand();
        if (name.empty() || name == control_name || name == folder::ignore_file_name) return;
        std::string path = name;
        const inode_ptr root = machine_.disk().find(root_);
        for (inode_ptr at = machine_.disk().inode_of(directory); at != root; at = at->parent.lock()) {
            if (!at || at->name == control_name || at->name.empty()) return;
            path = at->name + "/" + path;
        }
        const bool is_others = path.starts_with(log_prefix) || path.starts_with(saved_prefix) || is_mount_point(path);
        if (!is_others && !is_of_private_user(path)) path_ = std::move(path);
    }

    static constexpr std::string_view control_name = ".lockstep";
    static constexpr duration pause = std::chrono::milliseconds(100);

    world& world_;
    machine& machine_;
    std::string root_;
    std::uint64_t one_in_;
    sim_user user_;
    random_generator chance_;
    std::string path_;
    time_point next_{};
    std::uint64_t races_ = 0;
    bool stopped_ = false;
};

}  // namespace lockstep::sim
