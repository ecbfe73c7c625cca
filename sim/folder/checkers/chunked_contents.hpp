// The committed tree, and every chunked content that was ever committed, for the checkers of contents.
#pragma once

#include <sim/folder/checkers/needed_chunks.hpp>

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/raft/entry.hpp>

#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

struct chunked_content : content_chunks {
    std::string path;  ///< the first that it had
    std::uint64_t size = 0;
    std::vector<content_hash> new_data;  ///< the chunks that no earlier content has
    node_id author;                      ///< of the first command
    log_index first;                     ///< the index of that command
    std::vector<log_index> versions;     ///< the commands with this content that the tree took
};

struct cut_content {
    content_hash hash;
    std::set<content_hash> chunks;
};

class chunked_contents {
public:
    explicit chunked_contents(needed_chunks needed = {}) : needed_(needed) {}

    /// Call for each entry that any node applies. Only the first call for an index has an effect.
    void applied(const raft::entry& e) {
        if (!is_next(e)) return;
        at_ = e.index;
        if (e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command) return;
        const folder::tree before = tree_;
        folder::apply(tree_, e.index, *command);
        if (command->chunked && !find(command->hash)) add(*command);
        diff(before, tree_, [this](entry_id, const folder::entry*, const folder::entry* now) {
            if (now && now->content_version == at_ && find(now->hash)) contents_.at(now->hash).versions.push_back(at_);
        });
    }

    bool is_next(const raft::entry& e) const noexcept { return e.index == at_ + 1; }
    const folder::tree& tree() const noexcept { return tree_; }
    /// Null unless a chunked content with this hash was committed.
    const chunked_content* find(const content_hash& hash) const {
        const auto found = contents_.find(hash);
        return found == contents_.end() ? nullptr : &found->second;
    }
    /// The hashes of the contents that have this chunk.
    std::span<const content_hash> with(const content_hash& chunk) const {
        const auto found = owners_.find(chunk);
        return found == owners_.end() ? std::span<const content_hash>() : found->second;
    }
    /// Cuts any bytes as the nodes do. Most come again on other disks, so it keeps the results.
    const cut_content& cut(byte_view bytes) const {
        const auto [known, is_new] = cuts_.try_emplace(checksum(bytes));
        if (!is_new) return known->second;
        const std::vector<content_hash> chunks = chunks_of(bytes, needed_.cuts());
        return known->second = {sha256(bytes), {chunks.begin(), chunks.end()}};
    }
    /// Calls f(entry, content) for each chunked file of the tree.
    template <class F>
    void for_each_current(F f) const {
        tree_.for_each([&](const folder::entry& e) {
            if (!e.manifest.empty()) f(e, contents_.at(e.hash));
        });
    }

private:
    void add(const folder::command& command) {
        chunked_content& c = contents_[command.hash];
        c = {needed_.of(command), command.path, command.size, {}, command.session.node, at_, {}};
        for (const content_hash& chunk : c.data) {
            std::vector<content_hash>& owners = owners_[chunk];
            if (owners.empty()) c.new_data.push_back(chunk);
            if (owners.empty() || owners.back() != command.hash) owners.push_back(command.hash);
        }
    }

    needed_chunks needed_;
    folder::tree tree_;
    log_index at_;
    map_by_hash<chunked_content> contents_;
    map_by_hash<std::vector<content_hash>> owners_;
    mutable std::map<std::uint64_t, cut_content> cuts_;  ///< by checksum
};

}  // namespace lockstep::sim
