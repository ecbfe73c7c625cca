// Checks, by counting frames, that the number and size of a node's unanswered chunk queries to a peer are
// bounded. So answers cannot overwhelm the node. A query stops counting after half the answer timeout, or
// when either node makes a new connection.
// Source: docs/internals/architecture.md, "Everything is bounded"; docs/internals/traps.md 41 (scylla #31402).
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/content/pull_options.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class pull_window final : public onlooker {
public:
    /// How many connections a node has made.
    using count_connects = std::function<std::uint64_t(node_id)>;

    pull_window(world& w, count_connects connects, content::pull_options options = {})
        : onlooker(w), connects_(std::move(connects)), options_(options) {}

    void said_other(node_id from, node_id to, const envelope_body& what) override {
        if (const auto* q = std::get_if<chunk_query>(&what)) asked(from, to, *q);
    }
    void heard_other(node_id from, node_id to, const envelope_body& what) override {
        if (const auto* a = std::get_if<chunk_answer>(&what)) answered(from, to, *a);
    }
    void started(node_id node, log_position) override {
        std::erase_if(ways_, [node](const auto& known) { return known.first.first == node; });
    }
    void asked(node_id by, node_id of, const chunk_query& q) {
        std::uint64_t bytes = 0;
        for (const content::chunk_ref& chunk : q.chunks) bytes += chunk.bytes;
        if (q.chunks.size() > options_.query_chunks_max)
            wrong(by, q.chunks.size(), "chunks of one query", of, options_.query_chunks_max);
        if (q.chunks.size() > 1 && bytes > options_.query_bytes_max)
            wrong(by, bytes, "bytes of one query", of, options_.query_bytes_max);
        way& w = ways_[{by, of}];
        if (const std::uint64_t now = connects_(by) + connects_(of); std::exchange(w.connects, now) != now)
            w.open.clear();
        std::erase_if(w.open,
                      [this](const auto& open) { return open.second + options_.answer_within / 2 < world_.now(); });
        w.open[q.id] = world_.now();
        // Packs and drafts have a window each.
        const auto is_alike = [&](const auto& open) { return ((open.first ^ q.id) & chunk_query::unstored) == 0; };
        const auto count = static_cast<std::size_t>(std::ranges::count_if(w.open, is_alike));
        world_.judged(checker_id::pull_window);
        if (count > per_peer()) wrong(by, count, "queries", of, per_peer());
    }
    void answered(node_id by, node_id to, const chunk_answer& a) {
        const auto found = ways_.find({to, by});
        if (found != ways_.end()) found->second.open.erase(a.id);
    }

private:
    static constexpr std::size_t connections_max = 6;  ///< control, urgent and bulk, in both directions

    struct way {
        std::uint64_t connects = 0;                ///< the connection count of both nodes at the last query
        std::map<std::uint64_t, time_point> open;  ///< send time by query id
    };

    /// A node repeats its queries whenever a connection to the peer ends. When a process ends, all end one by one.
    std::size_t per_peer() const { return (1 + connections_max) * options_.queries_per_peer; }
    void wrong(node_id node, std::uint64_t count, const char* what, node_id of, std::uint64_t bound) {
        world_.fail(exit_class::correctness, node_name(node) + " has " + std::to_string(count) + " " + what +
                                                 " outstanding at " + node_name(of) + ", above the limit of " +
                                                 std::to_string(bound));
    }

    count_connects connects_;
    content::pull_options options_;
    std::map<std::pair<node_id, node_id>, way> ways_;  ///< by (requester, peer)
};

}  // namespace lockstep::sim
