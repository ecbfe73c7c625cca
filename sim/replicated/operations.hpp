// The planned operations of a replicated state machine's clients, drawn from a seed or read from a scenario.
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

namespace lockstep::sim {

struct client_options {
    std::uint64_t clients = 4;                             ///< each has one operation pending at a time
    duration pause_max = std::chrono::milliseconds(1500);  ///< between the starts of a client's operations
    duration timeout = std::chrono::seconds(2);  ///< the client then moves on; a late answer is still recorded
};

/// Selects the first operation of this kind that the operation's random generator produces.
enum class operation_kind : std::uint8_t { any, propose, read };

/// A client operation and its target node. If that node is down, the next running node is used. `number` seeds the
/// operation's own generator, so removing other operations does not change it. The client is `number` modulo the number
/// of clients. A client that is still waiting for an answer starts the operation later.
struct planned_operation {
    duration at{};
    node_id node;
    std::uint64_t number = 0;
    operation_kind kind = operation_kind::any;
    friend bool operator==(const planned_operation&, const planned_operation&) = default;
};

/// Draws one client's operations before `end`, sorted by time.
inline std::vector<planned_operation> draw_operations(const world& w, std::uint64_t client,
                                                      const client_options& options, std::uint64_t nodes,
                                                      duration end) {
    std::vector<planned_operation> operations;
    random_generator random = w.fork("operations", client);
    for (duration at = draw(random, duration(1), options.pause_max); at < end;
         at += draw(random, duration(1), options.pause_max))
        operations.push_back({at, node_id(1 + random.below(nodes)), operations.size() * options.clients + client});
    return operations;
}

}  // namespace lockstep::sim
