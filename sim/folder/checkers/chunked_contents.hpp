// The committed tree, and every chunked content that was ever committed, for the checkers of thin files.
#pragma once

#include <sim/folder/checkers/needed_chunks.hpp>

#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/raft/entry.hpp>

#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

struct chunked_content {
    std::string path;  ///< the first that it had
    std::uint64_t size = 0;
    std::vector<content_hash> data;
    std::vector<content_hash> new_data;  ///< the chunks that no earlier content has
    node_id author;                      ///< of the first command
    log_index first, last;               ///< commands with this content
    std::vector<log_index> versions;     ///< those of them that the tree took
    std::vector<content_hash> pieces{};  ///< of its chunk list, if that is too long for the manifest
    content_hash manifest{};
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
        if (e.index != at_ + 1) return;
        at_ = e.index;
        if (e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command) return;
        const folder::tree before = tree_;
        folder::apply(tree_, e.index, *command);
        if (command->chunked) add(*command);
        diff(before, tree_, [this](entry_id, const folder::entry*, const folder::entry* now) {
            if (now && now->content_version == at_ && find(now->hash)) contents_.at(now->hash).versions.push_back(at_);
        });
    }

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
        if (std::exchange(c.last, at_) != log_index{}) return;
        c = {command.path, command.size, needed_.data_of(command), {}, command.session.node, at_, at_, {}};
        c.manifest = sha256(command.content.view());
        const auto manifest = content::decode_manifest(command.content.view());
        if (manifest && manifest->level != 1)
            for (const content::chunk_ref& piece : manifest->refs) c.pieces.push_back(piece.hash);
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
