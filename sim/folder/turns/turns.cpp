#include <sim/folder/turns/turns.hpp>

#include <sim/core/scenario.hpp>
#include <sim/folder/turns/conflict_table.hpp>
#include <sim/folder/turns/turn_model.hpp>
#include <sim/folder/turns/user_disk.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <range/v3/view/concat.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

namespace lockstep::sim::turns {
namespace {

constexpr duration answer_within = std::chrono::seconds(120);  ///< for a barrier, and for a clean stop
constexpr duration read_within = std::chrono::seconds(2);      ///< after that, a running node has read an edit
constexpr duration named_within = std::chrono::seconds(4);     ///< a node ends a temporary name of its own
constexpr duration clock_error = std::chrono::hours(1);
constexpr duration boot_time = std::chrono::milliseconds(100);

void judge(world& w, const std::string& when, const std::optional<mismatch>& wrong) {
    w.judged(checker_id::turns);
    if (wrong) w.fail(exit_class::correctness, when + ": " + wrong->text, wrong->kind);
}

/// The mark in the name of a new conflict copy. The model cannot know its log index.
std::string copy_mark_in(const plain_tree& found, const plain_tree& before, node_id author) {
    const std::string start = ".conflict-n" + std::to_string(author.value) + "-";
    for (const auto& entry : found) {
        const std::string name = name_of(entry.first);
        const bool is_old = std::ranges::any_of(before, [&](const auto& old) { return name_of(old.first) == name; });
        if (const auto at = name.find(start); at != name.npos && !is_old)
            return name.substr(at, name.find('.', at + 1) - at);
    }
    return start + "INDEX";
}

/// Any list of steps is a valid story, so that it can be shrunk: a step that is impossible has no effect.
class player {
public:
    explicit player(const stage& on) : on_(on), w_(on.in), model_(on.machines.size(), !on.tuned.overlapping_faults) {
        for (const auto& m : on_.machines) {
            nodes_[m->id()] = {};
            m->set_before_call([this, id = m->id()](fs_call call) { before_call(id, call); });
        }
    }
    ~player() {
        for (const auto& m : on_.machines) m->set_before_call({});
    }
    player(const player&) = delete;
    player& operator=(const player&) = delete;

    played_story play(const std::vector<story_step>& story) {
        gather();
        for (std::size_t i = 0; i < story.size() && !w_.failed(); ++i) {
            when_ = "at step " + std::to_string(i + 1);
            take(story[i]);
        }
        when_ = "after the last step";
        gather();
        for (const story_step& step : std::exchange(put_off_, {})) {
            edit(step);
            barrier(step.node);
        }
        played_.tree = model_.tree();
        return played_;
    }

private:
    struct node_state {
        std::optional<story_step> armed;  ///< a crash that waits for its call
        time_point boots_until{};
        bool is_cut_off = false;
        bool is_stopped = false;  ///< cleanly
        bool has_slow_clock = false;
        bool lacks_journal = false;  ///< until its next barrier
        bool is_watching = false;    ///< it has passed a barrier since its start
    };

    machine& box(node_id id) const { return *on_.machines[id.value - 1]; }
    user_disk disk(node_id id) const { return {box(id).disk(), on_.root}; }
    bool is_present(node_id id) const { return box(id).running() && !nodes_.at(id).is_cut_off; }
    bool has_majority(node_id id) const {
        const auto present = std::ranges::count_if(nodes_, [this](const auto& n) { return is_present(n.first); });
        return is_present(id) && 2 * present > std::ssize(nodes_);
    }
    void await_boot(node_id id) {
        if (w_.now() < nodes_[id].boots_until) w_.run_until(nodes_[id].boots_until);
    }

    void take(const story_step& step) {
        if (trace_recorder* r = w_.recorder())
            r->record(step.node == no_node ? trace_lane{} : trace_lane::user_at(step.node), traced::report,
                      line_of(step));
        switch (step.verb) {
            case story_verb::edit: return edit(step);
            case story_verb::race: return race(step);
            case story_verb::barrier: return barrier(step.node);
            case story_verb::wait: return wait(step.time);
            case story_verb::crash:
                if (!may_fail(step.node)) return;
                if (step.call == 0) return crash(step.node, step.how);
                nodes_[step.node].armed = step;
                return;
            case story_verb::stop:
                if (may_fail(step.node)) stop(step.node);
                return;
            case story_verb::start: return start(step.node);
            case story_verb::cut: return cut_off(step.node, true);
            case story_verb::mend: return cut_off(step.node, false);
            case story_verb::slow_clock: return set_clock(step.node, true);
            case story_verb::set_clock: return set_clock(step.node, false);
            case story_verb::remove_journal:
            case story_verb::flip_in_journal:
            case story_verb::shorten_journal: return harm_journal(step);
        }
    }

