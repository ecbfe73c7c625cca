#include <sim/all/everyday_edits.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/folder/checkers/prompt_arrival.hpp>

#include <array>
#include <chrono>
#include <deque>
#include <string>
#include <utility>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

class everyday_run : quiet_draft {
public:
    everyday_run(std::uint64_t seed, duration limit) : quiet_draft(seed, "everyday edits") {
        s_.faulty = 16s;
        s_.tuned.arrive_within = limit;
        s_.tuned.close_time_max = draw(random_, 1ms, 20ms);
        s_.tuned.user.step_max = 100us;
        s_.tuned.node.inline_max = inline_max;
    }

    /// Each call of a node takes time, so the tree queues up before the scanner and the writers.
    void add_burst() {
        s_.tuned.runtime.call_time = 200us;
        s_.tuned.node.batch_actions_max = 64;
        s_.tuned.node.proposals_max = 128;
        s_.tuned.kernel_events.queue_max = 4096;
        s_.tuned.kernel_events.read_max = 256;
        busy_ = any_node();
        const std::string top(bulk_directory);
        const std::uint64_t files = random_.between(1200, 1600);
        const std::uint64_t files_each = random_.between(20, 400);
        const duration at = first_edit_at + 2s;
        add(at, busy_, {edit_verb::mkdir, top, {}});
        for (std::uint64_t file = 0; file < files; ++file) {
            const std::string directory = top + "/" + std::to_string(file / files_each);
            if (file % files_each == 0) add(at, busy_, {edit_verb::mkdir, directory, {}});
            add(at, busy_, {edit_verb::write, directory + "/" + std::to_string(file), {}, 20});
        }
        add(at + 7s, busy_, {edit_verb::remove_tree, top, {}});
    }

    /// A tree leaves the directory for long enough that scans miss it, and too briefly to count as removed.
    void add_detours() {
        const node_id node = any_node();
        add(first_edit_at - 1s, node, {edit_verb::mkdir, "tree", {}});
        add(first_edit_at - 1s, node, {edit_verb::mkdir, "tree/sub", {}});
        for (duration at = first_edit_at; at < s_.faulty; at += 3s) {
            edit_order order{edit_verb::detour, "tree/sub/" + std::to_string(s_.edits.size()), {}};
            order.held = draw(random_, 1ms, 10ms);
            add(at, node, std::move(order));
        }
    }

    scenario take() && {
        add(first_edit_at - 1s, any_node(), {edit_verb::mkdir, "notes", {}});
        for (duration at = first_edit_at; at < s_.faulty; at += draw(random_, 1ms, 300ms)) {
            // A file is edited again only after it has arrived, so there are no conflicts.
            const bool has_arrived = !files_.empty() && files_.front().edited_at + s_.tuned.arrive_within + 1s < at;
            if (has_arrived && !random_.one_in(4)) change_oldest_file(at);
            else at = create_file(at);
        }
        order_by_time(s_.edits);
        return std::move(s_);
    }

private:
    static constexpr duration first_edit_at = 5s;  ///< there is a leader by then
    static constexpr std::uint64_t inline_max = 1000;

    struct note {
        std::string path;
        duration edited_at{};
    };

    std::uint64_t any_size() { return random_.between(20, inline_max * 3 / 2); }
    std::string new_path() { return "notes/" + std::to_string(s_.edits.size()); }

    /// Returns the time by which the user has stopped pausing with the file open.
    duration create_file(duration at) {
        const node_id node = any_node();
        std::string path = new_path();
        if (random_.one_in(3)) {
            add(at, node, {edit_verb::mkdir, path, {}});
            path += "/file";
        }
        edit_order order{edit_verb::write, path, {}, any_size()};
        if (random_.one_in(8)) order.held = draw(random_, 1ms, 300ms);
        constexpr int pauses_max = 3;
        const duration end = at + pauses_max * order.held;
        add(at, node, std::move(order));
        files_.push_back({std::move(path), end});
        return end;
    }

    void change_oldest_file(duration at) {
        using enum edit_verb;
        const edit_verb verb = one_of(random_, std::array{write, overwrite, save, append, move, remove, chmod});
        edit_order order{verb, std::move(files_.front().path), {}};
        files_.pop_front();
        if (verb == move) order.to = new_path();
        else if (verb == chmod) order.number = random_.one_in(2) ? 0600 : 0755;
        else if (verb != remove) order.number = any_size();
        if (verb != remove) files_.push_back({verb == move ? order.to : order.path, at});
        node_id node = any_node();
        // A node proposes that a name is gone only after all its earlier scans, so the time for that grows with its burst.
        while (node == busy_ && (verb == move || verb == remove || verb == save)) node = any_node();
        add(at, node, std::move(order));
    }

    node_id busy_ = no_node;  ///< the node of the burst
    std::deque<note> files_;  ///< in the order of their last edits
};

}  // namespace

scenario draw_edits_at_rest(std::uint64_t seed) {
    everyday_run run(seed, 300ms);
    run.add_detours();
    return std::move(run).take();
}

scenario draw_edits_beside_burst(std::uint64_t seed) {
    everyday_run run(seed, 1s);
    run.add_burst();
    return std::move(run).take();
}

}  // namespace lockstep::sim
