// Tells the user of a `cluster` or of the simulator, in one compile error, why a machine is not `replicable`.
#pragma once

#include <lockstep/cluster/machine/replicable.hpp>

#include <concepts>

namespace lockstep::detail {

/// Enough to declare the calls of a cluster.
template <class M>
concept names_commands = requires {
    typename M::command;
    typename M::answer;
};

/// Fails to compile, with one message about the first part that does not fit. Returns true, for static_assert.
template <names_commands M>
constexpr bool reject_machine() {
    constexpr bool fits = replicable<M>;
    constexpr bool is_for_disk = commits_bookmarks<M> || makes_checkpoints<M> || requires(M& m) { m.bookmark(); };
    if constexpr (!serializable<typename M::command> || !serializable<typename M::answer>)
        static_assert(fits, "a machine's command and answer need a default constructor and serialize(), or cereal's "
                            "header for their type if there is one: see docs/concepts/replicable.md");
    else if constexpr (!applies_commands<M>)
        static_assert(fits, "a machine needs `answer apply(const command&)`, which may take a log_index or a const "
                            "apply_context& too: see docs/concepts/replicable.md");
    else if constexpr (has_half_of_timers<M>)
        static_assert(fits, "timers need both `std::optional<cluster_time> next_due() const` and `void on_time(const "
                            "apply_context&)`: see docs/concepts/replicable.md");
    else if constexpr (!is_for_disk)
        static_assert(fits, "a machine in memory needs a default constructor, serialize(), and a copy constructor or "
                            "snapshot(): see docs/concepts/replicable.md");
    else if constexpr (!commits_bookmarks<M>)
        static_assert(fits, "a machine on disk needs `void commit(const shared_bytes& bookmark, bool durable)`: see "
                            "docs/stored_machines.md");
    else if constexpr (!tells_bookmark<M>)
        static_assert(fits, "a machine on disk needs `shared_bytes bookmark() const`: see docs/stored_machines.md");
    else if constexpr (!makes_checkpoints<M>)
        static_assert(fits, "a machine on disk needs `checkpoint(const std::filesystem::path&) const`, which returns "
                            "nothing or a function: see docs/stored_machines.md");
    else
        static_assert(fits, "a machine on disk needs a constructor (const std::filesystem::path&): see "
                            "docs/stored_machines.md");
    return true;
}

}  // namespace lockstep::detail
