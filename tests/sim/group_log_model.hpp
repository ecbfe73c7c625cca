// What the log of one group may contain, given its calls and their answers. It shares no code with the shared log.
#pragma once

#include <lockstep/concepts/log_storage.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <vector>

namespace lockstep::testing {

/// The result of some prefix of a group's calls.
struct group_log_state {
    static constexpr std::uint64_t head_bytes = 78, entry_bytes = 13;  // docs/internals/formats/shared_log.md

    struct entry {
        log_record record;
        std::uint64_t call = 0;
        std::uint64_t call_bytes = 0;
    };

    std::uint64_t call = 0;  ///< the number of the last call
    bool exists = false;
    lockstep::term term{};
    node_id voted_for{};
    log_position base{};
    std::vector<entry> entries{};

    log_index last() const { return base.index + entries.size(); }
    bool has(log_index index) const { return index > base.index && index <= last(); }
    const log_record& at(log_index index) const { return entries[index - base.index - 1].record; }
    bool has_all(std::span<const log_record> records) const {
        return std::ranges::all_of(records, [&](const log_record& r) { return has(r.index) && at(r.index) == r; });
    }

    bool is_described_by(const recovered_log& log) const {
        std::vector<log_run> runs;
        for (const entry& e : entries)
            if (runs.empty() || runs.back().term != e.record.term) runs.push_back({e.record.index, e.record.term});
        return log.term == term && log.voted_for == voted_for && log.base == base && log.last_index == last() &&
               log.runs == runs;
    }

    std::uint64_t live_bytes() const {
        if (!exists) return 0;
        std::map<std::uint64_t, std::uint64_t> calls{{call, head_bytes}};
        for (const entry& e : entries) calls[e.call] = e.call_bytes;
        std::uint64_t sum = 0;
        for (const auto& [number, bytes] : calls) sum += bytes;
        return sum;
    }
};

/// Each call returns its number, for answered().
class group_log_model {
public:
    std::uint64_t append(const log_batch& batch) {
        group_log_state& state = next();
        state.term = batch.term;
        state.voted_for = batch.voted_for;
        if (!batch.records.empty()) state.entries.resize(batch.records.front().index - state.base.index - 1);
        std::uint64_t bytes = group_log_state::head_bytes;
        for (const log_record& r : batch.records) bytes += group_log_state::entry_bytes + r.data.size();
        for (const log_record& r : batch.records) state.entries.push_back({r, state.call, bytes});
        return state.call;
    }
    std::uint64_t reset(log_position at, term t, node_id vote) {
        group_log_state& state = next();
        state = {state.call, true, t, vote, at};
        return state.call;
    }
    std::uint64_t erase() {
        group_log_state& state = next();
        state = {state.call};
        return state.call;
    }
    void drop(log_position to) {
        group_log_state& state = next();
        std::erase_if(state.entries, [&](const auto& e) { return e.record.index <= to.index; });
        state.base = to;
    }

    /// Returns false if a later call was answered already.
    bool answered(std::uint64_t call) {
        while (possible_.front().call < call) possible_.pop_front();
        return possible_.front().call == call;
    }
    /// After a crash: keeps the first possible state that matches. Returns false if there is none.
    template <class Matches>
    bool settle(Matches matches) {
        const auto found = std::ranges::find_if(possible_, matches);
        if (found == possible_.end()) return false;
        possible_ = {*found};
        return true;
    }

    template <class Matches>
    bool may_be(Matches matches) const {
        return std::ranges::any_of(possible_, matches);
    }
    const group_log_state& acknowledged() const { return possible_.front(); }
    const group_log_state& newest() const { return possible_.back(); }

private:
    group_log_state& next() {
        group_log_state& state = possible_.emplace_back(newest());
        ++state.call;
        state.exists = true;
        return state;
    }

    std::deque<group_log_state> possible_{group_log_state{}};
};

}  // namespace lockstep::testing
