#include <sim/all/offline_work.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/fault_mix.hpp>

#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

/// Each round has a new project of a few names, so the edits of its two users meet.
class offline_run : quiet_draft {
public:
    explicit offline_run(std::uint64_t seed) : quiet_draft(seed, "offline work") {
        s_.faulty = rounds * round_time + 2s;
        s_.tuned.runtime.call_time = 200us;
        s_.tuned.node.inline_max = 4096;
        if (random_.one_in(2)) s_.tuned.node.settle = 5ms;
    }

    scenario take() && {
        lose_state();
        for (int round = 0; round < rounds; ++round) {
            project_ = "project" + std::to_string(round);
            add_round(2s + round * round_time);
        }
        return std::move(s_);
    }

private:
    using job = std::vector<edit_order>;

    static constexpr int rounds = 4;
    static constexpr duration round_time = 8s;

    static job layout() {
        using enum edit_verb;
        return {{mkdir, "docs", {}},   {mkdir, "docs/notes", {}}, {write, "docs/notes/diary", {}, 120},
                {write, "a", {}, 120}, {mkdir, "b", {}},          {mkdir, "c", {}}};
    }
    job offline_job() {
        using enum edit_verb;
        return one_of(
            random_,
            std::array{job{{move, "a", "b/e"}, {move, "c", "a"}},
                       job{{move, "docs", "home"}, {chmod, "home", {}, 0700}, {append, "home/notes/diary", {}, 30}},
                       job{{chmod, "docs/notes", {}, 0700}, {save, "docs/notes/diary", {}, 60}},
                       job{{move, "docs/notes", "b/notes"}, {move, "a", "docs/notes"}}});
    }
    job job_of_cluster() {
        using enum edit_verb;
        if (random_.one_in(2)) return {{remove_tree, "docs/notes", {}}};
        return one_of(random_, std::array{job{{remove, "docs/notes/diary", {}}, {append, "a", {}, 30}},
                                          job{{move, "docs/notes", "c/notes"}}});
    }

    void add_job(duration at, node_id node, job edits) {
        for (edit_order& what : edits) {
            what.path = project_ + "/" + what.path;
            if (!what.to.empty()) what.to = project_ + "/" + what.to;
            add(at, node, std::move(what));
        }
    }

    /// In some runs, one node first loses its state or gets an older one. That node is then away in each round.
    /// Its later starts must be ordinary ones, and its barriers must wait for its edits.
    void lose_state() {
        random_generator random = world(s_.seed).fork("lost state");
        if (!random.one_in(4)) return;
        refilled_ = node_id(random.between(1, s_.nodes));
        const fault_kind kind = random.one_in(3) ? fault_kind::wipe : fault_kind::restore;
        fault& f = add_fault(s_, 1s, kind, *refilled_, 500ms);
        if (kind == fault_kind::restore) f.by = random.one_in(2);
        s_.tuned.barrier_pause_max = 500ms;
    }

    void add_round(duration at) {
        const node_id away = refilled_.value_or(any_node());
        const node_id other = next_node(away);
        add(at, other, {edit_verb::mkdir, project_, {}});
        add_job(at, other, layout());
        if (random_.one_in(4)) add_kill_at_return(at + 1s, away, other);
        else add_downtime(at + 1s, away, other);
        if (refilled_) add_late_files(at + 6s, away);
        add(at + 7s, other, {edit_verb::remove_tree, project_, {}});
    }

    /// Some barrier is likely to begin just after one of these writes.
    void add_late_files(duration at, node_id node) {
        for (int file = 0; file < 10; ++file)
            add_job(at + file * 50ms, node,
                    {{edit_verb::write, "late" + std::to_string(file), {}, 2 * s_.tuned.node.inline_max}});
    }

    void add_downtime(duration at, node_id away, node_id other) {
        add_fault(s_, at, fault_kind::crash, away, 3s);
        add_job(at + 1s, other, job_of_cluster());
        if (!random_.one_in(3)) return add_job(at + 2s, away, offline_job());
        const auto which = static_cast<std::int64_t>(random_.below(1000));
        add_fault(s_, at + 2s, fault_kind::cover, away, 3s).by = which;
    }

    /// A node that was cut off is killed while it proposes its own work, and writes that of the others.
    void add_kill_at_return(duration at, node_id away, node_id other) {
        using enum edit_verb;
        add_fault(s_, at, fault_kind::cut, away, 3s);
        add_job(at + 100ms, other, {{mkdir, "x", {}}, {write, "x/k", {}, 20}});
        add_job(at + 1s, away, {{write, "x", {}, 2 * s_.tuned.node.inline_max}});
        add_job(at + 2s, away, {{move, "x", "y"}});
        fault& kill = add_fault(s_, at + 3s, fault_kind::crash, away, 2s);
        kill.when = cue_named(cue_verb::sends, "forwarded_proposal");
        kill.at_sync = true;
        kill.call = random_.between(1, 8);
        add_job(at + 4s, other, {{remove_tree, "x", {}}});
    }

    std::string project_;
    std::optional<node_id> refilled_;
};

}  // namespace

scenario draw_offline_work(std::uint64_t seed) { return offline_run(seed).take(); }

}  // namespace lockstep::sim
