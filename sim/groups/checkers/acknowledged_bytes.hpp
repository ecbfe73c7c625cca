// Checks that the shared log returns each group's written bytes. A recovered log must result from a prefix of the
// writes that includes every acknowledged one. It may lack only dropped entries, and each read returns the written bytes.
// A group that starts again in the same process must find all its writes, since an unanswered one goes on.
// Damage may cost writes, but then the log takes no further one until its member has started again.
// Source: docs/concepts/log_storage.md; raft-engine #288.
#pragma once

#include <sim/checkers/observed_log.hpp>
#include <sim/core/world.hpp>
#include <sim/groups/group_place.hpp>
#include <sim/groups/record_damage.hpp>

#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// The log of one group on one host, across all restarts.
class acknowledged_bytes {
public:
    acknowledged_bytes(world& w, group_place place) : world_(w), place_(place) {}
    acknowledged_bytes(const acknowledged_bytes&) = delete;
    acknowledged_bytes& operator=(const acknowledged_bytes&) = delete;

    /// An observed_log reports the writes and the recoveries to it.
    log_ledger& ledger() noexcept { return ledger_; }
    const durable_log& log() const noexcept { return log_; }
    /// Tells `listener` of each durable write too.
    void share_with(std::function<void(const durable_write&)> listener) { listener_ = std::move(listener); }

    void dropped(log_index to) noexcept { dropped_ = std::max(dropped_, to); }
    void erased() {
        ledger_.wiped();
        log_ = {};
        dropped_ = {};
        damage_ = {};
        is_unknown_ = false;
    }

    /// An operator has put another log in its place.
    void replaced() noexcept { is_unknown_ = true; }
    /// While there is some, reads may fail, and a recovery may lack writes. No read may return other bytes.
    record_damage& damage() noexcept { return damage_; }
    bool is_damaged() const noexcept { return damage_.exists(); }
    /// Whether the log has lost writes. Nothing is checked until adopt().
    bool is_unknown() const noexcept { return is_unknown_; }
    void adopt(const recovered_log& found, std::vector<log_record> records) {
        ledger_.wiped();
        ledger_.asked({found.term, found.voted_for, {}, {}, found.base, true});
        ledger_.acknowledged();
        ledger_.asked(write_of({found.term, found.voted_for, std::move(records)}));
        ledger_.acknowledged();
        dropped_ = found.base.index;
        is_unknown_ = false;
    }

    void recovered(const recovered_log& found) {
        ledger_.found(found);
        dropped(std::min(found.base.index, damage_.last_entry()));  // the snapshot may stand in for damaged entries
        if (found.base.index > std::max(dropped_, log_.base().index))
            lacks("has lost the entries up to index " + std::to_string(found.base.index.value));
    }

    /// Call when a member has opened the log, before recovered().
    void reopened() {
        if (!ledger_.has_found_all() && !is_unknown_ && !is_damaged()) wrong("opens its log before its last write");
    }

    /// A running host knows the owner of each record, so it may cut a log only at a damaged entry.
    void check_cut(const recovered_log& now) {
        if (now.last_index + 1 < damage_.first_entry())
            wrong("has lost entry " + std::to_string(now.last_index.value + 1) + ", which precedes all damage");
    }
    /// Returns whether the host has cut the log of a running member. Precondition: it has no unanswered write.
    bool is_cut(const recovered_log& now) {
        if (is_unknown_ || now.last_index >= log_.last()) return false;
        check_cut(now);
        if (now.term != log_.term() || now.voted_for != log_.voted_for()) wrong("has lost its term or its vote");
        return true;
    }
    void wrote_after_cut() { wrong("acknowledges a write, although its log has lost earlier ones"); }

    void was_read(log_index from, const std::vector<log_record>& records, const storage_error& error) {
        if (is_unknown_) return;
        world_.judged(checker_id::acknowledged_bytes);
        // Only the simulator causes a shortage. The member must read again, or else the run does not settle.
        const bool is_excused =
            lockstep::detail::is_shortage(error.code) || (is_damaged() && error.code == errc::corrupt);
        if (records.empty() && !is_excused && from > dropped_ && log_.at(from))
            wrong("cannot read index " + std::to_string(from.value) + ": " + error.code.message());
        for (const log_record& r : records) {
            const entry_mark* const written = log_.at(from);
            if (r.index != from || !written || *written != mark_of(r.term, r.kind, r.data.view()))
                wrong("reads other bytes than it wrote at index " + std::to_string(from.value));
            ++from;
        }
    }

private:
    void persisted(const durable_write& write) {
        (void)log_.apply(write);
        if (listener_) listener_(write);
    }
    void lacks(const std::string& what) {
        if (is_unknown_) return;
        if (!is_damaged()) return wrong(what);
        is_unknown_ = true;
    }
    void wrong(const std::string& what) { world_.fail(exit_class::correctness, place_.name() + " " + what); }

    world& world_;
    group_place place_;
    log_ledger ledger_{[this](const durable_write& write) { persisted(write); },
                       [this](const std::string& what) { lacks(what); }};
    std::function<void(const durable_write&)> listener_;
    durable_log log_;
    log_index dropped_;
    record_damage damage_;
    bool is_unknown_ = false;
};

}  // namespace lockstep::sim
