// A script that updates a counter under a lock, again and again. It follows lock_lease as `lockstep lock` does, and its
// work ignores SIGTERM. It is a process of its own: it goes on while its node is paused, and it reads some answers late.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/folder/checkers/lock_holds.hpp>
#include <sim/folder/users/counter_file.hpp>

#include <lockstep/folder/node/locks/lock_lease.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <optional>

namespace lockstep::sim {

struct lock_site {
    std::function<lock_service*(node_id)> locks;  ///< null unless the node runs
    /// Whether a running node could notice every edit on its disk since that time.
    std::function<bool(node_id, time_point)> sees_edits;
    std::function<bool(node_id)> may_have_old_files;
};

struct planned_job {
    time_point start;
    duration work;
    duration ttl;
    duration timeout;
};

/// Lifetime: outlives the events of the world.
class lock_user {
public:
    lock_user(world& w, machine& m, const lock_site& site, lock_holds& holds, counter_file counter,
              std::uint64_t number)
        : world_(w), machine_(m), site_(site), holds_(holds), counter_(std::move(counter)),
          random_(w.fork("lock user", number)) {
        step_later();
    }

    node_id node() const noexcept { return machine_.id(); }
    const counter_file& counter() const noexcept { return counter_; }
    /// Runs only this job before its last turn, and must keep the lock.
    void plan(const planned_job& job) noexcept { planned_ = job; }
    /// Limits its locks to the path of the counter.
    void name_path() { path_ = counter_file::name(); }
    /// Asks without a time limit until it has had one more turn.
    void take_last_turn() noexcept { is_calm_ = true; }
    bool is_done() const noexcept { return had_last_turn_ && stage_ == stage::resting; }

private:
    using event = lock_event::what;
    enum class stage : std::uint8_t { resting, waiting, confirming, working, releasing };
    static constexpr duration step_time = std::chrono::milliseconds(20);
    static constexpr const char* lock_name = "counter";
    /// For a request that does not wait: lock_options::stall_max(), and the time to notice a stall.
    static constexpr duration answer_max = std::chrono::seconds(13);

    struct connection {
        std::uint64_t start = 0;  ///< of the node's process
        std::uint64_t call = 0;
        std::deque<lock_event> unread{};
    };

    void step_later() {
        const duration pause =
            stage_ == stage::resting && !planned_ ? draw(random_, step_time, 100 * step_time) : step_time;
        world_.after(pause, trace_kind::user, nullptr, node().value, [this, pause] {
            now_ += pause + pause * machine_.clock().options().drift_ppm / 1'000'000;
            step();
            if (!is_done()) step_later();
        });
    }

    void step() {
        if (stage_ == stage::resting) return ask();
        if (!is_connected() && stage_ != stage::working) return hang_up();
        if (!link_->unread.empty() && deaf_until_ <= now_) read();
        if (stage_ == stage::waiting && answer_by_ <= now_) holds_.unanswered(node());
        if (stage_ == stage::confirming) confirm();
        if (stage_ == stage::working) work();
        if (stage_ == stage::releasing && lease_.give_up_at() <= now_) hang_up();
        if (stage_ >= stage::confirming && !is_lost_ && lease_.renew_at() <= now_) renew();
    }

    bool follows_plan() const noexcept { return planned_ && !is_calm_; }
    bool is_connected() const { return site_.locks(node()) && machine_.starts() == link_->start; }
    /// Runs `f` in the node's process, which may be paused.
    template <class F>
    void send(F f) {
        if (!is_connected()) return;
        machine_.system()->runtime.post([this, f, link = link_] {
            if (lock_service* const locks = site_.locks(node())) f(*locks, link);
        });
    }

    void ask() {
        if (!site_.locks(node())) return;
        lock_options wanted{lock_name};
        if (!is_calm_) wanted.ttl = draw(random_, folder::lock_ttl_min, 2 * folder::lock_ttl_min);
        if (!is_calm_ && random_.one_in(4))
            wanted.timeout = random_.one_in(2) ? duration::zero() : draw(random_, step_time, wanted.ttl);
        answer_by_ = never;
        if (follows_plan()) {
            if (world_.now() < planned_->start) return;
            planned_->start = never;
            wanted = {lock_name, planned_->ttl, planned_->timeout};
            if (!wanted.waits()) answer_by_ = now_ + answer_max;
        }
        wanted.path = path_;
        ttl_ = wanted.ttl;
        lease_ = {ttl_, now_};
        is_lost_ = false;
        stage_ = stage::waiting;
        link_ = std::make_shared<connection>(connection{machine_.starts()});
        send([wanted](lock_service& locks, const auto& link) {
            link->call = locks.take(wanted, [link](const lock_event& news) { link->unread.push_back(news); });
        });
    }

