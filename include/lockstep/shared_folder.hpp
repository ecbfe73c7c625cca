// A directory that is kept identical on every node of a cluster, as one object: docs/shared_folder.md.
#pragma once

#include <lockstep/cluster/embed/node_handle.hpp>
#include <lockstep/folder/embed/hosted_folder.hpp>
#include <lockstep/os/platform.hpp>

#include <cstdint>
#include <utility>

namespace lockstep {

/// One node of the cluster, with threads of its own. It is neither copied nor moved. For the errors and the rules for
/// threads and cancellation, see docs/reference.md.
///
/// async_start() creates missing directories, with their parents. It never creates the replicated directory for a state
/// directory that has been in use, since the directory's disk may only be unmounted.
///
/// A path is relative to the directory, and "" is the directory itself. A path that has ".", ".." or an empty name, or
/// is in `.lockstep`, gives errc::invalid_argument.
///
/// For async_why() and the calls that read the history, errc::would_block means that 64 of them are pending, or that
/// the history is busy. With errc::not_found, the path did not exist then, or the result's `refused` says why the
/// history lacks the answer. Without a history, that is `too_old`.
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
    /// is missing. errc::would_block: 1,024 barriers are pending.
    template <class Token>
    auto async_barrier(within time, Token&& token) {
        return async_barrier(time, barrier_scope::reachable_nodes, std::forward<Token>(token));
    }
    /// With barrier_scope::all_members, it also waits for unreachable nodes.
    template <class Token>
    auto async_barrier(within time, barrier_scope scope, Token&& token) {
        return async_barrier(time, scope, std::string(), std::forward<Token>(token));
    }
    /// Waits only for the edits at, above and below `path`, such as "site/logs", and fails only for troubles there.
    /// errc::invalid_argument: `path` is not relative to the replicated directory.
    template <class Token>
    auto async_barrier(within time, barrier_scope scope, std::string path, Token&& token) {
        return ask<barrier_result>(&hosted::barrier, std::forward<Token>(token), time.limit, scope, std::move(path));
    }

    /// Completes with the changes that have reached this disk since `cursor`, and waits if there are none. Completes at
    /// once with `rescan` if the node cannot tell them, as for cursor 0. Each reader keeps its own cursor.
    ///
    /// Signature: `void(error_code, folder_changes)`. A cancelled call loses no change: repeat it with the same cursor.
    /// errc::would_block: 1,024 calls are pending.
    template <class Token>
    auto async_changes(std::uint64_t cursor, within time, Token&& token) {
        return ask_within<folder_changes>(time, &hosted::changes, std::forward<Token>(token), cursor);
    }
    template <class Token>
    auto async_changes(std::uint64_t cursor, Token&& token) {
        return async_changes(cursor, no_limit, std::forward<Token>(token));
    }

    /// Completes once this node holds the lock, and this disk has the edits of all earlier holders that unlocked without
    /// an error. See docs/operating/scripts.md.
    ///
    /// Signature: `void(error_code, folder_lock)`. Errors: busy, timed_out, needs_person, refused, would_block,
    /// invalid_argument. The result's failure() gives the reason.
    template <class Token>
    auto async_lock(lock_options wanted, Token&& token) {
        return ask<folder_lock>(&hosted::lock, std::forward<Token>(token), std::move(wanted));
    }
    /// Commits the files that were closed here before the call, and then frees the lock. It goes on after a cancellation.
    ///
    /// Signature: `void(error_code, std::string reason)`. errc::needs_person: an edit of this node could not be read, or
    /// met a conflict. errc::lock_lost: the edits still arrive, but another holder may have missed them.
    template <class Token>
    auto async_unlock(folder_lock lock, within time, Token&& token) {
        return ask_within<std::string>(time, &hosted::unlock, std::forward<Token>(token), std::move(lock));
    }
    template <class Token>
    auto async_unlock(folder_lock lock, Token&& token) {
        return async_unlock(std::move(lock), no_limit, std::forward<Token>(token));
    }
    /// Completes when the lock is released, or with an error when the work under it must stop.
    ///
    /// Signature: `void(error_code)`. errc::would_block: such a call for this lock is pending.
    template <class Token>
    auto async_lock_ended(folder_lock lock, within time, Token&& token) {
        auto begin = [held = std::move(lock)](embed::node_host&, hosted& node, const embed::call_ptr<>& c) {
            node.locks().await_end(held, c);
        };
        return on_node_within<void(error_code)>(time, std::move(begin), std::forward<Token>(token));
    }
    template <class Token>
    auto async_lock_ended(folder_lock lock, Token&& token) {
        return async_lock_ended(std::move(lock), no_limit, std::forward<Token>(token));
    }

