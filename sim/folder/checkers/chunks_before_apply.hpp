// Checks that a node has a command's manifest and all its chunks before it applies the command. The node needs them to
// build the file and to serve its peers. Only an entry that was committed before it reached the node's log may be
// excused: by a full disk, or because the file may be thin and the node has recorded the commit. Chunks that users
// have destroyed on all members are not needed.
// Source: docs/internals/architecture.md, "The log carries decisions, chunks carry contents".
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/needed_chunks.hpp>

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class chunks_before_apply {
public:
    /// `holds` tells whether a node's store has a chunk, or has lost it to a fault or to users.
    /// `is_excused` tells whether a node may go without the committed content of this index and size.
    chunks_before_apply(world& w, std::function<bool(node_id, const content_hash&)> holds, needed_chunks needed = {},
                        std::function<bool(node_id, log_index, std::uint64_t)> is_excused = {})
        : world_(w), holds_(std::move(holds)), needed_(needed), is_excused_(std::move(is_excused)) {}

    /// Call when the entries from `first` to `last` become durable. `committed` is the cluster's index before that.
    void logged(node_id node, log_index first, log_index last, log_index committed) {
        std::set<log_index>& open = undecided_[node];
        open.erase(open.lower_bound(first), open.end());
        for (log_index i = std::max(first, committed + 1); i <= last; ++i) open.insert(i);
    }

    void applied(node_id node, const raft::entry& e) {
        const bool was_undecided = undecided_[node].erase(e.index) != 0;
        if (e.kind != raft::entry_kind::command || !is_chunked_command(e.data.view())) return;
        const auto command = decode_command(e.data);
        if (!command || (!was_undecided && is_excused_ && is_excused_(node, e.index, command->size))) return;
        world_.judged(checker_id::chunks_before_apply);
        if (needed_.of(*command).all(std::bind_front(holds_, node))) return;
        world_.fail(exit_class::correctness, node_name(node) + " applies index " + std::to_string(e.index.value) +
                                                 " without the chunks of " + command->path);
    }

private:
    world& world_;
    std::function<bool(node_id, const content_hash&)> holds_;
    needed_chunks needed_;
    std::function<bool(node_id, log_index, std::uint64_t)> is_excused_;
    std::map<node_id, std::set<log_index>> undecided_;  ///< when they were logged; until they are applied
};

}  // namespace lockstep::sim
