// A node behind virtual calls, so that the code which uses it need not compile it.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/concepts/observer.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace lockstep {

/// Receives the messages of a node in order, on a thread of the node. It may call the node, and wait for the result. Its
/// exceptions are ignored. Without a handler, the node prints warnings and errors to stderr.
using report_handler = std::function<void(const report&)>;

class asio_runtime;
struct standard_policies;
struct tls_policies;

namespace embed {

/// Anything that a node_host starts and stops. All functions run on the node's thread.
class hosted_service {
public:
    hosted_service() = default;
    hosted_service(const hosted_service&) = delete;
    hosted_service& operator=(const hosted_service&) = delete;
    virtual ~hosted_service() = default;

    /// If an option caused the error, the text begins with its name.
    virtual void start(unique_function<void(error_code, std::string)> started) = 0;
    virtual void hand_over(unique_function<void()> done) = 0;
    virtual void stop() = 0;
    /// Called after stop(), once no background job runs. Completes the calls for which errc::halted would be wrong.
    virtual void abandon_calls() {}
    /// A node that has events calls `listener` at each. It replaces an earlier one, and may only ask for the status.
    virtual void listen_to_events([[maybe_unused]] unique_function<void()> listener) {}
    /// The cause of a fatal report.
    virtual error_code failure() const = 0;
};

/// A member of a cluster.
class hosted_node : public hosted_service {
public:
    /// Optional. Why no member may be added at this address, or an empty string.
    std::string (*refusal_of_address)(const std::string&) = nullptr;

    /// Returns a number for give_up_change().
    virtual std::uint64_t change_members(const member_change& change, duration timeout,
                                         unique_function<void(change_result)> done) = 0;
    virtual void give_up_change(std::uint64_t number) = 0;
    virtual invite_result invite(node_id replaces, newcomer_role role) = 0;
};

/// The brief jobs that the event loop of a `cluster` runs itself.
struct loop_work {
    bool log = false;
    bool apply = false;
};

struct made_node {
    std::unique_ptr<hosted_service> node;
    std::string wrong_option{};  ///< without a node: one line that begins with the option's name
    loop_work on_loop{};
    error_code error = errc::invalid_argument;  ///< without a node
};

using node_factory = unique_function<made_node(asio_runtime&, report_handler)>;

}  // namespace embed
}  // namespace lockstep
