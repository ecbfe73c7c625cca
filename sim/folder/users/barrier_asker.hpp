// Requests barriers from a node at random times, like a script that then continues on another node. After the faults
// end, it keeps requesting until a barrier for the whole directory passes. If it draws paths, a barrier for a path that
// nobody uses must pass after that, even where other paths stay unwritable.
#pragma once

#include <sim/core/world.hpp>
#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/path.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class barrier_asker {
public:
    /// Requests a barrier. The callback reports once whether it passed in time, unless the node's process ends first.
    using ask_function =
        std::function<void(duration timeout, const std::string& path, std::function<void(bool passed)>)>;

    /// `pause_max` is the longest pause between requests. Zero disables them.
    barrier_asker(world& w, node_id node, duration pause_max, ask_function ask)
        : world_(w), node_(node), pause_max_(pause_max), ask_(std::move(ask)), random_(w.fork("barriers", node.value)),
          path_random_(w.fork("paths of barriers", node.value)) {}
    barrier_asker(const barrier_asker&) = delete;
    barrier_asker& operator=(const barrier_asker&) = delete;

    /// Limits half of the requests to a path that the disk has below `root`. Lifetime: the disk outlives this object.
    void draw_paths(const sim_disk& disk, std::string root) {
        disk_ = &disk;
        root_ = std::move(root);
    }

    void start() {
        if (pause_max_ == duration::zero()) return;
        goes_on_ = true;
        come_again();
    }
    void stop() {
        if (std::exchange(goes_on_, false)) ask_last();
    }
    /// Ends all requests, because the machine has left the cluster.
    void give_up() noexcept { goes_on_ = waits_ = false; }
    /// Whether the final barrier has passed, or the asker never started.
    bool idle() const noexcept { return !goes_on_ && !waits_; }
    std::uint64_t passed() const noexcept { return passed_; }
    std::uint64_t asked() const noexcept { return asked_; }

private:
    void come_again() {
        world_.after(draw(random_, duration(1000), pause_max_), trace_kind::user, nullptr, node_.value, [this] {
            if (!goes_on_) return;
            ask(draw(random_, duration(1000), timeout_max), draw_path());  // some timeouts are deliberately too short
            come_again();
        });
    }
    void ask_last() {
        waits_ = true;
        last_ = asked_ + 1;
        ask(timeout_max, last_path_);
        world_.after(2 * timeout_max, trace_kind::user, nullptr, node_.value, [this] {
            if (waits_) ask_last();
        });
    }
    /// Walks down from the top, and stops at each level with even odds.
    std::string draw_path() {
        std::string path;
        inode_ptr at = disk_ ? disk_->find(root_) : nullptr;
        while (at && !at->entries.empty() && path_random_.one_in(2)) {
            const auto steps = static_cast<std::ptrdiff_t>(path_random_.below(at->entries.size()));
            const auto& [name, inode] = *std::next(at->entries.begin(), steps);
            if (name == folder::reserved_name) break;
            path = folder::join(path, name);
            at = inode_ptr(inode);
        }
        return path;
    }
    void ask(duration timeout, const std::string& path) {
        ask_(timeout, path, [this, number = ++asked_](bool passed) {
            passed_ += passed;
            if (passed && number >= last_) last_passed();
        });
    }
    void last_passed() {
        waits_ = waits_ && disk_ && last_path_.empty();
        if (!waits_) return;
        last_path_ = unused_path;
        last_ = asked_ + 1;
        world_.after(duration(1000), trace_kind::user, nullptr, node_.value, [this] { ask(timeout_max, last_path_); });
    }

    static constexpr duration timeout_max = std::chrono::seconds(10);
    static constexpr const char* unused_path = "unused/path";

    world& world_;
    node_id node_;
    duration pause_max_;
    ask_function ask_;
    random_generator random_;
    random_generator path_random_;
    const sim_disk* disk_ = nullptr;  ///< null if no paths are drawn
    std::string root_;
    std::string last_path_;  ///< of the requests after stop()
    std::uint64_t asked_ = 0;
    std::uint64_t last_ = 0;  ///< number of the latest request made after stop()
    std::uint64_t passed_ = 0;
    bool goes_on_ = false;
    bool waits_ = false;
};

}  // namespace lockstep::sim
