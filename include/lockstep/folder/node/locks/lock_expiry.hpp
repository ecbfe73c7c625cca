// Finds the holders that have not renewed their locks for a ttl. Reads no clock, and stores nothing durably: a restart
// or a snapshot only starts the count later.
#pragma once

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <map>
#include <utility>
#include <vector>

namespace lockstep {

inline folder::command lock_command(folder::operation what, const std::string& name, entry_id request) {
    folder::command command;
    command.what = what;
    command.path = name;
    command.entry = request;
    return command;
}

/// The command is refused if the request has been renewed since, or has become first.
inline folder::command expiry_of(const folder::lock_request& request) {
    folder::command command = lock_command(folder::operation::unlock, request.name, request.id);
    command.content_base = request.renewed;
    return command;
}

class lock_expiry {
public:
    /// Call with the requests of the committed tree, and a time after they were applied.
    void look(folder::lock_requests all, time_point now) {
        auto former = std::exchange(due_, {});
        folder::for_each_queue(all, [&](folder::lock_requests queue) {
            if (auto known = former.extract(queue.front().renewed)) due_.insert(std::move(known));
            else due_.emplace(queue.front().renewed, now + queue.front().ttl());
        });
    }

    /// Precondition: look() has seen this holder.
    bool is_due(const folder::lock_request& holder, time_point now) const { return due_.at(holder.renewed) <= now; }

    /// The commands that end the holder of `queue`. It is not due again unless it renews. If its node `is_away`, that
    /// node's waiters go first, because each of them would cost another ttl.
    std::vector<folder::command> expire(folder::lock_requests queue, bool is_away) {
        const folder::lock_request& holder = queue.front();
        due_.at(holder.renewed) = never;
        std::vector<folder::command> commands;
        for (const folder::lock_request& waiter : queue.subspan(1))
            if (is_away && waiter.id.session == holder.id.session) commands.push_back(expiry_of(waiter));
        commands.push_back(expiry_of(holder));
        return commands;
    }

private:
    std::map<log_index, time_point> due_;  ///< by the holder's `renewed`; no entry renews two requests
};

}  // namespace lockstep
