// Tells the main events of a directory cluster's trace in plain sentences.
#pragma once

#include <sim/trace/trace_event.hpp>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim::commands {

class story {
public:
    /// Precondition: `lines_max` is at least 1.
    explicit story(std::size_t lines_max) : lines_max_(lines_max) {}

    /// Precondition: each partition of the run cuts off one node.
    void add(const trace_event& e);
    /// One line for each event. If there are too many, the last line counts those that are left out.
    const std::vector<std::string>& lines() const noexcept { return lines_; }

private:
    /// Returns an empty string for an event that is not worth a line.
    std::string sentence_of(const trace_event& e);

    std::size_t lines_max_;
    std::vector<std::string> lines_;
    std::size_t events_ = 0;
    std::uint64_t conflicts_ = 0;
    std::set<trace_lane> crashed_;
};

}  // namespace lockstep::sim::commands
