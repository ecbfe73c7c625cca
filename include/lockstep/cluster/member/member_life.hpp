// The life cycle of a member: whether it is starting, has stopped or has failed, and who is told of a failure.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/observer.hpp>

#include <string>
#include <utility>

namespace lockstep::detail {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <observer Observer>
class member_life {
public:
    member_life(const member_options& options, Observer& reports, const member_callbacks& callbacks)
        : options_(options), observer_(reports), callbacks_(callbacks) {}

    // Only the member calls these three.
    void begin_start(unique_function<void(start_result)> started) { started_ = std::move(started); }
    void complete_start() { std::exchange(started_, {})({}); }
    void mark_stopped() noexcept { stopped_ = true; }

    /// Stops the node, and ends its start with this error.
    void refuse_start(start_result why) {
        failure_ = why.code;
        auto started = std::move(started_);
        callbacks_.failed();
        started(std::move(why));
    }

    /// Stops the node after a fatal error, so that it answers no peer. One such error is a failed fsync, which leaves
    /// it unknown which log entries are durable.
    void fail(std::string why, error_code code = errc::other) { fail_with({code, std::move(why)}); }
    void fail_with(start_result why) {
        if (stopped_) return;
        failure_ = why.code;
        callbacks_.failed();
        std::string cause = callbacks_.cause_of_failure ? callbacks_.cause_of_failure() : std::string();
        if (cause.empty()) observer_.observe({report::level::fatal, std::move(why.text), why.kind});
        else observer_.observe({report::level::fatal, std::move(cause)});
    }

    /// Calls fail() when the log shows that another process has opened a session under this node's id.
    void fail_as_superseded() {
        fail("another process has started with this node's id: this node stops", errc::wrong_node);
    }
    /// Calls fail() for a file of the state directory that cannot be written.
    void fail_writing(const std::string& file, const error_code& why) {
        const std::string path = options_.directory + "/" + file;
        if (started_) refuse_start({why, path + ": " + why.message()});
        else fail("writing " + path + " failed, this node stops (" + why.message() + ")", why);
    }
    void fail_writing_log(const storage_error& e) {
        fail("writing the Raft log failed, this node stops (" + e.detail + ": " + e.code.message() + ")", e.code);
    }

    bool stopped() const noexcept { return stopped_; }
    /// Whether the member stopped because of an error. The observer has received the reason.
    bool failed() const noexcept { return failure_.failed(); }
    error_code failure() const noexcept { return failure_; }

private:
    const member_options& options_;
    Observer& observer_;
    const member_callbacks& callbacks_;
    unique_function<void(start_result)> started_;  ///< empty once the start has ended
    bool stopped_ = false;
    error_code failure_;
};

}  // namespace lockstep::detail
