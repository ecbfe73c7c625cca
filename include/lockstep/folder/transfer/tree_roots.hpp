// The contents that trees and folder commands reference, as roots of a garbage collection. A large content
// counts only inside the node's part of the tree. Small ones count everywhere, since each snapshot must have them.
#pragma once

#include <lockstep/cluster/transfer/content_roots.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/transfer/log_contents.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/folder/tree/tree_part.hpp>
#include <lockstep/raft/entry.hpp>

#include <optional>
#include <vector>

namespace lockstep {

namespace detail {
inline void add_contents(const folder::tree& tree, const folder::tree_part& part, std::vector<content_hash>& large,
                         std::vector<content_hash>& small) {
    small.reserve(small.size() + tree.size());
    tree.for_each([&](const folder::entry& e) {
        if (e.manifest != content_hash{} && part.shows(tree, e)) large.push_back(e.manifest);
        for_each_inline_content(e, [&](const content::chunk_ref& ref) { small.push_back(ref.hash); });
    });
}
}  // namespace detail

inline void add_current(content_roots& roots, const folder::tree& tree, const folder::tree_part& part = {}) {
    roots.later.emplace_back(
        [tree, part](content_roots& r) { detail::add_contents(tree, part, r.manifests, r.chunks); });
}
inline void add_past(content_roots& roots, const folder::tree& tree, const folder::tree_part& part = {}) {
    roots.later.emplace_back(
        [tree, part](content_roots& r) { detail::add_contents(tree, part, r.past_manifests, r.past_chunks); });
}
/// Adds the tree that the next start loads. The log entries that carried its small files may be compacted away, so
/// those contents must be in the chunk store.
inline void add_saved(content_roots& roots, const folder::tree& tree, const folder::tree_part& part = {}) {
    add_past(roots, tree, part);
    roots.later.emplace_back([tree](content_roots& r) {
        r.stored.clear();  // of an older snapshot
        r.stored.reserve(tree.size());
        tree.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) { r.stored.push_back(ref); });
        });
    });
}

/// The manifest that a log entry references, if any. Fails for a command in a newer format, which may reference any.
inline result<std::optional<content_hash>> logged_manifest_in(const folder::tree_part& part, const raft::entry& e) {
    if (e.kind != raft::entry_kind::command) return std::nullopt;
    if (version_of_command(e.data.view()) > newest_command_version) return make_error_code(errc::newer_format);
    if (!is_chunked_command(e.data.view())) return std::nullopt;
    const auto command = decode_command(e.data);
    return command && part.contains(command->path) ? std::optional(sha256(command->content.view())) : std::nullopt;
}

}  // namespace lockstep
