// Checks that the author of a chunk of the tree keeps a private copy until every voter has the chunk.
// Source: docs/internals/decisions/0035-stored-once.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/disk_chunks.hpp>

#include <lockstep/raft/configuration.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>

namespace lockstep::sim {

class authors_copy {
public:
    /// Returns null for a node that is no data member, or whose state was replaced after that index.
    using find_disk = std::function<disk_chunks*(node_id, log_index)>;

    authors_copy(const chunked_contents& contents, const std::vector<node_id>& founders, find_disk disk)
        : contents_(contents), disk_(std::move(disk)) {
        for (const node_id id : founders) voter_since_[id] = {};
    }

    /// Call with each configuration that reaches a log. A node acts on it before it is committed.
    void logged(const raft::configuration& c) {
        std::erase_if(voter_since_, [&](const auto& voter) { return !c.is_voter(voter.first); });
    }
    /// Call with each configuration that a node applies while no log has a later one.
    void committed(log_index index, const raft::configuration& c) {
        for (const auto& [id, disk] : c.voters) voter_since_.emplace(id, index);
    }

    /// Call when the process that proposed an entry applies it. One that ends before may never log the entry, and the
    /// majority is then complete without it.
    void applied_by_author(log_index index) { authored_.insert(index); }

    void check(world& w) {
        contents_.for_each_current([&](const folder::entry& e, const chunked_content& c) {
            disk_chunks* const author = disk_(c.author, c.first);
            if (!author || e.content_version != c.first || !authored_.contains(c.first)) return;
            for (const content_hash& chunk : c.new_data)
                if (!author->has(chunk, disk_chunks::reach::private_copies) && !author->was_hit(chunk))
                    check_voters(w, c, chunk);
        });
    }

private:
    void check_voters(world& w, const chunked_content& c, const content_hash& chunk) {
        w.judged(checker_id::authors_copy);
        for (const auto& [id, since] : voter_since_) {
            disk_chunks* const voter = disk_(id, c.first);
            if (!voter || id == c.author || since > c.first || voter->has_or_is_excused(chunk)) continue;
            w.fail(exit_class::correctness, node_name(c.author) + " has no private copy of its " + c.path +
                                                ", committed at index " + std::to_string(c.first.value) +
                                                ", although " + node_name(id) + " lacks it");
        }
    }

    const chunked_contents& contents_;
    find_disk disk_;
    std::map<node_id, log_index> voter_since_;
    std::set<log_index> authored_;
};

}  // namespace lockstep::sim
