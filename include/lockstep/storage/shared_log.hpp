// The logs of many Raft groups inside one `log_storage`, so that they share its syncs. This class orders the writes,
// and does the I/O of recovery and cleaning. A group uses it through a group_log. Format: docs/formats/shared_log.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/shared_log_cleaner.hpp>
#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_options.hpp>
#include <lockstep/storage/shared_log_reader.hpp>
#include <lockstep/storage/shared_log_recovery.hpp>

#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// The writes of all groups become durable, and are answered, in the order of the calls. The inner log gets one batch
/// at a time. Callbacks may close or destroy this object. The runtime and the inner log must outlive it.
/// The writers must limit their unanswered writes.
template <runtime Runtime, log_storage Log>
class shared_log {
public:
    using handler = unique_function<void(storage_error)>;

    shared_log(Runtime& rt, Log& log, shared_log_options options = {}) : rt_(rt), log_(log), options_(options) {
        LOCKSTEP_ASSERT(options.piece_bytes > 0 && options.reads_max > 0 && options.read_places_max > 0);
    }
    shared_log(const shared_log&) = delete;
    shared_log& operator=(const shared_log&) = delete;

    /// Opens the inner log and reads all of it. Errors: corrupt, newer_format, and those of the inner log. `failed`
    /// runs once if a write or cleaning fails later. All unanswered and later writes then get the same error.
    /// Precondition: called once. Other calls fail with `halted` until it has succeeded.
    void open(handler opened, handler failed) {
        opened_ = std::move(opened);
        failed_ = std::move(failed);
        log_.open(alive_.guard([this](const recovered_log& inner, const storage_error& error) {
            if (error.code) return finish_open(error);
            if (!is_blank(inner) && inner.term != detail::shared_log_term)
                return finish_open({errc::corrupt, "the log belongs to a single node, not to a host of groups"});
            last_ = detail::log_slot(inner.last_index.value);
            recover_from(detail::log_slot(inner.base.index.value) + 1);
        }));
    }

    /// The groups that have written and are not erased, in ascending order. Unanswered calls count.
    std::vector<group_id> groups() const {
        std::vector<group_id> all;
        for (const auto& [group, head] : heads_) all.push_back(group);
        return all;
    }
    bool holds(group_id group) const { return heads_.contains(group); }

    /// Chooses a number that is stored from the group's first write until its erasure. Precondition: not holds(group).
    void set_stamp(group_id group, std::uint64_t stamp) { unwritten_[group].stamp = stamp; }
    std::uint64_t stamp_of(group_id group) const { return head_of(group).stamp; }

    /// Makes the log of the group blank. Precondition: the group has no open group_log.
    void erase(group_id group, handler durable) {
        if (refusal_.code) return refuse(std::move(durable));
        heads_.erase(group);
        unwritten_.erase(group);
        enqueue({detail::encode_group_record(detail::group_record_kind::erasure, group, {}), std::move(durable)});
    }

    /// Closes the inner log, and drops the handlers that have not run. Later calls fail with `halted`.
    void close() {
        alive_.begin_anew();
        refusal_ = {errc::halted, {}};
        opened_ = {};
        failed_ = {};
        waiting_.clear();
        writing_.clear();
        reader_.close();
        log_.close();
    }

    // --- for group_log: the calls of `log_storage`, with their preconditions ---

    /// Calls `done` when all earlier writes are durable.
    void await_writes(handler done) {
        if (refusal_.code) return refuse(std::move(done));
        enqueue({{}, std::move(done)});
    }

    /// The durable state of the group's log.
    recovered_log describe(group_id group) const {
        const detail::group_index* const found = index_.find(group);
        return found != nullptr ? found->describe() : recovered_log{};
    }
    std::uint64_t live_bytes(group_id group) const {
        const detail::group_index* const found = index_.find(group);
        return found != nullptr ? found->live_bytes() : 0;
    }

