#include "key_relay.hpp"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <csignal>
#include <fstream>
#include <string>

namespace program {
namespace {

constexpr const char* relay_name = "lockstep-keys";

/// Returns when `socket` is shut down.
void relay_keys(int socket) {
    const ::pid_t caller = ::getpgrp();
    ::sigset_t signals;
    ::sigfillset(&signals);
    ::sigprocmask(SIG_SETMASK, &signals, nullptr);
    ::prctl(PR_SET_NAME, relay_name);
    ::sigemptyset(&signals);
    ::sigaddset(&signals, SIGINT);
    ::sigaddset(&signals, SIGQUIT);
    const lockstep::os::descriptor keys(::signalfd(-1, &signals, SFD_NONBLOCK));

    ::pid_t group = 0;
    if (::recv(socket, &group, sizeof group, 0) <= 0 || ::setpgid(0, group) != 0) return;
    ::send(socket, &group, sizeof group, MSG_NOSIGNAL);
    ::pollfd ready[] = {{socket, POLLIN, 0}, {keys.get(), POLLIN, 0}};
    while (ready[0].revents == 0) {
        ::poll(ready, std::size(ready), -1);
        for (::signalfd_siginfo got{}; ::read(keys.get(), &got, sizeof got) > 0;) {
            if (!key_relay::is_typed(got.ssi_code, static_cast<::pid_t>(got.ssi_pid))) continue;
            // kill() takes the group 1 for all processes. A group outside this namespace has the number 0.
            ::kill(caller > 1 ? -caller : ::getppid(), static_cast<int>(got.ssi_signo));
        }
    }
}

}  // namespace

bool key_relay::start() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
    socket_.reset(ends[0]);
    const lockstep::os::descriptor relays_end(ends[1]);
    id_ = ::fork();
    if (id_ != 0) return id_ > 0;
    socket_.reset();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    relay_keys(relays_end.get());
    ::_exit(0);
}

void key_relay::attach() const {
    ::pid_t group = ::getpgrp();
    if (socket_ && ::send(socket_.get(), &group, sizeof group, MSG_NOSIGNAL) > 0)
        ::recv(socket_.get(), &group, sizeof group, 0);
}

void key_relay::finish() const {
    if (id_ <= 0) return;
    ::shutdown(socket_.get(), SHUT_RDWR);
    ::kill(id_, SIGCONT);
    ::waitpid(id_, nullptr, 0);
}

bool key_relay::is_typed(int code, ::pid_t sender) {
    if (code == SI_KERNEL) return true;
    std::string name;
    std::getline(std::ifstream("/proc/" + std::to_string(sender) + "/comm"), name);
    return name == relay_name;
}

}  // namespace program
