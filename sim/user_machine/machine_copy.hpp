// A copy of the user's machine that must behave like the reference machine, and where its state came from.
#pragma once

#include <sim/user_machine/causes.hpp>
#include <sim/user_machine/machine_subject.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::sim {

struct store_files;

struct machine_copy {
    std::string name;                      ///< the subject of a sentence, such as "node 2"
    bool is_older = false;                 ///< it is a machine_subject::older
    std::shared_ptr<store_files> files{};  ///< of a machine on disk
    std::unique_ptr<any_machine> machine{};
    std::size_t commands = 0;                   ///< its state is that after this many commands of the history
    std::optional<std::size_t> loaded_after{};  ///< the same for the snapshot that it has loaded
    const store_origin* origin = nullptr;       ///< of `files`
    bool has_other_feed = false;                ///< it has pushed an event at another cursor than the reference
};

enum class machine_age : std::uint8_t { older, newest };

/// A copy outside any cluster.
inline machine_copy new_copy(const machine_subject& subject, machine_age which) {
    if (which == machine_age::older) return {"the old machine", true, nullptr, subject.older->make()};
    return {subject.older ? "the new machine" : "a copy of the machine", false, nullptr, subject.kind.make()};
}

}  // namespace lockstep::sim
