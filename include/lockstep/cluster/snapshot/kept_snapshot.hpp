// Holds the newest durable snapshot, which the node loads after a restart, and writes the file that names it.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/raft/core.hpp>

#include <functional>
#include <utility>

namespace lockstep {

/// Durably replaces the file that names the snapshot to load at the next start. Blocking; runs outside the event loop.
using snapshot_record_writer = std::function<result<>(const snapshot_record&)>;

/// The base of a node's applied state. `Member` is a lockstep::member. `Snapshot` has the fields `at`, `manifest` and
/// `configuration` of a snapshot_record. Runs on the event loop.
template <class Member, runtime Runtime, class Snapshot>
class kept_snapshot {
public:
    kept_snapshot(Member& member, Runtime& rt) : member_(member), rt_(rt) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member>);
    }
    kept_snapshot(const kept_snapshot&) = delete;
    kept_snapshot& operator=(const kept_snapshot&) = delete;

    /// The position of the last applied log entry.
    log_position applied() const noexcept { return applied_; }
    const Snapshot& newest_snapshot() const noexcept { return newest_; }

    /// Durably selects `snapshot` as the one to load after a restart. Calls `done(false)` if it is older than the current
    /// snapshot, changes nothing, or must wait for the disk. A restart will also ignore log entries up to `drop_to`,
    /// because garbage collection may remove their chunks while the entries are still in the log files.
    void keep_snapshot(Snapshot snapshot, log_index drop_to, unique_function<void(bool)> done) {
        const bool has_other_bytes = snapshot.at == newest_.at && !(snapshot.manifest == newest_.manifest);
        const bool is_same = snapshot.at.index == kept_ && drop_to <= member_.log().base_index() && !has_other_bytes;
        // The log must first catch up with an installed snapshot. A start takes a base beyond the log for a loss.
        const bool is_early = member_.log().stored_index() < kept_;
        if (snapshot.at.index < kept_ || is_same || is_early)
            return rt_.post(alive_.guard([done = std::move(done)] { done(false); }));
        kept_ = snapshot.at.index;
        const raft::core& core = *member_.core();
        if (snapshot.at.index <= applied_.index) {  // this node's own snapshot; an offered one brings its configuration
            const raft::configuration_at& members = core.configuration_of(snapshot.at.index);
            if (members.index != log_index{}) snapshot.configuration = members;
        }
        const bool drops = drop_to > core.base().index;
        const log_position base = drops ? log_position{drop_to, *core.term_at(drop_to)} : core.base();
        const snapshot_record record{snapshot.at, base, snapshot.manifest, snapshot.configuration};
        offload(
            rt_, lane::files, [write = write_, record] { return write(record); },
            alive_.guard([this, snapshot, done = std::move(done)](const result<>& written) {
                if (!written && written.error() == errc::no_space) {
                    kept_ = newest_.at.index;
                    return done(false);
                }
                if (!written) return member_.life().fail_writing("snapshot", written.error());
                newest_ = snapshot;
                done(true);
            }));
    }

protected:
    ~kept_snapshot() = default;

    /// A node without a snapshot passes an empty one at position 0.
    void begin_with(Snapshot snapshot, snapshot_record_writer write) {
        write_ = std::move(write);
        newest_ = std::move(snapshot);
        applied_ = newest_.at;
        kept_ = newest_.at.index;
    }
    void set_applied(log_position at) noexcept { applied_ = at; }

private:
    Member& member_;
    Runtime& rt_;
    snapshot_record_writer write_;
    log_position applied_;
    Snapshot newest_;
    log_index kept_;  ///< index of the newest snapshot that is durable or being written
    lifetime alive_;
};

}  // namespace lockstep
