// A simulated machine: a persistent disk, and at most one running incarnation of a node with its system models. The
// machine starts, crashes and destroys these incarnations.
#pragma once

#include <sim/computer/sim_runtime.hpp>
#include <sim/computer/sim_transport.hpp>
#include <sim/disk/empty_directory.hpp>
#include <sim/disk/sim_kernel_events.hpp>
#include <sim/network/sim_network.hpp>
#include <sim/trace/messages.hpp>

#include <functional>
#include <memory>
#include <optional>

namespace lockstep::sim {

struct machine_options {
    disk_options disk;
    std::string state;  ///< the node's state directory, which disk faults may damage; empty if there is none
    runtime_options runtime;
    kernel_event_options kernel_events;
    clock_options clock;
    stream_transport_options transport;
    policy_options policies;
};

struct machine_counts {
    std::uint64_t crashes = 0;
    std::uint64_t armed_crashes = 0;    ///< triggered by crash_at_call()
    std::uint64_t awaited_crashes = 0;  ///< triggered by crash_when()
    std::uint64_t power_losses = 0;     ///< crashes that were power failures
    std::uint64_t crash_loops = 0;
    std::uint64_t pauses = 0;
    std::uint64_t slowdowns = 0;
    std::uint64_t slow_disks = 0;
    std::uint64_t wiped = 0;
    std::uint64_t failed_calls = 0;
    std::uint64_t failed_syncs = 0;   ///< the syncs that fail_at_call() has hit
    std::uint64_t failed_writes = 0;  ///< the other calls that it has hit
    time_point last_failed_call{};
};

/// The system models of one incarnation, and the program that runs on them.
struct node_system {
    node_system(world& w, const node_clock& clock, sim_disk& disk, sim_network& network, message_network* messages,
                const life& me, call_hook& hook, disk_damage& damage, const machine_options& options,
                kernel_event_counts& events, job_counts& jobs)
        : who(me), runtime(w, clock, me, options.runtime, &jobs), file_system(w, disk, me, hook, &damage),
          kernel_events(w, disk, me, options.kernel_events, &events), streams(network, me, messages) {}

    std::shared_ptr<void> user_code;  ///< destroyed last, since tasks of the models may hold its handlers
    life who;
    sim_runtime runtime;
    sim_file_system file_system;
    sim_kernel_events kernel_events;
    sim_streams streams;
    std::shared_ptr<void> program;  ///< destroyed before the models that it uses
};

/// Machine events reported to checkers. `starts` is reported before the program is created.
enum class machine_event : std::uint8_t { starts, ended, power_lost, wiped };

/// Tells of what happens to a machine long after the fault that has caused it. Each callback may be empty.
struct fault_taps {
    std::function<void(crash_kind, const pending_call&)> before_armed_crash;
    std::function<void(crash_kind)> before_loop_crash;  ///< not for the first crash of a loop
    std::function<void()> before_start;
};

class machine {
public:
    /// A crash loop restarts the program once the crashed incarnation has been destroyed.
    static constexpr duration loop_restart_delay = std::chrono::microseconds(100);

    /// Creates the program on a fresh system. Its startup may continue in later events.
    using start_function = unique_function<std::shared_ptr<void>(node_system&)>;

    machine(world& w, links& l, sim_network& network, message_network* messages, node_id id,
            machine_options options = {})
        : world_(w), links_(l), network_(network), messages_(messages), id_(id), options_(options),
          clock_(w, options.clock), disk_(w, id.value, options.disk), damage_(w, disk_, id.value, options.state),
          hook_([this](fs_call c) { return before(c); }), random_(w.fork("machine", id.value)) {
        disk_.set_clock(&clock_);
    }
    ~machine() {
        if (!system_) return;
        system_->who->alive = false;
        bury(network_.node_died(system_->who, crash_kind::process));
    }
    machine(const machine&) = delete;
    machine& operator=(const machine&) = delete;

    node_id id() const noexcept { return id_; }
    sim_disk& disk() noexcept { return disk_; }
    disk_damage& damage() noexcept { return damage_; }
    const disk_damage& damage() const noexcept { return damage_; }
    bool running() const noexcept { return system_ && system_->who->alive; }
    /// Whether no program is running and the last incarnation has been destroyed.
    bool is_down() const noexcept { return !system_; }
    /// Returns the running system, or null if there is none.
    node_system* system() noexcept { return running() ? system_.get() : nullptr; }
    /// The number of times that the program was started.
    std::uint64_t starts() const noexcept { return last_incarnation_; }
    machine_options& options() noexcept { return options_; }
    const machine_counts& counts() const noexcept { return counts_; }
    const kernel_event_counts& event_counts() const noexcept { return event_counts_; }
    const job_counts& jobs() const noexcept { return job_counts_; }
    const node_clock& clock() const noexcept { return clock_; }

