// Cuts the power of machines at the moment at which a new configuration first reaches a disk. Random crashes seldom hit
// the few milliseconds in which one step of a change is on some disks and not on others.
#pragma once

#include <sim/checkers/witness.hpp>
#include <sim/members/site.hpp>

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

class change_crashes final : public witness {
public:
    explicit change_crashes(site& s) : witness(s.in_world()), site_(s) {}

    /// Aims at the n-th new configuration from now on. The machine starts again after `down`.
    void arm(node_id id, std::uint64_t n, duration down) { armed_.push_back({id, n, down}); }
    /// Cancels the crashes that have not happened.
    void disarm() { armed_.clear(); }
    std::uint64_t crashes() const noexcept { return crashes_; }

    void persisted(const seen_write& w) override {
        for (const auto& [index, configuration] : w.what.configurations) {
            if (!seen_.insert({*w.log.term_at(index), index}).second) continue;
            for (aim& a : armed_)
                if (--a.left == 0) world_.schedule({}, trace_kind::fault, nullptr, a.id.value, [this, a] { crash(a); });
            std::erase_if(armed_, [](const aim& a) { return a.left == 0; });
        }
    }

private:
    struct aim {
        node_id id;
        std::uint64_t left = 0;
        duration down{};
    };

    void crash(const aim& a) {
        machine& m = site_.at(a.id);
        if (!m.running()) return;
        ++crashes_;
        m.crash(crash_kind::power);
        site_.start_after(a.id, a.down);
    }

    site& site_;
    std::vector<aim> armed_;
    std::set<std::pair<term, log_index>> seen_;
    std::uint64_t crashes_ = 0;
};

}  // namespace lockstep::sim
