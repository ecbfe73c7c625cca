// Checks that an offered snapshot carries the configuration at its own index, neither an older nor a later one.
// Source: Ongaro 5.1; docs/internals/traps.md 30 (canonical/raft #250).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <string>

namespace lockstep::sim {

class snapshot_members final : public onlooker {
public:
    snapshot_members(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void said(const seen_message& m) override {
        const auto* offer = m.get<raft::snapshot_offer>();
        if (!offer) return;
        const raft::configuration_at& wanted = record_.configurations().at(offer->at);
        const log_index offered = offer->configuration ? offer->configuration->index : log_index{};
        world_.judged(checker_id::snapshot_members);
        if (offered == wanted.index && (offered == log_index{} || *offer->configuration == wanted)) return;
        wrong(m.what.from,
              "offers the configuration of index " + std::to_string(offered.value) + " instead of that of index " +
                  std::to_string(wanted.index.value) + " with its snapshot",
              offer->at.index);
    }

private:
    const raft_record& record_;
};

}  // namespace lockstep::sim
