// Gives the blank entries of a witness the marks of the commands that they stand for. So every checker of logs covers
// a witness, and a blank entry on any other node violates log matching.
#pragma once

#include <sim/checkers/durable_log.hpp>

#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

class blank_entries {
public:
    void add_witness(node_id node) { witnesses_.insert(node); }

    /// Call for each entry that `holder` is sent, stores or applies. Returns the mark for the checkers.
    entry_mark filled(node_id holder, log_index at, entry_mark mark) {
        if (witnesses_.empty()) return mark;
        if (mark != mark_of({at, mark.term, raft::entry_kind::empty, {}})) {
            marks_.try_emplace({at, mark.term}, mark);
            return mark;
        }
        const auto known = marks_.find({at, mark.term});
        return witnesses_.contains(holder) && known != marks_.end() ? known->second : mark;
    }
    durable_write filled(node_id holder, durable_write write) {
        for (std::size_t i = 0; i < write.entries.size(); ++i)
            write.entries[i] = filled(holder, write.first + i, write.entries[i]);
        return write;
    }

private:
    std::set<node_id> witnesses_;
    std::map<std::pair<log_index, term>, entry_mark> marks_;
};

}  // namespace lockstep::sim