    void read() {
        const lock_event news = link_->unread.front();
        link_->unread.pop_front();
        if (is_lost_) return;
        if (news.kind == event::renewed) return lease_.renewed(now_);
        const bool is_hopeless = news.kind == event::barred || news.error == errc::needs_person;
        if (is_calm_ && (news.kind == event::granted || is_hopeless)) had_last_turn_ = true;
        // Excuse: "A mount hides files from the node"
        if (news.kind == event::released && has_written_ && site_.sees_edits(node(), began_at_))
            holds_.ended_well(fence_);
        if (news.kind == event::granted) {
            fence_ = news.fence;
            stage_ = stage::confirming;
        } else if (stage_ == stage::working) {
            is_lost_ = true;
        } else {
            hang_up();
        }
    }

    void renew() {
        lease_.asking(now_);
        send([](lock_service& locks, const auto& link) { locks.renew(link->call); });
        if (!is_calm_ && !planned_ && random_.one_in(8)) deaf_until_ = now_ + draw(random_, step_time, 2 * ttl_);
    }

    void confirm() {
        if (lease_.is_too_short()) return hang_up();
        if (!lease_.may_begin(now_)) return;
        stage_ = stage::working;
        began_at_ = world_.now();
        power_losses_ = machine_.counts().power_losses;
        work_until_ = now_ + draw(random_, duration(1), !is_calm_ && random_.one_in(5) ? ttl_ : 5 * step_time);
        if (follows_plan()) work_until_ = now_ + planned_->work;
        holds_.began(node(), fence_);
        if (random_.one_in(4)) evict();  // an operator's mistake, which the node must refuse
        found_ = counter_.read();
        // Excuse: "The old files count as edits."
        if (found_ && !site_.may_have_old_files(node())) holds_.found(*found_);
    }

    void work() {
        is_lost_ = is_lost_ || !is_connected() || lease_.stop_at() <= now_;
        if (is_lost_ && follows_plan()) holds_.lost(fence_);
        const bool is_killed = lease_.kill_at() <= now_ || machine_.counts().power_losses != power_losses_;
        if (!is_killed && now_ < work_until_) return;
        has_written_ = !is_killed && found_ && counter_.write(*found_ + tally_mark(fence_));
        holds_.ended();
        if (is_lost_) {
            hang_up();
            if (random_.one_in(2)) evict();
            return;
        }
        stage_ = stage::releasing;
        send([](lock_service& locks, const auto& link) { locks.release(link->call); });
    }

    void evict() {
        send([fence = fence_](lock_service& locks, const auto&) { locks.evict(lock_name, fence); });
    }

    void hang_up() {
        send([](lock_service& locks, const auto& link) { locks.abandon(link->call); });
        stage_ = stage::resting;
    }

    world& world_;
    machine& machine_;
    const lock_site& site_;
    lock_holds& holds_;
    counter_file counter_;
    random_generator random_;
    time_point now_{};  ///< like CLOCK_BOOTTIME, it drifts with the machine's clock, and never stalls
    std::optional<planned_job> planned_;
    std::string path_;
    bool is_calm_ = false;
    bool had_last_turn_ = false;

    // Of the present turn.
    stage stage_ = stage::resting;
    std::shared_ptr<connection> link_;
    duration ttl_{};
    lock_lease lease_{{}, {}};
    time_point answer_by_ = never;
    time_point deaf_until_{};
    time_point work_until_{};
    time_point began_at_{};  ///< in true time
    std::uint64_t fence_ = 0;
    std::uint64_t power_losses_ = 0;
    std::optional<std::string> found_;
    bool has_written_ = false;
    bool is_lost_ = false;
};

}  // namespace lockstep::sim
