// Keeps the locks of a `shared_folder` on its node's thread: takes them, renews them, and reports their ends.
#pragma once

#include <lockstep/cluster/embed/call.hpp>
#include <lockstep/folder/node/locks/lock_lease.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/os/boot_clock.hpp>

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace lockstep {
namespace embed {
class hosted_locks;
}

/// The result of shared_folder::async_lock(). The node renews the lock while a copy exists, and then releases it.
class folder_lock {
public:
    /// Rises with each holder of the name. 0 if the call has failed.
    std::uint64_t fence() const noexcept { return fence_; }
    /// While this is true, nobody else gets the lock for at least a quarter of its ttl. It reads the clock, and so also
    /// works while the node's thread hangs. Any thread may call it.
    bool is_held() const noexcept { return until_ && os::boot_time() < until_->load(); }
    /// Why the call has failed, in one line.
    const std::string& failure() const noexcept { return failure_; }

private:
    friend class embed::hosted_locks;
    std::uint64_t number_ = 0;
    std::uint64_t fence_ = 0;
    std::shared_ptr<std::atomic<time_point>> until_;
    std::string failure_;
};

namespace embed {

/// Lifetime: the node must call no listener after this object has ended.
class hosted_locks {
public:
    explicit hosted_locks(lock_service& node) : node_(node) {}
    hosted_locks(const hosted_locks&) = delete;
    hosted_locks& operator=(const hosted_locks&) = delete;
    ~hosted_locks() {
        for (auto& [number, lock] : kept_) set_until(lock, {});
    }

    void lock(const lock_options& wanted, const call_ptr<folder_lock>& c) {
        const time_point now = os::boot_time();
        const time_point deadline = deadline_after(now, wanted.waits() ? wanted.timeout : duration::max());
        const std::uint64_t number = ++last_;
        ask(kept_.emplace(number, kept{number, wanted, deadline, {wanted.ttl, now}, c}).first->second);
        c->on_cancel = [this, number] {
            if (kept_.contains(number)) withdraw(kept_.at(number), errc::cancelled, {});
        };
    }

    void await_end(const folder_lock& given, const call_ptr<>& c) {
        kept* const lock = find(given);
        if (!lock) return c->fail(errc::lock_lost);
        if (lock->watcher && !lock->watcher->is_done()) return c->fail(errc::would_block);
        lock->watcher = c;
    }

    void unlock(const folder_lock& given, const call_ptr<std::string>& c) {
        kept* const lock = find(given);
        if (!lock || lock->is_releasing) return c->complete(errc::lock_lost, "the lock is not held");
        lock->releaser = c;
        release(*lock);
    }

    bool empty() const noexcept { return kept_.empty(); }
    /// Call every `turn_interval` unless empty().
    void turn() {
        for (auto at = kept_.begin(); at != kept_.end();) turn((at++)->second);
    }
    static constexpr duration turn_interval = std::chrono::milliseconds(50);

private:
    struct kept {
        std::uint64_t number;
        lock_options wanted;
        time_point deadline;
        lock_lease lease;
        call_ptr<folder_lock> taker;  ///< null once the user has the lock
        std::uint64_t node_call = 0;
        std::uint64_t fence = 0;  ///< 0 until the node has granted the lock
        std::weak_ptr<std::atomic<time_point>> until{};
        bool is_releasing = false;
        call_ptr<> watcher{};
        call_ptr<std::string> releaser{};
    };

    /// Null also for a lock of another shared_folder.
    kept* find(const folder_lock& given) {
        const auto found = kept_.find(given.number_);
        return found != kept_.end() && given.until_ && found->second.until.lock() == given.until_ ? &found->second
                                                                                                  : nullptr;
    }
    static void set_until(const kept& lock, time_point time) {
        if (const auto until = lock.until.lock()) *until = time;
    }

    void ask(kept& lock) {
        const time_point now = os::boot_time();
        lock.fence = 0;
        lock.lease = {lock.wanted.ttl, now};
        if (!lock.wanted.waits()) lock.deadline = never;
        if (lock.deadline != never) lock.wanted.timeout = std::max(lock.deadline - now, duration(1));
        lock.node_call = node_.take(lock.wanted, [this, number = lock.number](const lock_event& event) {
            if (kept_.contains(number)) hear(kept_.at(number), event);
        });
    }

    void hear(kept& lock, const lock_event& event) {
        const time_point now = os::boot_time();
        if (event.kind == lock_event::what::lost && lock.taker) return ask(lock);
        if (event.kind >= lock_event::what::released) return end(lock, event.error, event.text);
        if (event.kind == lock_event::what::granted) {
            lock.fence = event.fence;
            if (!lock.wanted.waits()) lock.deadline = now + lock.wanted.stall_max();
        } else if (!has_lapsed(lock, now)) {
            lock.lease.renewed(now);
        }
        turn(lock);
    }

    static bool has_lapsed(const kept& lock, time_point now) {
        return !lock.taker && now >= (lock.is_releasing ? lock.lease.give_up_at() : lock.lease.stop_at());
    }

    void turn(kept& lock) {
        const time_point now = os::boot_time();
        if (lock.fence == 0) return;
        if (has_lapsed(lock, now)) return end(lock, errc::lock_lost, "no renewal was confirmed in time");
        if (lock.taker && lock.lease.may_begin(now)) hand_out(lock);
        if (lock.taker && (lock.lease.is_too_short() || lock.deadline <= now))
            return withdraw(lock, errc::timed_out, "no renewal was confirmed in time");
        if (!lock.taker && !lock.is_releasing && lock.until.expired()) release(lock);
        if (!lock.is_releasing) set_until(lock, lock.lease.stop_at());
        if (now < lock.lease.renew_at()) return;
        lock.lease.asking(now);
        node_.renew(lock.node_call);
    }

    static void hand_out(kept& lock) {
        folder_lock given;
        given.number_ = lock.number;
        given.fence_ = lock.fence;
        given.until_ = std::make_shared<std::atomic<time_point>>(lock.lease.stop_at());
        lock.until = given.until_;
        std::exchange(lock.taker, nullptr)->complete({}, std::move(given));
    }

    void release(kept& lock) {
        lock.is_releasing = true;
        set_until(lock, {});
        node_.release(lock.node_call);
    }

    void withdraw(kept& lock, errc why, const std::string& text) {
        node_.release(lock.node_call);
        if (why == errc::cancelled) lock.taker = nullptr;  // the host completes it
        end(lock, why, text);
    }

    void end(kept& lock, error_code error, const std::string& text) {
        node_.abandon(lock.node_call);
        set_until(lock, {});
        folder_lock none;
        none.failure_ = text;
        if (lock.taker) lock.taker->complete(error, std::move(none));
        if (lock.watcher) lock.watcher->complete(error == errc::lock_lost ? error : error_code());
        if (lock.releaser) lock.releaser->complete(error, text);
        kept_.erase(kept_.find(lock.number));
    }

    lock_service& node_;
    std::map<std::uint64_t, kept> kept_;  ///< by number
    std::uint64_t last_ = 0;
};

}  // namespace embed
}  // namespace lockstep