    /// Sets the node's state directory, which disk faults may damage.
    void set_state(std::string directory) {
        options_.state = directory;
        damage_.set_state(std::move(directory));
    }
    void set_program(start_function start) { start_ = std::move(start); }
    /// The three callbacks for frames in `taps` must be set.
    void set_taps(sim_streams::frame_taps taps) { taps_ = std::move(taps); }
    void set_ledger(log_ledger* ledger) noexcept { ledger_ = ledger; }
    /// Sets a callback that runs after each machine_event.
    void set_watch(std::function<void(machine_event)> f) { watch_ = std::move(f); }
    /// Sets a callback that runs after a power failure, once the disk has lost its unsynced data.
    void set_power_lost(task f) { power_lost_ = std::move(f); }
    /// Sets a callback that lets users act before each file-system call of the node. It runs before any armed fault.
    void set_before_call(unique_function<void(fs_call)> f) { before_call_ = std::move(f); }
    /// Sets a callback for each call that no armed fault hits. It may crash the machine, or return the call's error.
    void set_call_faults(std::function<error_code(const pending_call&)> f) { call_faults_ = std::move(f); }
    /// Sets a callback for each call that a fault makes fail.
    void set_call_failed(std::function<void(const pending_call&)> f) { call_failed_ = std::move(f); }
    void set_fault_taps(fault_taps taps) { fault_taps_ = std::move(taps); }

    /// Starts the program. Returns false if the previous incarnation still exists, if starts are held, or if the
    /// machine is out of service.
    bool start() {
        if (system_ || starts_held_ || !in_service_) return false;
        if (fault_taps_.before_start) fault_taps_.before_start();
        links_.set_down(id_, false);
        world_.trace(trace_kind::fault, id_, 1);
        auto who = std::make_shared<incarnation>(incarnation{id_, ++last_incarnation_, true});
        tell(traced::start, "starts", trace_values().add("start", last_incarnation_));
        system_ = std::make_unique<node_system>(world_, clock_, disk_, network_, messages_, who, hook_, damage_,
                                                options_, event_counts_, job_counts_);
        set_slowness(options_.runtime.slowness);
        system_->streams.set_taps(taps_ ? &*taps_ : nullptr);
        system_->runtime.set_ledger(ledger_);
        if (watch_) watch_(machine_event::starts);
        system_->streams.set_transport_options(options_.transport);
        system_->runtime.set_policy_options(options_.policies);
        auto program = start_(*system_);
        system_->program = std::move(program);
        return true;
    }

    /// Makes start() fail while `held`, to model a systemd unit that waits for its mount.
    void hold_starts(bool held) noexcept { starts_held_ = held; }

    /// A machine that is out of service is not started, whatever faults happen to it. A running program goes on.
    void set_in_service(bool yes) noexcept { in_service_ = yes; }
    bool in_service() const noexcept { return in_service_; }

    /// Kills the running program immediately, even from inside one of its calls. A later event destroys it.
    void crash(crash_kind how) {
        crash_in_ = crash_when_ = 0;
        if (!running()) return;
        ++counts_.crashes;
        counts_.power_losses += how == crash_kind::power;
        world_.trace(trace_kind::fault, id_, how == crash_kind::power ? 3 : 2);
        tell(traced::crash, how == crash_kind::power ? "loses its power" : "its process ends");
        trace_frames_ended(world_, id_);
        const life who = system_->who;
        who->alive = false;
        if (how == crash_kind::power) {
            disk_.lose_power();
            clock_.wake();
            links_.set_down(id_, true);
        } else {
            disk_.release(who->number);
        }
        auto remains = std::make_shared<std::vector<std::shared_ptr<void>>>(network_.node_died(who, how));
        world_.schedule(world_.now(), trace_kind::fault, nullptr, who->number,
                        [this, remains] { bury(std::move(*remains)); });
        if (watch_) watch_(machine_event::ended);
        if (how == crash_kind::power && watch_) watch_(machine_event::power_lost);
        if (how == crash_kind::power && power_lost_) power_lost_();
    }

    /// Unlike crash(), it also hits a machine whose program has ended.
    void cut_power() {
        if (running()) return crash(crash_kind::power);
        disk_.lose_power();
        links_.set_down(id_, true);
        if (watch_) watch_(machine_event::power_lost);
        if (power_lost_) power_lost_();
    }

