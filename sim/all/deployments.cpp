#include <sim/all/deployments.hpp>

#include <sim/faults/fault_mix.hpp>

#include <array>
#include <chrono>
#include <deque>
#include <string>
#include <utility>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

/// One user, who never uses the name of a file twice.
class site_keeper {
public:
    site_keeper(scenario& s, node_id node) : s_(s), node_(node), random_(world(s.seed).fork("sites", node.value)) {}

    void work() {
        for (site& each : sites_) add({edit_verb::mkdir, each.top = new_name("site"), {}});
        for (; at_ < s_.faulty; at_ += draw(random_, 50ms, 800ms)) {
            if (random_.one_in(6)) publish_release();
            else change(sites_[random_.below(sites_.size())]);
        }
    }

private:
    struct site {
        std::string top;
        std::deque<std::string> pages, sections;  ///< the oldest come first
    };

    std::string new_name(const std::string& stem) const { return stem + std::to_string(s_.edits.size()); }
    void add(edit_order what) { s_.edits.push_back({at_, node_, s_.edits.size() + 1, 0, std::move(what)}); }

    std::string add_file(const std::string& directory) {
        std::string path = new_name(directory + "/file");
        add({edit_verb::write, path, {}, random_.between(20, 200)});
        return path;
    }
    std::string add_directory(const std::string& stem) {
        std::string path = new_name(stem);
        add({edit_verb::mkdir, path, {}});
        for (auto left = random_.between(1, 12); left != 0; --left) add_file(path);
        return path;
    }

    void change(site& one) {
        using enum edit_verb;
        const edit_verb verb =
            one_of(random_, std::array{write, write, mkdir, mkdir, remove, remove_tree, move, chmod});
        std::deque<std::string>& old = verb == write || verb == remove ? one.pages : one.sections;
        if (verb == mkdir) {
            one.sections.push_back(add_directory(one.top + "/section"));
        } else if (!old.empty()) {
            edit_order order{verb, std::move(old.front()), {}};
            old.pop_front();
            if (verb == move) order.to = new_name(one.top + "/section");
            if (verb == chmod || verb == write) order.number = verb == chmod ? 0750 : 100;
            if (verb != remove && verb != remove_tree) old.push_back(verb == move ? order.to : order.path);
            add(std::move(order));
        }
        for (auto left = random_.below(4); left != 0; --left) one.pages.push_back(add_file(one.top));
    }

    void publish_release() {
        const std::string former = std::exchange(release_, add_directory("release"));
        const std::string link = new_name("link");
        add({edit_verb::symlink, link, release_});
        add({edit_verb::move, link, "current" + std::to_string(node_.value)});
        if (former.empty()) return;
        add({edit_verb::remove_tree, former, {}});
        if (!random_.one_in(3)) return;
        // The next deployment begins to fill the old name again.
        at_ += draw(random_, 1ms, 300ms);
        add({edit_verb::mkdir, former, {}});
        add_file(former);
    }

    scenario& s_;
    node_id node_;
    random_generator random_;
    duration at_ = 3s;  ///< there is a leader by then
    std::array<site, 3> sites_;
    std::string release_;
};

}  // namespace

scenario draw_deployments(std::uint64_t seed) {
    random_generator random = world(seed).fork("deployments");
    scenario s;
    s.seed = seed;
    s.faulty = 12s;
    make_quiet(s.tuned);
    s.tuned.arrive_in_order = true;
    s.tuned.user.step_max = 100us;
    s.tuned.node.batch_actions_max = random.between(2, 16);
    for (node_id id(1); id.value <= s.nodes; ++id.value) site_keeper(s, id).work();
    for (duration at = 3s; at < s.faulty; at += draw(random, 1s, 3s)) {
        const node_id node(random.between(1, s.nodes));
        add_fault(s, at, random.one_in(2) ? fault_kind::pause : fault_kind::cut, node, draw(random, 300ms, 3s));
    }
    order_by_time(s.edits);
    return s;
}

}  // namespace lockstep::sim
