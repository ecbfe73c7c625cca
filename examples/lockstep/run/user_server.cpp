#include "user_server.hpp"

#include "../client/node_user.hpp"
#include "socket_group.hpp"
#include "user_locks.hpp"

#include <lockstep/admin/admin_connection.hpp>
#include <lockstep/folder/http/admin_routes.hpp>
#include <lockstep/os/admin_socket.hpp>

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <map>

namespace program {
namespace {

namespace detail = lockstep::detail;
using lockstep::barrier_failure;
using lockstep::barrier_result;
using protocol = lockstep::admin_socket::protocol;

/// The texts of a barrier come from all nodes, and this node cannot tell which of their paths the caller may know. So
/// the caller gets only the kind of trouble.
barrier_result without_paths(barrier_result result) {
    const auto text = [](barrier_failure why) -> std::string {
        switch (why) {
            case barrier_failure::unwritable: return "a node cannot write a path";
            case barrier_failure::unreadable: return "this node cannot read a path";
            case barrier_failure::disk_absent: return "the disk of a path is not mounted on this node";
            case barrier_failure::removal_held: return "a path is missing on this node, but nobody removed it";
            case barrier_failure::ignore_error: return "this node cannot use its ignore rules";
            case barrier_failure::too_large: return "a file on this node is too large";
            case barrier_failure::late: break;
        }
        return "the time is over, and the edits are not on all nodes yet";
    };
    result.missing = result.ok ? "" : text(result.why) + ". An admin sees more with `lockstep status`";
    return result;
}

/// Has only what POST /barrier and POST /lock need.
lockstep::admin_hooks hooks_for_user(lockstep::any_folder_node& node, user_locks& locks) {
    lockstep::admin_hooks hooks;
    hooks.kind = [&node] { return node.kind(); };
    hooks.locks = &locks;
    hooks.barrier = [&node](const lockstep::covered_edits& edits, lockstep::duration timeout,
                            lockstep::barrier_scope scope, lockstep::unique_function<void(barrier_result)> done) {
        auto ended = [tell = std::move(done)](barrier_result result) { tell(without_paths(std::move(result))); };
        const std::uint64_t number = node.barrier(timeout, std::move(ended), scope, edits);
        return [&node, number] { node.give_up_barrier(number); };
    };
    return hooks;
}

detail::admin_answer too_many(const char* whose, std::size_t limit, const char* things) {
    return detail::admin_answer::failure(detail::http_status::service_unavailable,
                                         whose + (" " + std::to_string(limit)) + " " + things +
                                             " on this node, which is the limit: wait for one to end");
}

}  // namespace

/// What one user has open.
struct caller {
    caller(lockstep::asio_runtime& rt, lockstep::any_folder_node& node, detail::request_handler react)
        : locks(node.locks(), [&rt] { return rt.now(); }), routes(hooks_for_user(node, locks)),
          connections(std::make_shared<detail::admin_connections>(std::move(react), "barriers")) {}
    caller(const caller&) = delete;
    caller& operator=(const caller&) = delete;
    ~caller() {
        connections->stopped = true;
        routes.stop();
    }

    std::size_t barriers() const { return connections->waits; }
    std::size_t idle_connections() const {
        return static_cast<std::size_t>(std::ranges::count_if(connections->open, &detail::admin_connection::is_idle));
    }
    bool is_gone() { return connections->open.empty() && locks.count() == 0; }

    user_locks locks;
    detail::admin_routes routes;
    std::shared_ptr<detail::admin_connections> connections;
};

class user_server::body {
public:
    body(lockstep::asio_runtime& rt, lockstep::any_folder_node& node, std::string directory, ::gid_t group)
        : rt_(rt), node_(node), directory_(std::move(directory)), group_(group) {}

    lockstep::result<> listen() { return take(provide_user_socket(directory_, group_, /*present=*/0)); }

    void repair() {
        if (!acceptor_.is_open() || std::exchange(is_repairing_, true)) return;
        lockstep::offload(
            rt_, lockstep::lane::files,
            [directory = directory_, group = group_, inode = inode_] {
                return provide_user_socket(directory, group, inode);
            },
            alive_.guard([this](lockstep::result<user_socket> made) {
                is_repairing_ = false;
                (void)take(std::move(made));  // the next call tries again
            }));
    }

