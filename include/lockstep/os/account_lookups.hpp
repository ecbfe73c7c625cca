// Looks up users and groups without depending on the directory service's speed. getpwuid_r() can block for minutes, and
// cannot be cancelled. So each look-up gets a thread of its own, for which a caller waits only for a moment.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>

#include <cstddef>
#include <functional>
#include <memory>

namespace lockstep::os::detail {

struct lookup_limits {
    /// The longest wait of a caller. All callers together wait for at most a tenth of the time, beyond `wait_min`.
    duration wait_max = std::chrono::milliseconds(250);
    duration wait_min = std::chrono::milliseconds(5);  ///< enough for /etc/passwd
    duration fails_after = std::chrono::seconds(5);
    duration asked_again_after = std::chrono::seconds(10);  ///< a look-up may hang for longer than its service
    duration kept_for = std::chrono::minutes(10);           ///< as in nscd
    std::size_t threads_max = 128;
    std::size_t answers_max = 16'384;
};

/// Thread-safe. The destructor does not wait for the threads.
class account_lookups {
public:
    /// Runs in several threads at once, and may outlive this object.
    using resolver = std::function<result<system_account>(account_kind, const system_account&)>;

    LOCKSTEP_DECL explicit account_lookups(resolver resolve, const lookup_limits& limits = {});

    /// Asks the resolver anew, because a number may have passed to another account. If that takes too long, returns the
    /// previous answer. Without one, fails with lookup_pending, and after `fails_after` with lookup_failed.
    LOCKSTEP_DECL result<system_account> find(account_kind kind, const system_account& key);

private:
    class state;
    std::shared_ptr<state> state_;
};

}  // namespace lockstep::os::detail

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/account_lookups.ipp>
#endif
