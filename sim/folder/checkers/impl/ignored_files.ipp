#pragma once

#include <sim/folder/checkers/ignored_files.hpp>
#include <sim/folder/users/private_names.hpp>

#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/folder/codec/command.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL void ignored_files::making(const std::string& name, byte_view content) {
    if (ruled_since_ != never) kept_.emplace(name, kept_file{sha256(content)});
}

LOCKSTEP_DECL void ignored_files::applied(const raft::entry& e) {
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

LOCKSTEP_DECL void ignored_files::explained(const std::string& path, time_point asked, path_state state) {
    // The last three describe a node that is starting, or a directory above the path that it cannot reach.
    const bool is_right = state == path_state::ignored || state == path_state::unknown ||
                          state == path_state::skipped || state == path_state::held;
    const auto is_in_path = [&](const auto& file) { return path.contains(file.first); };
    if (is_right || (ruled_since_ > asked && !is_withheld_) || std::ranges::none_of(kept_, is_in_path)) return;
    world_.fail(exit_class::correctness, node_name(node_) + " must ignore " + path + ", but `why` calls it replicated",
                "an ignored file is called replicated");
}

LOCKSTEP_DECL void ignored_files::after_event(world&) {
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

LOCKSTEP_DECL void ignored_files::rule_is_missing(bool is_usable) {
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
LOCKSTEP_DECL bool ignored_files::is_stored() const {
    const inode_ptr stored = disk_.find(state_ + "/" + std::string(ignore_rules_file_name));
    return stored && !damaged_() && arrivals_.count(version_) == 1 &&
           disk_.is_durable_name(*disk_.find(state_), ignore_rules_file_name) &&
           as_text(stored->synced_bytes()).contains(version_ + '\0');
}

/// A slow user may make a file only after the rule has gone. It then gets no directory.
LOCKSTEP_DECL void ignored_files::find_kept(const inode_ptr& directory) {
    for (const auto& [name, inode] : directory->entries) {
        if (const auto file = kept_.find(name); file != kept_.end()) file->second.directory = directory;
        else if (inode->is_directory()) find_kept(inode);
    }
}

LOCKSTEP_DECL bool ignored_files::is_in_root(inode_ptr directory) const {
    while (directory && directory != root_) directory = directory->parent.lock();
    return directory != nullptr;
}

}  // namespace lockstep::sim
