// The file that the holders of a lock update. No other user touches it.
#pragma once

#include <sim/folder/users/saver.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

class counter_file {
public:
    counter_file(sim_disk& disk, edit_history& history, std::string root)
        : disk_(disk), history_(history), root_(std::move(root)), top_(disk_.find(root_)) {}

    static std::string name() { return std::string(saved_prefix) + "counter"; }

    /// Empty if there is no such file yet. Returns nothing while the root is moved away.
    std::optional<std::string> read() const {
        if (!top_ || disk_.find(root_) != top_) return std::nullopt;
        const inode_ptr file = disk_.find(root_ + "/" + name_);
        return file ? std::string(as_text(file->content)) : std::string();
    }

    /// Replaces the file in one step, since a holder that is lost must not leave half an update.
    bool write(const std::string& text) {
        if (!read()) return false;
        const auto root = disk_.open_directory(sim_disk::user, root_);
        if (!root) return false;
        const std::string draft = name_ + ".new";
        const bool is_saved =
            fill(*root, draft, text) && disk_.rename(*root, draft, *root, name_, rename_mode::replace);
        if (is_saved) (void)disk_.sync_directory(*root);
        else (void)disk_.remove_file(*root, draft);
        disk_.close(*root);
        return is_saved;
    }

private:
    bool fill(sim_disk::fd root, const std::string& name, const std::string& text) {
        const auto file = disk_.open_file(sim_disk::user, root, name, open_mode::create_or_open, 0644);
        if (!file) return false;
        const bool is_filled = disk_.resize(*file, 0) && disk_.write_at(*file, 0, as_bytes(text)) &&
                               disk_.sync(*file, /*attributes=*/true);
        history_.stood(disk_.inode_of(*file)->content);
        disk_.close(*file);
        return is_filled;
    }

    const std::string name_ = name();
    sim_disk& disk_;
    edit_history& history_;
    std::string root_;
    inode_ptr top_;
};

}  // namespace lockstep::sim
