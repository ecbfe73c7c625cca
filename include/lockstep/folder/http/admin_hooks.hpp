// The functions through which an admin server reaches its node.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>

#include <cstddef>
#include <string>

namespace lockstep {

struct admin_hooks {
    unique_function<node_status()> status;
    /// Returns a function that ends the barrier. That is called when the client disconnects, and may be empty.
    /// Without the hook, POST /barrier is refused.
    unique_function<unique_function<void()>(const covered_edits&, duration timeout, barrier_scope,
                                            unique_function<void(barrier_result)>)>
        barrier;
    unique_function<std::size_t(const std::string& path, removal_choice)> removals;  ///< may be empty

    // Called for requests on the Unix socket; `change_members` also for those on a loopback port of an open cluster. If
    // one is empty, its requests are refused.
    unique_function<invite_result(node_id replaces, newcomer_role)> invite{};
    unique_function<void(member_change, duration timeout, unique_function<void(change_result)>)> change_members{};

    /// Without it, requests for history, contents and events are refused. It must outlive the server.
    history::reader* history = nullptr;
    std::string directory{};  ///< the absolute path of the replicated directory, for GET /history
    /// Without it, GET /why is refused.
    unique_function<void(std::string path, unique_function<void(path_explanation)>)> why{};
    unique_function<member_kind()> kind{};  ///< without it, the node counts as a data member
    lock_service* locks = nullptr;          ///< without it, POST /lock is refused. It must outlive the server
    /// Without it, POST /verify is refused.
    unique_function<result<std::shared_ptr<verification>>(const std::string& path)> verify{};
    unique_function<result<>(const std::string& path)> untrack{};  ///< without it, POST /untrack is refused
    /// Without it, POST /announce-rights is refused.
    unique_function<result<>(const std::string& path, std::optional<sync::rights_announcement>)> announce_rights{};
    /// Without these, POST /release and POST /withhold are refused.
    unique_function<result<std::size_t>(const std::string& path)> release{};
    unique_function<result<>()> withhold{};
    /// Whether the cluster has no keys. Only then does a port answer the status, barriers and decisions about held
    /// removals without the token. Without it, the cluster counts as one with keys.
    unique_function<bool()> is_open_cluster{};
};

/// All hooks but `invite` and `change_members`. `directory` is absolute. Stop the server before the node.
inline admin_hooks hooks_of(any_folder_node& node, const std::string& directory) {
    admin_hooks hooks;
    hooks.directory = directory;
    hooks.kind = [&node] { return node.kind(); };
    hooks.is_open_cluster = [&node] {
        const members_status members = node.status().members;
        return !members.list.empty() && !members.encrypted;
    };
    hooks.history = &node.history();
    hooks.locks = &node.locks();
    hooks.verify = [&node](const std::string& path) { return node.verify(path); };
    hooks.untrack = [&node](const std::string& path) { return node.untrack(path); };
    hooks.release = [&node](const std::string& path) { return node.release(path); };
    hooks.withhold = [&node] { return node.withhold(); };
    hooks.announce_rights = [&node](const std::string& path, auto rights) {
        return node.announce_rights(path, std::move(rights));
    };
    hooks.why = [&node](std::string path, auto done) { node.why(std::move(path), std::move(done)); };
    hooks.status = [&node] {
        node.ask_peers();  // the peers' answers appear in the next status
        return node.status();
    };
    hooks.barrier = [&node](const covered_edits& edits, duration timeout, barrier_scope scope,
                            unique_function<void(barrier_result)> done) {
        const std::uint64_t number = node.barrier(timeout, std::move(done), scope, edits);
        return [&node, number] { node.give_up_barrier(number); };
    };
    hooks.removals = [&node](const std::string& path, removal_choice choice) {
        return node.decide_removals(path, choice);
    };
    return hooks;
}

}  // namespace lockstep
