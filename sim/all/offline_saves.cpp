#include <sim/all/offline_saves.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/fault_mix.hpp>

#include <array>
#include <chrono>
#include <string>
#include <utility>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

/// Each round has new files. A file's twin keeps its first version, as git's objects would.
class laptop_run : quiet_draft {
public:
    explicit laptop_run(std::uint64_t seed) : quiet_draft(seed, "offline saves") {
        s_.faulty = rounds * round_time + 2s;
        s_.tuned.single_copies = true;
        s_.tuned.node.inline_max = 4096;
    }

    scenario take() && {
        for (int round = 0; round < rounds; ++round) add_round(2s + round * round_time);
        order_by_time(s_.edits);
        return std::move(s_);
    }

private:
    static constexpr int rounds = 3, files = 4;
    static constexpr duration round_time = 10s, away_for = 5s;

    std::uint64_t any_size() { return random_.one_in(4) ? 2 * s_.tuned.node.inline_max : random_.between(30, 200); }

    void add_round(duration at) {
        const node_id laptop = any_node(), desktop = next_node(laptop);
        add_fault(s_, at + 1s, fault_kind::cut, laptop, away_for);
        for (int file = 0; file < files; ++file) {
            const std::string path = "text" + std::to_string(s_.edits.size());
            add(at, desktop, {edit_verb::write, path, {}, any_size()});
            add(at + 100ms, desktop, {edit_verb::copy, path, path + "-twin"});
            if (!random_.one_in(5)) add(at + 1500ms, desktop, {edit_verb::save, path, {}, any_size()});
            add_saves(at + 1s, laptop, path);
        }
        add_replaced_directory(at, laptop, desktop);
    }

    /// `cp -a project new; rm -r project; mv new project`, perhaps with an edit in the copy.
    void add_replaced_directory(duration at, node_id laptop, node_id desktop) {
        using enum edit_verb;
        const std::string project = "project" + std::to_string(s_.edits.size()), anew = project + "-new";
        add(at, desktop, {mkdir, project, {}});
        add(at + 100ms, desktop, {write, project + "/text", {}, any_size()});
        add(at + 1500ms, desktop, {save, project + "/text", {}, any_size()});
        at += 1s;
        const duration pause_max = random_.one_in(2) ? duration(2ms) : away_for / 6;
        const auto next = [&] { return at += draw(random_, 1ms, pause_max); };
        add(next(), laptop, {mkdir, anew, {}});
        add(next(), laptop, {copy, project + "/text", anew + "/text"});
        if (random_.one_in(3)) add(next(), laptop, {append, anew + "/text", {}, any_size()});
        add(next(), laptop, {remove_tree, project, {}});
        add(next(), laptop, {move, anew, project});
    }

    void add_saves(duration at, node_id laptop, const std::string& path) {
        using enum edit_verb;
        const auto next = [&] { return at += draw(random_, 1ms, away_for / 6); };
        for (auto left = random_.between(1, 4); left != 0; --left) {
            const edit_verb verb = one_of(random_, std::array{write, save, append, remove});
            add(next(), laptop, {verb, path, {}, verb == remove ? 0 : any_size()});
        }
        if (random_.one_in(3)) add(next(), laptop, {random_.one_in(3) ? move : copy, path + "-twin", path});
    }
};

}  // namespace

scenario draw_offline_saves(std::uint64_t seed) { return laptop_run(seed).take(); }

}  // namespace lockstep::sim
