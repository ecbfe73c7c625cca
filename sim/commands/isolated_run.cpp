#include <sim/commands/isolated_run.hpp>

#include <sim/commands/allocations.hpp>
#include <sim/commands/commands.hpp>
#include <sim/core/determinism.hpp>

#include <lockstep/base/assert.hpp>
#include <lockstep/base/sha256.hpp>

#include <range/v3/view/zip.hpp>

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <exception>
#include <functional>
#include <sstream>
#include <utility>
#include <vector>

namespace lockstep::sim::commands {
namespace {

void write_all(int descriptor, const std::string& text) {
    for (std::size_t at = 0; at < text.size();) {
        const ssize_t n = ::write(descriptor, text.data() + at, text.size() - at);
        if (n <= 0) return;
        at += static_cast<std::size_t>(n);
    }
}

std::function<void(const std::string&)> tell_crash;
constexpr const char* assertion_failed = "assertion failed: ";
world* running = nullptr;  ///< the world of this process's current run

[[noreturn]] void end_by_crash(const std::string& text) {
    tell_crash(text);
    std::_Exit(static_cast<int>(exit_class::crash));
}

void crashed(const char* what, const char* file, int line) {
    end_by_crash(assertion_failed + std::string(what) + " (" + file + ":" + std::to_string(line) + ")");
}

/// Reports an uncaught exception as a crash.
[[noreturn]] void terminated() {
    std::string what = "unknown type";
    try {
        if (const auto thrown = std::current_exception()) std::rethrow_exception(thrown);
    } catch (const std::exception& e) {
        what = e.what();
    } catch (...) {
    }
    end_by_crash("ended by an uncaught exception: " + what);
}

/// The run's event count, trace hash and virtual time. A crashing child sends them to its parent as the second line.
std::string reached() {
    if (!running) return {};
    std::ostringstream out;
    out << running->events_executed() << ' ' << running->trace_hash() << ' ' << (running->now() - time_point{}).count();
    return out.str();
}

void read_reached(const std::string& text, run_result& r) {
    std::istringstream in(text);
    std::int64_t ns = 0;
    if (in >> r.events >> r.trace_hash >> ns) r.virtual_time = duration(ns);
}

/// Limits for watch_progress(). Even a machine ten times slower than ours, with sanitizers, runs
/// thousands of events per second.
constexpr int looked_at_each_s = 30;
constexpr std::uint64_t events_between_looks_min = 10'000;
std::uint64_t events_at_last_look = 0;

/// The SIGPROF handler: ends a run that makes too little progress. Reporting the crash may deadlock with the
/// interrupted code, so an alarm kills the process after a minute.
void look_for_progress(int) {
    const std::uint64_t events = running ? running->events_executed() : 0;
    const std::uint64_t before = std::exchange(events_at_last_look, events);
    if (events < before || events - before >= events_between_looks_min) return;
    ::alarm(60);
    end_by_crash("the run is stuck: too few events for its CPU time");
}

/// Calls f for each counter of a result, in the same order for writing and parsing.
template <class Result, class F>
void for_each_number(Result& r, F f) {
    f(r.trace_hash), f(r.events), f(r.edits), f(r.committed), f(r.conflicts), f(r.contents), f(r.compactions);
    f(r.installed), f(r.collections), f(r.stops.stops_for_room), f(r.stops.stops_for_io);
    f(r.stops.stops_for_damage), f(r.wiped), f(r.refused_damage);
    f(r.operations), f(r.unanswered), f(r.undecided), f(r.upgrades), f(r.commands_alone);
    f(r.messages), f(r.elections), f(r.configurations), f(r.cost.allocations);
    f(r.denials_named), f(r.roots_missed), f(r.clocks_off), f(r.races), f(r.barriers), f(r.barriers_late),
        f(r.log_lines), f(r.logs_open);
    f(r.saves), f(r.armed_calls);
    for (auto& count : r.faults) f(count);
    for_each_chance(r.chances, [&](const char*, auto& count) { f(count); });
    for (auto& p : r.probes) f(p);
    for (auto& judged : r.judged) f(judged);
}

std::string to_line(const run_result& r) {
    std::ostringstream out;
    out << static_cast<int>(r.outcome.what) << ' ' << r.virtual_time.count() << ' ' << r.settled.count() << ' '
        << r.cost.time.count();
    for_each_number(r, [&](const std::uint64_t& n) { out << ' ' << n; });
    out << '\n' << r.outcome.checker << '\n' << r.outcome.kind << '\n' << r.outcome.text;
    return out.str();
}

bool from_line(const std::string& text, run_result& r) {
    std::istringstream in(text);
    int what = 0;
    std::int64_t virtual_time = 0, settled = 0, cost = 0;
    in >> what >> virtual_time >> settled >> cost;
    for_each_number(r, [&](std::uint64_t& n) { in >> n; });
    if (!in || in.get() != '\n') return false;
    r.outcome.what = static_cast<exit_class>(what);
    r.virtual_time = duration(virtual_time);
    r.settled = duration(settled);
    r.cost.time = duration(cost);
    std::getline(in, r.outcome.checker);
    std::getline(in, r.outcome.kind);
    r.outcome.text = text.substr(static_cast<std::size_t>(in.tellg()));
    return true;
}

/// A child says this first, whether its run ends or crashes. The text of a scenario has no null character.
std::string struck_part(const scenario& s, const run_hooks& hooks) {
    if (!hooks.struck) return {'\0'};
    scenario written = s;
    written.faults = *hooks.struck;
    return to_text(written) + '\0';
}

}  // namespace

failure crash_of(std::string text) {
    std::string kind = text.starts_with(assertion_failed) ? text : std::string();
    return {exit_class::crash, std::move(text), {}, std::move(kind)};
}

void watch_progress() {
    ::signal(SIGPROF, &look_for_progress);
    const itimerval each{{looked_at_each_s, 0}, {looked_at_each_s, 0}};
    ::setitimer(ITIMER_PROF, &each, nullptr);
}

void end_with(pid_t parent) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) std::_Exit(static_cast<int>(exit_class::crash));
}

