#pragma once

#include <lockstep/cluster/embed/delivery.hpp>

#include <lockstep/base/unique_function.hpp>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <typeinfo>
#include <utility>
#include <vector>

namespace lockstep::embed {

/// Held until post() has returned, since a context may be destroyed once it has no work.
using posting_guard = boost::asio::executor_work_guard<boost::asio::any_io_executor>;

LOCKSTEP_DECL void post_delivery(const boost::asio::any_io_executor& to, delivery::ready d) {
    const posting_guard posting(to);
    boost::asio::post(posting.get_executor(), unique_function<void()>(std::move(d)));
}

/// An executor that destroys a turn without running it will run no handler either.
struct delivery_queue::turn {
    turn(std::shared_ptr<delivery_queue> of, boost::asio::any_io_executor on)
        : queue(std::move(of)), executor(std::move(on)) {}
    turn(turn&&) noexcept = default;
    ~turn() {
        if (queue) queue->take_turn(nullptr);
    }
    void operator()() { std::exchange(queue, {})->take_turn(&executor); }

    std::shared_ptr<delivery_queue> queue;
    boost::asio::any_io_executor executor;
};

LOCKSTEP_DECL void delivery_queue::add(const boost::asio::any_io_executor& to, std::vector<delivery::ready>& batch) {
    std::unique_lock hold(mutex_);
    for (delivery::ready& each : batch) waiting_.push_back(std::move(each));
    batch.clear();
    unlock_with_turn(hold, to);
}

/// Makes sure that a turn is posted for the waiting deliveries.
LOCKSTEP_DECL void delivery_queue::unlock_with_turn(std::unique_lock<std::mutex>& hold,
                                                    const boost::asio::any_io_executor& to) {
    if (waiting_.empty() || std::exchange(has_turn_, true)) return hold.unlock();
    const posting_guard posting(to);
    hold.unlock();
    const boost::asio::any_io_executor executor = posting.get_executor();
    boost::asio::post(executor, unique_function<void()>(turn(shared_from_this(), executor)));
}

inline bool is_stopped(const boost::asio::any_io_executor& executor) {
    using of_context = boost::asio::io_context::executor_type;
    return executor.target_type() == typeid(of_context) && executor.target<of_context>()->context().stopped();
}

/// Takes no more deliveries than wait now, so that the executor's other work goes on. Discards them if `on` is null.
LOCKSTEP_DECL void delivery_queue::take_turn(const boost::asio::any_io_executor* on) {
    std::unique_lock hold(mutex_);
    has_turn_ = false;
    for (std::size_t left = waiting_.size(); left != 0 && !waiting_.empty(); --left, hold.lock()) {
        delivery::ready next = std::move(waiting_.front());
        waiting_.pop_front();
        if (on == nullptr) {
            hold.unlock();
        } else {
            unlock_with_turn(hold, *on);
            next();
            if (is_stopped(*on)) return;
        }
    }
}

}  // namespace lockstep::embed
