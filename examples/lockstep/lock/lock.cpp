#include "lock.hpp"

#include "../client/admin_client.hpp"
#include "../client/host_names.hpp"
#include "../client/node_connection.hpp"
#include "lock_keeper.hpp"
#include "process_tree.hpp"

#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <system_error>

namespace program {
namespace {

/// Returns what is wrong, or nothing.
std::string read_lock_options(const command_line& line, lockstep::lock_options& wanted) {
    if (line.operands.empty() || !line.history.program || line.history.program->empty())
        return "a name and a program are required: lockstep lock NAME -- PROGRAM";
    wanted.name = line.operands.front();
    if (!lockstep::folder::valid_lock_name(wanted.name))
        return "NAME must have 1 to 255 bytes, and no control characters";
    if (line.timeout && line.lock.no_wait) return "--timeout and --no-wait exclude each other";
    std::chrono::milliseconds time{};
    if (line.timeout && !parse_duration(*line.timeout, time))
        return "--timeout " + *line.timeout + ": expected a time such as 30s, at most 24h";
    if (line.timeout || line.lock.no_wait) wanted.timeout = time;
    if (!line.lock.ttl) return {};
    if (!parse_duration(*line.lock.ttl, time) || !lockstep::folder::valid_lock_ttl(time))
        return "--ttl " + *line.lock.ttl + ": expected a time from 2s to 1h";
    wanted.ttl = time;
    return {};
}

/// The process that the user has started. It stands for the program in the caller's job.
class lock_front {
    using note = keeper_note::what;

public:
    explicit lock_front(lock_job job) : job_(std::move(job)) {}

    int run() {
        if (!start_keeper())
            return complain("lock: cannot start a process: " + std::generic_category().message(errno), lock_not_taken);
        while (channel_) {
            ::pollfd ready[] = {{channel_.get(), POLLIN, 0}, {signals_.get(), POLLIN, 0}};
            if (::poll(ready, std::size(ready), -1) <= 0) continue;
            if (ready[1].revents != 0) take_signal();
            if (ready[0].revents != 0) take_note();
        }
        int how = 0;
        ::waitpid(keeper_, &how, 0);
        const int status = WIFEXITED(how) ? WEXITSTATUS(how) : keeper_died();
        job_.keys.finish();
        while (next_signal()) {
        }
        ::sigprocmask(SIG_SETMASK, &job_.callers_mask, nullptr);
        if (interrupted_by_ != 0) ::raise(interrupted_by_);
        return status;
    }

    /// Set if the lock was released.
    const std::optional<lock_edits>& edits() const noexcept { return edits_; }
    /// A shell ends its script only if the command dies of the terminal's SIGINT.
    bool is_ended_by_ctrl_c() const noexcept { return has_ctrl_c_ && ended_by_ == SIGINT; }

private:
    /// The kernel does not suspend an orphaned job. This pause keeps its program from asking for the terminal in a loop.
    static constexpr std::chrono::milliseconds terminal_retry{50};

    /// A signal that the caller ignores, as under nohup, stays ignored.
    void block_signals() {
        std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit statuses are lost
        ::sigset_t taken;
        ::sigemptyset(&taken);
        for (const int number :
             {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGTSTP, SIGCONT, SIGCHLD}) {
            struct ::sigaction present{};
            if (::sigaction(number, nullptr, &present) == 0 && present.sa_handler != SIG_IGN)
                ::sigaddset(&taken, number);
        }
        signals_.reset(::signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK));
        ::sigaddset(&taken, SIGTTOU);
        ::sigprocmask(SIG_BLOCK, &taken, &job_.callers_mask);
    }

