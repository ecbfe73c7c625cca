// Checks that the shared log returns each group's written bytes. A recovered log must result from a prefix of the
// writes that includes every acknowledged one. It may lack only dropped entries, and each read returns the written bytes.
// Source: docs/concepts/log_storage.md; raft-engine #288.
#pragma once

#include <sim/checkers/observed_log.hpp>
#include <sim/groups/group_place.hpp>
#include <sim/world.hpp>

#include <algorithm>
#include <string>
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
    /// Tells `other` of each durable write too.
    void share_with(log_ledger* other) noexcept { other_ = other; }

    void dropped(log_index to) noexcept { dropped_ = std::max(dropped_, to); }
    void erased() {
        ledger_.wiped();
        log_ = {};
        dropped_ = {};
    }

    void recovered(const recovered_log& found) {
        ledger_.found(found);
        if (found.base.index > std::max(dropped_, log_.base().index))
            wrong("has lost the entries up to index " + std::to_string(found.base.index.value));
    }

    void was_read(log_index from, const std::vector<log_record>& records, const storage_error& error) {
        world_.judged(checker_id::acknowledged_bytes);
        if (records.empty() && from > dropped_ && log_.at(from))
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
        if (!other_) return;
        other_->asked(write);
        other_->acknowledged();
    }
    void wrong(const std::string& what) { world_.fail(exit_class::correctness, place_.name() + " " + what); }

    world& world_;
    group_place place_;
    log_ledger ledger_{[this](const durable_write& write) { persisted(write); },
                       [this](const std::string& what) { wrong(what); }};
    log_ledger* other_ = nullptr;
    durable_log log_;
    log_index dropped_;
};

}  // namespace lockstep::sim
