// The logs of many Raft groups inside one `log_storage`, so that they share its syncs. This class orders the writes,
// and does the I/O of recovery and cleaning. A group uses it through a group_log. Format:
// docs/internals/formats/shared_log.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/shared_log_batcher.hpp>
#include <lockstep/storage/shared_log_cleaner.hpp>
#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_options.hpp>
#include <lockstep/storage/shared_log_reader.hpp>
#include <lockstep/storage/shared_log_recovery.hpp>
#include <lockstep/storage/shared_log_repairs.hpp>

#include <cstdint>
#include <limits>
#include <string>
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
    using victims = std::vector<detail::group_damage>;
    /// Gets the description of some damage. Sets the outcome for each victim, and then gives them to the callback.
    using damage_judge = unique_function<void(std::string, victims, unique_function<void(victims)>)>;

    shared_log(Runtime& rt, Log& log, shared_log_options options = {}) : rt_(rt), log_(log), options_(options) {
        LOCKSTEP_ASSERT(options.piece_bytes > 0 && options.reads_max > 0 && options.read_places_max > 0);
    }
    shared_log(const shared_log&) = delete;
    shared_log& operator=(const shared_log&) = delete;

    /// Opens the inner log and reads all of it. Errors: corrupt, newer_format, and those of the inner log. `failed`
    /// runs once if a write or cleaning fails later. All unanswered and later writes then get the same error.
    /// Precondition: called once. Other calls fail with `halted` until it has succeeded.
    /// `known` is the last summary() that the owner has stored. It must store a new one before any group writes.
    void open(detail::log_summary known, damage_judge judge, handler opened, handler failed) {
        judge_ = std::move(judge);
        opened_ = std::move(opened);
        failed_ = std::move(failed);
        detail::share_log(log_,
                          {detail::shared_log_term, detail::inner_index(known.slots.last), 2 * options_.piece_bytes});
        log_.open(
            alive_.guard([this, stored = std::move(known)](const recovered_log& inner, const storage_error& error) {
                if (error.code) return finish_open(error);
                if (!is_blank(inner) && inner.term != detail::shared_log_term)
                    return finish_open({errc::corrupt, "the log belongs to a single node, not to a host of groups"});
                recovery_.losses() = {detail::damage_of(log_), stored};
                recover({detail::log_slot(inner.base.index.value) + 1, detail::log_slot(inner.last_index.value)});
            }));
    }

    /// The groups that have written and are not erased, in ascending order. Unanswered calls count.
    std::vector<group_id> groups() const { return heads_.groups(); }
    bool holds(group_id group) const { return heads_.holds(group); }

    /// Covers all writes that were answered, also after close().
    detail::log_summary summary() const { return index_.summary(); }
    /// While the disk has little free space, cleaning leaves few dead records.
    void set_scarce(bool is_scarce) {
        cleaner_.set_scarce(is_scarce);
        if (is_scarce) work_soon();
    }

    /// Chooses a number that is stored from the group's first write until its erasure. Precondition: not holds(group).
    void set_stamp(group_id group, std::uint64_t stamp) { heads_.set_stamp(group, stamp); }
    std::uint64_t stamp_of(group_id group) const { return heads_.of(group).stamp; }

    /// Lets a group use its log again after a repair. Call it before reading the judge's decisions about the group,
    /// so that a repair which comes too late for that reading stops the new run as well.
    void begin_run(group_id group) { repairs_.forget(group); }
    /// Whether the judge is deciding about the group, or has had its log cut since begin_run().
    bool may_be_cut(group_id group) const { return repairs_.may_be_cut(group); }

    /// Makes the log of the group blank. Precondition: the group has no open group_log.
    void erase(group_id group, handler durable) {
        if (refusal_.code) return refuse(refusal_, std::move(durable));
        repairs_.forget(group);
        enqueue(heads_.erase(group), std::move(durable));
    }

    /// Closes the inner log, and drops the handlers that have not run. Later calls fail with `halted`.
    void close() {
        alive_.begin_anew();
        refusal_ = {errc::halted, {}};
        opened_ = {};
        failed_ = {};
        batcher_.take_waiting();
        batch_ = {};
        reader_.close();
        log_.close();
    }

    // --- for group_log: the calls of `log_storage`, with their preconditions ---

    /// Calls `done` when all earlier writes are durable. Fails if the log has been cut since begin_run().
    void open_group(group_id group, handler done) {
        if (refusal_.code) return refuse(refusal_, std::move(done));
        enqueue({}, [this, group, tell = std::move(done)](const storage_error& error) {
            const storage_error* const cut = repairs_.refusal_of(group);
            tell(error.code || cut == nullptr ? error : *cut);
        });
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
        if (const storage_error* const why = refusal_of(group)) return refuse_in_turn(*why, std::move(done));
        enqueue(heads_.append(group, batch), std::move(done));
    }

    void reset(group_id group, log_position at, lockstep::term term, node_id voted_for, handler done) {
        if (const storage_error* const why = refusal_of(group)) return refuse_in_turn(*why, std::move(done));
        enqueue(heads_.write(group, {term, voted_for, at, at.index, stamp_of(group)}), std::move(done));
    }

    void drop_prefix(group_id group, log_position to) {
        detail::group_head head = heads_.of(group);
        if (refusal_of(group) != nullptr || to.index <= head.base.index || to.index > head.last) return;
        head.base = to;
        enqueue(heads_.write(group, head));
    }

    void read(detail::group_read call) {
        if (const storage_error* const why = refusal_.code ? &refusal_ : repairs_.refusal_of(call.group, call.from))
            return refuse(*why, [done = std::move(call.done)](storage_error error) { done({}, std::move(error)); });
        call.done = [this, group = call.group, from = call.from,
                     done = std::move(call.done)](std::vector<log_record> entries, const storage_error& error) mutable {
            // A repair may have taken the entries while the read was under way.
            const storage_error* const repaired = repairs_.refusal_of(group, from);
            if (error.code == errc::not_found && repaired != nullptr) return done({}, *repaired);
            if (error.code != errc::corrupt) return done(std::move(entries), error);
            // The group stops at this answer. Its next start must find the log repaired.
            const detail::log_slot slot = index_.holder_of(group, from).value().place.slot;
            repair({{slot, slot}, error}, [error, tell = std::move(done)] { tell({}, error); });
        };
        reader_.read(std::move(call));
    }

