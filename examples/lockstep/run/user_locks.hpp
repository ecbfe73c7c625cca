// The locks of one member of --user-group: counts them for the quota, and keeps paths out of their events.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/folder/node/locks/lock_lease.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

namespace program {

/// Ends no lock by force, and names no replaced file, as lock_service does by default. Runs on the node's event loop.
class user_locks final : public lockstep::lock_service {
public:
    /// Lifetime: `node` must outlive this object.
    user_locks(lockstep::lock_service& node, lockstep::unique_function<lockstep::time_point()> now)
        : node_(node), now_(std::move(now)) {}

    /// The requests that wait or hold. A lock whose client is gone counts until it has expired, because it keeps its
    /// place among the limited requests of the cluster.
    std::size_t count() {
        std::erase_if(calls_, [now = now_()](const auto& each) { return each.second.counts_until <= now; });
        return calls_.size();
    }

    std::uint64_t take(lockstep::lock_options wanted, listener tell) override {
        const auto number = std::make_shared<std::uint64_t>();
        const lockstep::duration ttl = wanted.ttl;
        auto hear = [this, number, path = wanted.path, tell = std::move(tell)](lockstep::lock_event event) {
            if (!event.edited.empty()) event.edited = {path};  // the edits may be those of another user
            if (event.kind >= lockstep::lock_event::what::released) calls_.erase(*number);
            tell(without_paths(std::move(event)));
        };
        *number = node_.take(std::move(wanted), alive_.guard(std::move(hear)));
        calls_[*number] = {ttl};
        return *number;
    }
    void renew(std::uint64_t number) override { node_.renew(number); }
    void release(std::uint64_t number) override { node_.release(number); }
    void abandon(std::uint64_t number) override {
        if (const auto at = calls_.find(number); at != calls_.end())
            at->second.counts_until = now_() + std::max(at->second.ttl, lockstep::lock_lease::release_patience);
        node_.abandon(number);
    }

private:
    struct call {
        lockstep::duration ttl{};
        lockstep::time_point counts_until = lockstep::never;
    };

    /// Keeps only the texts of those errors that are never about a file.
    static lockstep::lock_event without_paths(lockstep::lock_event event) {
        using lockstep::errc;
        using what = lockstep::lock_event::what;
        if (event.kind == what::barred || !event.error) return event;
        for (const errc harmless : {errc::busy, errc::halted, errc::would_block, errc::cancelled})
            if (event.error == harmless) return event;
        if (event.kind == what::spoiled) event.text = "an edit on this node could not be read, or met a conflict";
        else if (event.kind == what::lost) event.text = "it has expired, was ended by force, or the node is stalled";
        else if (event.error == errc::timed_out) event.text = "the lock is still held, or the node is stalled";
        else if (event.error == errc::needs_person) event.text = "this node lacks a committed path";
        else event.text = "the cluster cannot give locks yet";
        event.text += ". An admin sees more with `lockstep status`";
        return event;
    }

    lockstep::lock_service& node_;
    lockstep::unique_function<lockstep::time_point()> now_;
    std::map<std::uint64_t, call> calls_;  ///< by number
    lockstep::lifetime alive_;
};

}  // namespace program
