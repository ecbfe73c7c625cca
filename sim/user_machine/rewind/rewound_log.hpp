// Checks what a user expects of reading a log, and of rewinding it with `found_anew_at`:
//
// - a reader changes nothing, and gives the state that the cluster had at an index;
// - whenever a start ends, all entries are still in the log, or in the file of the dropped log;
// - the new cluster has the state at the chosen index, and after that only its own commands;
// - old sessions have expired, and no client id or term is used again;
// - the former members get nothing from the new cluster, and stop when they reach it.
#pragma once

#include <sim/core/world.hpp>
#include <sim/user_machine/rewind/step_recorder.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class rewound_log {
public:
    /// `committed` is the history of the former cluster.
    rewound_log(world& w, recorded_steps committed) : world_(w), committed_(std::move(committed)) {}

    /// For a step that has no reason to fail. Returns `is_done`.
    bool succeeds(bool is_done, const std::string& what) {
        if (!is_done) wrong(what);
        return is_done;
    }

    /// `who` claims that this is the state of the former cluster at `index`.
    void had_state(const std::string& who, log_index index, const recorded_steps& steps) {
        world_.judged(checker_id::rewound_log);
        if (steps != steps_up_to(index))
            wrong(who + " has another state than the cluster had at index " + std::to_string(index.value));
    }

    /// `commands` are those that the new cluster has answered.
    void goes_on(const std::string& who, log_index kept, const std::vector<std::uint64_t>& commands,
                 const recorded_steps& steps) {
        const auto own = steps.begin() + static_cast<std::ptrdiff_t>(std::min(steps_up_to(kept).size(), steps.size()));
        had_state(who, kept, {steps.begin(), own});
        std::vector<std::uint64_t> later;
        for (auto step = own; step != steps.end(); ++step)
            if (step->number != recorded_step::timer) later.push_back(step->number);
        if (later != commands) wrong(who + " has other commands after the rewind than the new cluster has answered");
        if (!std::ranges::is_sorted(steps, {}, &recorded_step::now)) wrong(who + " has seen the time go back");
    }

    void old_request_ended(error_code error) {
        if (error != errc::session_expired)
            wrong("a session from before the rewind gets \"" + error.message() + "\" instead of session_expired");
    }

    /// `opened` has the id and the term of a new session, and `former` is how far a former member has got.
    void is_apart(log_position opened, log_position former) {
        if (opened.index <= former.index) wrong("the new cluster gives a client an id that the former one has reached");
        if (opened.term <= former.term) wrong("the new cluster has a term that the former one has reached");
    }
    /// `snapshot` is that of the rewound node, and `former` the end of a former member's log.
    void stays_behind(log_index snapshot, log_index former) {
        if (former >= snapshot) wrong("a former member has taken over the rewound state");
    }

private:
    recorded_steps steps_up_to(log_index index) const {
        return {committed_.begin(), std::ranges::upper_bound(committed_, index, {}, &recorded_step::index)};
    }
    void wrong(const std::string& what) { world_.fail(exit_class::correctness, "in a rewind, " + what); }

    world& world_;
    recorded_steps committed_;
};

}  // namespace lockstep::sim