private:
    // --- opening ---

    void recover(detail::slot_range rest) {
        const detail::slot_range next = recovery_.losses().readable(rest);
        if (next.first > next.last) return restore_groups(rest.last);
        auto arrived = [this, next, rest](const std::vector<log_record>& records, const storage_error& error) {
            if (records.empty()) return finish_open(detail::unreadable(next.first, error));
            for (const log_record& stored : records)
                if (const storage_error invalid = recovery_.take(stored); invalid.code) return finish_open(invalid);
            recover({next.first + records.size(), rest.last});
        };
        log_.read(detail::inner_index(next.first), detail::inner_index(next.last), options_.piece_bytes,
                  alive_.guard(arrived));
    }

    /// Restores one group in each task, so that the event loop stays responsive.
    void restore_groups(detail::log_slot last) {
        if (!recovery_.is_done()) {
            if (const storage_error gap = recovery_.restore_group(); gap.code) return finish_open(gap);
            return rt_.post(alive_.guard([this, last] { restore_groups(last); }));
        }
        const detail::log_damage damage = detail::damage_of(log_);
        batcher_.resume(last, recovery_.last_summary() == last, !damage.text.empty());
        if (damage.text.empty()) return begin_writing({});
        judge_(damage.text, recovery_.victims(),
               alive_.guard([this](const victims& judged) { begin_writing(judged); }));
    }

    void begin_writing(const victims& judged) {
        for (const detail::group_damage& victim : judged) recovery_.mend(victim);
        for (const auto& [id, group] : index_.groups()) heads_.restore(id, group.head(), group.describe().runs);
        refusal_ = {};
        for (const auto& [group, intact_after, doubted_stamp, is] : judged)
            if (holds(group))
                enqueue(is == detail::group_damage::outcome::gone ? heads_.erase(group)
                                                                  : heads_.write(group, heads_.of(group)));
        enqueue({}, [this](const storage_error& error) { finish_open(error); });
    }

    void finish_open(const storage_error& error) {
        if (!error.code) cleaner_.start();
        work_soon();
        std::exchange(opened_, {})(error);
    }

    // --- running ---

    void repair(const detail::damaged_slots& damage, task done) {
        auto mend = [this, damage, then = std::move(done)](const victims& judged) {
            if (!refusal_.code)
                for (const detail::group_damage& victim : judged)
                    enqueue(repairs_.mend(victim, damage.slots, damage.why));
            then();
        };
        judge_(damage.why.detail, repairs_.begin(damage.slots), alive_.guard(std::move(mend)));
    }

    void enqueue(byte_buffer record) {
        enqueue(std::move(record), [](const storage_error&) {});
    }
    void enqueue(byte_buffer record, handler done) {
        batcher_.add(std::move(record), std::move(done));
        if (!is_writing_) work_soon();
    }

    const storage_error* refusal_of(group_id group) const {
        return refusal_.code ? &refusal_ : repairs_.refusal_of(group);
    }
    void refuse(const storage_error& why, handler done) {
        rt_.post(alive_.guard([done = std::move(done), why] { done(why); }));
    }
    void refuse_in_turn(const storage_error& why, handler done) {
        if (refusal_.code) refuse(why, std::move(done));
        else enqueue({}, [done = std::move(done), why](const storage_error&) { done(why); });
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
        if (const auto damage = cleaner_.take_damage()) repair(*damage, [] {});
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
        const detail::log_room room = detail::room_of(log_);
        const auto plan = batcher_.plan(room);
        if (plan.is_empty()) return;
        is_writing_ = true;
        if (plan.demand.bytes != 0 && !room.fits(plan.demand)) return make_room_for(plan);
        batch_ = batcher_.take(plan);
        if (batch_.records.empty()) return rt_.post(alive_.guard([this] { finish_batch({}); }));
        log_.append(log_batch{detail::shared_log_term, no_node, batch_.records},
                    alive_.guard([this](const storage_error& error) { finish_batch(error); }));
    }

    void make_room_for(const detail::shared_log_batcher::batch_plan& plan) {
        detail::make_room_in(log_, plan.demand, alive_.guard([this, plan](const storage_error& error) {
            if (refusal_.code) return;
            if (error.code) return fail(error);
            const bool can_go_on = detail::room_of(log_).fits(plan.demand) || batcher_.do_without(plan);
            if (!can_go_on) return fail({errc::no_space, "cleaning cannot free enough room"});
            is_writing_ = false;
            work();
        }));
    }

    void finish_batch(const storage_error& error) {
        if (refusal_.code) return;
        if (error.code) return fail(error);
        const auto written = std::exchange(batch_, {});
        for (const log_record& stored : written.records) {
            if (detail::is_summary(stored)) index_.space().add_summary(detail::slot_of(stored));
            else index_.apply(detail::decode_group_record(stored).value());
        }
        cleaner_.batch_written(written.new_bytes);
        is_writing_ = false;
        work();
        answer(written.handlers, {});
    }

    void fail(const storage_error& error) {
        refusal_ = error;
        std::vector<handler> unanswered = std::exchange(batch_.handlers, {});
        if (!opened_) unanswered.insert(unanswered.begin(), std::move(failed_));
        for (handler& done : batcher_.take_waiting()) unanswered.push_back(std::move(done));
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
    detail::shared_log_batcher batcher_{cleaner_, index_.space(), options_};
    detail::shared_log_heads heads_;
    detail::shared_log_repairs repairs_{index_, heads_};
    damage_judge judge_;
    handler opened_;
    handler failed_;
    storage_error refusal_{errc::halted, {}};  ///< why calls fail; no error while the log works
    detail::shared_log_batcher::batch batch_;  ///< the inner log is writing it
    bool is_writing_ = false;
    bool is_work_posted_ = false;
    lifetime alive_;
};

}  // namespace lockstep::storage