    /// With spaced faults, a node must have passed a barrier since its start. The power may also fail after a clean stop,
    /// from which there is nothing to recover.
    bool may_fail(node_id id) const {
        const node_state& node = nodes_.at(id);
        return !node.lacks_journal && (!on_.tuned.spaced_faults || node.is_watching || node.is_stopped);
    }

    std::optional<plain_tree> propose(node_id author, const edit_order& order, const plain_tree& before) {
        if ((parts_needed_by(order) & ~on_.parts) != 0) return std::nullopt;
        return model_.propose(before, order, box(author).disk().clock_ns());
    }

    /// Only a clean stop tells a slow clock from a disk that was rolled back (docs/operating/disks.md).
    bool may_edit(node_id id) const {
        const node_state& node = nodes_.at(id);
        // Excuse: "If the node has lost its record of the files on its disk, edits that were made while it was stopped
        // become conflict copies"
        return !node.lacks_journal && (!node.has_slow_clock || node.is_stopped);
    }

    void edit(const story_step& step) {
        await_boot(step.node);
        auto after = propose(step.node, step.edit, model_.tree());
        if (!after) return;
        if (!may_edit(step.node) || !model_.is_turn_of(step.node, step.edit, *after, disk(step.node).tree()))
            return put_off_.push_back(step);
        disk(step.node).carry_out(step.edit, *after);
        model_.edit(step.node, step.edit, std::move(*after));
        ++played_.edits;
    }

    void race(const story_step& step) {
        gather();
        const plain_tree base = model_.tree();
        if (disk(step.node).tree() != base) return;  // overlapping faults have left something
        if (!step.later_edits.empty()) stop(step.rival);
        const auto first = propose(step.node, step.edit, base);
        std::vector<std::pair<edit_order, plain_tree>> rivals;
        std::optional<plain_tree> second = base;
        for (const edit_order& order : ranges::views::concat(std::span(&step.rival_edit, 1), step.later_edits)) {
            if (second) second = propose(step.rival, order, *second);
            if (second) rivals.emplace_back(order, *second);
        }
        if (w_.failed() || !first || !second || !merged(base, *first, *second, ".copy")) return start(step.rival);
        // Two results are right. A rival that restarts may learn of the removal first, and then sends a new directory.
        if (step.restarts && moves_removed_directory(base, *first, *second)) return start(step.rival);
        cut_off(step.rival, true);
        disk(step.node).carry_out(step.edit, *first);
        for (const auto& [order, after] : rivals) disk(step.rival).carry_out(order, after);
        played_.edits += 1 + rivals.size();
        pass_barrier(step.node);
        if (step.restarts) restart_rival(step);
        cut_off(step.rival, false);
        start(step.rival);
        pass_barrier(step.rival);
        const plain_tree found = disk(step.rival).tree();
        model_.replace(
            *merged(base, *first, *second, copy_mark_in(found, base, step.rival), on_.tuned.node.hide_conflicts));
        gather();
    }

    void restart_rival(const story_step& step) {
        node_id third(1);
        while (third == step.node || third == step.rival) ++third.value;
        crash(third, outage::process);
        crash(step.rival, outage::process);
        start(step.rival);
    }

    /// Returns the disks that the barrier has reached: none if the node crashes, or lacks a majority.
    listings pass_barrier(node_id asker) {
        if (w_.failed() || !has_majority(asker)) return {};
        const auto answer = std::make_shared<std::optional<barrier_result>>();
        on_.barrier(asker, answer_within, [answer](barrier_result r) { *answer = std::move(r); });
        w_.run_until([&] { return answer->has_value() || !has_majority(asker); }, w_.now() + 2 * answer_within);
        if (!has_majority(asker)) return {};
        const barrier_result ended = answer->value_or(barrier_result{false, "no answer"});
        if (!ended.ok) {
            w_.fail(exit_class::liveness, when_ + ": the barrier of " + node_name(asker) + " fails: " + ended.missing,
                    "failed barrier");
            return {};
        }
        ++played_.barriers;
        nodes_[asker].is_watching = true;
        nodes_[asker].lacks_journal = false;
        listings reached;
        for (const auto& [id, node] : nodes_)
            if (id == asker || (is_present(id) && !std::ranges::contains(ended.not_waited_for, id)))
                reached[id] = disk(id).tree();
        return reached;
    }

