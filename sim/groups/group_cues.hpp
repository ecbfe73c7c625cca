// Lets the messages of a neighbour group release faults, which then strike the hosts of its members.
#pragma once

#include <sim/faults/cued_faults.hpp>
#include <sim/groups/group_watch.hpp>

namespace lockstep::sim {

/// Lifetime: it and its arguments outlive the events of the world.
class group_cues final : public onlooker {
public:
    group_cues(world& w, const group_watch& group, cued_faults& cues) : onlooker(w), group_(group), cues_(cues) {}

    void said(const seen_message& m) override {
        cues_.give({cue_verb::sends, m.what.body.index()}, group_.host_of(m.what.from), group_.host_of(m.what.to));
    }
    void heard(const seen_message& m) override {
        cues_.give({cue_verb::gets, m.what.body.index()}, group_.host_of(m.what.to), group_.host_of(m.what.from));
    }
    void said_other(node_id from, node_id to, const envelope_body& body) override {
        cues_.said_other(group_.host_of(from), group_.host_of(to), body);
    }
    void heard_other(node_id from, node_id to, const envelope_body& body) override {
        cues_.heard_other(group_.host_of(from), group_.host_of(to), body);
    }

private:
    const group_watch& group_;
    cued_faults& cues_;
};

}  // namespace lockstep::sim
