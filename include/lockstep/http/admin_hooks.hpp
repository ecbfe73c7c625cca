// The functions through which an admin server reaches its node.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/history/reader.hpp>
#include <lockstep/node/path_explanation.hpp>
#include <lockstep/node/status.hpp>

#include <cstddef>
#include <string>

namespace lockstep {

struct admin_hooks {
    unique_function<node_status()> status;
    unique_function<void(duration, unique_function<void(barrier_result)>)> barrier;
    unique_function<std::size_t(const std::string& path, removal_choice)> removals;  ///< may be empty
    /// Used instead of `barrier` if set. Returns a function that ends the barrier; it is called when the
    /// client disconnects.
    unique_function<unique_function<void()>(duration, unique_function<void(barrier_result)>)> open_barrier;
    /// Like `open_barrier`, and used instead of it if set. Without it, a barrier for all members is refused.
    unique_function<unique_function<void()>(duration, barrier_scope, unique_function<void(barrier_result)>)>
        open_scoped_barrier{};

    // Called for requests on the Unix socket; `change_members` also for those on a loopback port of an open cluster. If
    // one is empty, its requests are refused.
    unique_function<invite_result(node_id replaces)> invite{};
    unique_function<void(member_change, duration timeout, unique_function<void(change_result)>)> change_members{};

    /// Without it, requests for history, contents and events are refused. It must outlive the server.
    history::reader* history = nullptr;
    std::string directory{};  ///< the absolute path of the replicated directory, for GET /history
    /// Without it, GET /why is refused.
    unique_function<void(std::string path, unique_function<void(path_explanation)>)> why{};
};

}  // namespace lockstep
