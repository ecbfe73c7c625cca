// The values with which a node founds a new cluster from its stored state. No I/O. Format:
// docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// Keeps the first half of a random id, and makes the second half a checksum of `name`. So every member, and every
/// backup of one, can tell that its cluster was founded under this name.
inline cluster_id named_cluster(cluster_id random, std::string_view name) {
    const auto half = byte_reader(std::as_bytes(std::span(random.bytes))).number<std::uint64_t>();
    return cluster_id::from(half, checksum(as_bytes(name), half));
}

inline bool has_name(cluster_id cluster, std::string_view name) { return cluster == named_cluster(cluster, name); }

/// Whether a start with this value of the option `found_anew` leaves the stored cluster.
inline bool founds_anew(const node_identity& stored, std::string_view name) {
    if (name.empty() || !stored.founding || has_name(stored.founding->cluster, name)) return false;
    const auto is_named = [name](const predecessor& p) { return has_name(p.cluster, name); };
    return std::ranges::none_of(stored.founding->predecessors, is_named);
}

/// The value of `found_anew_at` with which this name has acted. Empty if the record does not tell.
inline std::optional<log_index> index_used_with(const founding_record& record, std::string_view name) {
    const std::vector<predecessor>& all = record.predecessors;
    for (std::size_t i = 0; i < all.size(); ++i)
        if (has_name(i + 1 < all.size() ? all[i + 1].cluster : record.cluster, name)) return all[i].rewound_to;
    return std::nullopt;
}

/// The record of a node that has left its cluster, and has the id `temporary` until finished_record(). The founders
/// stay, because the old entries are applied under them.
inline founding_record unfinished_record(founding_record record, cluster_id temporary, log_index rewound_to) {
    std::vector<predecessor>& all = record.predecessors;
    if (record.is_unfinished()) all.back().cluster = temporary;
    else all.insert(all.end(), {{record.cluster}, {temporary}});
    if (all.size() >= 2) all[all.size() - 2].rewound_to = rewound_to;
    if (all.size() > predecessors_max) all.erase(all.begin(), all.end() - predecessors_max);
    record.cluster = temporary;
    return record;
}
/// Precondition: record.is_unfinished().
inline founding_record finished_record(founding_record record, std::string_view name) {
    record.predecessors.pop_back();
    record.cluster = named_cluster(record.cluster, name);
    return record;
}

/// A cluster that is founded anew begins at a multiple of this term. No cluster has so many elections.
inline constexpr std::uint64_t terms_per_era = 1'000'000'000;

inline term first_term_of_era(term any) noexcept { return any - any.value % terms_per_era; }

inline constexpr std::uint64_t eras_skipped = 1000;

/// The former cluster may have got further than its survivor knows, and users fence with its terms and indexes. So the
/// new one skips more terms than a log has entries. A random share keeps two clusters from the same backup apart.
inline term term_of_new_cluster(term former, std::uint64_t random) noexcept {
    return first_term_of_era(former) + (eras_skipped + random % eras_skipped) * terms_per_era;
}

/// A number that rises with the log index, also across a founding anew, after which indexes may be used again.
inline std::uint64_t fence_of(log_index index, term current) noexcept {
    return first_term_of_era(current).value + index.value;
}

/// The lowest cursor of a feed in this term. It is 0 until the cluster is founded anew, and then jumps as fences do.
inline std::uint64_t first_cursor_in(term current) noexcept {
    return current.value < eras_skipped * terms_per_era ? 0 : first_term_of_era(current).value;
}

/// The configuration in which `self` is the only member. `former` are the configurations that its state holds.
/// Their ids stay used up, and they supply the address if `self` has none.
inline raft::configuration sole_configuration(const peer_address& self, disk_id disk,
                                              const std::map<log_index, raft::configuration>& former) {
    raft::configuration c;
    c.keyed = !self.key.empty();
    c.voters.emplace(self.node, disk);
    c.highest = self.node;
    raft::member_record& own = c.members[self.node];
    for (const auto& [index, earlier] : former) {
        c.highest = std::max(c.highest, earlier.highest);
        c.log_format = std::max(c.log_format, earlier.log_format);
        const auto listed = earlier.members.find(self.node);
        if (listed != earlier.members.end() && !listed->second.address.empty()) own.address = listed->second.address;
    }
    if (!self.address.empty()) own.address = self.address;
    own.key = self.key;
    return c;
}

/// False if a crash came between the installation of a snapshot and the reset of the log.
inline bool continues_from(recovered_log log, log_position snapshot) {
    forget_before(log, snapshot);
    return log.base.index == snapshot.index && log.base.term == snapshot.term;
}

}  // namespace lockstep