    bool start_keeper() {
        block_signals();
        if (job_.terminal.exists() && !job_.keys.start()) return false;
        bystanders_ = own_descendants();
        int ends[2];
        if (!signals_ || ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
        channel_.reset(ends[0]);
        const lockstep::os::descriptor keepers_end(ends[1]);
        ::prctl(PR_SET_CHILD_SUBREAPER, 1);
        keeper_ = ::fork();
        if (keeper_ != 0) return keeper_ > 0;
        channel_.reset();
        ::_exit(keep_lock(job_, keepers_end.get()));
    }

    void pass_on(int number) const { keeper_note{note::signal, number}.send(channel_.get()); }

    /// Leaves out the signals from the relay, which the program has already got.
    std::optional<int> next_signal() {
        for (::signalfd_siginfo got{}; ::read(signals_.get(), &got, sizeof got) > 0;) {
            const auto sender = static_cast<::pid_t>(got.ssi_pid);
            const bool is_relayed = job_.keys.is_sender(sender);
            if (got.ssi_signo == SIGINT && (is_relayed || key_relay::is_typed(got.ssi_code, sender)))
                has_ctrl_c_ = true;
            if (!is_relayed) return static_cast<int>(got.ssi_signo);
        }
        return std::nullopt;
    }

    void take_signal() {
        const int number = next_signal().value_or(0);
        if (number == 0) return;
        if (number == SIGTSTP) suspend(::getpid());
        else if (number == SIGCONT) resume();
        else if (number != SIGCHLD) pass_on(number);
        else if (group_ != 0) ::kill(keeper_, SIGCONT);  // a suspended keeper could not stop the program
    }

    void take_note() {
        const auto got = keeper_note::receive(channel_.get());
        if (!got) return channel_.reset();
        switch (got->kind) {
            case note::awake: got->send(channel_.get()); break;
            case note::started: group_ = got->value; break;
            case note::stopped: program_stopped(got->value); break;
            case note::interrupted: interrupted_by_ = got->value; break;
            case note::ended_by: ended_by_ = got->value; break;
            case note::released: edits_ = got->edits; break;
            case note::signal: break;
        }
    }

    void program_stopped(int number) {
        constexpr ::pid_t whole_job = 0;
        if (number == SIGTTIN || number == SIGTTOU) {
            if (job_.terminal.lend_to(group_)) return pass_on(SIGCONT);
            wait_for(terminal_retry);
            suspend(whole_job);
        } else if (job_.terminal.take_from(group_)) {
            suspend(whole_job);
        }
    }

    /// Returns once the shell has continued the job. The keeper goes on renewing meanwhile.
    void suspend(::pid_t target) {
        if (target != 0) pass_on(SIGTSTP);
        ::sigset_t only, before;
        ::sigemptyset(&only);
        ::sigaddset(&only, SIGTSTP);
        ::kill(target, SIGTSTP);
        ::sigprocmask(SIG_UNBLOCK, &only, &before);
        ::sigprocmask(SIG_SETMASK, &before, nullptr);
        drop_old_stops();
        resume();
    }

    /// The keeper has reported the suspension that has just ended.
    void drop_old_stops() const {
        keeper_note next;
        while (::recv(channel_.get(), &next, sizeof next, MSG_PEEK | MSG_DONTWAIT) > 0 && next.kind == note::stopped)
            keeper_note::receive(channel_.get());
    }

    void resume() const {
        if (group_ != 0 && job_.terminal.is_lent_at_once()) job_.terminal.lend_to(group_);
        pass_on(SIGCONT);
    }

    int keeper_died() const {
        const std::string about = "lock " + job_.wanted.name + ": ";
        if (group_ == 0) return complain(about + "its keeper process has died", lock_not_taken);
        ::kill(-group_, SIGKILL);
        job_.terminal.take_from(group_);
        for (auto left = own_descendants(bystanders_); !left.empty(); left = own_descendants(bystanders_)) {
            for (const ::pid_t process : left) ::kill(process, SIGKILL);
            for (const ::pid_t process : left) ::waitpid(process, nullptr, 0);
        }
        return complain(about + "the lock was lost: its keeper process has died", lock_not_kept);
    }

    lock_job job_;
    lockstep::os::descriptor signals_;
    lockstep::os::descriptor channel_;  ///< closed once the keeper has ended
    ::pid_t keeper_ = 0;
    ::pid_t group_ = 0;                ///< of the program; 0 until it has started
    std::vector<::pid_t> bystanders_;  ///< descendants from before the keeper, as after a shell's `exec`
    int interrupted_by_ = 0;
    int ended_by_ = 0;
    bool has_ctrl_c_ = false;
    std::optional<lock_edits> edits_;
};

/// Waits until the other nodes have the program's edits. The next holder does not depend on this, so a failure is only
/// a message. The release has just searched for changes without an event, and the barriers need not repeat that.
void spread_edits(const local_node& node, const std::string& locked_path, const lock_edits& edits) {
    const node_target target{std::nullopt, node.directory, std::nullopt, /*is_for_users=*/true};
    for (const std::string& path : edits.is_known ? edits.paths() : std::vector{locked_path}) {
        const std::string route = with_query(
            "/barrier", {{"timeout_ms", "30000"}, {"path", path}, {"search", edits.is_known ? "false" : ""}});
        const answer got = post(target, route, std::chrono::seconds(31));
        if (got.status == 200) continue;
        const char* const key = got.body.contains("missing") ? "missing" : "error";
        complain("the edits are committed, but the barrier failed: " +
                     (got.problem.empty() ? with_host_names(target, lockstep::wording::text_of(got.body, key))
                                          : got.problem),
                 0);
        return;
    }
}

}  // namespace

int lock_command(const command_line& line, const node_target& node) {
    lockstep::lock_options wanted;
    if (const std::string wrong = read_lock_options(line, wanted); !wrong.empty()) return complain(wrong, wrong_usage);
    const auto found = find_local_node(node);
    if (!found) return lock_not_taken;
    const auto path = node.path ? covering_path(*found, *node.path) : "";
    if (!path) return wrong_usage;
    wanted.path = *path;
    lock_front front({*found, std::move(wanted), *line.history.program});
    const int status = front.run();
    if (front.edits()) spread_edits(*found, *path, *front.edits());
    if (front.is_ended_by_ctrl_c()) ::raise(SIGINT);
    return status;
}

}  // namespace program
