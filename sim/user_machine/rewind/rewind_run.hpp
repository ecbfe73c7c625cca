// The last phase of a run that rewinds. It takes a copy of each node's directory. One copy is rewound to a drawn index,
// with crashes and failing calls on the way, and gets a new member. The other copies go on as the former cluster
// for a while before that, and return afterwards.
#pragma once

#include <sim/members/census.hpp>
#include <sim/user_machine/rewind/rewind_site.hpp>
#include <sim/user_machine/rewind/rewound_log.hpp>
#include <sim/user_machine/watched_machine.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct copied_node {
    cluster_options options;
    copied_thing state;
    log_index applied;
};

class rewind_run {
public:
    /// `history` and `kind` are those of the run of `outer`, which gets the verdict.
    rewind_run(world& outer, const tunables& tuned, const machine_history& history, const machine_kind& kind,
               const run_hooks& hooks)
        : outer_(outer), random_(outer.fork("rewind")), check_(outer, steps_of(history)),
          site_(random_(), tuned, recorder_kind(history, kind), hooks) {}

    /// `requests` has the last one of each session, oldest session first. No node has ever had the id `unused`.
    void run(const std::vector<copied_node>& nodes, const std::vector<request_id>& requests, node_id unused) {
        const copied_node& chosen = nodes[random_.below(nodes.size())];
        for (const copied_node& n : nodes) {
            site_.add(n.options, n.state);
            site_.options(n.options.id).state_moved = true;
            if (&n != &chosen) former_.push_back(n.options.id);
        }
        self_ = chosen.options.id;
        applied_ = chosen.applied;
        if (choose_index()) rewind(requests, unused);
        if (const auto& failed = site_.w.failed()) check_.succeeds(false, failed->text);
        outer_.trace(trace_kind::world, self_, site_.w.trace_hash());
    }

private:
    using what = machine_command::what;
    static constexpr std::uint64_t attempts_max = 5;
    static constexpr std::uint64_t changes_max =
        160;  ///< about the calls with which a rewinding start changes the disk
    static constexpr std::uint64_t last_calls_max = 40;  ///< about all its calls after the log is dropped
    static constexpr std::uint64_t former_sessions = 16;
    static constexpr std::size_t sessions_tried = 3;
    static constexpr std::uint64_t first_command = std::uint64_t{1} << 40;  ///< above the numbers of the run

    static recorded_steps steps_of(const machine_history& history) {
        recorded_steps steps;
        for (std::size_t i = 0; i < history.size(); ++i) steps.push_back(record_of(history[i]));
        return steps;
    }
    bool has_failed() const { return outer_.failed().has_value(); }
    const std::string& directory() { return site_.options(self_).directory; }
    crash_kind any_crash() { return random_.one_in(2) ? crash_kind::power : crash_kind::process; }
    bool is_read(const rewind_site::reading& r, const std::string& which) {
        return check_.succeeds(!r.failure.code, which + " cannot be read: " + r.failure.detail);
    }
    rewind_site::reading read_log(std::optional<log_index> to = {}) {
        return site_.look_at<lockstep::detail::stored_log>(self_, directory(), to);
    }

    bool choose_index() {
        const auto log = read_log();
        if (!is_read(log, "the log") || applied_ < std::max(log.first, log_index(1))) return false;
        first_ = log.first;
        last_ = log.last;
        kept_ = log_index(random_.between(std::max<std::uint64_t>(first_.value, 1), applied_.value));
        if (const auto at = read_log(kept_); is_read(at, "the log")) check_.had_state("a reader", kept_, at.steps);
        return !has_failed();
    }

    void rewind(const std::vector<request_id>& requests, node_id unused) {
        let_former_members_work();
        site_.options(self_).found_anew = "rewound";
        if (random_.one_in(4)) try_wrong_index();
        site_.options(self_).found_anew_at = kept_;
        for (std::uint64_t left = random_.below(attempts_max + 1); left != 0 && !has_failed(); --left) {
            interrupt_start();
            if (random_.one_in(8)) return start_without_options();
        }
        if (has_failed() || !starts(self_)) return;
        check_state(self_);
        try_old_sessions(requests);
        open_session();
        write(self_);
        let_former_members_return();
        if (!has_failed()) add_member(unused);
    }

    bool starts(node_id id) {
        const start_result started = site_.start(id);
        return check_.succeeds(!started.code, "node " + std::to_string(id.value) + " does not start: " + started.text);
    }

    // --- starts that do not finish -----------------------------------------------------------------------------------

    void try_wrong_index() {
        site_.options(self_).found_anew_at = first_.value > 1 && random_.one_in(2) ? first_ - 1 : last_ + 1;
        check_.succeeds(site_.start(self_).code == errc::invalid_argument, "an index outside the log is not refused");
        site_.stop(self_, any_crash());
        check_nothing_lost();
    }

    void interrupt_start() {
        machine& m = site_.at(self_);
        const std::uint64_t call = random_.between(1, changes_max);
        const auto record = [&m, path = directory() + "/" + std::string(snapshot_file_name)] {
            return m.disk().find(path);
        };
        const auto is_dropped = [record, before = record()] { return record() != before; };
        if (random_.one_in(4)) m.fail_at_call(call, random_.one_in(2) ? errc::io_error : errc::no_space);
        else if (random_.one_in(2)) m.crash_at_call(call, any_crash(), &changes);
        else m.crash_when(random_.between(1, last_calls_max), is_dropped);
        check_.succeeds(site_.start(self_).code != errc::timed_out, "a start neither succeeds nor fails");
        m.fail_at_call(0, errc::io_error);
        m.crash_at_call(0, crash_kind::process);
        m.crash_when(0, {});
        site_.stop(self_, any_crash());
        check_nothing_lost();
    }

