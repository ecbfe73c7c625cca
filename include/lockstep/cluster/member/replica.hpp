// Drives the consensus core: feeds it inputs, and performs the sends, log writes and callbacks that it requests.
#pragma once

#include <lockstep/base/duration_histogram.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/cluster/member/commands/undecided_commands.hpp>
#include <lockstep/cluster/member/notice_pause.hpp>
#include <lockstep/cluster/member/start/log_note.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep {

struct replica_callbacks {
    unique_function<void(raft::message&&)> send;
    /// Called for each committed entry, in order, once per run of the process. Includes entries that are no commands.
    unique_function<void(const raft::entry&)> apply;
    /// Fetch and install this snapshot, abandoning any earlier request. Then step raft::input::snapshot_installed or
    /// install_failed. Give up once all entries that the snapshot covers have arrived through the log. If this callback
    /// is empty, a node cannot catch up after the others have compacted their logs.
    unique_function<void(const raft::install_request&)> install;
    unique_function<void(const raft::event&)> event;
    /// Writing the log failed, so it is unknown which entries are durable. The replica has stopped.
    unique_function<void(const storage_error&)> fatal;
    /// A read of the log failed twice in a row, so the log is damaged. The replica has stopped.
    unique_function<void(const storage_error&)> damaged;
    /// Whether commands are numbered, so that no two have the same bytes. A leader then ignores a repeated command
    /// while the first copy is in its log and not applied yet.
    bool numbered = false;
    /// Optional. The core's newest or committed configuration changed. Called before messages are sent under the new
    /// configuration, and before its entry is applied.
    unique_function<void()> reconfigured{};
    /// Whether `apply` only queues the entry. The owner then steps raft::input::applied once the entry is applied.
    bool applies_later = false;
    /// Optional, with `applies_later`. Takes the place of `apply`, and gets a whole run of entries.
    unique_function<void(std::vector<raft::entry>)> queue{};
    /// Optional. A write of the log is durable. The promise leaves out the entries of earlier writes.
    unique_function<void(const log_promise&)> stored{};
    /// Optional, with `numbered`. A leader is about to append these commands. The callback may change or remove them.
    unique_function<void(std::vector<shared_bytes>&)> check{};
};

inline log_record to_record(raft::entry e) { return {e.index, e.term, std::to_underlying(e.kind), std::move(e.data)}; }
inline raft::entry to_entry(log_record r) {
    return {r.index, r.term, static_cast<raft::entry_kind>(r.kind), std::move(r.data)};
}

/// Runs on the event loop of `rt`. Both `rt` and `log` must outlive the replica. The inputs of one turn of the loop
/// form one batch. Destroying the replica drops its pending callbacks.
template <runtime Runtime, log_storage LogStorage>
class replica {
public:
    replica(Runtime& rt, LogStorage& log, const raft::options& o, const raft::initial_state& initial,
            replica_callbacks callbacks)
        : rt_(rt), log_(log), core_(o, initial, rt.now()), callbacks_(std::move(callbacks)),
          stored_(initial.last_index) {
        kick();
    }
    replica(const replica&) = delete;
    replica& operator=(const replica&) = delete;
    ~replica() { rt_.cancel(timer_); }

    const raft::core& core() const noexcept { return core_; }
    /// No crash leaves the log shorter than this. Unlike the core's durable index, it does not count a snapshot.
    log_index stored_index() const noexcept { return std::min(stored_, core_.durable_index()); }
    /// How long each append to the log took to become durable.
    const duration_histogram& sync_durations() const noexcept { return sync_durations_; }

    void set_at_rest(bool is_at_rest) noexcept { is_at_rest_ = is_at_rest; }

    void step(raft::input_value&& in) {
        if (stopped_ || !check_proposals(in)) return;
        const time_point now = rt_.now();
        if (callbacks_.applies_later) pause_.see(in, now);
        core_.step(in, now);
        kick();
    }