void report_crashes_to(std::function<void(const std::string&)> tell) {
    tell_crash = std::move(tell);
    set_assertion_handler(&crashed);
    std::set_terminate(&terminated);
}

run_result run_here(const scenario& s, bool twice, const run_hooks& hooks) {
    const auto measured = [&s](run_hooks h) {
        h.prepare = [before = std::move(h.prepare)](world& w) {
            running = &w;
            if (before) before(w);
        };
        const std::uint64_t allocations = allocations_made;
        const std::clock_t begin = std::clock();
        run_result result = simulate(s, h);
        running = nullptr;
        const double seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
        result.cost = {std::chrono::duration_cast<duration>(std::chrono::duration<double>(seconds)),
                       allocations_made - allocations};
        return result;
    };
    return twice ? determinism_check(measured).run(hooks) : measured(hooks);
}

isolated_runs::~isolated_runs() {
    for (const auto& [pid, c] : running_) {
        ::kill(pid, SIGKILL);
        ::waitpid(pid, nullptr, 0);
        ::close(c.pipe);
    }
}

void isolated_runs::start(scenario s, bool twice, const run_hooks& hooks) {
    const auto give_up = [] {
        complain(std::string("cannot start a process for a run: ") + std::strerror(errno));
        std::exit(static_cast<int>(exit_class::usage));
    };
    // Initialise the cryptographic library before forking, so that the children do not each repeat that work.
    [[maybe_unused]] static const content_hash looked_up = sha256({});
    int ends[2];
    if (::pipe(ends) != 0) give_up();
    std::fflush(stdout);  // otherwise parent and child would both print the buffered output
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid < 0) give_up();
    if (pid == 0) {
        end_with(parent);
        // Terminals and batch systems signal the whole process group. That must not count as a crash, so the child
        // ignores these signals and the parent kills it.
        for (const int ends_it : {SIGINT, SIGTERM}) ::signal(ends_it, SIG_IGN);
        ::close(ends[0]);
        const auto say = [&](const std::string& text) { write_all(ends[1], struck_part(s, hooks) + text); };
        report_crashes_to([&](const std::string& text) { say(text + "\n" + reached()); });
        watch_progress();
        say(to_line(run_here(s, twice, hooks)));
        std::_Exit(0);
    }
    ::close(ends[1]);
    running_.emplace(pid, child{ends[0], started_++, s.seed, {}});
}

std::optional<finished_run> isolated_runs::wait(int timeout_ms) {
    std::vector<pollfd> polled;
    for (const auto& [pid, c] : running_) polled.push_back({c.pipe, POLLIN, 0});
    if (::poll(polled.data(), polled.size(), timeout_ms) <= 0) return std::nullopt;
    for (auto&& [source, run] : ranges::views::zip(polled, running_)) {
        if (source.revents == 0) continue;
        char buffer[65536];
        const ssize_t n = ::read(source.fd, buffer, sizeof buffer);
        if (n <= 0) return finish(run.first);
        run.second.said.append(buffer, static_cast<std::size_t>(n));
    }
    return std::nullopt;
}

finished_run isolated_runs::finish(pid_t pid) {
    auto node = running_.extract(pid);
    child& c = node.mapped();
    ::close(c.pipe);
    int status = 0;
    ::waitpid(pid, &status, 0);
    finished_run out{c.number, c.seed, {}};
    if (const auto end = c.said.find('\0'); end != std::string::npos) {
        out.written_out = c.said.substr(0, end);
        c.said.erase(0, end + 1);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0 && from_line(c.said, out.result)) return out;
    const auto line_end = std::min(c.said.find('\n'), c.said.size());
    std::string text = c.said.substr(0, line_end);
    out.result = {};
    if (WIFSIGNALED(status)) text = std::string("ended by a signal: ") + ::strsignal(WTERMSIG(status));
    else read_reached(c.said.substr(line_end), out.result);
    out.result.outcome = crash_of(std::move(text));
    return out;
}

}  // namespace lockstep::sim::commands
