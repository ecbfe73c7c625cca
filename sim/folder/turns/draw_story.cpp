#include <sim/folder/turns/draw_story.hpp>

#include <sim/disk/disk_inode.hpp>
#include <sim/faults/fault_mix.hpp>
#include <sim/folder/turns/plain_tree.hpp>
#include <sim/folder/turns/story_writer.hpp>

#include <array>
#include <chrono>
#include <string>

namespace lockstep::sim::turns {
namespace {

using namespace std::chrono_literals;

/// A story is a series of episodes. In each, one node has some trouble, the others move on, and the node returns.
class story_drawer {
public:
    explicit story_drawer(std::uint64_t seed) : random_(world(seed).fork("story")), out_(seed) {}

    scenario draw_all(bool of_kills) && {
        if (of_kills || random_.one_in(overlapping_one_in)) out_.let_faults_overlap();
        vary_options();
        const node_id first = any_node();
        for (const char* name : {"a", "b", "c"}) edit(first, {edit_verb::write, name, {}, some_size()});
        edit(first, {edit_verb::mkdir, "d", {}});
        edit(first, {edit_verb::symlink, "l", "a"});
        out_.barrier(first);
        for (std::uint64_t left = random_.between(episodes_min, episodes_max); left != 0; --left) {
            if (of_kills) kill_and_power_failure();
            else episode();
        }
        return std::move(out_.what);
    }

private:
    static constexpr std::uint64_t overlapping_one_in = 4;
    static constexpr std::uint64_t episodes_min = 4, episodes_max = 16;
    static constexpr std::uint64_t edits_in_turn_max = 5;
    static constexpr std::uint64_t syncs_max = 8, calls_max = 160;  ///< about what one turn takes
    static constexpr std::uint64_t start_factor = 4;                ///< a start takes that many times more
    static constexpr std::array files{"a", "a", "b", "b", "c", "f.txt", "d/a", "d/b", "e/a", "d/s/a"};
    static constexpr std::array directories{"d", "d", "e", "e", "d/s", "c"};

    void vary_options() {
        tunables& t = out_.what.tuned;
        t.node.cuts = {256, 1024, 4096, t.node.cuts.listed_max};
        t.node.piece_bytes = 4096;
        t.node.history.enabled = random_.one_in(2);
        if (random_.one_in(2)) t.node.log_bytes_max = tunables().node.log_bytes_max;
        if (random_.one_in(4)) t.node.journal_bytes_min = 1 << 10;
        if (random_.one_in(4)) t.node.batch_actions_max = random_.between(1, 4);
        if (random_.one_in(4)) t.many_files = 2;
        if (random_.one_in(4)) t.node.settle = 5ms;
        if (random_.one_in(2)) t.node.spares.thin_bytes_min = story_writer::log_bytes;
        if (random_.one_in(6)) t.disks_without_exchange = out_.what.nodes;
        if (random_.one_in(4)) t.runtime.job_time_max = 8ms;
        large_one_in_ = one_of(random_, std::array{0u, 2u, 6u});
        make_legal(t);
    }