    void propose(std::vector<shared_bytes> commands) {
        if (!commands.empty()) step(raft::input::propose{std::move(commands)});
    }

    /// Calls `done(true, …)` once everything that any member had committed before this call is applied here. Calls
    /// `done(false, …)` if no leader confirmed the commit index: try again.
    void read_barrier(unique_function<void(bool ok, log_index index)> done) {
        const std::uint64_t id = ++next_read_;
        asked_.try_emplace(id, std::move(done));
        step(raft::input::read_barrier{id});
    }

    /// Reads committed entries from the start of the range, up to about `bytes_max` bytes.
    void read_log(log_index from, log_index to, std::size_t bytes_max,
                  unique_function<void(std::vector<raft::entry>)> done) {
        read({from, to, bytes_max}, /*again=*/false, std::move(done));
    }

private:
    /// On a leader, removes proposed commands that are already in the log but not yet applied, and has the owner check
    /// the rest. Returns false if that removed all commands of the input.
    bool check_proposals(raft::input_value& in) {
        if (!callbacks_.numbered || core_.state_role() != raft::role::leader) return true;
        std::vector<shared_bytes>* commands = nullptr;
        if (auto* own = std::get_if<raft::input::propose>(&in)) commands = &own->commands;
        else if (auto* m = std::get_if<raft::message>(&in))
            if (auto* forwarded = std::get_if<raft::forwarded_proposal>(&m->body)) commands = &forwarded->commands;
        if (!commands || commands->empty()) return true;
        const auto left_out = std::erase_if(*commands, [&](const shared_bytes& c) { return undecided_.contains(c); });
        sometimes(probe::repeated_command_not_taken, left_out != 0);
        if (callbacks_.check) callbacks_.check(*commands);
        return !commands->empty();
    }

    void kick() {
        if (kicked_) return;
        kicked_ = true;
        rt_.post(alive_.guard([this] {
            kicked_ = false;
            pump();
        }));
    }

    void pump() {
        if (stopped_) return;
        using enum raft::commit_notices;
        const bool pauses = rt_.now() < pause_.end();
        const raft::commit_notices usual = notices_held_ ? at_once : after_applying;
        raft::output out = core_.take_output(pauses ? later : usual);
        notices_held_ = out.notices_held;
        if (out.reconfigured && callbacks_.reconfigured) callbacks_.reconfigured();
        for (auto& m : out.send) callbacks_.send(std::move(m));
        if (out.persist) persist(std::move(*out.persist));
        if (out.drop) log_.drop_prefix(*out.drop);
        if (callbacks_.queue && !out.commit.empty()) callbacks_.queue(std::exchange(out.commit, {}));
        for (const auto& e : out.commit) {
            // Check each time: the apply callback may install a snapshot that covers the following log entries.
            if (e.index > core_.applied_index()) callbacks_.apply(e);
        }
        if (!out.commit.empty() && !callbacks_.applies_later) step(raft::input::applied{out.commit.back().index});
        undecided_.applied(core_.applied_index());
        for (const auto& r : out.reads) answer(r);
        serve_reads();
        if (out.fetch) fetch(*out.fetch);
        if (out.install && callbacks_.install) callbacks_.install(*out.install);
        for (const auto& e : out.events) callbacks_.event(e);
        if (notices_held_ && !pauses) kick();
        arm(std::min(core_.deadline(), notices_held_ && pauses ? pause_.end() : never));
    }