    void append(group_id group, const log_batch& batch, handler done) {
        if (refusal_.code) return refuse(std::move(done));
        detail::group_head head = head_of(group);
        head.term = batch.term;
        head.voted_for = batch.voted_for;
        if (!batch.records.empty()) {
            const log_index first = batch.records.front().index;
            LOCKSTEP_ASSERT(first > head.base.index && first <= head.last + 1);
            head.last = batch.records.back().index;
            LOCKSTEP_ASSERT(head.last + 1 == first + batch.records.size());
            LOCKSTEP_ASSERT(head.last - head.base.index <= detail::group_entries_max);
        }
        write(group, head, batch.records, std::move(done));
    }

    void reset(group_id group, log_position at, lockstep::term term, node_id voted_for, handler done) {
        if (refusal_.code) return refuse(std::move(done));
        write(group, {term, voted_for, at, at.index, stamp_of(group)}, {}, std::move(done));
    }

    void drop_prefix(group_id group, log_position to) {
        detail::group_head head = head_of(group);
        if (refusal_.code || to.index <= head.base.index || to.index > head.last) return;
        head.base = to;
        write(group, head, {}, [](const storage_error&) {});
    }

    void read(detail::group_read call) {
        if (!refusal_.code) return reader_.read(std::move(call));
        refuse([done = std::move(call.done)](storage_error why) { done({}, std::move(why)); });
    }

private:
    struct write_call {
        byte_buffer record;  ///< empty for await_writes()
        handler done;
    };

    void recover_from(detail::log_slot next) {
        if (next > last_) return restore_groups();
        auto arrived = [this, next](const std::vector<log_record>& records, const storage_error& error) {
            if (records.empty()) return finish_open(detail::unreadable(next, error));
            for (const log_record& stored : records)
                if (const storage_error invalid = recovery_.take(stored); invalid.code) return finish_open(invalid);
            recover_from(next + records.size());
        };
        log_.read(detail::inner_index(next), detail::inner_index(last_), options_.piece_bytes, alive_.guard(arrived));
    }

    /// Restores one group in each task, so that the event loop stays responsive.
    void restore_groups() {
        if (recovery_.is_done()) return finish_open({});
        if (const storage_error gap = recovery_.restore_group(); gap.code) return finish_open(gap);
        rt_.post(alive_.guard([this] { restore_groups(); }));
    }

    void finish_open(const storage_error& error) {
        if (!error.code) {
            for (const auto& [id, group] : index_.groups()) heads_.emplace(id, group.head());
            refusal_ = {};
            work_soon();
        }
        std::exchange(opened_, {})(error);
    }

    detail::group_head head_of(group_id group) const {
        if (const auto found = heads_.find(group); found != heads_.end()) return found->second;
        return unwritten_.contains(group) ? unwritten_.at(group) : detail::group_head{};
    }

    void write(group_id group, const detail::group_head& head, std::span<const log_record> entries, handler done) {
        enqueue({detail::encode_group_record(detail::group_record_kind::write, group, head, entries), std::move(done)});
        heads_[group] = head;
        unwritten_.erase(group);
    }

    void enqueue(write_call call) {
        waiting_.push_back(std::move(call));
        if (!is_writing_) work_soon();
    }

    void refuse(handler done) {
        rt_.post(alive_.guard([done = std::move(done), why = refusal_] { done(why); }));
    }

    /// The tasks that are already posted run first, so their writes share one batch.
    void work_soon() {
        if (is_work_posted_) return;
        is_work_posted_ = true;
        rt_.post(alive_.guard([this] {
            is_work_posted_ = false;
            if (!refusal_.code) work();
        }));
    }

    void work() {
        if (const auto to = cleaner_.take_drop()) log_.drop_prefix({detail::inner_index(*to), detail::shared_log_term});
        if (!is_writing_) write_batch();
        if (const auto slots = cleaner_.begin_read()) read_for_cleaner(*slots);
    }

