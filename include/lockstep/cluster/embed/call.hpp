// One call of the user, as the node's thread sees it: something that must be completed exactly once.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/unique_function.hpp>

#include <memory>
#include <utility>

namespace lockstep::embed {

/// Only the first completion counts. A call that is destroyed without one completes with errc::halted, so no path can
/// lose a call. Used by one thread at a time.
class call {
public:
    call() = default;
    call(const call&) = delete;
    call& operator=(const call&) = delete;
    virtual ~call() = default;

    bool is_done() const noexcept { return is_done_; }
    virtual void fail(error_code why) = 0;

    /// Optional. Runs when the user cancels the call, or its time is up. Unless it completes the call, the error
    /// `cancelled_with` follows.
    unique_function<void()> on_cancel;
    error_code cancelled_with;  ///< operation_aborted or timed_out; set before `on_cancel` runs
    bool ends_itself = false;   ///< `on_cancel` completes the call, now or later, so no error follows
    /// Optional. Whether the call has begun to change something, so that a total cancellation must be ignored.
    unique_function<bool()> has_effect;
    unique_function<void()> stop_timer;  ///< set if the node_host watches the time limit

protected:
    /// Returns false if the call was completed before.
    bool end() {
        if (std::exchange(is_done_, true)) return false;
        if (stop_timer) stop_timer();
        return true;
    }

private:
    bool is_done_ = false;
};

template <class... Values>
class completion : public call {
public:
    void complete(error_code error, Values... values) {
        if (end()) deliver(error, std::move(values)...);
    }
    void fail(error_code why) final { complete(why, Values{}...); }

private:
    /// Queues the user's handler on its executor.
    virtual void deliver(error_code error, Values... values) = 0;
};

template <class... Values>
using call_ptr = std::shared_ptr<completion<Values...>>;

}  // namespace lockstep::embed
