#include "lock_keeper.hpp"

#include "../client/host_names.hpp"
#include "enclosing_locks.hpp"
#include "inherited_files.hpp"
#include "lock.hpp"
#include "lock_link.hpp"
#include "program_group.hpp"

#include <lockstep/folder/node/locks/lock_lease.hpp>
#include <lockstep/os/boot_clock.hpp>

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <system_error>

namespace program {
namespace {

class lock_keeper {
    using duration = lockstep::duration;
    using time_point = lockstep::time_point;
    using event = lockstep::lock_event::what;
    using note = keeper_note::what;
    static constexpr time_point never = lockstep::never;

public:
    lock_keeper(const lock_job& job, int channel) : job_(job), channel_(channel) {}

    int run() {
        // That is no error: a holder may queue its successor in the background.
        if (job_.wanted.waits() && deadline_ == never && enclosing_.has_same_lock())
            complain("lock " + job_.wanted.name + ": waiting for the holder to end" + nested_text, 0);
        if (prepare()) ask();
        else fail_to_start();
        while (stage_ != stage::ended) {
            const stage before = stage_;
            const time_point wake_at = act();
            if (stage_ == before) wait_until(wake_at);
        }
        if (group_.id() != 0) job_.terminal.take_from(group_.id());
        if (group_.fatal_signal() != 0) keeper_note{note::ended_by, group_.fatal_signal()}.send(channel_);
        if (group_.id() == 0 && !message_.empty() && enclosing_.has_same_lock()) message_ += nested_text;
        if (group_.id() == 0) message_ = with_host_names({std::nullopt, job_.node.directory}, message_);
        // Only now, since a full pipe on standard error would have held up the timer.
        return message_.empty() ? status_ : complain("lock " + job_.wanted.name + ": " + message_, status_);
    }

private:
    enum class stage : std::uint8_t {
        waiting,     ///< until the node grants the lock
        offering,    ///< until `lock` has shown that it is awake
        confirming,  ///< until the lease has enough time left
        running,     ///< until the program ends
        clearing,    ///< the lock is held until the descendants of an interrupted program have ended
        releasing,   ///< until the node has committed the edits
        stopping,    ///< the lock is lost; until all descendants have ended
        ended,
    };

    /// The node knows why the time ran out. Its answer gets this much longer.
    static constexpr duration answer_grace = std::chrono::seconds(1);
    static constexpr duration ping_interval = std::chrono::seconds(1);
    static constexpr duration group_check_interval = std::chrono::milliseconds(20);
    /// A process may outlast SIGKILL, as in a system call on a hanging disk.
    static constexpr duration dying_max = std::chrono::seconds(1);
    /// How long a granted lock waits for a suspended `lock`.
    static constexpr duration offer_max = std::chrono::seconds(3);
    static constexpr const char* nested_text = "; this command runs inside that lock, and a lock is not recursive";

    static time_point now() noexcept { return lockstep::os::boot_time(); }

