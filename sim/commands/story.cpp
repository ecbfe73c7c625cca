#include <sim/commands/story.hpp>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string_view>

namespace lockstep::sim::commands {
namespace {

trace_values::item item_of(const trace_values& values, std::string_view name) {
    const auto found = std::ranges::find(values.items(), name, &trace_values::item::name);
    return found == values.items().end() ? trace_values::item{} : *found;
}

}  // namespace

void story::add(const trace_event& e) {
    const std::string sentence = sentence_of(e);
    if (sentence.empty()) return;
    ++events_;
    char when[32];
    std::snprintf(when, sizeof when, "%5.2f s  ", std::chrono::duration<double>(e.at.time_since_epoch()).count());
    if (events_ <= lines_max_) lines_.push_back(when + sentence);
    else lines_.back() = "and " + std::to_string(events_ - lines_max_ + 1) + " more events";
}

std::string story::sentence_of(const trace_event& e) {
    const std::string node = "node " + std::to_string(e.where.number);
    switch (e.what) {
        case traced::role:
            if (item_of(e.state, "role").text != "leader") return {};
            return node + " is elected leader of term " + std::to_string(item_of(e.state, "term").number);
        case traced::call: return "the user at " + node + ": " + e.text;
        case traced::crash: crashed_.insert(e.where); return node + " crashes (" + e.text + ")";
        case traced::start: return crashed_.contains(e.where) ? node + " restarts and recovers from its disk" : "";
        case traced::fault: {
            if (item_of(e.values, "fault").text != "cut") return {};
            const std::string nodes = item_of(e.values, "nodes").text;
            return "a partition cuts node " + nodes.substr(0, nodes.find(' ')) + " off from the others";
        }
        case traced::mend: return e.text.starts_with("the cut ") ? "the partition heals" : "";
        case traced::report:  // traced::install also stands for a start from the node's own snapshot
            return e.text.starts_with("installed snapshot") ? node + " catches up by installing a snapshot" : "";
        case traced::conflict: {
            const std::uint64_t count = item_of(e.state, "conflicts").number;
            if (count <= conflicts_) return {};  // every node counts every conflict
            conflicts_ = count;
            return "two edits of one file conflict: one is kept as a conflict copy";
        }
        default: return {};
    }
}

}  // namespace lockstep::sim::commands
