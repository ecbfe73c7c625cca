// Reads the entries of groups from their scattered records in a shared log. A limited number of reads run at once.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/shared_log_index.hpp>
#include <lockstep/storage/shared_log_options.hpp>

#include <algorithm>
#include <deque>
#include <limits>
#include <list>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

struct group_read {
    group_id group;
    log_index from;
    log_index to;
    std::size_t bytes_max = 0;
    unique_function<void(std::vector<log_record>, storage_error)> done;
};

/// A read holds up neither writes nor cleaning. It compares its records with the index when they have arrived.
template <runtime Runtime, log_storage Log>
class shared_log_reader {
public:
    shared_log_reader(Runtime& rt, Log& log, const shared_log_index& index, const shared_log_options& options)
        : rt_(rt), log_(log), index_(index), options_(options) {}

    void read(group_read call) {
        waiting_.push_back(std::move(call));
        start_waiting();
    }

    void close() {
        alive_.end();
        waiting_.clear();
        running_.clear();
    }

private:
    /// One read of the inner log.
    struct place {
        slot_range slots;
        std::vector<log_record> records{};
        storage_error error{};
    };
    struct running_read {
        group_read call;
        std::vector<place> places{};
        std::size_t unanswered = 0;
    };
    using handle = typename std::list<running_read>::iterator;

    void start_waiting() {
        for (; !waiting_.empty() && running_.size() < options_.reads_max; waiting_.pop_front())
            start(running_.insert(running_.end(), running_read{std::move(waiting_.front())}));
    }

    /// Asks for all places at once, so that they share the wait for the inner log's thread.
    void start(handle running) {
        running->places = plan(running->call);
        running->unanswered = running->places.size();
        if (running->places.empty())
            return rt_.post(alive_.guard([this, running] { answer(running, {}, {errc::not_found, {}}); }));
        for (place& p : running->places) {
            auto arrived = [this, running, &p](std::vector<log_record> records, storage_error error) {
                p.records = std::move(records);
                p.error = std::move(error);
                --running->unanswered;
                if (running->unanswered == 0) finish(running);
            };
            log_.read(inner_index(p.slots.first), inner_index(p.slots.last), std::numeric_limits<std::size_t>::max(),
                      alive_.guard(arrived));
        }
    }

    std::vector<place> plan(const group_read& call) const {
        std::vector<place> places;
        std::uint64_t bytes = 0;
        for (log_index next = call.from; next <= call.to && bytes <= call.bytes_max;) {
            const auto holder = index_.holder_of(call.group, next);
            if (!holder) break;
            const log_slot slot = holder->place.slot;
            if (!places.empty() && places.back().slots.last + 1 == slot) places.back().slots.last = slot;
            else if (places.size() < options_.read_places_max) places.push_back({{slot, slot}});
            else break;
            bytes += holder->place.bytes;
            next = holder->last + 1;
        }
        return places;
    }

    void finish(handle running) {
        const place& first = running->places.front();
        const auto holder = index_.holder_of(running->call.group, running->call.from);
        // The first entry was moved, replaced or dropped during the read.
        if (!holder || holder->place.slot != first.slots.first) return start(running);
        std::vector<log_record> entries = current_entries(*running);
        if (entries.empty()) return answer(running, {}, unreadable(first.slots.first, first.error));
        keep_within(running->call.bytes_max, entries);
        answer(running, std::move(entries), {});
    }

    /// Stops at the first record that has not arrived, or that no longer holds the next entry.
    std::vector<log_record> current_entries(const running_read& running) const {
        const group_read& call = running.call;
        std::vector<log_record> entries;
        for (const place& p : running.places) {
            for (const log_record& stored : p.records) {
                const log_index next = call.from + entries.size();
                const auto holder = index_.holder_of(call.group, next);
                if (!holder || holder->place.slot != slot_of(stored)) return entries;
                add_entries(stored, next, std::min(holder->last, call.to), entries);
            }
        }
        return entries;
    }

    static void add_entries(const log_record& stored, log_index from, log_index to, std::vector<log_record>& entries) {
        const result<group_record> record = decode_group_record(stored);
        if (!record) return;
        record->for_each_entry([&](const group_entry& entry) {
            if (entry.index < from || entry.index > to) return;
            const auto offset = static_cast<std::size_t>(entry.data.data() - stored.data.data());
            entries.push_back({entry.index, entry.term, entry.kind, stored.data.slice(offset, entry.data.size())});
        });
    }

    /// Keeps at least one entry.
    static void keep_within(std::size_t bytes_max, std::vector<log_record>& entries) {
        std::size_t bytes = entries.front().data.size();
        for (std::size_t i = 1; i < entries.size(); ++i) {
            bytes += entries[i].data.size();
            if (bytes > bytes_max) return entries.resize(i);
        }
    }

    void answer(handle running, std::vector<log_record> entries, storage_error error) {
        const auto done = std::move(running->call.done);
        running_.erase(running);
        start_waiting();
        done(std::move(entries), std::move(error));
    }

    Runtime& rt_;
    Log& log_;
    const shared_log_index& index_;
    shared_log_options options_;
    std::deque<group_read> waiting_;
    std::list<running_read> running_;
    lifetime alive_;
};

}  // namespace lockstep::storage::detail
