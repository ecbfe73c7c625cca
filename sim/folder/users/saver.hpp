// A program that saves one file repeatedly, by rename or in place, also across node restarts. The file has no other
// writer, so successive saves must never conflict, and the file must end up with the last save.
#pragma once

#include <sim/disk/file_version.hpp>
#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

/// Top-level names with this prefix are reserved for savers.
inline constexpr std::string_view saved_prefix = "save-";

/// Lifetime: outlives the events of the world.
class saver {
public:
    saver(world& w, sim_disk& disk, node_id node, edit_history& history, std::string root)
        : world_(w), disk_(disk), node_(node), history_(history), root_(std::move(root)),
          random_(w.fork("saver", node.value)) {}
    saver(const saver&) = delete;
    saver& operator=(const saver&) = delete;

    void start() {
        goes_on_ = true;
        wake();
    }
    void stop() noexcept { goes_on_ = false; }
    void power_lost() {
        sure_ = false;
        before_boot_ = versions_;
        for_each_file(*disk_.root(), [this](const disk_inode& file) {
            if (written_.contains(file.serial)) doubtful_.emplace(as_text(file.content));
        });
    }

    node_id node() const noexcept { return node_; }
    std::string name() const { return std::string(saved_prefix) + std::to_string(node_.value); }
    std::uint64_t saves() const noexcept { return saves_; }
    /// The content of the last save.
    const std::string& last() const noexcept { return last_; }
    /// False if a power failure or a full disk may have destroyed the last save.
    bool is_sure() const noexcept { return sure_; }
    /// Whether a power failure left these bytes in one of the saved files, or their save left no trace after one.
    bool is_doubtful(std::string_view content) const { return doubtful_.contains(std::string(content)); }
    /// Whether `save` came after the doubtful bytes `origin`, and before the node next wrote the file.
    bool builds_on(const std::string& save, const std::string& origin) const {
        return origins_.contains(save) && origins_.at(save).contains(origin);
    }

private:
    void wake() {
        if (!goes_on_) return;
        world_.trace(trace_kind::user, node_, saves_);
        save();
        world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, node_.value,
                     [this] { wake(); });
    }

    /// Saves the file. Does nothing while the root is missing.
    void save() {
        const auto root = disk_.open_directory(sim_disk::user, root_);
        if (!root) return;
        const std::uint64_t serial = disk_.inode_of(*root)->serial;
        if (root_serial_ == 0) root_serial_ = serial;
        if (serial == root_serial_) save_in(*root);
        disk_.close(*root);
    }

    void save_in(sim_disk::fd root) {
        const std::string text =
            "save " + std::to_string(saves_ + 1) + " of node " + std::to_string(node_.value) + "\n";
        if (const inode_ptr old = disk_.find(root_ + "/" + name())) {
            if (!written_.contains(old->serial)) unrepaired_.clear();
            else if (is_doubtful(as_text(old->content))) unrepaired_.emplace(as_text(old->content));
        }
        origins_[text] = unrepaired_;
        const bool renames = random_.one_in(2);
        const std::string at = renames ? name() + ".new" : name();
        const auto file = disk_.open_file(sim_disk::user, root, at, open_mode::create_or_open, 0644);
        if (!file) return;
        written_.insert(disk_.inode_of(*file)->serial);
        const bool written = disk_.resize(*file, 0) && disk_.write_at(*file, 0, as_bytes(text));
        history_.stood(disk_.inode_of(*file)->content);
        const file_version saved = file_version::of(as_bytes(text), disk_.inode_of(*file)->mtime_ns);
        if (std::ranges::any_of(before_boot_, [&](const file_version& old) { return left_no_trace(old, saved); }))
            doubtful_.insert(text);
        versions_.push_back(saved);
        disk_.close(*file);
        if (!written) {  // the disk is full; the previous save may be lost
            sure_ = sure_ && renames;
            if (!renames) history_.given_up(as_bytes(last_));
            return;
        }
        if (renames && !disk_.rename(root, at, root, name(), rename_mode::replace)) return;
        ++saves_;
        history_.given_up(as_bytes(last_));
        history_.closed(node_, name(), as_bytes(text), world_.now(), false);
        sure_ = true;
        last_ = text;
    }

    static constexpr duration pause_max = std::chrono::milliseconds(400);

    world& world_;
    sim_disk& disk_;
    node_id node_;
    edit_history& history_;
    std::string root_;
    random_generator random_;
    std::string last_;
    std::set<std::uint64_t> written_;  ///< the serials of the saved files
    std::vector<file_version> versions_;
    std::vector<file_version> before_boot_;  ///< `versions_` at the last power failure
    std::set<std::string> doubtful_;
    std::set<std::string> unrepaired_;  ///< those that saves have replaced since the node last wrote the file
    std::map<std::string, std::set<std::string>> origins_;  ///< `unrepaired_` at the time of each save
    std::uint64_t root_serial_ = 0;
    std::uint64_t saves_ = 0;
    bool goes_on_ = false;
    bool sure_ = true;
};

}  // namespace lockstep::sim
