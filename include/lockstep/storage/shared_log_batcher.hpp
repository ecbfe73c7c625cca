// Forms the batches of a shared log from the cleaner's copies and the waiting writes. It decides which of them may use
// the last room on a full disk. Pure.
#pragma once

#include <lockstep/storage/inner_log.hpp>
#include <lockstep/storage/shared_log_cleaner.hpp>
#include <lockstep/storage/shared_log_summary.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// Call plan(). If the plan fits, take() it. If the inner log cannot make room for it, call do_without().
class shared_log_batcher {
public:
    using handler = unique_function<void(storage_error)>;

    struct batch_plan {
        enum class fallback : std::uint8_t { clean, stop_cleaning, none };

        record_count copies{};
        record_count calls{};
        room_demand demand{};
        fallback otherwise = fallback::none;

        bool is_empty() const noexcept { return copies.count == 0 && calls.count == 0; }
    };
    struct batch {
        std::vector<log_record> records;
        std::vector<handler> handlers;
        std::uint64_t new_bytes = 0;  ///< without the copies and the summary
    };

    shared_log_batcher(shared_log_cleaner& cleaner, const shared_log_space& space, const shared_log_options& options)
        : cleaner_(cleaner), space_(space), options_(options) {}

    /// `needs_end`: the next batch is written even without records, so that a damaged log gets an intact end.
    void resume(log_slot last, bool is_a_summary, bool needs_end) noexcept {
        last_ = last;
        covered_from_ = is_a_summary ? last : last + 1;
        needs_end_ = needs_end;
    }

    /// An empty record only waits for the earlier ones.
    void add(byte_buffer record, handler done) { waiting_.push_back({std::move(record), std::move(done)}); }
    std::vector<handler> take_waiting() {
        std::vector<handler> all;
        for (write_call& call : std::exchange(waiting_, {})) all.push_back(std::move(call.done));
        return all;
    }

    /// Precondition: no batch is being written.
    batch_plan plan(const log_room& room) {
        using fallback = batch_plan::fallback;
        // Copies fill each segment to its end. Otherwise a pass over live records would use up the reserve.
        const record_count copies = cleaner_.plan_copies(room.in_current - std::min(room.in_current, summary_bytes));
        const record_count calls = cleaner_.is_behind() ? record_count{} : first_calls(group_record_bytes_max);
        const std::uint64_t bytes = with_summary(copies.bytes + calls.bytes);
        const room_demand usual{bytes, reserve_after(bytes, room)};
        if (room.covers(usual)) cleaner_.set_full(false);
        if (!cleaner_.is_full()) return {copies, calls, usual, fallback::clean};

        // Erasures and drops have no entries.
        if (const record_count bare = first_calls(group_record_header_bytes); bare.count != 0)
            return {{}, bare, {with_summary(bare.bytes), 0, true}, fallback::none};
        if (copies.count != 0) {
            // Copies that cannot free a segment would only take the room that those after an erasure need.
            const std::uint64_t live = space_.live_bytes_through(log_slot(room.oldest_end.value));
            const std::uint64_t kept = live - std::min(live, copies.bytes) + erasure_bytes(room);
            return {copies, {}, {with_summary(copies.bytes), kept, true}, fallback::stop_cleaning};
        }
        return cleaner_.is_working() ? batch_plan{} : batch_plan{{}, calls, usual, fallback::none};
    }

    /// Returns false if the log must fail.
    bool do_without(const batch_plan& refused) noexcept {
        if (refused.otherwise == batch_plan::fallback::clean) cleaner_.set_full(true);
        if (refused.otherwise == batch_plan::fallback::stop_cleaning) cleaner_.stall();
        return refused.otherwise != batch_plan::fallback::none;
    }

    batch take(const batch_plan& planned) {
        batch made;
        made.records.reserve(planned.copies.count + planned.calls.count + 1);
        // Copies come first: a waiting write may end their life, or erase their group.
        for (shared_bytes& copy : cleaner_.take_copies(planned.copies.count)) add_record(made, std::move(copy));
        for (std::size_t i = 0; i < planned.calls.count; ++i, waiting_.pop_front()) add_call(made, waiting_.front());
        if (planned.demand.bytes != 0) add_summary(made);
        written_bytes_ += planned.calls.bytes;
        return made;
    }

private:
    static constexpr std::uint64_t summary_bytes = log_summary::header_bytes + record_count::overhead_bytes;

    struct write_call {
        byte_buffer record;
        handler done;
    };

    std::uint64_t with_summary(std::uint64_t bytes) const noexcept {
        return bytes != 0 || needs_end_ ? bytes + summary_bytes : 0;
    }
    /// Room that only records without entries may use.
    static std::uint64_t erasure_bytes(const log_room& room) noexcept { return room.segment_bytes / 64; }

    /// The room that new entries must leave, so that cleaning can copy all live records of a segment.
    std::uint64_t reserve_after(std::uint64_t bytes, const log_room& room) const noexcept {
        const std::uint64_t of_segment = room.segment_bytes + room.segment_bytes / 4 + options_.piece_bytes;
        const std::uint64_t for_copies = std::min(of_segment, 2 * (space_.live_bytes() + bytes));
        // Groups write as they start. That must not stop a full host again before its operator can erase some.
        const std::uint64_t for_starts = written_bytes_ + bytes > options_.piece_bytes / 4 ? options_.piece_bytes : 0;
        return for_copies + for_starts + erasure_bytes(room);
    }

    record_count first_calls(std::uint64_t record_bytes_max) const {
        record_count taken;
        std::uint64_t bytes = 0;
        for (const write_call& call : waiting_) {
            const std::size_t size = call.record.size();
            if (size > record_bytes_max || (bytes != 0 && bytes + size > options_.batch_bytes_max)) break;
            bytes += size;
            taken = taken.with(size);
        }
        return taken;
    }

    void add_call(batch& to, write_call& call) {
        to.handlers.push_back(std::move(call.done));
        if (call.record.empty()) return;
        to.new_bytes += call.record.size();
        set_serial(call.record, last_ + 1);
        add_record(to, shared_bytes(std::move(call.record)));
    }

    void add_record(batch& to, shared_bytes record, std::uint8_t kind = 0) {
        ++last_;
        to.records.push_back({inner_index(last_), shared_log_term, kind, std::move(record)});
    }

    /// It also covers the summary before it, which has no owner.
    void add_summary(batch& to) {
        log_summary summary{{covered_from_, last_}};
        summary.owners.reserve(to.records.size());
        for (const log_record& stored : to.records) summary.owners.push_back({group_of(stored), serial_of(stored)});
        add_record(to, shared_bytes(encode_summary(summary)), summary_kind);
        covered_from_ = last_;
        needs_end_ = false;
    }

    shared_log_cleaner& cleaner_;
    const shared_log_space& space_;
    shared_log_options options_;
    std::deque<write_call> waiting_;
    log_slot last_;                    ///< the last slot of a batch
    log_slot covered_from_;            ///< by the next summary
    std::uint64_t written_bytes_ = 0;  ///< by groups, since the start
    bool needs_end_ = false;
};

}  // namespace lockstep::storage::detail
