// What a member notes outside its log: what it has stored, and what it has applied. The log alone cannot tell a damaged
// last write from one that a crash has interrupted. Plain values.
//
// A note says only what was durable before it was written. So an old note is still true, and only proves less.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <cstdint>
#include <vector>

namespace lockstep {

/// The end of a log, in a form that never falls. A leader may replace entries of earlier terms, so only those of the
/// log's own term count. The write that has raised the term came after all the others.
struct log_promise {
    lockstep::term term{};
    node_id voted_for{};
    log_index last{};  ///< of the entries of `term`; 0 if the log has none

    static log_promise of(lockstep::term current, node_id vote, log_position end) noexcept {
        return {current, vote, end.term == current ? end.index : log_index{}};
    }
    static log_promise of(const recovered_log& log) noexcept {
        return of(log.term, log.voted_for, {log.last_index, log.runs.empty() ? log.base.term : log.runs.back().term});
    }

    /// Whether a log that has once ended at `earlier` can end here.
    bool keeps(const log_promise& earlier) const noexcept {
        if (term != earlier.term) return term > earlier.term;
        return last >= earlier.last && (earlier.voted_for == no_node || voted_for == earlier.voted_for);
    }
    friend bool operator==(const log_promise&, const log_promise&) = default;
};

/// How much of a storage::journal is durable.
struct journal_end {
    std::uint64_t salt = 0;  ///< names the file, which each rewrite replaces
    std::uint64_t records = 0;
    friend bool operator==(const journal_end&, const journal_end&) = default;
};

struct log_note {
    cluster_id cluster{};
    log_position applied{};  ///< may be that of an installed snapshot
    disk_id disk{};          ///< has made the promise. A member that has taken another disk id is free of it
    log_promise promise{};
    journal_end journal{};           ///< only for a folder
    std::vector<term_span> terms{};  ///< as in committed_terms
    friend bool operator==(const log_note&, const log_note&) = default;

    bool proves_lost_write(const disk_id& present, const recovered_log& log) const noexcept {
        return present == disk && !log_promise::of(log).keeps(promise);
    }
};

}  // namespace lockstep
