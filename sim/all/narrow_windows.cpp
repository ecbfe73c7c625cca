#include <sim/all/narrow_windows.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/faults/draw_budgets.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/folder/turns/draw_story.hpp>

#include <array>
#include <chrono>
#include <string>
#include <utility>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

class narrow_run : quiet_draft {
public:
    explicit narrow_run(std::uint64_t seed) : quiet_draft(seed, "narrow window") {}

    /// One user appends to a file, and others keep its old versions open.
    void followed_log() {
        keep_files_once();
        s_.tuned.no_spares = 123;  // nodes 1, 2 and 3
        s_.tuned.few_spares = 0;
        s_.tuned.disks_without_clones = random_.between(2, s_.nodes);
        const node_id author = any_node();
        add(2s, author, {edit_verb::write, "log", {}, random_.between(3000, 8000)});
        for (duration at = 4s; at < s_.faulty; at += draw(random_, 200ms, 2s)) {
            edit_order reading{edit_verb::read, "log", {}};
            reading.held = draw(random_, 100ms, 5s);
            if (random_.one_in(3)) add(at, other_than(author), std::move(reading));
            else add(at, author, {edit_verb::append, "log", {}, random_.between(30, 1000)});
        }
    }

    /// Users on both sides of a cut write one file. A small version travels in the log, and so overtakes a large one.
    void crossed_saves() {
        s_.tuned.node.inline_max = 150;
        s_.tuned.node.cuts = {256, 1024, 4096};
        s_.tuned.node.piece_bytes = 4096;
        for (duration at = 2s; at < s_.faulty; at += 4s) {
            const std::string path = "file" + std::to_string(s_.edits.size());
            const node_id away = any_node();
            add_fault(s_, at, fault_kind::cut, away, 2s);
            add(at + draw(random_, 1ms, 1s), other_than(away), {edit_verb::write, path, {}, 100'000});
            add(at + draw(random_, 1ms, 1s), away, {edit_verb::write, path, {}, random_.between(100'000, 400'000)});
            add(at + draw(random_, 1s, 2s), away, {edit_verb::write, path, {}, 120});
        }
    }

    /// Users' files stand in for second copies, and their syncs fail.
    void failed_stand_ins() {
        keep_files_once();
        s_.edits = draw_large_edits(world(s_.seed), s_.nodes, s_.tuned, s_.faulty);
        fail(failing_calls::users_syncs);
    }

    /// Hosts reuse the segments of their logs, and cannot erase the old bytes.
    void failed_erasures() {
        run_groups(60s);  // few segments are reused
        s_.tuned.policies.log.segment_size = random_.between(13, 15) << 10;
        fail(failing_calls::zeroings);
    }

    /// Hosts fall behind, and their peers cannot read the entries that they have missed.
    void failed_catch_ups() {
        run_groups(12s);
        s_.tuned.node.raft.window_bytes_max = 4 << 10;
        for (duration at = 2s; at < s_.faulty - 1s; at += 1s)
            add_fault(s_, at, fault_kind::cut, any_node(), draw(random_, 100ms, 900ms));
        fail(failing_calls::log_reads);
    }

    void kills() { s_ = turns::draw_story_of_kills(s_.seed); }

    scenario take() && { return std::move(s_); }

private:
    node_id other_than(node_id id) { return node_id((id.value + random_.below(s_.nodes - 1)) % s_.nodes + 1); }
    void run_groups(duration faulty) {
        s_ = draw_scenario(s_.seed, {.workload = workload_kind::groups, .faulty = faulty, .faults = false});
    }
    void keep_files_once() {
        draw_budgets(world(s_.seed), s_.nodes, s_.tuned);
        s_.tuned.node.pack_bytes = 4 << 10;
        s_.tuned.node.collect_after_bytes = 1 << 10;
    }
    void fail(failing_calls which) {
        add_fault(s_, 2s, fault_kind::fail_calls, no_node, s_.faulty - 2s).by = static_cast<std::int64_t>(which);
    }
};

}  // namespace

scenario draw_narrow_window(std::uint64_t seed) {
    constexpr std::uint64_t seeds_apart = 24;  // as `all` draws this theme, so the windows take turns
    constexpr std::array windows{
        &narrow_run::followed_log,    &narrow_run::crossed_saves, &narrow_run::failed_stand_ins,
        &narrow_run::failed_erasures, &narrow_run::kills,         &narrow_run::failed_catch_ups};
    narrow_run run(seed);
    (run.*windows[seed / seeds_apart % windows.size()])();
    return std::move(run).take();
}

}  // namespace lockstep::sim