    node_id any_node() { return node_id(random_.between(1, out_.what.nodes)); }
    node_id other_than(node_id id) {
        return node_id((id.value + random_.below(out_.what.nodes - 1)) % out_.what.nodes + 1);
    }
    outage any_outage() {
        return random_.one_in(6) ? outage::process : static_cast<outage>(random_.below(std::size(outage_names)));
    }
    std::uint64_t some_size() {
        if (random_.one_in(large_one_in_)) return story_writer::log_bytes + random_.between(1, 12'000);
        return random_.one_in(15) ? random_.below(3) * memory_page_bytes
                                  : one_of(random_, std::array{40u, 40u, 100u, 1500u});
    }

    edit_order any_edit() {
        using enum edit_verb;
        const bool of_directory = random_.one_in(4);
        const auto some_name = [&] { return of_directory ? one_of(random_, directories) : one_of(random_, files); };
        edit_order order;
        order.verb = of_directory ? one_of(random_, std::array{mkdir, mkdir, move, move, chmod, remove_tree})
                                  : one_of(random_, std::array{write, write, save, save, append, copy, remove, remove,
                                                               move, move, move, chmod, chmod, touch, symlink});
        order.path = some_name();
        const edit_grammar& grammar = edit_grammars[static_cast<std::size_t>(order.verb)];
        if (grammar.to) order.to = some_name();
        if (grammar.number == edit_number::bytes) order.number = some_size();
        if (grammar.number == edit_number::mode) order.number = one_of(random_, std::array{0700u, 0750u, 0755u, 0777u});
        order.synced = grammar.may_sync && random_.one_in(5);
        return order;
    }
    std::optional<plain_tree> guess(const edit_order& order) const {
        return edited(likely_, order, out_.what.story.size() + 1, std::ssize(out_.what.story));
    }
    edit_order possible_edit() {
        for (;;)
            if (edit_order order = any_edit(); guess(order)) return order;
    }
    void edit(node_id author, const edit_order& order) {
        auto after = guess(order);
        if (!after) return;
        likely_ = std::move(*after);
        out_.edit(author, order);
    }

    std::vector<edit_order> batch() {
        using enum edit_verb;
        const std::uint64_t size = some_size();
        switch (random_.below(10)) {
            case 0: return {{move, "a", "t"}, {move, "b", "a"}, {move, "t", "b"}};
            case 1: return {{move, "d", "t"}, {move, "e", "d"}, {move, "t", "e"}};
            case 2: return {{save, "a", {}, size}, {save, "b", {}, size}, {write, "d/a", {}, size}};
            case 3: return {{move, "a", "d/a"}, {move, "b", "d/b"}, {write, "a", {}, size}, {write, "b", {}, size}};
            case 4: return {{move, "a", "c"}, {remove, "c", {}}};
            case 5: return {{move, "b", "t"}, {write, "t", {}, size}};
            case 6: return {{write, "t", {}, size}, {move, "t", "l"}};
            case 7: return {{save, "c", {}, size}, {chmod, "c", {}, 0755}, {append, "c", {}, 40}};
            default:
                return {{remove, "f.txt", {}},
                        {move, "c", "f.txt"},
                        {move, "b", "c"},
                        {move, "a", "b"},
                        {write, "a", {}, size}};
        }
    }

    void turn(node_id author) {
        const duration pause_max = one_of(random_, std::array{0ms, 0ms, 5ms, 200ms});
        const auto edit_and_pause = [&](const edit_order& order) {
            edit(author, order);
            if (pause_max != 0ms) out_.wait(draw(random_, 1us, pause_max));
        };
        if (random_.one_in(3)) {
            for (const edit_order& order : batch()) edit_and_pause(order);
            return;
        }
        for (auto left = random_.one_in(2) ? 1 : random_.between(2, edits_in_turn_max); left != 0; --left)
            edit_and_pause(possible_edit());
    }

    void arm(node_id node, outage how, std::uint64_t factor) {
        if (random_.one_in(2)) out_.crash_at_sync(node, how, random_.between(1, factor * syncs_max));
        else out_.crash_at_call(node, how, random_.between(1, factor * calls_max));
    }

    void crash_in_turn(node_id node) {
        const node_id author = random_.one_in(2) ? node : other_than(node);
        const outage how = any_outage();
        if (!random_.one_in(3)) arm(node, how, 1);
        turn(author);
        if (!random_.one_in(4)) out_.wait(one_of(random_, std::array{5ms, 50ms, 200ms, 1500ms}));
        if (random_.one_in(2)) out_.barrier(author);
        out_.crash(node, how);
        if (author != node) out_.barrier(author);
    }
    void edit_offline(node_id node) {
        out_.add(story_verb::cut, node);
        turn(node);
        out_.wait(2s);
        if (!random_.one_in(4)) out_.crash(node, any_outage());
    }
    void stop_and_reboot(node_id node) {
        if (random_.one_in(2)) turn(node);
        out_.add(story_verb::stop, node);
        if (!random_.one_in(4)) turn(node);
        out_.crash(node, random_.one_in(2) ? outage::keeping_all : any_outage());
    }

    /// After the boot, the disk is as if it had lost a change that has passed a barrier.
    void undo_after_boot(node_id node) {
        using enum edit_verb;
        const bool moves = random_.one_in(2);
        const std::string file = one_of(random_, files);
        const node_id author = any_node();
        edit(author, moves ? edit_order{move, file, "u"} : edit_order{write, "u", {}, some_size()});
        out_.barrier(author);
        out_.crash(node, any_outage());
        edit(node, moves ? edit_order{move, "u", file} : edit_order{remove, "u", {}});
    }

    /// A file that is removed before the cluster has it: at once, or while the node is cut off or stopped.
    void fleeting_file(node_id node) {
        const std::uint64_t when = random_.below(3);
        const bool is_cut_off = when == 1, is_stopped = when == 2;
        if (is_stopped) out_.add(story_verb::stop, node);
        const std::string file = one_of(random_, std::array{"v", "d/v", "e/v"});
        if (is_cut_off) out_.add(story_verb::cut, node);
        const std::uint64_t size = is_cut_off && random_.one_in(2) ? 2 * story_writer::log_bytes : some_size();
        edit(node, {.verb = edit_verb::write, .path = file, .to = {}, .number = size, .synced = true});
        if (is_cut_off) out_.wait(200ms);
        edit(node, {edit_verb::remove, file, {}});
        if (is_cut_off) out_.wait(300ms);
        out_.add(is_stopped ? story_verb::start : story_verb::mend, node);
        out_.barrier(node);
        out_.crash(node, any_outage());
    }

    /// Files with names of their own, so that the edits of the next episodes are always possible.
    void lay_out(node_id node) {
        using enum edit_verb;
        for (const char* name : {"w", "x", "y", "z", "k", "p", "q"}) edit(node, {remove_tree, name, {}});
        for (const char* name : {"x", "z"}) edit(node, {write, name, {}, 100});
        edit(node, {write, "y", {}, story_writer::log_bytes + 1000});
        for (const char* name : {"p", "q"}) edit(node, {mkdir, name, {}});
        edit(node, {symlink, "k", "x"});
        out_.barrier(node);
    }

    /// The power fails between the commit of an edit and its record, while further edits are on their way.
    void cut_in_commit(node_id node) {
        using enum edit_verb;
        lay_out(node);
        outage how = outage::keeping_state;
        if (random_.one_in(3)) {
            edit(node, {move, "p", "w"});
            edit(node, {move, "q", "p"});
            edit(node, {move, "w", "q"});
            out_.wait(draw(random_, 1ms, 4ms));
        } else if (random_.one_in(2)) {
            edit(node, {write, "w", {}, 100});
            out_.wait(draw(random_, 2ms, 4ms));
            edit(node, {chmod, "w", {}, 0755});
            edit(node, {append, "w", {}, 40});
            out_.wait(draw(random_, 1ms, 3ms));
            how = outage::keeping_all;
        } else {
            shift_names(node);
        }
        out_.crash(node, random_.one_in(4) ? any_outage() : how);
    }
    void shift_names(node_id node) {
        edit(node, {edit_verb::move, "y", "z"});
        edit(node, {edit_verb::move, "x", "y"});
        out_.wait(draw(random_, 3ms, 6ms));
    }

    /// A node is killed while it sends two moves. Its next start recovers, and the power fails before it has scanned.
    void kill_and_power_failure() {
        constexpr std::uint64_t syncs_of_recovery_min = 17, syncs_of_recovery_max = 23;
        const node_id node = any_node();
        lay_out(node);
        edit(node, {edit_verb::write, "y", {}, 60'000});  // takes long to send, so the second move overtakes it
        out_.barrier(node);
        shift_names(node);
        out_.crash(node, outage::process);
        const outage how = random_.one_in(4) ? any_outage() : outage::keeping_files;
        out_.crash_at_sync(node, how, random_.between(syncs_of_recovery_min, syncs_of_recovery_max));
        out_.add(story_verb::start, node);
        out_.wait(1s);
        out_.crash(node, how);
        out_.add(story_verb::start, node);
        out_.barrier(node);
    }

    /// A name goes to another type of entry, and the node sees that only at its next start.
    void change_type(node_id node) {
        using enum edit_verb;
        lay_out(node);
        const bool replaces_link = random_.one_in(2);
        edit(node, replaces_link ? edit_order{write, "w", {}, some_size()} : edit_order{move, "x", "p/x"});
        edit(node, replaces_link ? edit_order{move, "w", "k"} : edit_order{move, "q", "x"});
        out_.crash(node, replaces_link ? outage::keeping_names : outage::process);
    }

    /// A draft is committed while it is empty, as after `mktemp`.
    void fill_draft(node_id node) {
        using enum edit_verb;
        lay_out(node);
        edit(node, {write, "w", {}, 0});
        out_.barrier(node);
        out_.wait(50ms);
        edit(node, {write, "w", {}, 40});
        edit(node, {move, "w", "x"});
        out_.crash(node, outage::keeping_names);
    }

    /// The second edit of a file waits for the first, which has no majority.
    void edit_twice_offline(node_id node) {
        using enum edit_verb;
        lay_out(node);
        out_.add(story_verb::cut, node);
        const bool moves = random_.one_in(2);
        edit(node, moves ? edit_order{move, "x", "w"} : edit_order{write, "x", {}, 40});
        out_.wait(200ms);
        edit(node, {write, moves ? "w" : "x", {}, 100});
        out_.wait(2s);
        out_.crash(node, outage::keeping_all);
    }

    /// The node runs without a majority, so it reads no file.
    void start_offline(node_id node) {
        if (random_.one_in(2)) out_.add(story_verb::stop, node);
        out_.crash(node, any_outage());
        out_.add(story_verb::cut, node);
        out_.add(story_verb::start, node);
        for (auto left = random_.between(1, 3); left != 0; --left) {
            out_.wait(draw(random_, 100ms, 5s));
            turn(node);
        }
        out_.crash(node, random_.one_in(3) ? any_outage() : outage::keeping_all);
    }

    void stop_at_rest(node_id node) {
        out_.barrier(node);
        out_.wait(500ms);
        out_.add(story_verb::stop, node);
    }
    void lose_journal(node_id node) {
        using enum story_verb;
        stop_at_rest(node);
        out_.add(one_of(random_, std::array{remove_journal, flip_in_journal, shorten_journal}), node);
    }

    /// The clock is wrong while users work on a stopped node, or from a boot until the network is up.
    void slow_clock(node_id node) {
        if (random_.one_in(2)) {
            stop_at_rest(node);
            out_.add(story_verb::slow_clock, node);
            turn(node);
        } else {
            turn(node);
            out_.crash(node, any_outage());
            out_.add(story_verb::slow_clock, node);
            out_.add(story_verb::cut, node);
            out_.add(story_verb::start, node);
            out_.wait(1s);
        }
        out_.add(story_verb::set_clock, node);
        out_.add(story_verb::mend, node);
        out_.add(story_verb::start, node);
        out_.barrier(node);
    }

    /// A user files a folder away while the node is stopped, and a colleague works in it. A scan takes a step for each
    /// level of the archive.
    void reorganise(node_id node) {
        using enum edit_verb;
        lay_out(node);
        std::string archive = "q";
        for (auto left = random_.between(1, 12); left != 0; --left) edit(node, {mkdir, archive += "/y", {}});
        edit(node, {write, "p/f", {}, some_size()});
        const std::vector<std::vector<edit_order>> ways{
            {{move, "p", archive + "/p"}, {touch, "z", {}}},
            {{move, "p", archive + "/p"}, {mkdir, "p", {}}, {write, "p/f", {}, 40}},
            {{move, "p", archive + "/p"}, {symlink, "p", "q"}},
            {{move, "p", "w"}, {mkdir, "p", {}}, {move, "w", "p/old"}},
            {{move, "p/f", archive + "/f"}, {remove_tree, "p", {}}}};
        const std::vector<edit_order>& way = ways[random_.below(ways.size())];
        const edit_order colleagues{random_.one_in(2) ? write : append, "p/f", {}, 40};
        out_.race(other_than(node), colleagues, node, way.front());
        out_.what.story.back().later_edits.assign(way.begin() + 1, way.end());
        for (const edit_order& order : way) likely_ = guess(order).value_or(likely_);
    }

    /// A secret is removed before others are let in, or is written after they were shut out. Its author or a receiver
    /// may be down meanwhile.
    void keep_secret(node_id node) {
        using enum edit_verb;
        const node_id author = random_.one_in(2) ? node : other_than(node);
        for (const char* name : {"safe", "hall"}) edit(author, {remove_tree, name, {}});
        out_.barrier(author);
        for (const char* name : {"safe", "safe/in", "hall", "hall/out"}) edit(author, {mkdir, name, {}});
        edit(author, {chmod, "safe", {}, 0700});
        for (const char* name : {"safe/in/f", "hall/out/f"}) edit(author, {write, name, {}, some_size()});
        out_.barrier(author);
        out_.barrier(node);
        const std::uint64_t size = some_size();
        const edit_order redact{write, "safe/in/f", {}, size};
        const std::vector<std::vector<edit_order>> ways{
            {redact, {move, "safe/in/f", "hall/f"}},
            {redact, {move, "safe/in", "hall/in"}},
            {redact, {chmod, "safe", {}, 0755}},
            {{remove, "safe/in/f", {}}, {chmod, "safe", {}, 0755}},
            {{move, "safe/in/f", "safe/f"}, {move, "safe/in", "hall/in"}},
            {{chmod, "hall", {}, 0700}, {write, "hall/out/f", {}, size}},
            {{move, "hall/out", "safe/out"}, {write, "safe/out/f", {}, size}}};
        const bool is_down = !random_.one_in(3);
        if (is_down) out_.crash(node, outage::process);
        for (const edit_order& order : ways[random_.below(ways.size())]) edit(author, order);
        if (!is_down) out_.wait(draw(random_, 1ms, 200ms));
        if (!is_down) out_.crash(node, any_outage());
    }

    void move_on_without(node_id node) {
        const node_id author = other_than(node);
        out_.barrier(author);
        for (std::uint64_t left = random_.below(3); left != 0; --left) {
            turn(author);
            out_.barrier(author);
        }
        if (random_.one_in(2) && out_.what.tuned.node.log_bytes_max == story_writer::log_bytes) out_.fill_log(author);
    }
    void crash_in_start(node_id node) {
        const outage how = any_outage();
        arm(node, how, start_factor);
        out_.add(story_verb::start, node);
        out_.wait(1s);
        out_.crash(node, how);
    }

    void race(node_id node) {
        edit_order first = possible_edit(), second = possible_edit();
        if (random_.one_in(3)) {
            lay_out(node);
            first = {edit_verb::chmod, "x", {}, 0600};
            second = {edit_verb::append, "x", {}, 40};
        }
        out_.race(node, first, other_than(node), second);
        out_.what.story.back().restarts = random_.one_in(2);
        likely_ = *guess(first);
        likely_ = guess(second).value_or(likely_);
    }

    void episode() {
        const node_id node = any_node();
        switch (random_.below(23)) {
            case 0: return race(node);
            case 1: edit_offline(node); break;
            case 2: stop_and_reboot(node); break;
            case 3: undo_after_boot(node); break;
            case 4: fleeting_file(node); break;
            case 5: change_type(node); break;
            case 6: edit_twice_offline(node); break;
            case 7:
            case 8: cut_in_commit(node); break;
            case 9: fill_draft(node); break;
            case 10: start_offline(node); break;
            case 11: lose_journal(node); break;
            case 12: return slow_clock(node);
            case 13: return reorganise(node);
            case 14: keep_secret(node); break;
            default: crash_in_turn(node);
        }
        if (!random_.one_in(6)) move_on_without(node);
        if (random_.one_in(4)) turn(node);
        out_.add(story_verb::mend, node);
        while (out_.what.tuned.overlapping_faults && random_.one_in(2)) {
            crash_in_start(node);
            if (random_.one_in(2)) move_on_without(node);
        }
        out_.add(story_verb::start, node);
        out_.barrier(node);
    }

    random_generator random_;
    story_writer out_;
    plain_tree likely_;  ///< the tree if no edit is lost or put off
    std::uint64_t large_one_in_ = 0;
};

}  // namespace

scenario draw_story(std::uint64_t seed) { return story_drawer(seed).draw_all(/*of_kills=*/false); }
scenario draw_story_of_kills(std::uint64_t seed) { return story_drawer(seed).draw_all(/*of_kills=*/true); }

}  // namespace lockstep::sim::turns
