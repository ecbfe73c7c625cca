// Makes the records of finished batches durable: at once for a barrier, and otherwise after a short wait. Until then,
// recovery cannot tell a change that a power failure has undone from one that a user has undone.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/write/journal_compactor.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class record_syncs {
public:
    static constexpr duration wait_max = std::chrono::milliseconds(500);

    explicit record_syncs(Context& context) : context_(context) {}
    record_syncs(const record_syncs&) = delete;
    record_syncs& operator=(const record_syncs&) = delete;
    ~record_syncs() { context_.rt.cancel(timer_); }

    /// Call when a batch has written a record for the change at log index `index`.
    void written(log_index index) {
        unsynced_ = std::min(unsynced_, index);
        if (timer_ == 0) timer_ = context_.rt.schedule(context_.now() + wait_max, alive_.guard([this] { sync(); }));
    }

    bool are_durable_up_to(log_index index) const noexcept { return index < std::min(unsynced_, syncing_); }

    void sync() {
        if (unsynced_ == none) return;
        context_.rt.cancel(std::exchange(timer_, 0));
        syncing_ = std::min(syncing_, std::exchange(unsynced_, none));
        offload(
            context_.rt, lane::files, [journal = context_.journal] { return journal->append({}, /*sync=*/true); },
            alive_.guard([this, number = ++begun_](const result<>& synced) {
                if (!context_.reports.journal_goes_on(synced)) return;
                if (number == begun_) syncing_ = none;
                context_.node.progress();
            }));
        compactor_.compact_if_due();
    }

    journal_compactor<Context>& compactor() noexcept { return compactor_; }

private:
    static constexpr log_index none{~std::uint64_t{0}};

    Context& context_;
    journal_compactor<Context> compactor_{context_};
    log_index unsynced_ = none;  ///< the first change whose record waits for the next sync
    log_index syncing_ = none;   ///< the same for the syncs in progress
    std::uint64_t begun_ = 0;
    timer_id timer_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::detail
