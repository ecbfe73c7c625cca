// What the user's code knows of the simulated process that runs it.
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/base/ids.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/base/unique_function.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

namespace detail {

inline constexpr node_id first_client{101};

inline bool is_client(node_id id) noexcept { return id >= first_client; }
inline std::string name_of_process(node_id id) {
    return (is_client(id) ? "client " : "node ") + std::to_string(id.value);
}

}  // namespace detail

/// A client, or one life of a node, from a start to a crash. The object stays valid for as long as the test's `Outside`.
class process {
public:
    process(life who, random_generator numbers, unique_function<void(std::string_view)> take_note)
        : who_(std::move(who)), random_(numbers), take_note_(std::move(take_note)) {}
    process(const process&) = delete;
    process& operator=(const process&) = delete;

    /// The nodes have the ids 1, 2, 3 and so on, and the clients 101, 102 and so on.
    node_id id() const noexcept { return who_->node; }
    /// Its numbers depend only on the seed, the id, and how often the node has started.
    random_generator& random() noexcept { return random_; }
    /// Adds a line to the steps that a report shows. Does nothing after the crash.
    void note(std::string_view text) const { take_note_(text); }
    /// False after the crash or the end of the run, when only destructors run.
    bool is_alive() const noexcept { return who_->alive; }

private:
    life who_;
    random_generator random_;
    unique_function<void(std::string_view)> take_note_;
};

}  // namespace lockstep::sim
