// Aims faults at one step of a change of members. Random faults seldom hit the few milliseconds in which a new
// configuration is in some logs and not in others.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/faults/fault.hpp>

#include <functional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

class change_faults final : public onlooker {
public:
    /// `strike` injects a fault whose moment has come. It runs in an event of its own.
    change_faults(world& w, std::function<void(const fault&)> strike) : onlooker(w), strike_(std::move(strike)) {}

    /// Holds `f` back until the `f.by`-th new configuration from now on. Precondition: waits_for_change(f.kind).
    void arm(fault f) { (f.kind == fault_kind::cut_changing ? cuts_ : crashes_).faults.push_back(std::move(f)); }

    void persisted(const seen_write& w) override {
        for (const auto& [index, configuration] : w.what.configurations) count(crashes_, *w.log.term_at(index), index);
    }
    void said(const seen_message& m) override {
        const auto* const append = m.get<raft::append_request>();
        if (append == nullptr) return;
        for (const raft::entry& e : append->entries)
            if (e.kind == raft::entry_kind::configuration) count(cuts_, e.term, e.index);
    }

private:
    struct armed {
        std::vector<fault> faults;  ///< `by` counts down
        std::set<std::pair<term, log_index>> configurations_seen;
    };

    void count(armed& waiting, term t, log_index index) {
        if (!waiting.configurations_seen.emplace(t, index).second) return;
        for (fault& f : waiting.faults)
            if (--f.by == 0) world_.schedule({}, trace_kind::fault, nullptr, index.value, [this, f] { strike_(f); });
        std::erase_if(waiting.faults, [](const fault& f) { return f.by == 0; });
    }

    std::function<void(const fault&)> strike_;
    armed crashes_;
    armed cuts_;
};

}  // namespace lockstep::sim
