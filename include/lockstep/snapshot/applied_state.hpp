// Holds the committed tree (all files and directories as of the last applied log entry) and its newest durable
// snapshot, which the node loads after a restart.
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
    /// Durably replaces the file that names the snapshot to load at the next start. Blocking; runs outside the event
    /// loop.
    using record_writer = std::function<result<>(const snapshot_record&)>;

    applied_state(Member& member, Runtime& rt) : member_(member), rt_(rt) {}
    applied_state(const applied_state&) = delete;
    applied_state& operator=(const applied_state&) = delete;

    /// Initializes the committed tree from `snapshot`. A node without a snapshot passes an empty one at position 0.
    void begin(tree_snapshot snapshot, record_writer write) {
        write_ = std::move(write);
        newest_ = std::move(snapshot);
        committed_ = newest_.tree;
        applied_ = newest_.at;
        kept_ = newest_.at.index;
    }

    /// All files and directories as of the last applied log entry.
    const folder::tree& committed() const noexcept { return committed_; }
    log_position applied() const noexcept { return applied_; }
    /// The newest durable snapshot, which the node loads after a restart.
    const tree_snapshot& newest_snapshot() const noexcept { return newest_; }

    /// Call for each committed log entry, in order. If the entry holds a command, call apply() next.
    void advance(log_position at) { applied_ = at; }
    folder::outcome apply(log_index index, const folder::command& command) {
        return folder::apply(committed_, index, command);
    }

    /// Durably selects `snapshot` as the one to load after a restart. Calls `done(false)` if it is not newer than the
    /// current snapshot and drops no more of the log, or if the disk is full. A restart will also ignore log entries up to `drop_to`, because
    /// garbage collection may remove their chunks while the entries are still in the log files.
    void keep_snapshot(tree_snapshot snapshot, log_index drop_to, unique_function<void(bool)> done) {
        if (snapshot.at.index < kept_ || (snapshot.at.index == kept_ && drop_to <= member_.log_base()))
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
                if (!written) return member_.fail_writing("snapshot", written.error());
                newest_ = snapshot;
                done(true);
            }));
    }

    /// Replaces the committed tree with the newest snapshot. Returns the files and directories that changed.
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
