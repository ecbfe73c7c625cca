#pragma once

#include <lockstep/cluster/embed/report_thread.hpp>

#include <lockstep/os/signal_free_thread.hpp>

#include <cstdio>
#include <string>
#include <utility>

namespace lockstep::embed {

LOCKSTEP_DECL report_handler or_default(report_handler reports) {
    if (reports) return reports;
    return [](const report& r) {
        using enum report::level;
        if (r.severity < warning) return;
        const char* const level = r.severity == warning ? "warning" : r.severity == error ? "error" : "fatal";
        const std::string line = std::string("lockstep: ") + level + ": " + r.text + "\n";
        std::fputs(line.c_str(), stderr);  // in one piece, since other threads write there too
        std::fflush(stderr);
    };
}

LOCKSTEP_DECL report_thread::report_thread() : thread_(lockstep::detail::signal_free_thread([this] { run(); })) {}

LOCKSTEP_DECL report_handler report_thread::relay_to(report_handler reports) {
    auto to = std::make_shared<const report_handler>(or_default(std::move(reports)));
    return [self = shared_from_this(), to = std::move(to)](const report& r) { self->pass({to, r}); };
}

LOCKSTEP_DECL void report_thread::pass(addressed next) {
    std::unique_lock hold(mutex_);
    if (waiting_.size() >= reports_max && next.what.severity != report::level::fatal) {
        if (waiting_.size() > reports_max) return;
        next.what = {report::level::warning, "reports are dropped, because the report handler blocks"};
    }
    const bool is_blocked = handled_ != passed_;
    waiting_.push_back(std::move(next));
    ++passed_;
    changed_.notify_all();
    if (is_blocked) return;
    if (!changed_.wait_for(hold, patience_, [this] { return handled_ == passed_; })) patience_ = later_patience;
}

LOCKSTEP_DECL void report_thread::flush() {
    std::unique_lock hold(mutex_);
    changed_.wait(hold, [this, so_far = passed_] { return handled_ >= so_far; });
}

LOCKSTEP_DECL void report_thread::end() {
    std::unique_lock hold(mutex_);
    if (std::exchange(is_ending_, true)) return;
    changed_.notify_all();
    hold.unlock();
    thread_.join();
}

LOCKSTEP_DECL bool report_thread::runs_in_this_thread() const {
    const std::lock_guard hold(mutex_);
    return id_ == std::this_thread::get_id();
}

LOCKSTEP_DECL void report_thread::run() {
    std::unique_lock hold(mutex_);
    id_ = std::this_thread::get_id();
    for (;;) {
        changed_.wait(hold, [this] { return is_ending_ || !waiting_.empty(); });
        if (waiting_.empty()) break;
        addressed next = std::move(waiting_.front());
        waiting_.pop_front();
        hold.unlock();
        try {
            (*next.to)(next.what);
        } catch (...) {  // NOLINT(bugprone-empty-catch): a message that cannot be logged must not stop the node
        }
        next.to.reset();  // the handler may own a node, whose destructor needs the mutex
        hold.lock();
        ++handled_;
        changed_.notify_all();
    }
    id_ = {};
}

}  // namespace lockstep::embed
