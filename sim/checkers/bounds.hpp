// Checks periodically that memory use stays within the configured bounds, whatever peers, clients and users do.
// The sizes come from:
// - node_sizes.hpp: uncommitted entries, entries being applied, the log in memory and send queues;
// - folder_checkers.hpp: entries that wait for chunks, proposals and the content cache;
// - replicated_cluster.hpp: unanswered client requests.
// append_window.hpp and pull_window.hpp check data in flight. tests/transport checks limits on connections and frames.
// Source: docs/internals/architecture.md, "Everything is bounded"; docs/internals/traps.md 41 (scylla #31402).
#pragma once

#include <sim/core/world.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// The current size of one bounded resource of a node. `bound` is the value of the option `name`, plus one item if the
/// last item admitted may have any size.
struct bounded_size {
    node_id node;
    const char* name = "";
    std::uint64_t size = 0;
    std::uint64_t bound = 0;
};

class bounds final : public checker {
public:
    using look = std::function<void(std::vector<bounded_size>&)>;

    /// Takes a sample once per `every` events.
    explicit bounds(look l, std::uint64_t every = 256) : look_(std::move(l)), every_(every) {}

    void after_event(world& w) override {
        if (++events_ % every_ == 0) check(w);
    }
    void at_end(world& w) override { check(w); }
    std::uint64_t looks() const noexcept { return looks_; }

private:
    void check(world& w) {
        sizes_.clear();
        look_(sizes_);
        if (!sizes_.empty()) w.judged(checker_id::bounds);
        looks_ += sizes_.size();
        for (const bounded_size& s : sizes_)
            if (s.size > s.bound)
                w.fail(exit_class::correctness, "node " + std::to_string(s.node.value) + " keeps " +
                                                    std::to_string(s.size) + " in " + s.name + ", above the limit of " +
                                                    std::to_string(s.bound));
    }

    look look_;
    std::uint64_t every_;
    std::uint64_t events_ = 0;
    std::uint64_t looks_ = 0;
    std::vector<bounded_size> sizes_;  ///< scratch
};

}  // namespace lockstep::sim
