// Threads that take jobs from one queue, and post each `done` to an event loop.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/signal_free_thread.hpp>

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

namespace lockstep::detail {

/// All calls run on the event loop. The callers bound the queue: a group has one job for each of its lanes at most.
class worker_pool {
public:
    explicit worker_pool(asio_runtime& loop) : loop_(loop) {}
    worker_pool(const worker_pool&) = delete;
    worker_pool& operator=(const worker_pool&) = delete;
    ~worker_pool() { stop(); }

    /// Throws std::system_error if the system cannot create a thread.
    void start(std::size_t threads) {
        while (workers_.size() < threads) {
            worker& added = workers_.emplace_back();
            added.thread = signal_free_thread([this, &added] { serve(added); });
        }
    }

    void run(group_id owner, task job, task done) {
        std::unique_lock hold(mutex_);
        queue_.push_back({owner, std::move(job), std::move(done)});
        hold.unlock();
        wake_.notify_one();
    }

    /// Destroys the queued jobs of `owner`, and posts their `done`.
    void withdraw(group_id owner) {
        std::deque<work> dropped;
        std::unique_lock hold(mutex_);
        for (work& queued : std::exchange(queue_, {}))
            (queued.owner == owner ? dropped : queue_).push_back(std::move(queued));
        hold.unlock();
        for (work& skipped : dropped) loop_.post(std::move(skipped.done));
    }

    /// Whether the caller is a job of any pool. For any thread.
    static bool runs_in_this_thread() noexcept { return is_worker(); }

    /// The owners of the running jobs, if every thread runs one that began before `time`. Otherwise empty.
    std::set<group_id> blocked_since(time_point time) {
        const std::lock_guard hold(mutex_);
        std::set<group_id> owners;
        for (const worker& w : workers_) {
            if (w.began_at >= time) return {};
            owners.insert(w.owner);
        }
        return owners;
    }

    /// Waits for the running jobs, and destroys the queued ones.
    void stop() {
        std::unique_lock hold(mutex_);
        is_stopped_ = true;
        const std::deque<work> dropped = std::exchange(queue_, {});
        hold.unlock();
        wake_.notify_all();
        for (worker& w : workers_)
            if (w.thread.joinable()) w.thread.join();
    }

private:
    struct work {
        group_id owner;
        task job;
        task done;
    };
    struct worker {
        std::thread thread;
        group_id owner;               ///< guarded by mutex_
        time_point began_at = never;  ///< of the running job; guarded by mutex_
    };

    static bool& is_worker() noexcept {
        thread_local bool flag = false;
        return flag;
    }

    void serve(worker& self) {
        is_worker() = true;
        std::unique_lock hold(mutex_);
        for (;;) {
            self.began_at = never;
            wake_.wait(hold, [this] { return is_stopped_ || !queue_.empty(); });
            if (is_stopped_) return;
            work next = std::move(queue_.front());
            queue_.pop_front();
            self.owner = next.owner;
            self.began_at = loop_.now();
            hold.unlock();
            std::exchange(next.job, {})();  // the job's inputs are destroyed before `done` can run
            loop_.post(std::move(next.done));
            hold.lock();
        }
    }

    asio_runtime& loop_;
    std::mutex mutex_;
    std::condition_variable wake_;
    std::deque<work> queue_;   ///< guarded by mutex_
    bool is_stopped_ = false;  ///< guarded by mutex_
    std::deque<worker> workers_;
};

}  // namespace lockstep::detail
