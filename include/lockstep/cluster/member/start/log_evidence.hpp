// Decides whether the other files of a member prove that its log has lost entries. No I/O.
//
// A member applies only entries that are durable in its own log, and no leader replaces them. So no crash leaves the
// log behind an applied entry. Two things may be ahead of the log, and prove nothing: a snapshot that another member
// has given, and the file `members`.
#pragma once

#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/concepts/log_storage.hpp>

namespace lockstep::detail {

/// The newest committed entry that a member is known to have had in its stored log.
class log_evidence {
public:
    /// Takes such an entry. Its term is 0 if that is unknown.
    void add_logged(log_position at) noexcept {
        if (at.index > newest_.index) newest_ = at;
    }
    /// Takes the position of an applied state, which may have come from the stored snapshot instead of the log.
    void add_state(log_position at, log_position snapshot) noexcept {
        if (at.index > snapshot.index) add_logged(at);
    }

    log_index index() const noexcept { return newest_.index; }

    bool proves_loss_in(const recovered_log& log) const {
        if (newest_.index > log.last_index) return true;
        // An older log may be long enough, with entries that a later leader has replaced.
        return newest_.term != term{} && newest_.index > log.base.index && !continues_from(log, newest_);
    }

private:
    log_position newest_;
};

}  // namespace lockstep::detail
