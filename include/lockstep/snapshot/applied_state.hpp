// The tree that this node has applied, and the snapshot that its next start begins with.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/codec/state.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/apply.hpp>
#include <lockstep/raft/core.hpp>
#include <lockstep/transfer/tree_store.hpp>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class applied_state {
public:
    /// Durably records the snapshot that the next start loads. Blocking; runs on a lane.
    using record_writer = std::function<result<>(const snapshot_record&)>;

    applied_state(Member& member, Runtime& rt) : member_(member), rt_(rt) {}
    applied_state(const applied_state&) = delete;
    applied_state& operator=(const applied_state&) = delete;

    /// Initializes the applied tree from `snapshot`. A node without a snapshot passes an empty one at position 0.
    void begin(tree_snapshot snapshot, record_writer write) {
        write_ = std::move(write);
        newest_ = std::move(snapshot);
        committed_ = newest_.tree;
        applied_ = newest_.at;
        kept_ = newest_.at.index;
    }

    /// The tree at applied().
    const folder::tree& committed() const noexcept { return committed_; }
    log_position applied() const noexcept { return applied_; }
    /// The snapshot that the next start begins with.
    const tree_snapshot& newest_snapshot() const noexcept { return newest_; }

    /// Call for each entry, in order. If the entry holds a command, call apply() next.
    void advance(log_position at) { applied_ = at; }
    folder::outcome apply(log_index index, const folder::command& command) {
        return folder::apply(committed_, index, command);
    }

    /// Makes a snapshot the newest one, durably. Calls `done(false)` if there is a newer one or the disk is full. Also
    /// records that the next start must ignore log entries up to `drop_to`: their chunks may be removed before the log
    /// drops them.
    void keep_snapshot(tree_snapshot snapshot, log_index drop_to, unique_function<void(bool)> done) {
        if (snapshot.at.index <= kept_) return rt_.post(alive_.guard([done = std::move(done)] { done(false); }));
        kept_ = snapshot.at.index;
        const raft::core& core = *member_.core();
        const bool drops = drop_to > core.base().index;
        const log_position base = drops ? log_position{drop_to, *core.term_at(drop_to)} : core.base();
        offload(
            rt_, lane::files,
            [write = write_, record = snapshot_record{snapshot.at, base, snapshot.manifest}] { return write(record); },
            alive_.guard([this, snapshot, done = std::move(done)](const result<>& written) {
                if (!written && written.error() == errc::no_space) {
                    kept_ = newest_.at.index;
                    return done(false);
                }
                if (!written) return member_.fail_writing("snapshot", written.error());
                newest_ = snapshot;
                done(true);
            }));
    }

    /// Replaces the applied tree by the newest snapshot. Returns the entries that differ.
    std::vector<entry_id> install_newest() {
        std::vector<entry_id> changed;
        diff(committed_, newest_.tree,
             [&](entry_id id, const folder::entry*, const folder::entry*) { changed.push_back(id); });
        committed_ = newest_.tree;
        applied_ = newest_.at;
        return changed;
    }

private:
    Member& member_;
    Runtime& rt_;
    record_writer write_;
    folder::tree committed_;
    log_position applied_;
    tree_snapshot newest_;
    log_index kept_;  ///< index of the newest snapshot that is durable or being written
    lifetime alive_;
};

}  // namespace lockstep