    /// Crashes immediately, and again within `alive_max` of each start, `times` in total. The program is restarted
    /// right after every crash, including the last, as under a supervisor.
    void crash_loop(std::uint64_t times, duration alive_max, crash_kind how) {
        if (times == 0) return;
        ++counts_.crash_loops;
        crash_again(times, alive_max, how);
    }
    /// Cancels the remaining crashes of crash loops. A pending restart still happens.
    void end_crash_loops() noexcept { ++crash_loops_ended_; }

    /// Like SIGSTOP, followed by SIGCONT after `time`. The kernel accepts input until its buffers are full. Expired
    /// timers all fire when the program resumes.
    void pause(duration time) {
        if (!running()) return;
        ++counts_.pauses;
        world_.trace(trace_kind::fault, id_, 4);
        system_->who->runs_from = std::max(system_->who->runs_from, world_.now() + time);
    }

    /// Slows the machine by a factor of `times`, for this and later incarnations. 1 is normal speed.
    void set_slowness(std::uint64_t times) {
        if (times > options_.runtime.slowness) ++counts_.slowdowns;
        options_.runtime.slowness = times;
        if (!running()) return;
        system_->runtime.set_slowness(times);
        system_->who->event_time = event_time * static_cast<duration::rep>(times - 1);
    }

    /// Slows the disk by a factor of `times`, for this and later incarnations. 1 is normal speed.
    void set_disk_slowness(std::uint64_t times) {
        if (times > options_.runtime.disk_slowness) ++counts_.slow_disks;
        options_.runtime.disk_slowness = times;
        if (running()) system_->runtime.set_disk_slowness(times);
    }
    /// Keeps disk operations from completing for `time`, even across restarts.
    void stall_disk(duration time) {
        time_point& until = options_.runtime.disk_stalled_until;
        until = std::max(until, world_.now() + time);
        if (running()) system_->runtime.stall_disk(until);
    }
    void end_disk_stall() {
        options_.runtime.disk_stalled_until = {};
        if (running()) system_->runtime.end_disk_stall();
    }

    // Clock faults. The monotonic clock drives the program's timers; the wall clock provides file timestamps.
    void set_drift(std::int32_t ppm) {
        clock_.set_drift(ppm);
        clock_changed();
    }
    void stall_clock(duration time) {
        clock_.stall(time);
        clock_changed();
    }
    void step_clock(std::int64_t ns) {
        if (ns < 0 && clock_.wall_ns() > set_back_from_ns_) set_back_from_ns_ = clock_.wall_ns();
        clock_.step(ns);
    }
    bool clock_was_set_back() const noexcept { return set_back_from_ns_ != 0; }
    /// Whether the wall clock has shown a later time than it does now.
    bool clock_is_behind() const noexcept { return clock_.wall_ns() < set_back_from_ns_; }
    /// Advances the monotonic clock by `time`. Timers that expire as a result fire immediately.
    void leap_clock(duration time) {
        clock_.leap(time);
        clock_changed();
    }

    /// Durably removes everything below `directory`, as if the disk were replaced or reformatted. Returns false unless
    /// the machine is down and the directory exists.
    bool wipe(std::string_view directory) {
        if (system_) return false;
        const auto fd = disk_.open_directory(sim_disk::user, directory);
        if (!fd) return false;
        ++counts_.wiped;
        world_.trace(trace_kind::fault, id_, 5);
        empty_directory(disk_, *fd);
        disk_.close(*fd);
        if (watch_) watch_(machine_event::wiped);
        return true;
    }
    /// Call when the log has lost durable writes. The checkers then take the disk for a new one, and read it again.
    void has_lost_writes() {
        if (!watch_) return;
        watch_(machine_event::wiped);
        watch_(machine_event::power_lost);
    }

    /// Crashes at the n-th following file-system call that matches `which`. 1 is the next call; 0 disarms the crash.
    void crash_at_call(std::uint64_t n, crash_kind how, bool (*which)(fs_call) = &is_any) {
        crash_in_ = n;
        crash_how_ = how;
        crash_which_ = which;
    }
    /// Crashes the process at the n-th following call at which `holds` returns true. 0 disarms the crash.
    void crash_when(std::uint64_t n, std::function<bool()> holds) {
        crash_when_ = n;
        crash_condition_ = std::move(holds);
    }
    bool crash_armed() const noexcept { return crash_in_ != 0 || crash_when_ != 0; }
    /// Makes the n-th following call that matches `which` fail with `error`.
    void fail_at_call(std::uint64_t n, errc error, bool (*which)(fs_call) = &changes) {
        fail_in_ = n;
        fail_with_ = error;
        fail_which_ = which;
    }
    bool is_failure_armed() const noexcept { return fail_in_ != 0; }
    /// Makes every write and sync fail from now on.
    void kill_disk() noexcept { disk_is_dead_ = true; }
    std::uint64_t calls() const noexcept { return calls_; }

private:
    /// The processing time added to each event for each step of slowness above 1.
    static constexpr duration event_time = std::chrono::microseconds(20);

