// The base of the themes that plan each edit and fault of their run themselves.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/core/world.hpp>

#include <cstdint>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// Begins with the default options, and nothing goes wrong by chance.
class quiet_draft {
protected:
    /// `theme` names the stream of random numbers.
    quiet_draft(std::uint64_t seed, std::string_view theme) : random_(world(seed).fork(theme)) {
        s_.seed = seed;
        make_quiet(s_.tuned);
    }

    node_id any_node() { return node_id(random_.between(1, s_.nodes)); }
    node_id next_node(node_id id) const { return node_id(id.value % s_.nodes + 1); }
    void add(duration at, node_id node, edit_order what) {
        s_.edits.push_back({at, node, s_.edits.size() + 1, 0, std::move(what)});
    }

    random_generator random_;
    scenario s_;
};

}  // namespace lockstep::sim
