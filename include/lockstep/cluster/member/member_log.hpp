// Reads a member's log: as it was opened until the consensus core runs, and as the core has it from then on.
#pragma once

#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// A view for immediate use. Do not keep it: it does not notice that the core begins.
template <runtime Runtime, log_storage LogStorage>
class member_log {
public:
    /// `running` is null until the core begins.
    member_log(const LogStorage& stored, const recovered_log& opened, replica<Runtime, LogStorage>* running) noexcept
        : storage_(stored), opened_(opened), replica_(running) {}

    /// The index before the first entry.
    log_index base_index() const { return replica_ ? replica_->core().base().index : opened_.base.index; }
    log_index applied_index() const { return replica_ ? replica_->core().applied_index() : log_index{}; }
    log_index commit_index() const { return replica_ ? replica_->core().commit_index() : log_index{}; }
    log_index durable_index() const { return replica_ ? replica_->core().durable_index() : opened_.last_index; }
    log_index stored_index() const { return replica_ ? replica_->stored_index() : opened_.last_index; }
    log_index last_index() const { return replica_ ? replica_->core().last_index() : opened_.last_index; }
    const recovered_log& opened() const noexcept { return opened_; }
    /// Whether the log, as it was opened, held this position or began at it.
    bool had(log_position at) const { return continues_from(opened_, at); }

    /// Reads entries from the start of the range, up to about `bytes_max` bytes. Precondition: the core runs.
    void read(log_index from, log_index to, std::size_t bytes_max,
              unique_function<void(std::vector<raft::entry>)> done) const {
        replica_->read_log(from, to, bytes_max, std::move(done));
    }

    std::uint64_t bytes() const { return storage_.bytes(); }
    duration_histogram sync_durations() const { return replica_ ? replica_->sync_durations() : duration_histogram{}; }

private:
    const LogStorage& storage_;
    const recovered_log& opened_;
    replica<Runtime, LogStorage>* replica_;
};

}  // namespace lockstep::detail
