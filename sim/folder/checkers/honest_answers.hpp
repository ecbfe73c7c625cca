// Checks a node's answers about contents. It answers `prepare` only when the chunks are durable on its disk, and it
// serves only the bytes that were asked for, whatever users do to its files.
// Source: docs/internals/decisions/0035-stored-once.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/disk_chunks.hpp>

#include <lockstep/cluster/codec/envelope.hpp>

#include <map>
#include <set>
#include <string>
#include <variant>

namespace lockstep::sim {

class honest_answers {
public:
    honest_answers(world& w, node_id node, disk_chunks& chunks) : world_(w), node_(node), chunks_(chunks) {}

    void heard(node_id from, const envelope_body& what) {
        if (const auto* q = std::get_if<prepare_query>(&what); q && !q->is_withdrawal())
            prepares_[{from, q->id}].push_back(q->manifest);
        if (const auto* q = std::get_if<chunk_query>(&what))
            for (const content::chunk_ref& chunk : q->chunks) asked_.insert(chunk.hash);
    }
    void said(node_id to, const envelope_body& what) {
        if (const auto* a = std::get_if<prepare_answer>(&what)) {
            world_.judged(checker_id::honest_answers);
            // A peer that has restarted may use an id again.
            if (std::ranges::none_of(prepares_[{to, a->id}], [this](const auto& manifest) { return has(manifest); }))
                wrong("answers a prepare before the content is durable");
        }
        if (const auto* a = std::get_if<chunk_answer>(&what))
            for (const shared_bytes& chunk : a->chunks)
                if (!chunk.empty() && !asked_.contains(sha256(chunk.view())))
                    wrong("serves bytes that nobody asked for");
    }

private:
    /// Of a list in pieces, it checks only the pieces.
    bool has(const shared_bytes& manifest) {
        return std::ranges::all_of(content::decode_manifest(manifest.view()).value().refs,
                                   [this](const content::chunk_ref& r) { return chunks_.has_or_is_excused(r.hash); });
    }
    void wrong(const std::string& what) { world_.fail(exit_class::correctness, node_name(node_) + " " + what); }

    world& world_;
    node_id node_;
    disk_chunks& chunks_;
    std::map<std::pair<node_id, std::uint64_t>, std::vector<shared_bytes>> prepares_;  ///< by peer and id
    std::set<content_hash> asked_;
};

}  // namespace lockstep::sim
