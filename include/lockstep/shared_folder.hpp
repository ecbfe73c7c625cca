// A directory that is kept identical on every node of a cluster, as one object: docs/shared_folder.md.
#pragma once

#include <lockstep/embed/hosted_folder.hpp>
#include <lockstep/embed/node_handle.hpp>

#include <cstdint>
#include <utility>

namespace lockstep {

/// One node of the cluster, with threads of its own. embed/node_handle.hpp has the calls for start, stop, status and
/// members, and the rules for threads and cancellation.
///
/// async_start() creates missing directories, with their parents. It never creates the replicated directory for a state
/// directory that has been in use, since the directory's disk may only be unmounted.
template <class Policies = standard_policies>
class shared_folder : public embed::node_handle<embed::hosted_folder, node_status> {
public:
    /// Checks nothing yet: a wrong option fails async_start().
    shared_folder(executor_type executor, node_options options, report_handler reports = {})
        : node_handle(
              std::move(executor),
              [given = std::move(options)](asio_runtime& rt, report_handler observe) {
                  return embed::make_folder<Policies>(rt, std::move(observe), given);
              },
              std::move(reports)) {}

    /// Completes once every file that was closed here before the call is committed, and is on the disk of every
    /// reachable node. This disk then also holds all that was committed before the call.
    ///
    /// Signature: `void(error_code, barrier_result)`. With errc::timed_out and errc::needs_person, the result says what
    /// is missing. errc::would_block: embed::hosted_folder::barriers_max barriers are pending.
    template <class Token>
    auto async_barrier(within time, Token&& token) {
        auto begin = [time](embed::node_host&, embed::hosted_folder& node, embed::call_ptr<barrier_result> c) {
            node.barrier(time.limit, std::move(c));
        };
        return on_node<void(error_code, barrier_result), barrier_result>(begin, std::forward<Token>(token));
    }

    /// Completes with the changes that have reached this disk since `cursor`, and waits if there are none. Completes at
    /// once with `rescan` if the node cannot tell them, as for cursor 0. Each reader keeps its own cursor.
    ///
    /// Signature: `void(error_code, folder_changes)`. A cancelled call loses no change: repeat it with the same cursor.
    /// errc::would_block: embed::hosted_folder::readers_max calls are pending.
    template <class Token>
    auto async_changes(std::uint64_t cursor, Token&& token) {
        auto begin = [cursor](embed::node_host&, embed::hosted_folder& node, embed::call_ptr<folder_changes> c) {
            node.changes(cursor, std::move(c));
        };
        return on_node<void(error_code, folder_changes), folder_changes>(begin, std::forward<Token>(token));
    }
};

}  // namespace lockstep

#define LOCKSTEP_HAS_SHARED_FOLDER  // see standard_policies.hpp
#if !defined(LOCKSTEP_COMPILED) || defined(LOCKSTEP_HAS_POLICIES)
#include <lockstep/embed/make_folder.hpp>
#include <lockstep/standard_policies.hpp>
#endif
