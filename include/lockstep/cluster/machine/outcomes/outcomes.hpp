// What the log entries have done on this node. A start replays the log against these records, so that a changed program
// cannot change the past. Plain values.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/state_hash.hpp>
#include <lockstep/cluster/machine/type_layout.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace lockstep {

/// What one entry has done. All other values are hashes of an answer.
///
/// Answers and states are hashed in the version that all members had reached at the entry. That follows from the log,
/// so an older and a newer program use the same one.
enum class entry_outcome : std::uint32_t { unknown = 0, nothing = 1, timer = 2, first_answer = 3 };

/// The layouts of a machine in one version.
struct machine_layouts {
    type_layout command{};
    type_layout answer{};
    type_layout state{};     ///< unknown for a machine on disk
    bool is_newest = false;  ///< the version is that of the program. A later one may have dropped its answer's form
};
using layouts_by_version = std::map<std::uint32_t, machine_layouts>;
using shared_layouts = std::shared_ptr<const layouts_by_version>;

/// Says how the `part` of a machine has changed in this version. Empty if this program reads the stored bytes right.
inline std::string retyped_text(const std::string& part, std::uint32_t version, const type_layout& stored,
                                const type_layout& own) {
    const std::string difference = layout_difference(stored, own);
    if (difference.empty()) return {};
    return "this program has changed the " + part + " of version " + std::to_string(version) + " (" + difference + ")";
}
inline constexpr const char* retyped_advice =
    ". Raise `version`, and let serialize() keep the former fields where ar.version() is lower";

struct user_digest {
    std::uint32_t version = 1;  ///< of the program, since a new version may correct digest()
    std::uint64_t value = 0;
};

/// Identifies the state after an entry.
struct state_print {
    std::optional<state_hash> hash{};     ///< of a machine in memory
    std::optional<user_digest> digest{};  ///< of a machine that has digest()
    bool is_cheap = false;                ///< a start can afford to repeat it
};

/// An equal digest() outweighs the hash: the user knows which bytes do not matter.
inline bool states_differ(const state_print& a, const state_print& b) noexcept {
    const bool has_digests = a.digest && b.digest;
    if (has_digests && a.digest->value == b.digest->value) return false;
    const bool compares_digests = has_digests && a.digest->version == b.digest->version;
    if (!a.hash || !b.hash) return compares_digests;
    const bool may_be_equal = has_digests && !compares_digests && a.hash->has_loose_values();
    return !may_be_equal && states_differ(*a.hash, *b.hash);
}

struct outcome_record {
    log_position at{};
    std::vector<entry_outcome> entries{};  ///< of the entries that end at `at`; may be empty
    std::optional<state_print> state{};
    shared_layouts layouts{};  ///< of all versions that the machine has used so far
};

/// The records of a node's earlier runs, for the entries that its log has after the stored state.
struct recorded_outcomes {
    log_position first{};                  ///< of the stored state
    log_position last = first;             ///< of the newest record
    std::vector<entry_outcome> entries{};  ///< of the entries after `first`
    /// Those of the programs that have recorded the entries, by the first entry of each.
    std::map<log_index, shared_layouts> layouts_from{};
    std::map<log_index, outcome_record> states{};
    layouts_by_version layouts{};  ///< the newest of each version
};

}  // namespace lockstep
