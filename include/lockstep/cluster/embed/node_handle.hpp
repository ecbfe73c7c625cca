// The calls that `cluster` and `shared_folder` have in common, besides start and stop: status and members.
#pragma once

#include <lockstep/cluster/embed/service_handle.hpp>
#include <lockstep/cluster/embed/within.hpp>
#include <lockstep/concepts/transport.hpp>

#include <boost/asio/error.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

/// `Node` derives from hosted_node, and has `Status status()`. The base class has the rules for threads and handlers.
/// Without `within`, these calls have no time limit.
template <class Node, class Status>
class node_handle : public service_handle<Node> {
public:
    node_handle(const node_handle&) = delete;
    node_handle& operator=(const node_handle&) = delete;

    /// Completes with `(error_code, Status)`: the present cluster_status or node_status of this node.
    template <class Token>
    auto async_status(Token&& token) {
        return async_wait_status([](const Status&) { return true; }, std::forward<Token>(token));
    }
    /// Completes with the first status for which `holds` returns true. `holds` runs on the node's thread, every 20 ms.
    /// In a `cluster`, it also runs at each event.
    template <std::predicate<const Status&> Holds, class Token>
    auto async_wait_status(Holds holds, within time, Token&& token) {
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
        return this->template on_node_within<void(error_code, Status), Status>(time, std::move(begin),
                                                                               std::forward<Token>(token));
    }
    template <std::predicate<const Status&> Holds, class Token>
    auto async_wait_status(Holds holds, Token&& token) {
        return async_wait_status(std::move(holds), no_limit, std::forward<Token>(token));
    }

    /// Adds a node to a cluster without keys, and completes once it has caught up. It votes by then, if that makes
    /// three or five voters and all of them answer. It needs an id above all that the cluster has used. A cluster has
    /// at most 64 members, of which 9 vote.
    ///
    /// Like every change of members, it can be asked of any node, and can be repeated. After errc::refused, the report
    /// handler has received the reason. A change that has begun goes on after a cancellation or errc::timed_out.
    template <class Token>
    auto async_add_member(peer_address newcomer, within time, Token&& token) {
        return change(time,
                      {.kind = member_change::what::add, .node = newcomer.node, .address = std::move(newcomer.address)},
                      std::forward<Token>(token));
    }
    template <class Token>
    auto async_add_member(peer_address newcomer, Token&& token) {
        return async_add_member(std::move(newcomer), no_limit, std::forward<Token>(token));
    }
    /// Adds a node to a cluster without keys, and removes the member `old` in the same change of the voters.
    template <class Token>
    auto async_replace_member(node_id old, peer_address newcomer, within time, Token&& token) {
        return change(time,
                      {.kind = member_change::what::replace,
                       .node = newcomer.node,
                       .address = std::move(newcomer.address),
                       .replaces = old},
                      std::forward<Token>(token));
    }
    template <class Token>
    auto async_replace_member(node_id old, peer_address newcomer, Token&& token) {
        return async_replace_member(old, std::move(newcomer), no_limit, std::forward<Token>(token));
    }
    /// Completes once the member is dropped. Its node ends with errc::removed.
    template <class Token>
    auto async_remove_member(node_id member, within time, Token&& token) {
        return change(time, {.kind = member_change::what::remove, .node = member}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_remove_member(node_id member, Token&& token) {
        return async_remove_member(member, no_limit, std::forward<Token>(token));
    }
    /// Completes once the member votes. This also returns the vote to a member whose directory was wiped or restored.
    template <class Token>
    auto async_promote(node_id member, within time, Token&& token) {
        return change(time, {.kind = member_change::what::promote, .node = member}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_promote(node_id member, Token&& token) {
        return async_promote(member, no_limit, std::forward<Token>(token));
    }
    /// Makes the member a learner until it is promoted: it has the state and takes calls, but does not vote.
    template <class Token>
    auto async_demote(node_id member, within time, Token&& token) {
        return change(time, {.kind = member_change::what::demote, .node = member}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_demote(node_id member, Token&& token) {
        return async_demote(member, no_limit, std::forward<Token>(token));
    }
    /// Completes once the member leads. With `no_node`, a random one of the other voters that keep up takes over. If
    /// `preferred_leader` will undo the transfer, the report handler gets a warning before the call completes.
    template <class Token>
    auto async_transfer_leadership(node_id to, within time, Token&& token) {
        return change(time, {.kind = member_change::what::transfer, .node = to}, std::forward<Token>(token));
    }
    template <class Token>
    auto async_transfer_leadership(node_id to, Token&& token) {
        return async_transfer_leadership(to, no_limit, std::forward<Token>(token));
    }

    /// In a cluster with keys: completes with the value of the option `join` for one new node.
    template <class Token>
    auto async_invite(Token&& token) {
        return async_invite(no_node, no_limit, std::forward<Token>(token));
    }
    template <class Token>
    auto async_invite(within time, Token&& token) {
        return async_invite(no_node, time, std::forward<Token>(token));
    }
    /// The invited node takes the place of the member `replaces`, once it has caught up.
    template <class Token>
    auto async_invite(node_id replaces, within time, Token&& token) {
        return invite(time, replaces, newcomer_role::member, std::forward<Token>(token));
    }
    template <class Token>
    auto async_invite(node_id replaces, Token&& token) {
        return async_invite(replaces, no_limit, std::forward<Token>(token));
    }
    /// Only a shared_folder invites readers and witnesses. A `learner` gets no vote until it is promoted.
    template <std::same_as<newcomer_role> Role, class Token>
    auto async_invite(Role role, within time, Token&& token) {
        return invite(time, no_node, role, std::forward<Token>(token));
    }
    template <std::same_as<newcomer_role> Role, class Token>
    auto async_invite(Role role, Token&& token) {
        return async_invite(role, no_limit, std::forward<Token>(token));
    }

protected:
    static constexpr within no_limit = lockstep::detail::no_limit;

    using service_handle<Node>::service_handle;
    ~node_handle() = default;

private:
    template <class Token>
    auto invite(within time, node_id replaces, newcomer_role role, Token&& token) {
        auto begin = [replaces, role](node_host& host, Node& node, const call_ptr<std::string>& c) {
            host.invite(node, replaces, role, c);
        };
        return this->template on_node_within<void(error_code, std::string), std::string>(time, std::move(begin),
                                                                                         std::forward<Token>(token));
    }

    template <class Token>
    auto change(within time, member_change wanted, Token&& token) {
        return this->template on_node_within<void(error_code)>(
            time,
            [what = std::move(wanted)](node_host& host, Node& node, call_ptr<> c) {
                host.change_members(node, what, std::move(c));
            },
            std::forward<Token>(token));
    }
};

}  // namespace lockstep::embed
