// Checks, at the end of a run, that the clients' history is linearizable (testing/linearizability.hpp).
// Source: Herlihy and Wing, Linearizability, 1990. The search is Wing and Gong's, with Lowe's cache of visited states.
#pragma once

#include <sim/core/world.hpp>
#include <sim/replicated/service.hpp>

#include <lockstep/testing/linearizability.hpp>

#include <functional>
#include <string>
#include <vector>

namespace lockstep::sim {

template <service S>
    requires testing::sequential_model<S>
class linearizability_checker final : public checker {
public:
    using operation = testing::operation<typename S::input, typename S::output>;

    /// Keeps a reference to `history` and checks it once, at the end of the run.
    explicit linearizability_checker(const std::vector<operation>& history) : history_(history) {}

    void at_end(world& w) override {
        const testing::check_result found = testing::check_linearizability<S>(history_, limits);
        undecided_ = found.what == testing::verdict::unknown;
        if (!undecided_ && !history_.empty()) w.judged(checker_id::linearizability_checker);
        if (found.what != testing::verdict::violation) return;
        std::string text = "not linearizable: history of " + std::to_string(history_.size()) + " operations";
        if (found.misfit) text += "; no valid order includes: " + line(history_[*found.misfit]);
        w.fail(exit_class::correctness, text);
    }
    /// Whether the search reached its limits without a verdict.
    bool undecided() const noexcept { return undecided_; }

private:
    static constexpr testing::check_limits limits{2'000'000, std::size_t{64} << 20};

    static std::string line(const operation& o) {
        std::string text = "client " + std::to_string(o.client);
        if constexpr (requires {
                          { S::text(o.input, &o.output) } -> std::convertible_to<std::string>;
                      })
            text += ": " + S::text(o.input, o.returned ? &o.output : nullptr);
        text += ", events " + std::to_string(o.called) + " to ";
        return text + (o.returned ? std::to_string(*o.returned) : "?");
    }

    const std::vector<operation>& history_;
    bool undecided_ = false;
};

}  // namespace lockstep::sim