    error_code before(fs_call c) {
        ++calls_;
        if (before_call_) before_call_(c);
        if (!running()) return make_error_code(errc::halted);
        system_->runtime.count_call();
        if (crash_in_ != 0 && crash_which_(c) && --crash_in_ == 0) {
            ++counts_.armed_crashes;
            crash_as_armed(crash_how_);
        }
        if (crash_when_ != 0 && running() && crash_condition_() && --crash_when_ == 0) {
            ++counts_.awaited_crashes;
            crash_as_armed(crash_kind::process);
        }
        if (disk_is_dead_ && (is_write(c) || is_sync(c))) return make_error_code(errc::io_error);
        if (fail_in_ != 0 && fail_which_(c) && --fail_in_ == 0) {
            ++(is_sync(c) ? counts_.failed_syncs : counts_.failed_writes);
            return count_failure(fail_with_);
        }
        const error_code error =
            call_faults_ && running() ? call_faults_(system_->file_system.pending()) : error_code();
        return error ? count_failure(error) : error;
    }
    void crash_as_armed(crash_kind how) {
        if (fault_taps_.before_armed_crash) fault_taps_.before_armed_crash(how, system_->file_system.pending());
        crash(how);
    }
    error_code count_failure(error_code error) {
        ++counts_.failed_calls;
        counts_.last_failed_call = world_.now();
        if (error == errc::no_space) disk_.count_refusal_for_room();
        if (call_failed_ && running()) call_failed_(system_->file_system.pending());
        return error;
    }

    void tell(traced what, const char* text, trace_values values = {}) {
        if (trace_recorder* r = world_.recorder()) r->record(trace_lane::of(id_), what, text, std::move(values));
    }

    void crash_again(std::uint64_t times, duration alive_max, crash_kind how) {
        crash(how);
        world_.after(loop_restart_delay, trace_kind::fault, nullptr, id_.value, [this, times, alive_max, how] {
            if (!start() || times == 1) return;
            world_.after(draw(random_, duration(1), alive_max), trace_kind::fault, system_->who, times,
                         [this, times, alive_max, how, ended = crash_loops_ended_] {
                             if (ended != crash_loops_ended_) return;
                             if (fault_taps_.before_loop_crash) fault_taps_.before_loop_crash(how);
                             crash_again(times - 1, alive_max, how);
                         });
        });
    }

    void clock_changed() {
        world_.trace(trace_kind::fault, id_, 6);
        if (running()) system_->runtime.clock_changed();
    }

    /// Destroys a dead incarnation. The program goes first, while the objects that it may call still exist. Its pending
    /// callbacks follow, and then the system models.
    void bury(std::vector<std::shared_ptr<void>> remains) {
        if (!system_) return;
        auto waiting = world_.take_events_of(system_->who);
        system_->program.reset();
        remains.clear();
        waiting.clear();
        system_.reset();
    }

    world& world_;
    links& links_;
    sim_network& network_;
    message_network* messages_;
    node_id id_;
    machine_options options_;
    node_clock clock_;
    std::int64_t set_back_from_ns_ = 0;  ///< the latest time that the wall clock has shown before a step back
    sim_disk disk_;
    disk_damage damage_;
    call_hook hook_;
    random_generator random_;
    machine_counts counts_;
    kernel_event_counts event_counts_;
    job_counts job_counts_;
    start_function start_;
    task power_lost_;
    std::optional<sim_streams::frame_taps> taps_;
    log_ledger* ledger_ = nullptr;
    std::function<void(machine_event)> watch_;
    unique_function<void(fs_call)> before_call_;
    std::function<error_code(const pending_call&)> call_faults_;
    std::function<void(const pending_call&)> call_failed_;
    fault_taps fault_taps_;
    bool starts_held_ = false;
    bool disk_is_dead_ = false;
    bool in_service_ = true;
    std::uint64_t last_incarnation_ = 0;
    std::uint64_t crash_loops_ended_ = 0;
    std::uint64_t calls_ = 0;
    std::uint64_t crash_in_ = 0;
    bool (*crash_which_)(fs_call) = &is_any;
    crash_kind crash_how_ = crash_kind::process;
    std::uint64_t crash_when_ = 0;
    std::function<bool()> crash_condition_;
    std::uint64_t fail_in_ = 0;
    errc fail_with_ = errc::io_error;
    bool (*fail_which_)(fs_call) = &changes;
    std::unique_ptr<node_system> system_;
};

}  // namespace lockstep::sim
