#include <sim/folder/turns/server_story.hpp>

#include <sim/folder/turns/plain_tree.hpp>
#include <sim/folder/turns/story_writer.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <iterator>
#include <utility>

namespace lockstep::sim::turns {
namespace {

class rights_drawer {
public:
    explicit rights_drawer(std::uint64_t seed) : random_(world(seed).fork("rights")), out_(seed) {}

    scenario retell(scenario plain) && {
        const std::vector<story_step> steps = std::exchange(plain.story, {});
        out_.what = std::move(plain);
        out_.use_server_options();
        out_.what.tuned.servers.by_number = random_.one_in(4);
        out_.what.tuned.node.hide_conflicts = random_.one_in(2);
        for (const story_step& step : steps) retell(step);
        for (int left = closing_episodes; left != 0; --left) interrupt_change();
        move_with_change();
        return std::move(out_.what);
    }

private:
    static constexpr int closing_episodes = 3;
    static constexpr std::uint64_t moments_max = 7;  ///< the syncs and changes of one step

    std::string any_path() {
        if (likely_.empty()) return "a";
        return std::next(likely_.begin(), static_cast<std::ptrdiff_t>(random_.below(likely_.size())))->first;
    }
    edit_order change_of(const std::string& path) {
        return draw_rights_edit(random_, path, item_at(likely_, path).type == item_type::directory, all_metadata_parts);
    }

    void retell(story_step step) {
        if (step.verb == story_verb::race && random_.one_in(2)) step.rival_edit = change_of(step.edit.path);
        if (step.verb == story_verb::race && random_.one_in(2)) step.edit = change_of(step.rival_edit.path);
        out_.what.story.push_back(step);
        if (step.verb != story_verb::edit) return;
        likely_ = edited(likely_, step.edit, out_.what.story.size(), 0).value_or(likely_);
        const std::string& path = step.edit.verb == edit_verb::move ? step.edit.to : step.edit.path;
        while (random_.one_in(3)) out_.edit(step.node, change_of(random_.one_in(3) ? any_path() : path));
    }

    /// Several pieces of one path change at once, and a node crashes between the calls that this takes.
    void interrupt_change() {
        const node_id author(random_.between(1, out_.what.nodes));
        const node_id receiver(author.value % out_.what.nodes + 1);
        const auto how = static_cast<outage>(random_.below(std::size(outage_names)));
        const std::string path = any_path();
        out_.crash_at_sync(receiver, how, random_.between(1, moments_max));
        for (auto left = random_.between(2, 5); left != 0; --left) out_.edit(author, change_of(path));
        out_.barrier(author);
        out_.crash(receiver, how);
        if (random_.one_in(2)) out_.edit(author, change_of(path));
        out_.barrier(author);
        out_.add(story_verb::start, receiver);
        out_.barrier(receiver);
    }

    /// An entry is closed and leaves a private directory. Later it returns there and is opened.
    void move_with_change() {
        const node_id author(random_.between(1, out_.what.nodes));
        const node_id receiver(author.value % out_.what.nodes + 1);
        const std::string inside = "vault/x";
        const auto at_once = [&](const edit_order& first, const edit_order& second) {
            const auto how = static_cast<outage>(random_.below(std::size(outage_names)));
            out_.barrier(author);
            out_.barrier(receiver);
            out_.crash_at_sync(receiver, how, random_.between(1, moments_max));
            out_.edit(author, first);
            out_.edit(author, second);
            out_.barrier(author);
            out_.crash(receiver, how);
            out_.add(story_verb::start, receiver);
        };
        out_.edit(author, {edit_verb::mkdir, "vault", {}});
        out_.edit(author, {edit_verb::chmod, "vault", {}, 0700});
        if (random_.one_in(2)) out_.edit(author, {edit_verb::mkdir, inside, {}});
        else out_.edit(author, {edit_verb::write, inside, {}, 100});
        at_once({edit_verb::chmod, inside, {}, 0700}, {edit_verb::move, inside, solo_name});
        at_once({edit_verb::move, solo_name, inside}, {edit_verb::chmod, inside, {}, 0755});
        out_.barrier(receiver);
    }

    random_generator random_;
    story_writer out_;
    plain_tree likely_;  ///< the paths and types if no edit is lost or put off
};

}  // namespace

scenario on_servers(scenario plain) {
    const std::uint64_t seed = plain.seed;
    return rights_drawer(seed).retell(std::move(plain));
}

}  // namespace lockstep::sim::turns
