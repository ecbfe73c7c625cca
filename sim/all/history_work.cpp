#include <sim/all/history_work.hpp>

#include <sim/faults/call_faults.hpp>
#include <sim/faults/draw_budgets.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/folder/users/mount_points.hpp>

#include <array>
#include <chrono>
#include <string>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

class history_run {
public:
    explicit history_run(std::uint64_t seed) : random_(world(seed).fork("history work")) {
        s_.seed = seed;
        s_.faulty = 30s;
        make_quiet(s_.tuned);
        s_.tuned.policies.log.segment_size = 32 << 10;
        s_.tuned.erases = true;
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
        draw_budgets(world(s_.seed), s_.nodes, s_.tuned);
        s_.tuned.mounts = 1;
        s_.tuned.no_spares = 123;
        s_.tuned.few_spares = 0;
        directory_ = std::string(mount_prefix) + "1/";
        add_fault(s_, draw(random_, 8s, 20s), fault_kind::unmount, node_id(1), s_.faulty);
    }

    scenario take() && {
        using enum edit_verb;
        const std::uint64_t names = random_.between(2, 4);
        const auto any_path = [&] { return directory_ + "file" + std::to_string(random_.below(names)); };
        for (duration at = 2s; at < s_.faulty; at += draw(random_, 200ms, 800ms)) {
            edit_order order{one_of(random_, std::array{write, save}), any_path(), {}};
            if (random_.one_in(12)) order.verb = random_.one_in(2) ? remove : move;
            else order.number = random_.between(2000, 8000);
            if (order.verb == move) order.to = any_path();
            s_.edits.push_back({at, any_node(), s_.edits.size() + 1, 0, std::move(order)});
        }
        return std::move(s_);
    }

private:
    node_id any_node() { return node_id(random_.between(1, s_.nodes)); }
    void fail(failing_calls which, duration restart_every) {
        add_fault(s_, 5s, fault_kind::fail_calls, no_node, s_.faulty).by = static_cast<std::int64_t>(which);
        for (duration at = 10s; at < s_.faulty; at += restart_every) restart_after(at, any_node());
    }
    void restart_after(duration at, node_id node) {
        fault& f = add_fault(s_, at + draw(random_, 1ms, 2s), fault_kind::crash, node, 300ms);
        f.how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
    }

    random_generator random_;
    scenario s_;
    std::string directory_;
};

}  // namespace

scenario draw_history_work(std::uint64_t seed) {
    constexpr std::uint64_t seeds_apart = 12;  // as `all` draws this theme, so the troubles take turns
    constexpr std::array troubles{&history_run::small_limit,   &history_run::short_age, &history_run::clock_steps,
                                  &history_run::failed_writes, &history_run::full_disk, &history_run::absent_disk,
                                  &history_run::failed_reads,  &history_run::damage};
    history_run run(seed);
    (run.*troubles[seed / seeds_apart % troubles.size()])();
    return std::move(run).take();
}

}  // namespace lockstep::sim
