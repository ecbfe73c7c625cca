#include <sim/all/history_work.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/faults/draw_budgets.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/folder/users/mount_points.hpp>

#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

class history_run : quiet_draft {
public:
    explicit history_run(std::uint64_t seed) : quiet_draft(seed, "history work") {
        s_.faulty = 30s;
        s_.tuned.policies.log.segment_size = 32 << 10;
        s_.tuned.erases = true;
        s_.tuned.spaced_faults = true;  // with overlapping faults, no node owes its history
        s_.tuned.node.history.enabled = true;
        s_.tuned.node.history.segment_bytes = random_.between(2 << 10, 16 << 10);
        s_.tuned.node.inline_max = random_.between(2000, 8000);
    }

    void small_limit() {
        s_.tuned.history_bytes_max = random_.between(100'000, 160'000);
        s_.faulty = 40s;
    }
    void short_age() { s_.tuned.node.history.age = draw(random_, 5s, 15s); }
    void clock_steps() {
        for (duration at = 5s; at < s_.faulty; at += draw(random_, 1s, 6s)) {
            const node_id node = any_node();
            const duration step = draw(random_, 1ms, 20min) - 5min;
            add_fault(s_, at, fault_kind::step_clock, node).by = step.count();
            restart_after(at, node);
        }
    }
    void failed_writes() {
        fail(failing_calls::syncs, 3s);
        for (duration at = 5s; at < s_.faulty; at += 2s) {
            fault& f = add_fault(s_, at, fault_kind::fail_write, any_node());
            f.by = static_cast<std::int64_t>(random_.between(1, 4));
        }
    }
    void failed_reads() { fail(random_.one_in(2) ? failing_calls::lookups : failing_calls::history_lookups, 1s); }
    void damage() {
        const node_id node = any_node();
        for (duration at = 5s; at < s_.faulty; at += draw(random_, 1s, 6s)) {
            fault& f = add_fault(s_, at, random_.one_in(3) ? fault_kind::rot : fault_kind::bad_sector, node);
            f.by = static_cast<std::int64_t>(random_.between(1, 100'000));
        }
    }
    void full_disk() {
        const node_id node = any_node();
        const duration at = draw(random_, 4s, 8s);
        s_.faulty = 45s;
        fault& f = add_fault(s_, at, fault_kind::full, node, 7s);
        f.by = static_cast<std::int64_t>(random_.below(2000));
    }
    /// Node 1 keeps its old versions on a disk that is away during the last purges.
    void absent_disk() {
        keep_no_spares();
        s_.tuned.mounts = 1;
        directory_ = std::string(mount_prefix) + "1/";
        add_fault(s_, draw(random_, 8s, 20s), fault_kind::unmount, node_id(1), s_.faulty);
    }
    /// The directory of node 1 is missing during the last purges. No edit follows, since that would cause a collection.
    void absent_root() {
        s_.tuned.state_apart = true;
        keep_no_spares();
        s_.tuned.state_disk = random_.one_in(2);
        edits_end_ = draw(random_, 6s, 12s);
        add_fault(s_, *edits_end_ + 500ms, fault_kind::root_gone, node_id(1), s_.faulty).by = random_.one_in(2);
    }
    /// Nodes fall so far behind that they need a snapshot, and end while they install it.
    void installs() {
        keep_log_short();
        for (duration at = 5s; at < s_.faulty; at += 4s) {
            const node_id node = any_node();
            add_fault(s_, at, fault_kind::cut, node, 2500ms);
            fault& f = add_fault(s_, at + 2s, fault_kind::crash, node, 300ms);
            f.when = cue_named(cue_verb::gets, "snapshot_answer");
            f.how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
            f.at_sync = true;
            f.call = random_.between(11, 17);  // about there, the node switches to the snapshot
        }
    }
    /// The history cannot be synced while its node saves or installs snapshots, and then the power fails.
    void failing_history() {
        keep_log_short();
        for (duration at = 5s; at < s_.faulty; at += 9s) {
            const node_id node = any_node();
            if (random_.one_in(2)) add_fault(s_, at, fault_kind::cut, node, 2s);
            add_fault(s_, at, fault_kind::fail_calls, node, 6s).by = std::to_underlying(failing_calls::history_syncs);
            add_fault(s_, at + draw(random_, 5s, 7s), fault_kind::crash, node, 300ms).how = crash_kind::power;
        }
    }

    scenario take() && {
        using enum edit_verb;
        const std::uint64_t names = random_.between(2, 4);
        const auto any_path = [&] { return directory_ + "file" + std::to_string(random_.below(names)); };
        for (duration at = 2s; at < edits_end_.value_or(s_.faulty); at += draw(random_, 200ms, 800ms)) {
            edit_order order{one_of(random_, std::array{write, save}), any_path(), {}};
            if (random_.one_in(12)) order.verb = random_.one_in(2) ? remove : move;
            else order.number = random_.between(2000, 8000);
            if (order.verb == move) order.to = any_path();
            add(at, any_node(), std::move(order));
        }
        return std::move(s_);
    }

private:
    void keep_no_spares() {
        draw_budgets(world(s_.seed), s_.nodes, s_.tuned);
        s_.tuned.no_spares = 123;
        s_.tuned.few_spares = 0;
    }
    void keep_log_short() {
        s_.tuned.node.inline_max = 8000;
        s_.tuned.node.log_bytes_max = 8 << 10;
        s_.tuned.node.log_tail_bytes = 0;
    }
    void fail(failing_calls which, duration restart_every) {
        add_fault(s_, 5s, fault_kind::fail_calls, no_node, s_.faulty).by = static_cast<std::int64_t>(which);
        for (duration at = 10s; at < s_.faulty; at += restart_every) restart_after(at, any_node());
    }
    void restart_after(duration at, node_id node) {
        fault& f = add_fault(s_, at + draw(random_, 1ms, 2s), fault_kind::crash, node, 300ms);
        f.how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
    }

    std::string directory_;
    std::optional<duration> edits_end_;
};

}  // namespace

scenario draw_history_work(std::uint64_t seed) {
    constexpr std::uint64_t seeds_apart = 12;  // as `all` draws this theme, so the troubles take turns
    constexpr std::array troubles{&history_run::small_limit,   &history_run::short_age,      &history_run::clock_steps,
                                  &history_run::failed_writes, &history_run::full_disk,      &history_run::absent_disk,
                                  &history_run::failed_reads,  &history_run::damage,         &history_run::absent_root,
                                  &history_run::installs,      &history_run::failing_history};
    history_run run(seed);
    (run.*troubles[seed / seeds_apart % troubles.size()])();
    return std::move(run).take();
}

}  // namespace lockstep::sim