    /// Accepts or restores the held removals at and below `path`. Completes with the number of paths affected. A node
    /// that is still starting holds none yet.
    template <class Token>
    auto async_decide_removals(std::string path, removal_choice choice, Token&& token) {
        return ask<std::size_t>(&hosted::decide_removals, std::forward<Token>(token), std::move(path), choice);
    }

    /// Completes with a path_explanation: how `path` stands on this node, and why.
    template <class Token>
    auto async_why(std::string path, Token&& token) {
        return ask<path_explanation>(&hosted::why, std::forward<Token>(token), std::move(path));
    }
    /// Completes with a history::record_page. The query's `limit` must be from 1 to 1,000, or the error is
    /// errc::invalid_argument.
    template <class Token>
    auto async_records(history::record_query query, Token&& token) {
        return ask<history::record_page>(&hosted::records, std::forward<Token>(token), std::move(query));
    }
    /// Completes with a history::past_tree: the names and attributes of all files at a moment. `{}` is the newest edit
    /// that this node has applied.
    template <class Token>
    auto async_tree(history::moment at, Token&& token) {
        return ask<history::past_tree>(&hosted::tree, std::forward<Token>(token), at);
    }
    /// Completes with a file_version: the bytes that a file had at a moment, or the target of a link. Errors:
    /// not_found, is_a_directory, and too_large for more than `bytes_max`.
    template <class Token>
    auto async_content(std::string path, history::moment at, std::size_t bytes_max, Token&& token) {
        return ask<file_version>(&hosted::content, std::forward<Token>(token), std::move(path), at, bytes_max);
    }

    /// Opens an `admin_port` (admin_port.hpp) until the node ends. If the node is starting, the call waits for that.
    /// Completes with `(error_code, admin_port::access)`.
    ///
    /// errc::address_invalid: the address is not "IP:PORT". errc::permission_denied: it is not a loopback address, and
    /// `insecure` is not set. errc::already_exists: the port is open already.
    template <class Port, class Token>
    auto async_serve(Port port, Token&& token) {
        using access = typename Port::access;
        auto begin = [wanted = std::move(port)](embed::node_host& host, hosted& node,
                                                const embed::call_ptr<access>& c) {
            host.watch(c, [wanted, &node, c] {
                if (!node.place) return;
                if (auto opened = wanted.open(node, *node.place)) c->complete({}, std::move(*opened));
                else c->fail(opened.error());
            });
        };
        return on_node<void(error_code, access), access>(std::move(begin), std::forward<Token>(token));
    }

private:
    using hosted = embed::hosted_folder;

    /// Starts a call with the signature `void(error_code, Value)`, which `function` carries out.
    template <class Value, class Function, class Token, class... Arguments>
    auto ask(Function function, Token&& token, Arguments... arguments) {
        return ask_within<Value>(no_limit, function, std::forward<Token>(token), std::move(arguments)...);
    }
    template <class Value, class Function, class Token, class... Arguments>
    auto ask_within(within time, Function function, Token&& token, Arguments... arguments) {
        auto begin = [function, arguments...](embed::node_host&, hosted& node, const embed::call_ptr<Value>& c) {
            (node.*function)(arguments..., c);
        };
        return on_node_within<void(error_code, Value), Value>(time, std::move(begin), std::forward<Token>(token));
    }
};

}  // namespace lockstep

// The class stays declared, so that this is the only error.
#ifdef LOCKSTEP_PORTABLE
#error "shared_folder needs Linux, and a build without LOCKSTEP_PORTABLE: see docs/installing.md"
#else
#define LOCKSTEP_HAS_SHARED_FOLDER  // see standard_policies.hpp
#if !defined(LOCKSTEP_COMPILED) || defined(LOCKSTEP_HAS_POLICIES)
#include <lockstep/folder/embed/make_folder.hpp>
#include <lockstep/standard_policies.hpp>
#endif
#endif