    void barrier(node_id asker) {
        listings reached = pass_barrier(asker);
        if (!reached.empty() && model_.awaits_name(asker, reached.at(asker))) {
            w_.run_until(w_.now() + named_within);
            reached = pass_barrier(asker);
        }
        if (!reached.empty()) judge(w_, when_, model_.barrier_passed(asker, reached));
    }

    void wait(duration time) {
        w_.run_until(w_.now() + time);
        for (const auto& [id, node] : nodes_)
            if (node.is_watching && time >= read_within) model_.had_time_to_read(id);
    }

    void before_call(node_id id, fs_call call) {
        std::optional<story_step>& armed = nodes_[id].armed;
        // A change of rights takes several calls, with no sync between them.
        const bool is_like_sync = is_sync(call) || (on_.parts != 0 && call == fs_call::set_attributes);
        if (!armed || (armed->at_sync && !is_like_sync)) return;
        ++played_.armed_calls;
        if (--armed->call == 0) crash(id, armed->how);
    }

    void crash(node_id id, outage how) {
        node_state& node = nodes_[id];
        node.armed.reset();
        node.is_watching = false;
        node.boots_until = w_.now() + boot_time;
        played_.crashes += box(id).running() && !node.is_stopped;
        if (how == outage::process) return box(id).crash(crash_kind::process);
        disk(id).prepare_for(how);
        box(id).cut_power();
        model_.lost_power(id, disk(id).tree());
    }

    void stop(node_id id) {
        if (!box(id).running()) return;
        const auto is_ready = std::make_shared<bool>(false);
        on_.hand_over(id, [is_ready] { *is_ready = true; });
        if (!w_.run_until([&] { return *is_ready || !box(id).running(); }, w_.now() + answer_within))
            return w_.fail(exit_class::liveness, when_ + ": the node does not stop", "endless stop");
        if (box(id).running()) on_.stop(id);
        nodes_[id].is_stopped = box(id).running();
        crash(id, outage::process);
    }

    void start(node_id id) {
        await_boot(id);
        nodes_[id].is_stopped = false;
        box(id).start();
    }

    void cut_off(node_id id, bool is_cut) {
        played_.cuts += is_cut;
        nodes_[id].is_cut_off = is_cut;
        on_.network.set_apart(id, is_cut);
    }

    void set_clock(node_id id, bool is_slow) {
        if (std::exchange(nodes_[id].has_slow_clock, is_slow) != is_slow)
            box(id).step_clock(is_slow ? -clock_error.count() : clock_error.count());
    }

    /// This is the node's one fault: it has no work, and does not crash before its next barrier.
    void harm_journal(const story_step& step) {
        const inode_ptr journal = box(step.node).disk().find(on_.root + "/.lockstep/synced");
        if (!nodes_[step.node].is_stopped || model_.has_open_edits(step.node) || !journal) return;
        nodes_[step.node].lacks_journal = true;
        nodes_[step.node].armed.reset();
        const std::uint64_t at = random_.below(journal->content.size());
        if (step.verb == story_verb::remove_journal)
            return disk(step.node).carry_out({edit_verb::remove, ".lockstep/synced", {}}, {});
        if (step.verb == story_verb::flip_in_journal) journal->altered[at] = std::byte{1};
        else journal->resize(at);
        journal->sync(/*attributes=*/true);
    }

    /// Ends all faults, and lets each node pass a barrier.
    void gather() {
        for (auto& [id, node] : nodes_) node.armed.reset();
        for (const auto& [id, node] : nodes_) {
            cut_off(id, false);
            set_clock(id, false);
            start(id);
        }
        for (const auto& [id, node] : nodes_) barrier(id);
    }

    const stage& on_;
    world& w_;
    random_generator random_ = w_.fork("journals");
    turn_model model_;
    std::map<node_id, node_state> nodes_;
    std::vector<story_step> put_off_;  ///< edits that came out of turn
    std::string when_ = "before the first step";
    played_story played_;
};

}  // namespace

played_story play(const stage& on, const std::vector<story_step>& story) { return player(on).play(story); }

void check_end(const stage& on, const plain_tree& tree) {
    const plain_tree first = user_disk(on.machines.front()->disk(), on.root).tree();
    judge(on.in, "in the end, on node 1",
          on.tuned.overlapping_faults ? first_loss(tree, first) : first_mismatch(tree, first));
    for (const auto& m : on.machines)
        judge(on.in, "in the end, on " + node_name(m->id()),
              first_mismatch(first, user_disk(m->disk(), on.root).tree()));
}

}  // namespace lockstep::sim::turns
