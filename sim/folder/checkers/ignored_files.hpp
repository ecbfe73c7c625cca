// Checks that an ignored file stays on its machine: no committed command has its name or its content, and `why` does not
// call it replicated. This holds for a file that was made while `.lockstepignore` on the same disk had the rule, until
// a user of that machine takes the rule out, releases the file, or moves it out of the directory. So it outlasts any
// version that the node writes, an unusable file, and an editor that empties the file for a moment, provided that the
// node has stored the rule.
// nothing_lost checks that the file survives.
// Source: docs/operating/ignore.md.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/private_names.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/local/path_state.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one machine.
class ignored_files final : public checker {
public:
    /// `root`, which must exist, and `state` are absolute paths. `damaged` tells whether the state may be unreadable.
    ignored_files(world& w, const sim_disk& disk, node_id node, const std::string& root, std::string state,
                  std::function<bool()> damaged)
        : world_(w), disk_(disk), node_(node), root_(disk.find(root)), state_(std::move(state)),
          damaged_(std::move(damaged)) {}

    /// Call before a user makes a file or directory that matches the rule. `name` must be part of no other name.
    void making(const std::string& name, byte_view content) {
        if (ruled_since_ != never) kept_.emplace(name, kept_file{sha256(content)});
    }

    /// Call with true before a user of this machine edits the rules, and with false some time after that edit.
    void set_edited(bool is_edited) noexcept { is_edited_ = is_edited; }
    /// Call before a user releases all withheld files.
    void releasing() { kept_.clear(); }

    /// Call for each entry that any node applies.
    void applied(const raft::entry& e) {
        if (kept_.empty() || e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command) return;
        world_.judged(checker_id::ignored_files);
        for (const auto& [name, file] : kept_)
            if (command->hash == file.hash || command->path.contains(name))
                world_.fail(exit_class::correctness,
                            node_name(node_) + " must ignore " + name + ", but index " + std::to_string(e.index.value) +
                                " replicates it as " + command->path,
                            "an ignored file is replicated");
    }

    /// Call with the node's answer to a `why` that was asked at `asked`.
    void explained(const std::string& path, time_point asked, path_state state) {
        // The last three describe a node that is starting, or a directory above the path that it cannot reach.
        const bool is_right = state == path_state::ignored || state == path_state::unknown ||
                              state == path_state::skipped || state == path_state::held;
        const auto is_in_path = [&](const auto& file) { return path.contains(file.first); };
        if (is_right || (ruled_since_ > asked && !is_withheld_) || std::ranges::none_of(kept_, is_in_path)) return;
        world_.fail(exit_class::correctness,
                    node_name(node_) + " must ignore " + path + ", but `why` calls it replicated",
                    "an ignored file is called replicated");
    }

    void after_event(world&) override {
        const auto found = root_->entries.find(folder::ignore_file_name);
        const disk_inode* const file = found == root_->entries.end() ? nullptr : found->second.get();
        const std::string_view text = file ? as_text(file->content) : std::string_view();
        const bool is_denied = file && disk_.denies(*file);
        if (ruled_since_ != never && !is_denied && text == version_) return;

        if (text != decoded_) {
            decoded_ = text;
            is_well_formed_ = folder::decode_ignore_file(text).error.empty();
        }
        const bool is_usable = !is_denied && is_well_formed_;
        if (is_usable && text.starts_with(private_rule)) {
            version_ = text;
            arrivals_.insert(version_);
            ruled_since_ = world_.now();
            ends_at_ = never;
            was_edited_ = is_withheld_ = false;
            return;
        }
        ruled_since_ = never;
        if (!kept_.empty()) rule_is_missing(is_usable);
    }

private:
    /// Well within the 2 s for which former rules count, on any node's clock.
    static constexpr duration moment = std::chrono::seconds(1);

    struct kept_file {
        content_hash hash;
        inode_ptr directory{};  ///< where it lay when the node took the rule away
    };

    void rule_is_missing(bool is_usable) {
        if (!is_withheld_) {
            was_edited_ = was_edited_ || is_edited_;
            if (is_usable && was_edited_) ends_at_ = std::min(ends_at_, world_.now() + moment);
            if (world_.now() >= ends_at_) return kept_.clear();
            // Excuse: "A node that loses `.lockstepignore`, and has no stored copy of its rules, sends the ignored files."
            if (!is_stored()) return kept_.clear();
            if (!is_usable || was_edited_) return;
            is_withheld_ = true;
            for (auto& [name, file] : kept_) file.directory = nullptr;
            find_kept(root_);
        }
        // Excuse: "A node that loses `.lockstepignore`, and has no stored copy of its rules, sends the ignored files."
        if (damaged_()) return kept_.clear();
        std::erase_if(kept_, [this](const auto& named) { return !is_in_root(named.second.directory); });
    }

    /// Whether the node is sure to know `version_`, also after a restart. A text that has appeared twice does not count: the
    /// node may hold it as a former rule that is about to end.
    bool is_stored() const {
        const inode_ptr stored = disk_.find(state_ + "/" + std::string(ignore_rules_file_name));
        return stored && !damaged_() && arrivals_.count(version_) == 1 &&
               disk_.is_durable_name(*disk_.find(state_), ignore_rules_file_name) &&
               as_text(stored->synced_bytes()).contains(version_ + '\0');
    }

    /// A slow user may make a file only after the rule has gone. It then gets no directory.
    void find_kept(const inode_ptr& directory) {
        for (const auto& [name, inode] : directory->entries) {
            if (const auto file = kept_.find(name); file != kept_.end()) file->second.directory = directory;
            else if (inode->is_directory()) find_kept(inode);
        }
    }

    bool is_in_root(inode_ptr directory) const {
        while (directory && directory != root_) directory = directory->parent.lock();
        return directory != nullptr;
    }

    world& world_;
    const sim_disk& disk_;
    node_id node_;
    inode_ptr root_;
    std::string state_;
    std::function<bool()> damaged_;
    std::map<std::string, kept_file> kept_;  ///< the names that must stay on this machine
    std::string decoded_;                    ///< the text that was last seen
    bool is_well_formed_ = true;
    std::string version_;                  ///< the last text of `.lockstepignore` that had the rule
    std::multiset<std::string> arrivals_;  ///< each such text, once for each time that it appeared
    time_point ruled_since_ = never;       ///< `never` unless the node can read `version_` now
    time_point ends_at_ = never;           ///< `never` unless a user has taken the rule out of a usable file
    bool is_edited_ = false;
    bool was_edited_ = false;   ///< since the file last had the rule
    bool is_withheld_ = false;  ///< the node itself has taken the rule away
};

}  // namespace lockstep::sim
