#pragma once

#include <lockstep/cluster/embed/node_host.hpp>

#include <boost/asio/error.hpp>

#include <chrono>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::embed {

inline constexpr duration watch_interval = std::chrono::milliseconds(20);

LOCKSTEP_DECL void node_host::post(task_type task) {
    std::unique_lock hold(mutex_);
    if (is_finished_) {
        hold.unlock();
        return task();
    }
    inbox_.push_back(std::move(task));
    if (inbox_.size() == 1) wake(hold);
}

LOCKSTEP_DECL void node_host::cancel(std::weak_ptr<call> which, bool only_without_effect) {
    post([which = std::move(which), only_without_effect] {
        const auto pending = which.lock();
        if (!pending || pending->is_done()) return;
        if (only_without_effect && pending->has_effect && pending->has_effect()) return;
        end_early(*pending, boost::asio::error::operation_aborted);
    });
}

LOCKSTEP_DECL void node_host::end_early(call& pending, error_code why) {
    pending.cancelled_with = why;
    if (const auto undo = std::move(pending.on_cancel)) undo();
    if (!pending.ends_itself) pending.fail(why);
}

/// A node that is ending completes its calls anyway, and may have no event loop any more.
LOCKSTEP_DECL void node_host::limit_time(const std::shared_ptr<call>& pending, duration limit) {
    if (limit == duration::max() || phase_ >= phase::ending) return;
    const timer_id timer = run_after(limit, [host = weak_from_this(), which = std::weak_ptr(pending)] {
        const auto self = host.lock();
        const auto late = which.lock();
        if (self && self->phase_ < phase::ending && late && !late->is_done()) end_early(*late, errc::timed_out);
    });
    pending->stop_timer = [this, timer] {
        if (phase_ < phase::ending) cancel_timer(timer);
    };
}

LOCKSTEP_DECL std::string node_host::failure() const {
    const std::lock_guard hold(mutex_);
    return failure_;
}

LOCKSTEP_DECL void node_host::deliver(const boost::asio::any_io_executor& to, delivery::ready d) {
    if (phase_ >= phase::ending) {
        std::vector<delivery::ready> alone;
        alone.push_back(std::move(d));
        return deliveries_->add(to, alone);
    }
    if (completed_.empty()) run_soon([self = shared_from_this()] { self->flush_deliveries(); });
    completed_for_ = &to;
    completed_.push_back(std::move(d));
}

LOCKSTEP_DECL void node_host::flush_deliveries() {
    if (!completed_.empty()) deliveries_->add(*completed_for_, completed_);
}

LOCKSTEP_DECL void node_host::start(call_ptr<> started) {
    if (phase_ == phase::running) return started->fail(boost::asio::error::already_started);
    if (phase_ != phase::idle) return started->fail(errc::halted);
    starter_ = std::move(started);
    starter_->on_cancel = [this] { end(starter_->cancelled_with); };
    starter_->ends_itself = true;
    starter_->has_effect = [] { return true; };
    made_node made = make_node([this](const report& r) { observe(r); });
    if (!made.node) return end(made.error, std::move(made.wrong_option));
    node_ = std::move(made.node);
    phase_ = phase::running;
    node_->start([this](error_code error, std::string text) {
        // After an error, the call completes once port and lock are free, so that the user can try again.
        if (error) end(error, std::move(text));
        else std::exchange(starter_, {})->complete({});
    });
}

LOCKSTEP_DECL void node_host::stop(call_ptr<> stopped) {
    if (phase_ == phase::ended) return stopped->complete({});
    stopped->has_effect = [] { return true; };
    stoppers_.push_back(std::move(stopped));
    hand_over_and_end();
}

LOCKSTEP_DECL void node_host::hand_over_and_end() {
    if (phase_ == phase::idle) return end();
    if (phase_ != phase::running) return;
    phase_ = phase::handing_over;
    node_->hand_over([this] { end(); });
}

LOCKSTEP_DECL void node_host::await_end(call_ptr<> ended) {
    if (phase_ == phase::ended) return ended->complete(cause_);
    std::erase_if(awaiting_end_, [](const call_ptr<>& cancelled) { return cancelled->is_done(); });
    awaiting_end_.push_back(std::move(ended));
}

