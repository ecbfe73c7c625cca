// What a client can ask of its node about locks, and what the node tells it. See docs/operating/scripts.md.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace lockstep {

struct lock_options {
    std::string name;
    duration ttl = std::chrono::seconds(15);  ///< how long the lock outlasts its last renewal
    duration timeout = duration::max();       ///< with zero, the call fails if the lock is held
    /// The part of the replicated directory that the holder reads and edits, such as "site/logs". Troubles outside
    /// it do not fail the lock. Empty for the whole directory.
    std::string path{};

    bool waits() const noexcept { return timeout != duration::zero(); }
    /// How long a call without a time limit bears a node that cannot work. A waiter in a queue bears it for ever.
    duration stall_max() const noexcept { return std::chrono::seconds(waits() ? 30 : 10); }
};

struct lock_event {
    enum class what : std::uint8_t {
        granted,  ///< the request is first, and this disk has the edits of the earlier holders
        renewed,
        // Each of the following ends the call.
        released,  ///< all edits of this node were committed under their names while it had the lock
        spoiled,   ///< released, but an edit of this node could not be read or met a conflict
        lost,
        failed,  ///< not granted
        barred,  ///< not granted, because this kind of member takes no locks
    };
    what kind = what::failed;
    std::uint64_t fence = 0;  ///< with `granted`
    error_code error{};       ///< of the last four
    std::string text{};       ///< the error as a sentence
    /// With `released`: all edits that this node has committed during the call are within these few paths.
    std::set<std::string> edited{};
};

/// Runs on the node's event loop. An event may be late, so only a lock_lease tells whether a client may work.
class lock_service {
public:
    using listener = unique_function<void(const lock_event&)>;

    /// Returns the number of the call. `tell` never runs inside a function of this class.
    virtual std::uint64_t take(lock_options wanted, listener tell) = 0;
    /// Precondition: the lock was granted, and the former renewal is answered.
    virtual void renew(std::uint64_t call) = 0;
    /// Commits this node's edits, and then frees the lock. Withdraws a waiter.
    virtual void release(std::uint64_t call) = 0;
    /// For a client that is gone. Withdraws a waiter, but lets a granted lock expire. A release goes on.
    virtual void abandon(std::uint64_t call) = 0;

    /// Proposes the end of the holder with this fence. The caller vouches that its program has ended. Returns why that
    /// is refused, or nothing. A fence of 0 is always refused, with what is known of the holder.
    virtual std::string evict(const std::string& /*name*/, std::uint64_t /*fence*/) {
        return "this node cannot end a lock";
    }
    /// The path of the replaced file that has the name `staged` in staging. Empty if it is unknown.
    virtual std::string replaced_path(const std::string& /*staged*/) const { return {}; }

protected:
    ~lock_service() = default;
};

}  // namespace lockstep
