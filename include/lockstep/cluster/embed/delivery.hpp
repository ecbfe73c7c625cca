// Carries the handlers of completed calls from the node's thread to their executor.
#pragma once

#include <lockstep/base/config.hpp>

#include <boost/asio/any_io_executor.hpp>

#include <deque>
#include <memory>
#include <mutex>
#include <vector>

namespace lockstep::embed {

/// A user's handler and its arguments. It keeps work on the handler's executor.
class delivery {
public:
    struct discard {
        void operator()(delivery* d) const noexcept { d->end(/*calls_handler=*/false); }
    };
    /// The function that an executor gets.
    struct ready {
        void operator()() { what.release()->end(/*calls_handler=*/true); }
        std::unique_ptr<delivery, discard> what;
    };

    delivery(const delivery&) = delete;
    delivery& operator=(const delivery&) = delete;

protected:
    delivery() = default;
    ~delivery() = default;

private:
    /// Frees this object, before it calls the handler.
    virtual void end(bool calls_handler) = 0;
};

LOCKSTEP_DECL void post_delivery(const boost::asio::any_io_executor& to, delivery::ready d);

/// Deliveries for one executor, which share one post while that is busy. Their handlers begin in order. If one blocks
/// or throws, the executor goes on with the next. The limits of pending calls do not count a call that is in here, just
/// as they do not count one in the executor's own queue. Thread-safe.
class delivery_queue : public std::enable_shared_from_this<delivery_queue> {
public:
    /// Empties `batch`. `to` may be a part of a delivery.
    LOCKSTEP_DECL void add(const boost::asio::any_io_executor& to, std::vector<delivery::ready>& batch);

private:
    struct turn;
    LOCKSTEP_DECL void unlock_with_turn(std::unique_lock<std::mutex>& hold, const boost::asio::any_io_executor& to);
    LOCKSTEP_DECL void take_turn(const boost::asio::any_io_executor* on);

    std::mutex mutex_;
    std::deque<delivery::ready> waiting_;
    bool has_turn_ = false;  ///< a turn is posted, and has not begun
};

}  // namespace lockstep::embed

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/embed/impl/delivery.ipp>
#endif
