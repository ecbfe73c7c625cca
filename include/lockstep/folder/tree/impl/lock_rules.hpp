// How the commands `lock`, `renew` and `unlock` change the tree. They read no clock: an expiry is an `unlock`.
#pragma once

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <vector>

// Each function that returns false has changed nothing.
namespace lockstep::folder::detail {

inline bool add_lock_request(tree& t, log_index index, const command& c) {
    if (t.locks().size() == lock_requests_max) return false;
    if (!c.queues && !queue_of(t.locks(), c.path).empty()) return false;
    t.put_lock({c.path, c.entry, index, index, c.ttl_ms});
    return true;
}

inline void renew_first(tree& t, log_index index, const std::string& name) {
    lock_request first = queue_of(t.locks(), name).front();
    first.renewed = index;
    t.put_lock(first);
}

inline bool renew_lock_request(tree& t, log_index index, const command& c) {
    const lock_requests queue = queue_of(t.locks(), c.path);
    if (queue.empty() || queue.front().id != c.entry || c.entry.session != c.session) return false;
    renew_first(t, index, c.path);
    return true;
}

inline bool end_lock_request(tree& t, log_index index, const command& c) {
    const lock_requests queue = queue_of(t.locks(), c.path);
    const lock_request* const request = find_request(queue, c.entry);
    if (!request) return false;
    const bool is_expiry = c.content_base != version{};
    if (is_expiry ? c.content_base != request->renewed : c.entry.session != c.session) return false;
    const bool passes_on = request == &queue.front() && queue.size() > 1;
    t.erase_locks({&c.entry, 1});
    if (passes_on) renew_first(t, index, c.path);
    return true;
}

/// For a node whose session has ended. Its holders stay until they expire, since their programs may still run.
inline void end_waiters_of(tree& t, node_id node) {
    std::vector<entry_id> ended;
    for_each_queue(t.locks(), [&](lock_requests queue) {
        for (const lock_request& waiter : queue.subspan(1))
            if (waiter.id.session.node == node) ended.push_back(waiter.id);
    });
    if (!ended.empty()) t.erase_locks(ended);
}

}  // namespace lockstep::folder::detail
