#pragma once

#include <sim/folder/users/feed_client.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL void feed_client::start() {
    world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, home_.value, [this] {
        if (server_ == no_node) {
            server_ = roams_ && random_.one_in(3) ? node_id(random_.between(1, nodes_)) : home_;
            ask();
        } else if (roams_ ? random_.one_in(6) : server_ != home_) {
            hang_up();
        }
        start();
    });
}

LOCKSTEP_DECL void feed_client::hang_up() {
    if (end_wait_) std::exchange(end_wait_, {})();
    server_ = no_node;
    ++connection_;
}

LOCKSTEP_DECL void feed_client::ask() {
    history::reader* const reader = find_(server_).reader;
    if (!reader) return hang_up();
    const auto answered = [this, connection = connection_](const auto& answer) {
        if (connection != connection_) return;
        if (answer.refused == history::refusal::too_old) after_.reset();
        if (answer.refused != history::refusal::none || !find_(server_).reader) return hang_up();
        take(answer);
        ask();
    };
    if (after_) end_wait_ = reader->follow(*after_, {}, patience, answered);
    else reader->tree_at({}, answered);
}

LOCKSTEP_DECL void feed_client::take(const history::past_tree& past) {
    listing_.reset(past.index, past.tree);
    after_ = past.index;
}

LOCKSTEP_DECL void feed_client::take(const history::record_page& page) {
    for (const history::record& record : page.records) {
        if (record.gap_from) return after_.reset();
        listing_.apply(record, find_(server_).disk, find_(server_).local);
    }
    after_ = std::max(*after_, page.next);
}

}  // namespace lockstep::sim
