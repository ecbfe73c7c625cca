// Decides which committed changes may be written before older ones, and when turns must be short. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/recent_flows.hpp>

#include <cstddef>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class write_turns {
public:
    write_turns(Context& context, sync::backlog& backlog) : context_(context), backlog_(backlog) {}

    std::size_t short_batch() const { return sync::detail::short_turn(context_.options.batch_actions_max); }

    /// Call for each committed change.
    void changed(const sync::write_flow& flow) {
        const time_point now = context_.now();
        recent_.note(flow, now);
        if (is_bulk(flow) || recent_.is_sweeping(flow.author)) return;
        if (recent_.has_other(now - Context::short_turns_for) || backlog_.ready() > context_.options.batch_actions_max)
            context_.shorten_turns();
    }

    /// Whether a directory or link is to leave the name that it has on this disk. It then waits for all earlier edits.
    bool withdraws(entry_id id) const {
        const sync::known_record here = context_.tracker.local().find(id);
        return here && here->type != folder::entry_type::file &&
               context_.committed.child(here->where.parent, here->where.name) != id;
    }

    /// The entries for a short batch. Those of the last such batch are among them, and need no step.
    std::vector<entry_id> take_overtaking() {
        return backlog_.take_overtaking(
            2 * short_batch(), [this](entry_id id, const sync::write_flow& flow) { return keeps_place(id, flow); });
    }

private:
    bool is_bulk(const sync::write_flow& flow) const { return backlog_.ready_in(flow) >= short_batch(); }

    /// After `cp -r build new; rm -r site; mv new site`, the old release must stay until the new one is here. That holds
    /// before the last command is committed, too. A single file may leave at once, unless another takes its name.
    bool keeps_place(entry_id id, const sync::write_flow& flow) const {
        const folder::tree& committed = context_.committed;
        const sync::local_tree& local = context_.tracker.local();
        const sync::known_record here = local.find(id);
        const auto successor = here ? committed.child(here->where.parent, here->where.name) : std::nullopt;
        if (!here || successor == id) return false;
        if (successor && sync::top_directory_of(*successor, committed, local) != flow.top) return true;
        const bool is_single_file =
            here->type == folder::entry_type::file && committed.is_directory(here->where.parent) && !is_bulk(flow);
        return !is_single_file && backlog_.has_older_elsewhere(id, flow);
    }

    Context& context_;
    sync::backlog& backlog_;
    sync::detail::recent_flows recent_;
};

}  // namespace lockstep::detail