    void persist(raft::persist_request request) {
        log_index end = request.begin_anew ? request.begin_anew->index : stored_;
        if (!request.entries.empty()) end = request.entries.back().index;
        stored_ = std::min(stored_, end);
        if (request.begin_anew) {
            // The result can be ignored: if the reset fails, the append below fails too.
            log_.reset(*request.begin_anew, request.hard.term, request.hard.voted_for, [](const storage_error&) {});
        }
        if (callbacks_.numbered) undecided_.appended(request.entries);
        log_position last = request.begin_anew.value_or(log_position{});
        if (!request.entries.empty()) last = {end, request.entries.back().term};
        const log_promise promise = log_promise::of(request.hard.term, request.hard.voted_for, last);
        log_batch batch{request.hard.term, request.hard.voted_for, {}};
        batch.records.reserve(request.entries.size());
        for (auto& e : request.entries) batch.records.push_back(to_record(std::move(e)));
        auto written = [this, end, promise, ticket = request.ticket, begun = rt_.now(),
                        send = std::move(request.send_durable)](const storage_error& error) mutable {
            if (error.code) {
                stopped_ = true;
                return callbacks_.fatal(error);
            }
            stored_ = end;
            if (callbacks_.stored) callbacks_.stored(promise);
            for (auto& m : send) callbacks_.send(std::move(m));
            step(raft::input::persisted{ticket});
            sync_durations_.add(rt_.now() - begun);
        };
        log_.append(std::move(batch), alive_.guard(std::move(written)));
    }

    void fetch(const raft::fetch_request& wanted) {
        read(wanted, /*again=*/false,
             [this](std::vector<raft::entry> entries) { step(raft::input::fetched{std::move(entries)}); });
    }

    /// Retries a failed read once, because the error may be transient. A second failure stops the replica: an
    /// unreadable log could block peers on entries that only this node holds.
    void read(raft::fetch_request wanted, bool again, unique_function<void(std::vector<raft::entry>)> done) {
        auto answered = [this, wanted, again, done = std::move(done)](std::vector<log_record> records,
                                                                      const storage_error& error) mutable {
            if (stopped_) return;
            if (records.empty() && detail::is_damage(error.code)) {
                if (!again) return read(wanted, /*again=*/true, std::move(done));
                sometimes(probe::log_could_not_be_read);
                stopped_ = true;
                return callbacks_.damaged ? callbacks_.damaged(error) : callbacks_.fatal(error);
            }
            std::vector<raft::entry> entries;
            for (auto& record : records) entries.push_back(to_entry(std::move(record)));
            done(std::move(entries));
        };
        log_.read(wanted.from, wanted.to, wanted.bytes_max, alive_.guard(std::move(answered)));
    }

    void answer(const raft::read_result& result) {
        auto asked = asked_.extract(result.id);
        if (!asked) return;
        if (!result.ok) return asked.mapped()(false, result.index);
        confirmed_.try_emplace({result.index, result.id}, std::move(asked.mapped()));
    }

    void serve_reads() {
        while (!confirmed_.empty() && confirmed_.begin()->first.first <= core_.applied_index()) {
            auto node = confirmed_.extract(confirmed_.begin());
            node.mapped()(true, node.key().first);
        }
    }

    /// Each message of the leader moves a follower's deadline. An earlier timer stays, since waking early is harmless.
    /// At rest it is moved, since that spares a wake-up.
    void arm(time_point at) {
        if (timer_ != 0 && (at == armed_ || (at > armed_ && !is_at_rest_))) return;
        rt_.cancel(timer_);
        armed_ = at;
        timer_ = rt_.schedule(at, alive_.guard([this] {
            timer_ = 0;
            step(raft::input::wake{});
        }));
    }

    Runtime& rt_;
    LogStorage& log_;
    raft::core core_;
    replica_callbacks callbacks_;
    log_index stored_;
    undecided_commands undecided_;  // used only if callbacks_.numbered is set
    std::map<std::uint64_t, unique_function<void(bool, log_index)>> asked_;
    std::map<std::pair<log_index, std::uint64_t>, unique_function<void(bool, log_index)>>
        confirmed_;  // by index and id
    duration_histogram sync_durations_;
    std::uint64_t next_read_ = 0;
    timer_id timer_ = 0;
    time_point armed_{};
    bool is_at_rest_ = false;
    bool kicked_ = false;
    bool notices_held_ = false;  // in the last output; they wait for one turn of the loop, or for `pause_`
    notice_pause pause_;
    bool stopped_ = false;
    lifetime alive_;
};

}  // namespace lockstep
