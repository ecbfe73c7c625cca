#include "program_group.hpp"

#include "enclosing_locks.hpp"
#include "process_tree.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <iterator>
#include <system_error>

namespace program {

bool program_group::start(const lock_job& job, std::uint64_t fence, int channel) {
    const ::pid_t child = ::fork();
    if (child < 0) return false;
    ::setpgid(child, child);  // in both processes, since either may run first
    id_ = child;
    if (child != 0) return true;

    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    // The program sends this itself, so that it never runs unknown to `lock`, whenever the keeper dies.
    keeper_note{keeper_note::what::started, ::getpid()}.send(channel);
    job.keys.attach();
    if (job.terminal.is_lent_at_once()) job.terminal.lend_to(::getpid());
    ::setenv("LOCKSTEP_FENCE", std::to_string(fence).c_str(), 1);
    enclosing_locks(job).add(::getppid());
    std::vector<std::string> words = job.words;
    std::vector<char*> pointers;
    for (std::string& word : words) pointers.push_back(word.data());
    pointers.push_back(nullptr);
    ::sigprocmask(SIG_SETMASK, &job.callers_mask, nullptr);
    ::execvp(pointers.front(), pointers.data());
    const int error = errno;
    ::_exit(complain(words.front() + ": " + std::generic_category().message(error), error == ENOENT ? 127 : 126));
}

int program_group::reap() {
    int suspended_by = 0;
    for (;;) {
        int how = 0;
        const ::pid_t child = ::waitpid(-1, &how, WNOHANG | WUNTRACED);
        if (child <= 0) return suspended_by;
        if (child != id_) continue;
        fatal_signal_ = WIFSIGNALED(how) ? WTERMSIG(how) : 0;
        if (WIFSTOPPED(how)) suspended_by = WSTOPSIG(how);
        else status_ = fatal_signal_ != 0 ? 128 + fatal_signal_ : WEXITSTATUS(how);
    }
}

void program_group::signal(int number) const noexcept {
    if (id_ == 0) return;
    ::kill(-id_, number);
    if (!status_ && ::getpgid(id_) != id_) ::kill(id_, number);
}

void program_group::end_all(int number) const {
    signal(number);
    signal(SIGCONT);
    // An inner `lock` passes the signal on to its own program. Its keeper must live to release that lock.
    const auto is_keeper = [](::pid_t process) { return process_name(process) == keeper_name; };
    std::vector<::pid_t> spared;
    if (number != SIGKILL) std::ranges::copy_if(own_descendants(), std::back_inserter(spared), is_keeper);
    for (const ::pid_t process : own_descendants(spared)) {
        if (process == id_ || ::getpgid(process) == id_) continue;
        if (!is_keeper(process)) ::kill(process, number);
        ::kill(process, SIGCONT);
    }
}

bool program_group::is_empty() const noexcept { return status_ && !has_children(); }

}  // namespace program