    void stop() {
        alive_.end();
        callers_.clear();
        if (acceptor_.is_open()) remove_user_socket(directory_);
        lockstep::error_code ignored;
        acceptor_.close(ignored);
    }

private:
    lockstep::result<> take(lockstep::result<user_socket> made) {
        if (!made) return made.error();
        if (!made->listener) return {};
        lockstep::error_code error;
        acceptor_.close(error);
        acceptor_.assign(protocol(), made->listener.get(), error);
        if (error) return error;
        made->listener.release();
        inode_ = made->inode;
        accept();
        return {};
    }

    void accept() {
        acceptor_.async_accept(alive_.guard([this](lockstep::error_code error, protocol::socket socket) {
            if (error == boost::asio::error::operation_aborted) return;
            if (error) return accept_later();  // the usual cause is too many open files
            admit(std::move(socket));
            accept();
        }));
    }

    void accept_later() {
        retry_.expires_after(std::chrono::milliseconds(100));
        retry_.async_wait(alive_.guard([this](lockstep::error_code cancelled) {
            if (!cancelled) accept();
        }));
    }

    /// The mode of the socket is not enough, since `chmod -R` widens it. One user's processes may differ in their groups.
    void admit(protocol::socket socket) {
        const auto peer = peer_of(socket.native_handle());
        if (!peer) return;
        const bool is_allowed =
            is_from_group(socket.native_handle(), group_) || lockstep::os::is_self_or_root(peer->user);
        make_room();
        auto handler = [this, user = peer->user](const detail::http_request& asked, detail::admin_caller standing) {
            return react(callers_.at(user), asked, standing);
        };
        const caller& who = callers_.try_emplace(peer->user, rt_, node_, handler).first->second;
        const auto standing = is_allowed ? detail::admin_caller::owner : detail::admin_caller::other_user;
        std::make_shared<detail::admin_connection>(std::move(socket), standing, who.connections)->read();
    }

    void make_room() {
        for (auto at = callers_.begin(); at != callers_.end();)
            at = at->second.is_gone() ? callers_.erase(at) : std::next(at);
        if (total([](caller& one) { return one.idle_connections(); }) < idle_connections_max) return;
        const auto idle_of = [](const auto& each) { return each.second.idle_connections(); };
        const auto& open = std::ranges::max_element(callers_, {}, idle_of)->second.connections->open;
        (*std::ranges::find_if(open, &detail::admin_connection::is_idle))->close();
    }

    detail::admin_reaction react(caller& who, const detail::http_request& asked, detail::admin_caller standing) {
        const auto forbidden = [](const char* why) {
            return detail::admin_answer::failure(detail::http_status::forbidden, why);
        };
        if (standing != detail::admin_caller::owner)
            return forbidden("permission denied: this user is not a member of the node's --user-group");
        const std::string route = detail::split_target(asked).path;
        if (route == "/barrier") {
            if (who.barriers() >= barriers_per_user_max)
                return too_many("this user has", barriers_per_user_max, "barriers");
            if (total([](caller& one) { return one.barriers(); }) >= barriers_max)
                return too_many("the members of --user-group have", barriers_max, "barriers");
        } else if (route == "/lock") {
            if (who.locks.count() >= locks_per_user_max) return too_many("this user has", locks_per_user_max, "locks");
            if (total([](caller& one) { return one.locks.count(); }) >= locks_max)
                return too_many("the members of --user-group have", locks_max, "locks");
        } else {
            return forbidden("this socket answers only /barrier and /lock");
        }
        return who.routes.react(asked, standing);
    }

    template <class Count>
    std::size_t total(Count count) {
        std::size_t sum = 0;
        for (auto& [user, one] : callers_) sum += count(one);
        return sum;
    }

    lockstep::asio_runtime& rt_;
    lockstep::any_folder_node& node_;
    const std::string directory_;
    const ::gid_t group_;
    protocol::acceptor acceptor_{rt_.context()};
    boost::asio::steady_timer retry_{rt_.context()};
    ::ino_t inode_ = 0;  ///< of the socket's file
    bool is_repairing_ = false;
    std::map<::uid_t, caller> callers_;
    lockstep::lifetime alive_;
};

user_server::user_server(lockstep::asio_runtime& rt, lockstep::any_folder_node& node, std::string directory,
                         ::gid_t group)
    : body_(std::make_unique<body>(rt, node, std::move(directory), group)) {}
user_server::~user_server() = default;

lockstep::result<> user_server::listen() { return body_->listen(); }
void user_server::repair() { body_->repair(); }
void user_server::stop() { body_->stop(); }

}  // namespace program