    bool prepare() {
        ::sigset_t signals;
        ::sigfillset(&signals);
        ::sigprocmask(SIG_SETMASK, &signals, nullptr);
        ::sigemptyset(&signals);
        ::sigaddset(&signals, SIGCHLD);
        children_.reset(::signalfd(-1, &signals, SFD_CLOEXEC));
        timer_.reset(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
        ::prctl(PR_SET_NAME, keeper_name);
        return children_ && timer_ && ::setpgid(0, 0) == 0 && ::prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
    }

    void ask() {
        lockstep::lock_options wanted = job_.wanted;
        heard_at_ = now();
        if (deadline_ != never) wanted.timeout = std::max(deadline_ - heard_at_, duration(1));
        stage_ = stage::waiting;
        has_expired_ = false;
        lease_ = {wanted.ttl, heard_at_};
        link_ = lock_link(job_.node, wanted);
    }

    // --- each stage does what is due, and returns when it must look again ---------------------------------------------

    time_point act() {
        switch (stage_) {
            case stage::waiting: return await_node();
            case stage::offering: return await_caller();
            case stage::confirming: return confirm();
            case stage::running:
            case stage::clearing: return hold();
            case stage::releasing: return await_release();
            case stage::stopping: return await_death();
            default: return never;
        }
    }

    time_point await_caller() {
        if (now() < heard_at_ + offer_max) return heard_at_ + offer_max;
        link_.send("release");
        link_ = {};
        has_expired_ = true;
        return never;
    }

    time_point await_node() {
        if (!link_.problem().empty()) return end(lock_not_taken, link_.problem());
        time_point give_up_at = heard_at_ + job_.wanted.stall_max();
        if (deadline_ != never) give_up_at = deadline_ + answer_grace;
        else if (job_.wanted.waits() && link_.is_accepted()) return never;
        if (give_up_at <= now()) return withdraw("the node or its cluster does not answer");
        if (job_.wanted.waits() || stage_ != stage::waiting) return give_up_at;
        // Even a free lock may take long, behind a large file. Pings tell that from a frozen node.
        if (now() - heard_at_ >= ping_interval) link_.send("ping");
        return now() + ping_interval;
    }

    time_point confirm() {
        if (has_expired_) ask();
        else if (lease_.is_too_short()) return withdraw("commits take too long for this --ttl");
        else if (!link_.problem().empty() || !lease_.may_begin(now())) return std::min(renew(), await_node());
        else return start();
        return never;
    }

    time_point start() {
        if (std::string why = files_.reopen(); !why.empty()) return withdraw(std::move(why));
        if (!lease_.may_begin(now())) return now();  // the files took too long
        if (group_.start(job_, fence_, channel_)) stage_ = stage::running;
        else fail_to_start();
        return never;
    }

    time_point hold() {
        if (!link_.problem().empty()) return stop(link_.problem());
        if (lease_.stop_at() <= now()) return stop("no renewal was confirmed in time");
        if (stage_ == stage::running && group_.status()) {
            if (has_ended_normally()) return release();
            stage_ = stage::clearing;
            kill_at_ = now() + std::min(job_.wanted.ttl, lockstep::lock_options{}.ttl) / 4;
            if (!is_interrupted_) group_.end_all(SIGTERM);
        }
        if (stage_ == stage::running) return std::min(renew(), lease_.stop_at());
        return group_.is_empty() ? release() : std::min(renew(), kill_when_due());
    }

    /// A program may take SIGHUP for a request to reload, and go on.
    bool has_ended_normally() const {
        return !is_interrupted_ && group_.fatal_signal() == 0 && (!has_hangup_ || group_.status() == 0);
    }

    time_point await_release() {
        if (!link_.problem().empty()) return end(lock_not_kept, loss_text(link_.problem()));
        if (lease_.give_up_at() <= now()) return end(lock_not_kept, loss_text("the edits were not committed in time"));
        return std::min(renew(), lease_.give_up_at());
    }

    time_point await_death() {
        const time_point next = kill_when_due();
        if (group_.is_empty()) return end(lock_not_kept, message_);
        return now() < kill_at_ + dying_max ? next : end(lock_not_kept, message_ + "; a process has survived SIGKILL");
    }

    time_point renew() {
        if (now() < lease_.renew_at()) return lease_.renew_at();
        lease_.asking(now());
        link_.send("renew");
        return never;
    }

    time_point kill_when_due() const {
        const time_point time = now();
        if (time < kill_at_) return std::min(kill_at_, time + group_check_interval);
        group_.end_all(SIGKILL);
        return time + group_check_interval;
    }

    // --- changes of stage --------------------------------------------------------------------------------------------

    static std::string loss_text(const std::string& why) { return "the lock was lost: " + why; }

    time_point release() {
        message_ = files_.lost_output();
        link_.send("release");
        stage_ = stage::releasing;
        job_.terminal.take_from(group_.id());
        return never;
    }

    time_point stop(const std::string& why) {
        stage_ = stage::stopping;
        message_ = loss_text(why);
        link_ = {};
        kill_at_ = std::max(now(), std::min(kill_at_, lease_.kill_at()));
        group_.end_all(kill_at_ <= now() ? SIGKILL : SIGTERM);
        return never;
    }

    /// The release is for a grant that is on its way. That lock would otherwise have to expire.
    time_point withdraw(std::string why) {
        link_.send("release");
        return end(lock_not_taken, std::move(why));
    }
    void fail_to_start() { withdraw("cannot start a process: " + std::generic_category().message(errno)); }

    time_point end(int status, std::string message) {
        stage_ = stage::ended;
        status_ = status;
        message_ = std::move(message);
        return never;
    }

    // --- input -------------------------------------------------------------------------------------------------------

    void wait_until(time_point at) {
        constexpr std::int64_t second_ns = 1'000'000'000;
        const std::int64_t ns = at == never ? 0 : at.time_since_epoch().count();
        const ::itimerspec alarm{{}, {ns / second_ns, ns % second_ns}};
        ::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &alarm, nullptr);
        ::pollfd ready[] = {{link_.descriptor(), POLLIN, 0},
                            {channel_, POLLIN, 0},
                            {children_.get(), POLLIN, 0},
                            {timer_.get(), POLLIN, 0}};
        if (::poll(ready, std::size(ready), -1) <= 0) return;
        if (ready[0].revents != 0) {
            heard_at_ = now();
            for (const lockstep::lock_event& news : link_.receive()) hear(news);
        }
        if (ready[1].revents != 0) hear_caller();
        if (ready[2].revents != 0) reap();
    }

