// What an operator can ask of the members of a cluster, and what a node tells about them. Plain values.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/base/member_kind.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

/// A request that can be repeated: asking for what is already so succeeds at once.
struct member_change {
    enum class what : std::uint8_t {
        remove,    ///< demote the member, wait until the others hold every content, and drop it
        transfer,  ///< make the member the leader; with `no_node`, any voter but the present leader
        add,       ///< make the node at `address` a member of an open cluster, and wait until it has caught up
        replace,   ///< like `add`; the newcomer then takes the place of the member `replaces`
        promote,   ///< make the member a voter
        demote,    ///< make the member a learner
        secure,    ///< give an open cluster keys; every member must answer, and `node` is not used
    };
    what kind = what::remove;
    node_id node;
    bool force = false;  ///< for `remove`: drop the member although contents or edits may exist only there
    std::string address{};
    node_id replaces{};
};

struct change_result {
    enum class what : std::uint8_t {
        done,
        refused,  ///< nothing was changed
        waiting,  ///< the time ran out; a change that has begun goes on
    };
    what outcome = what::waiting;
    /// If refused, the reason. If waiting, the end of the sentence "the change waits for …". If done, a warning
    /// or nothing.
    std::string text;
};

struct invite_result {
    std::string invitation;  ///< the value of the option `join` for one new node; empty if refused
    std::string refusal;
    bool is_early = false;  ///< refused only because the node does not know its cluster yet
};

struct member_status {
    node_id id;
    std::string address;
    key_hash key;          ///< empty in an open cluster
    bool voter = false;    ///< otherwise a learner
    bool counts = true;    ///< false for a voter whose state directory was wiped or restored
    bool joining = false;  ///< its first copy is not complete
    bool leaving = false;
    node_id replaces;
    node_id follows{};    ///< the leader that it knows, if it is connected and has said so
    bool needed = false;  ///< it cannot vote now, and its set of voters has no majority that can
    /// The members that it has no connection to. Lists only pairs that are both connected to this node.
    std::vector<node_id> unlinked{};
    member_kind kind = member_kind::data;
};

struct members_status {
    std::vector<member_status> list;  ///< this node too, in ascending order of id; empty until the cluster is known
    bool encrypted = false;
    /// How many more voters may fail while edits go on, whichever they are. Negative if this node reaches no majority.
    int may_fail = 0;
    node_id preferred_leader{};  ///< this node's option
};

}  // namespace lockstep