LOCKSTEP_DECL void node_host::change_members(hosted_node& member, const member_change& change, call_ptr<> changed) {
    changed->has_effect = [] { return true; };
    const bool is_transfer = change.kind == member_change::what::transfer;
    auto ended = [this, is_transfer, changed](const change_result& r) {
        if (r.outcome != change_result::what::done) {
            observe({report::level::warning, "a change of members is refused: " + r.text});
            return changed->fail(errc::refused);
        }
        if (is_transfer && !r.text.empty()) observe({report::level::warning, r.text});
        changed->complete({});
    };
    const auto number = member.change_members(change, duration::max(), std::move(ended));
    changed->on_cancel = [&member, number] { member.give_up_change(number); };
}

LOCKSTEP_DECL void node_host::invite(hosted_node& member, node_id replaces, newcomer_role role,
                                     const call_ptr<std::string>& invited) {
    watch(invited, [this, &member, replaces, role, invited] {
        invite_result given = member.invite(replaces, role);
        if (given.is_early) return;
        if (given.refusal.empty()) return invited->complete({}, std::move(given.invitation));
        observe({report::level::warning, "an invitation is refused: " + given.refusal});
        invited->fail(errc::refused);
    });
}

LOCKSTEP_DECL void node_host::watch(std::shared_ptr<call> waiting, task_type look) {
    look_and_keep({std::move(waiting), std::move(look)});
}

LOCKSTEP_DECL void node_host::watch_status(std::shared_ptr<call> waiting, task_type look) {
    look_and_keep({std::move(waiting), std::move(look), /*wants_events=*/true});
}

LOCKSTEP_DECL void node_host::look_and_keep(watcher w) {
    w.look();
    if (w.waiting->is_done()) return;
    if (watchers_.size() >= watches_max) return w.waiting->fail(errc::would_block);
    if (w.wants_events) node_->listen_to_events([this] { look_at_event(); });
    if (watchers_.empty()) run_after(watch_interval, [self = shared_from_this()] { self->look_again(); });
    watchers_.push_back(std::move(w));
}

LOCKSTEP_DECL void node_host::look_again() {
    if (phase_ >= phase::ending) return;
    for (watcher& w : std::exchange(watchers_, {}))
        if (!w.waiting->is_done()) look_and_keep(std::move(w));
}

LOCKSTEP_DECL void node_host::look_at_event() {
    for (const watcher& w : watchers_)
        if (w.wants_events && !w.waiting->is_done()) w.look();
}

LOCKSTEP_DECL void node_host::observe(const report& r) {
    if (r.severity == report::level::fatal) end(node_->failure(), r.text);
    try {
        reports_(r);
    } catch (...) {  // NOLINT(bugprone-empty-catch): a message that cannot be logged must not stop the node
    }
}

LOCKSTEP_DECL void node_host::end(error_code cause, std::string text) {
    if (phase_ >= phase::ending) return;
    flush_deliveries();
    phase_ = phase::ending;
    cause_ = cause;
    wind_down();
    const std::lock_guard hold(mutex_);
    failure_ = std::move(text);
}

LOCKSTEP_DECL void node_host::run_inbox() {
    std::unique_lock hold(mutex_);
    if (inbox_.empty()) return;
    std::vector<task_type> tasks = std::exchange(inbox_, std::exchange(spare_inbox_, {}));
    hold.unlock();
    for (const task_type& task : tasks) task();
    tasks.clear();
    spare_inbox_ = std::move(tasks);
}

LOCKSTEP_DECL void node_host::destroy_node() {
    watchers_.clear();
    node_.reset();
}

LOCKSTEP_DECL void node_host::finish() {
    phase_ = phase::ended;
    if (const auto starter = std::move(starter_)) starter->fail(cause_ ? cause_ : errc::halted);
    for (const call_ptr<>& waiting : std::exchange(awaiting_end_, {})) waiting->complete(cause_);
    for (const call_ptr<>& waiting : std::exchange(stoppers_, {})) waiting->complete({});
    for (;;) {
        run_inbox();
        const std::lock_guard hold(mutex_);
        is_finished_ = inbox_.empty();
        if (is_finished_) return;
    }
}

}  // namespace lockstep::embed
