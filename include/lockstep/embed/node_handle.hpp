// The calls that `cluster` and `shared_folder` have in common: start, stop, status and members.
#pragma once

#include <lockstep/concepts/transport.hpp>
#include <lockstep/embed/initiation.hpp>
#include <lockstep/embed/within.hpp>

#include <boost/asio/async_result.hpp>
#include <boost/asio/error.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

/// `Node` derives from hosted_node, and has `Status status()`.
///
/// Thread safety: any thread may call any function, also at the same time as others. Each call completes exactly once,
/// on the executor of its handler, and never inside the call. Until then it keeps work on that executor. A call that is
/// cancelled through its slot completes with operation_aborted. A call to a node that does not run completes with
/// errc::halted. docs/reference.md lists all errors.
template <class Node, class Status>
class node_handle {
public:
    using executor_type = boost::asio::any_io_executor;

    node_handle(const node_handle&) = delete;
    node_handle& operator=(const node_handle&) = delete;

    /// The executor of handlers that have none of their own.
    executor_type get_executor() const noexcept { return executor_; }
    /// Why the start failed or the node stopped by itself, in one line. Otherwise empty.
    std::string failure() const { return host_->failure(); }

    /// Opens the directory and listens. Does not wait for a leader. A node starts only once.
    template <class Token>
    auto async_start(Token&& token) {
        return on_host<void(error_code)>([](node_host& host, call_ptr<> c) { host.start(std::move(c)); },
                                         std::forward<Token>(token));
    }
    /// Hands leadership over, completes all pending calls, and frees the port and the directory.
    template <class Token>
    auto async_stop(Token&& token) {
        return on_host<void(error_code)>([](node_host& host, call_ptr<> c) { host.stop(std::move(c)); },
                                         std::forward<Token>(token));
    }
    /// Waits until the node has ended. The error is the cause, if it was not asked to stop.
    template <class Token>
    auto async_stopped(Token&& token) {
        return on_host<void(error_code)>([](node_host& host, call_ptr<> c) { host.await_end(std::move(c)); },
                                         std::forward<Token>(token));
    }

    template <class Token>
    auto async_status(Token&& token) {
        return async_wait_status([](const Status&) { return true; }, std::forward<Token>(token));
    }
    /// Completes with the first status for which `holds` returns true. `holds` runs on the node's thread, every 20 ms.
    /// In a `cluster`, it also runs at each event.
    template <std::predicate<const Status&> Holds, class Token>
    auto async_wait_status(Holds holds, Token&& token) {
        auto begin = [test = std::move(holds)](node_host& host, Node& node, const call_ptr<Status>& c) mutable {
            host.watch_status(c, [&node, c, is_it = std::move(test)]() mutable {
                try {
                    if (Status now = node.status(); std::invoke(is_it, std::as_const(now)))
                        c->complete({}, std::move(now));
                } catch (...) {
                    c->fail(errc::machine_failed);
                }
            });
        };
        return on_node<void(error_code, Status), Status>(std::move(begin), std::forward<Token>(token));
    }

    // A change of members can be asked of any node, and can be repeated. It has no time limit. After errc::refused, the
    // report handler has received the reason. A change that has begun goes on after a cancellation.

    /// Adds a node to a cluster without keys. Completes once it has caught up. It becomes a voter if that gives the
    /// cluster three or five.
    template <class Token>
    auto async_add_member(peer_address newcomer, Token&& token) {
        return change({.kind = member_change::what::add, .node = newcomer.node, .address = std::move(newcomer.address)},
                      std::forward<Token>(token));
    }
    /// Adds a node to a cluster without keys, and removes the member `old` in the same change of the voters.
    template <class Token>
    auto async_replace_member(node_id old, peer_address newcomer, Token&& token) {
        return change({.kind = member_change::what::replace,
                       .node = newcomer.node,
                       .address = std::move(newcomer.address),
                       .replaces = old},
                      std::forward<Token>(token));
    }
    template <class Token>
    auto async_remove_member(node_id member, Token&& token) {
        return change({.kind = member_change::what::remove, .node = member}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_promote(node_id member, Token&& token) {
        return change({.kind = member_change::what::promote, .node = member}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_demote(node_id member, Token&& token) {
        return change({.kind = member_change::what::demote, .node = member}, std::forward<Token>(token));
    }
    /// With `no_node`, the other voter that lacks the fewest entries takes over.
    template <class Token>
    auto async_transfer_leadership(node_id to, Token&& token) {
        return change({.kind = member_change::what::transfer, .node = to}, std::forward<Token>(token));
    }

    /// In a cluster with keys: completes with the value of the option `join` for one new node.
    template <class Token>
    auto async_invite(Token&& token) {
        return async_invite(no_node, std::forward<Token>(token));
    }
    /// The invited node takes the place of the member `replaces`, once it has caught up.
    template <class Token>
    auto async_invite(node_id replaces, Token&& token) {
        return on_node<void(error_code, std::string), std::string>(
            [replaces](node_host& host, Node&, const call_ptr<std::string>& c) {
                host.invite(replaces, newcomer_role::member, c);
            },
            std::forward<Token>(token));
    }
    /// The first invitation with a role needs all reachable members to be upgraded. Only a shared_folder invites readers
    /// and witnesses.
    template <std::same_as<newcomer_role> Role, class Token>
    auto async_invite(Role role, Token&& token) {
        return on_node<void(error_code, std::string), std::string>(
            [role](node_host& host, Node&, const call_ptr<std::string>& c) { host.invite(no_node, role, c); },
            std::forward<Token>(token));
    }

protected:
    node_handle(executor_type executor, node_factory make, report_handler reports)
        : executor_(std::move(executor)),
          host_(node_host::launch(boost::asio::query(executor_, boost::asio::execution::context), std::move(make),
                                  std::move(reports))) {}
    /// Stops the node without handing leadership over, and completes all pending calls.
    ~node_handle() { host_->close(); }

    /// Starts a call. If the node runs, `begin(host, node, call_ptr<Values...>)` runs on its thread. `finish` turns
    /// `Values` into the arguments of `Signature`: see handler_operation.
    template <class Signature, class... Values, class Begin, class Token, class Finish = pass_on>
    auto on_node(Begin begin, Token&& token, Finish finish = {}) {
        auto if_running = [run = std::move(begin)](node_host& host, call_ptr<Values...> c) mutable {
            if (hosted_node* node = host.node()) run(host, static_cast<Node&>(*node), std::move(c));
            else c->fail(errc::halted);
        };
        return on_host<Signature, Values...>(std::move(if_running), std::forward<Token>(token), std::move(finish));
    }

private:
    template <class Signature, class... Values, class Begin, class Token, class Finish = pass_on>
    auto on_host(Begin begin, Token&& token, Finish finish = {}) {
        return boost::asio::async_initiate<Token, Signature>(initiation<Values...>{executor_, host_}, token,
                                                             std::move(begin), std::move(finish));
    }

    template <class Token>
    auto change(member_change wanted, Token&& token) {
        return on_node<void(error_code)>(
            [what = std::move(wanted)](node_host& host, Node&, call_ptr<> c) {
                host.change_members(what, std::move(c));
            },
            std::forward<Token>(token));
    }

    executor_type executor_;
    std::shared_ptr<node_host> host_;
};

}  // namespace lockstep::embed
