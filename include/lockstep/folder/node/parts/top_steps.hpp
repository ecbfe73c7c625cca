// Decides the next step that brings the top directory and the cluster's mode for it together. Pure.
// As for any directory, whatever shuts people out comes before the files, and whatever lets more in comes after them.
#pragma once

#include <lockstep/folder/node/state/top_directory.hpp>

#include <cstdint>
#include <optional>
#include <variant>

namespace lockstep::detail {

struct top_situation {
    top_status disk{};
    top_record record{};
    std::optional<folder::top_version> cluster{};
    bool proposes = true;         ///< false on a reader, and while a node takes the cluster's files
    bool owes_offer = false;      ///< the node has founded the cluster, or has had its top before it had a record
    bool has_sent_edits = false;  ///< those that users had made here before the top got its present mode
};

namespace top_step {
struct rest {};
struct store {
    top_record record;
};
struct propose {
    folder::top_version version;
};
struct send_edits {};  ///< and then set `has_sent_edits`
struct close {
    std::uint32_t mode = 0;
};
/// Only once the disk has the edits that were committed earlier.
struct open {
    std::uint32_t mode = 0;
};
using any = std::variant<rest, store, propose, send_edits, close, open>;
}  // namespace top_step

/// The mode that the top gets for the cluster's. A group or ACL that was set up here keeps what the author has left to
/// its own, but never gains a bit, since it may be another group.
inline std::uint32_t mode_for_top(const top_status& disk, const folder::top_mode& cluster) noexcept {
    return cluster.safe | (disk.has_chosen_accounts ? cluster.whole & disk.mode.whole & 077 : 0);
}

/// The same without a user's chmod behind it. That does not open a top which somebody has closed to others on this
/// machine, and leaves a team's top alone if it fits.
inline std::uint32_t first_mode_for_top(const top_status& disk, const folder::top_mode& cluster) noexcept {
    const auto [safe, whole] = disk.mode;
    if (safe != whole && folder::wider_bits(safe, cluster.safe) == 0) return whole;
    const std::uint32_t mode = mode_for_top(disk, cluster);
    return (whole & 07) == 0 ? folder::common_mode(mode, whole) : mode;
}

/// For a top that differs from its record.
inline top_step::any step_for_changed_top(const top_situation& s) {
    const folder::top_mode now = s.disk.mode, seen = s.record.seen;
    top_record next = s.record;
    next.seen = now;
    // The node has made the change itself, or an administrator is helping it with a chown.
    if (const auto wanted = s.record.wanted)
        if (now.whole == *wanted || now.whole == folder::common_mode(*wanted, seen.whole) || now.whole == seen.whole)
            return top_step::store{next};
    next.wanted.reset();
    if (!s.proposes) {
        next.followed = 0;
        return top_step::store{next};
    }
    if (!s.has_sent_edits) next.seen = folder::common_mode(now, seen);
    if (next.seen == seen) return top_step::send_edits{};
    const std::uint64_t change = s.cluster ? s.cluster->change : 0;
    if (change == 0 || s.cluster->mode != next.seen) return top_step::propose{{change + 1, next.seen}};
    next.followed = s.cluster->number();
    return top_step::store{next};
}

inline top_step::any next_top_step(const top_situation& s) {
    if (!s.disk.stores_modes) return top_step::rest{};
    const folder::top_mode now = s.disk.mode;
    if (s.owes_offer && !s.cluster) return top_step::propose{{0, now}};
    if (s.owes_offer && s.cluster->change == 0 && folder::wider_bits(s.cluster->mode.safe, now.safe) != 0)
        return top_step::propose{{0, {folder::common_mode(s.cluster->mode.safe, now.safe), now.whole}}};
    if (now != s.record.seen) return step_for_changed_top(s);

    top_record next = s.record;
    if (s.cluster && s.cluster->number() != next.followed) {
        const bool is_offer = s.cluster->change == 0;
        if (!is_offer && next.followed != 0) next.wanted = mode_for_top(s.disk, s.cluster->mode);
        else if (!is_offer || next.follows_offers) next.wanted = first_mode_for_top(s.disk, s.cluster->mode);
        next.followed = s.cluster->number();
    }
    if (next.wanted == now.whole) next.wanted.reset();
    if (next != s.record) return top_step::store{next};
    if (!next.wanted) return top_step::rest{};
    const std::uint32_t closed = folder::common_mode(*next.wanted, now.whole);
    if (closed != now.whole) return top_step::close{closed};
    return top_step::open{*next.wanted};
}

}  // namespace lockstep::detail