    void hear(const lockstep::lock_event& news) {
        switch (news.kind) {
            case event::granted:
                fence_ = news.fence;
                stage_ = stage::offering;
                keeper_note{note::awake}.send(channel_);
                break;
            case event::renewed: lease_.renewed(now()); break;
            case event::released:
                keeper_note{note::released, 0, link_.edits()}.send(channel_);
                end(message_.empty() ? group_.status().value_or(lock_not_kept) : lock_not_kept, message_);
                break;
            case event::spoiled: end(lock_not_kept, news.text); break;
            case event::lost: lose(news.text); break;
            case event::failed: end(lock_not_taken, news.text); break;
            case event::barred: end(1, news.text); break;
        }
    }

    void lose(const std::string& why) {
        if (stage_ < stage::running) {
            has_expired_ = true;
        } else if (stage_ == stage::releasing) {
            end(lock_not_kept, loss_text(why));
        } else {
            kill_at_ = now();
            stop(why);
        }
    }

    void hear_caller() {
        const auto got = keeper_note::receive(channel_);
        if (!got) caller_died();
        else if (got->kind == note::signal) pass_on(got->value);
        else if (stage_ == stage::offering) stage_ = stage::confirming;
    }

    void caller_died() {
        channel_ = -1;
        if (stage_ < stage::running) withdraw({});
        if (stage_ == stage::running) stage_ = stage::clearing;
        kill_at_ = now();
    }

    void pass_on(int number) {
        const bool asks_to_end = number == SIGINT || number == SIGQUIT || number == SIGTERM;
        if (stage_ < stage::running) {
            if (number == SIGTSTP || number == SIGCONT || number == SIGWINCH) return;
            keeper_note{note::interrupted, number}.send(channel_);
            withdraw({});
        } else if (stage_ == stage::releasing) {
            if (number != SIGINT) return;
            keeper_note{note::ended_by, number}.send(channel_);
            end(lock_not_kept, "interrupted before the edits were committed; the node goes on");
        } else if (stage_ != stage::ended) {
            is_interrupted_ = is_interrupted_ || asks_to_end;
            has_hangup_ = has_hangup_ || number == SIGHUP;
            if (asks_to_end) group_.end_all(number);
            else group_.signal(number);
        }
    }

    void reap() {
        ::signalfd_siginfo which;
        if (::read(children_.get(), &which, sizeof which) < 0) return;
        if (const int number = group_.reap()) keeper_note{note::stopped, number}.send(channel_);
    }

    const lock_job& job_;
    int channel_;  ///< negative once `lock` has died
    lockstep::os::descriptor children_;
    lockstep::os::descriptor timer_;
    lock_link link_;
    program_group group_;
    inherited_files files_{job_.node};
    const enclosing_locks enclosing_{job_};
    stage stage_ = stage::waiting;
    const time_point deadline_ = job_.wanted.waits() ? lockstep::deadline_after(now(), job_.wanted.timeout) : never;
    lockstep::lock_lease lease_{job_.wanted.ttl, {}};
    time_point heard_at_{};  ///< from the node
    time_point kill_at_ = never;
    std::uint64_t fence_ = 0;
    bool has_expired_ = false;     ///< before the program began
    bool is_interrupted_ = false;  ///< a signal has asked the program to end
    bool has_hangup_ = false;
    int status_ = 0;
    std::string message_;
};

}  // namespace

int keep_lock(const lock_job& job, int channel) { return lock_keeper(job, channel).run(); }

}  // namespace program