    /// Precondition: the node is down.
    void check_nothing_lost() {
        auto log = read_log(applied_);
        if (!is_read(log, "the log")) return;
        if (log.first != first_) {
            const std::string file = directory() + "/" + lockstep::detail::dropped_log_name(kept_);
            log = site_.look_at<lockstep::detail::dropped_log>(self_, file, applied_);
            if (!is_read(log, "the log is dropped, but its file")) return;
        }
        check_.succeeds(log.last == last_, "entries at the end of the log are lost");
        check_.had_state("the log that is left", applied_, log.steps);
    }

    /// The operator has changed their mind. Whatever the node is by now, it must not spoil the former cluster.
    void start_without_options() {
        const auto log = read_log();
        site_.options(self_).found_anew.clear();
        site_.options(self_).found_anew_at = {};
        if (has_failed()) return;
        start_former_members();
        if (!starts(self_)) return;
        site_.w.run_until(site_.w.now() + 4 * site_.options(self_).raft.election_timeout_max);
        if (log.first == first_) return;
        for (const node_id id : former_) check_.stays_behind(log.first, reach_of(id).index);
        check_state(self_);
    }

    // --- the new cluster ---------------------------------------------------------------------------------------------

    log_position reach_of(node_id id) {
        const cluster_status s = site_.node(id).brief_status();
        return {s.log_end.index, s.term};
    }

    void check_state(node_id id) {
        const std::string who = "node " + std::to_string(id.value);
        const auto steps = site_.read(id);
        if (check_.succeeds(steps.has_value(), who + " answers no read")) check_.goes_on(who, kept_, commands_, *steps);
    }

    /// The newest sessions that the state at the index has, and the newest of all.
    void try_old_sessions(const std::vector<request_id>& requests) {
        const auto later = std::ranges::upper_bound(requests, client_id(kept_.value), {}, &request_id::client);
        std::vector<request_id> tried(later - std::min<std::ptrdiff_t>(later - requests.begin(), sessions_tried),
                                      later);
        if (later != requests.end()) tried.push_back(requests.back());
        for (const request_id& last : tried) {
            const machine_command next{.kind = what::request, .request = {last.client, last.number + 1}};
            check_.old_request_ended(site_.apply(self_, numbered(next, first_command)).first);
        }
    }

    void start_former_members() {
        for (const node_id id : former_) site_.start(id);
    }

    /// If they are a majority, they get beyond the end of the log that will be rewound. Then they stop, since a living
    /// cluster is not founded anew.
    void let_former_members_work() {
        const duration election = 2 * site_.options(self_).raft.election_timeout_max;
        start_former_members();
        site_.w.run_until(site_.w.now() + election);
        for (const node_id id : former_)
            for (std::uint64_t i = 0; i < former_sessions; ++i)
                site_.node(id).apply({.kind = what::open_session}, election, [](error_code, const machine_answer&) {});
        site_.w.run_until(site_.w.now() + election);
        for (const node_id id : former_) reached_.push_back(reach_of(id));
        for (const node_id id : former_) site_.stop(id, crash_kind::process);
    }

    void let_former_members_return() {
        start_former_members();
        const auto is_rewound = [this](const auto& m) {
            return m.id == self_ && m.address == site_.options(self_).listen;
        };
        for (const node_id id : former_) {
            const auto is_harmless = [&] {
                const auto& node = site_.node(id);
                return node.failure().failed() || std::ranges::none_of(node.status().members, is_rewound);
            };
            site_.await(is_harmless);
            check_.succeeds(is_harmless(), "a former member reaches the new cluster, and goes on");
        }
    }

    void open_session() {
        const auto [error, client] = site_.apply(self_, {.kind = what::open_session});
        if (!check_.succeeds(!error, "no session can be opened: " + error.message())) return;
        const log_position opened{client, reach_of(self_).term};
        check_.is_apart(opened, {last_, term{}});
        for (const log_position former : reached_) check_.is_apart(opened, former);
    }

    void write(node_id id) {
        commands_.push_back(first_command + commands_.size() + 1);
        const error_code error = site_.apply(id, numbered({}, commands_.back())).first;
        check_.succeeds(!error, "the new cluster fails a command: " + error.message());
    }

    /// The rewound node then starts again with the same options, which must not act a second time.
    void add_member(node_id id) {
        cluster_options options = site_.options(self_);
        options.founders = {{self_, options.listen}};
        options.id = id;
        options.listen = machine_address(id.value);
        if (!options.certificates.empty()) options.certificates.certificate = options.listen;
        options.found_anew.clear();
        options.found_anew_at = {};
        site_.add(options, {file_type::directory, 0700, 0, {}, {}});
        if (!starts(id)) return;
        const change_result added = site_.change_members(self_, {member_change::what::add, id, false, options.listen});
        if (!check_.succeeds(added.outcome == change_result::what::done, "no member can be added: " + added.text))
            return;
        write(id);
        site_.stop(self_, any_crash());
        if (has_failed() || !starts(self_)) return;
        for (const node_id member : {self_, id}) check_state(member);
    }

    world& outer_;
    random_generator random_;
    rewound_log check_;
    rewind_site site_;
    node_id self_;  ///< the node that is rewound
    std::vector<node_id> former_;
    std::vector<log_position> reached_;  ///< by the former members
    log_index first_, last_;             ///< of its log before the rewind
    log_index applied_;                  ///< the history is known up to here
    log_index kept_;
    std::vector<std::uint64_t> commands_;  ///< of the new cluster
};

}  // namespace lockstep::sim