    void read_for_cleaner(detail::slot_range slots) {
        auto arrived = [this](std::vector<log_record> records, const storage_error& error) {
            if (refusal_.code) return;
            const storage_error stuck = cleaner_.finish_read(std::move(records), error);
            if (stuck.code) fail(stuck);
            else work();
        };
        log_.read(detail::inner_index(slots.first), detail::inner_index(slots.last),
                  std::numeric_limits<std::size_t>::max(), alive_.guard(arrived));
    }

    void write_batch() {
        // Copies come first: a waiting write may end their life, or erase their group.
        for (shared_bytes& copy : cleaner_.take_copies()) add_to_batch(std::move(copy));
        const std::uint64_t new_bytes = cleaner_.is_behind() ? 0 : add_waiting_to_batch();
        if (batch_.empty() && writing_.empty()) return;
        is_writing_ = true;
        if (batch_.empty()) return rt_.post(alive_.guard([this] { finish_batch(0, {}); }));
        log_.append(log_batch{detail::shared_log_term, no_node, batch_},
                    alive_.guard([this, new_bytes](const storage_error& error) { finish_batch(new_bytes, error); }));
    }

    /// Returns the bytes that it has added.
    std::uint64_t add_waiting_to_batch() {
        std::uint64_t bytes = 0;
        for (; !waiting_.empty(); waiting_.pop_front()) {
            write_call& call = waiting_.front();
            if (bytes != 0 && bytes + call.record.size() > options_.batch_bytes_max) break;
            writing_.push_back(std::move(call.done));
            if (call.record.empty()) continue;
            bytes += call.record.size();
            detail::set_serial(call.record, last_ + 1);
            add_to_batch(shared_bytes(std::move(call.record)));
        }
        return bytes;
    }

    void add_to_batch(shared_bytes record) {
        ++last_;
        batch_.push_back({detail::inner_index(last_), detail::shared_log_term, 0, std::move(record)});
    }

    void finish_batch(std::uint64_t new_bytes, const storage_error& error) {
        if (refusal_.code) return;
        if (error.code) return fail(error);
        for (const log_record& stored : batch_) index_.apply(detail::decode_group_record(stored).value());
        batch_.clear();
        cleaner_.batch_written(new_bytes);
        is_writing_ = false;
        const std::vector<handler> written = std::exchange(writing_, {});
        work();
        answer(written, {});
    }

    void fail(const storage_error& error) {
        refusal_ = error;
        std::vector<handler> unanswered = std::exchange(writing_, {});
        unanswered.insert(unanswered.begin(), std::move(failed_));
        for (write_call& call : std::exchange(waiting_, {})) unanswered.push_back(std::move(call.done));
        answer(unanswered, error);
    }

    void answer(const std::vector<handler>& handlers, const storage_error& error) {
        const auto alive = alive_.watch();
        for (const handler& done : handlers)
            if (!alive.expired()) done(error);
    }

    Runtime& rt_;
    Log& log_;
    shared_log_options options_;
    detail::shared_log_index index_{options_.piece_bytes};
    detail::shared_log_recovery recovery_{index_};
    detail::shared_log_cleaner cleaner_{index_, options_};
    detail::shared_log_reader<Runtime, Log> reader_{rt_, log_, index_, options_};
    handler opened_;
    handler failed_;
    storage_error refusal_{errc::halted, {}};           ///< why calls fail; no error while the log works
    std::map<group_id, detail::group_head> heads_;      ///< unlike the index, these include unanswered writes
    std::map<group_id, detail::group_head> unwritten_;  ///< groups that have only a stamp
    std::deque<write_call> waiting_;
    std::vector<log_record> batch_;  ///< the records that the inner log is writing
    std::vector<handler> writing_;   ///< the handlers of that batch
    detail::log_slot last_;          ///< the last slot that was given to the inner log
    bool is_writing_ = false;
    bool is_work_posted_ = false;
    lifetime alive_;
};

}  // namespace lockstep::storage
