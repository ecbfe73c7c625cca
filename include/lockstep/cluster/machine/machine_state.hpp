// All that the log of a `cluster` decides: the user's machine, the sessions of nodes and clients, and the members'
// versions and shapes, and the time. Does no I/O of its own. Used by one background job at a time. A function that
// returns a failure lets no exception of the user's code out.
//
// Until the first mark, snapshots, digests and answers are those of log format 4, as on a node of release 0.6.
#pragma once

#include <lockstep/base/byte_arena.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>
#include <lockstep/cluster/machine/bookmark.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/client_table.hpp>
#include <lockstep/cluster/machine/feed_notes.hpp>
#include <lockstep/cluster/machine/outcomes/outcomes.hpp>
#include <lockstep/cluster/machine/reload_trial.hpp>
#include <lockstep/cluster/machine/shape_table.hpp>
#include <lockstep/cluster/machine/snapshot_source.hpp>
#include <lockstep/cluster/machine/time_entries.hpp>
#include <lockstep/cluster/machine/version_table.hpp>
#include <lockstep/cluster/member/commands/session_table.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep {

/// A log entry that this node has proposed, in this run or an earlier one.
struct own_command {
    numbered_command command;
    session_table::outcome what = session_table::outcome::fenced;
    log_index session;  ///< this node's session after the entry
    error_code error{};
    machine_answer answer{};  ///< its index is always set
};

/// A window is the log entries between two digests.
struct ended_window {
    machine_digest digest;
    trial_result trial = trial_result::none;
};

/// What a node needs to know of the state to propose marks and time entries.
struct mark_state {
    std::shared_ptr<const shape_table> shapes{};  ///< null before the first mark
    std::optional<log_index> unchecked_after{};   ///< where the open window began, if it has commands
    timer_state timers{};
    bool lacks_hash = false;  ///< the state has changed since the last state mark, and the members can compare it
};

struct applied_batch {
    std::vector<raft::entry> entries;  ///< without those that the state had already, and those from a failure on
    std::vector<own_command> own;
    std::vector<digest_report> digests;  ///< of the windows before the first mark
    std::uint32_t version_reached = 1;
    storage_error failure;              ///< `detail` is the message with which the node stops
    std::vector<ended_window> windows;  ///< from the first mark on
    mark_state marks;
    std::uint64_t commands = 0;               ///< calls of the machine's apply()
    std::vector<std::uint64_t> pushed_feeds;  ///< as in feed_notes
    std::vector<entry_outcome> outcomes;      ///< of the last entries: those that replay() has not applied before
    bool ends_at_state_mark = false;
    duration print_time{};  ///< spent on a state_print after the batch
};

/// Finishes a state_print on any thread, and tells the size of the state. Returns nothing if that fails.
using frozen_print = unique_function<std::optional<state_print>(const stop_flag&, std::uint64_t& bytes)>;

struct frozen_state {
    log_position at;
    unique_function<void(byte_sink&)> write;  ///< writes the whole snapshot; empty after a failure
    storage_error failure{};
};

/// Runs `job`, which calls code of the user. Returns the error of a broken_pipe, or machine_failed for other exceptions.
LOCKSTEP_DECL storage_error run_guarded(const unique_function<void()>& job);

class machine_state {
public:
    /// Digests are taken every `digest_interval` log entries, and at each mark.
    machine_state(machine_kind kind, std::uint64_t digest_interval)
        : kind_(std::move(kind)), digest_interval_(digest_interval) {}

    /// Makes the user's machine in its initial state. Call this, load() or open() first.
    LOCKSTEP_DECL storage_error create();
    /// Errors: newer_format, machine_failed, and those of `from`.
    LOCKSTEP_LAZY_DECL storage_error load(log_position at, byte_source& from);
    /// Call before the first log entry. Does nothing to a state that has entries.
    LOCKSTEP_DECL void found(const std::set<node_id>& founders);

    /// Applies consecutive entries. After a failure, the state must not be used any more.
    LOCKSTEP_DECL applied_batch apply(std::vector<raft::entry> entries, node_id self, const stop_flag& stop);
    /// Applies the next entry outside a running node. Lets the exceptions of the user's code pass. A later apply() of
    /// this entry only lists it in its batch.
    LOCKSTEP_DECL result<> replay(const raft::entry& e);
    /// From now on, the state is neither committed nor printed.
    void give_up() noexcept { has_failed_ = true; }
    /// For a rewind. The last answer of a session may be older than the one that its client has got.
    void end_client_sessions() { tables_.clients = {}; }
    LOCKSTEP_LAZY_DECL frozen_state freeze() const;
    /// A machine on disk gets no trial, since that would copy it.
    void begin_trial() {
        if (kind_.make) trial_.begin(*machine_, kind_, is_window_empty());
    }

    // --- outcomes ----------------------------------------------------------------------------------------------------

    // Of the last entry.
    entry_outcome outcome() const noexcept { return outcome_; }
    std::uint32_t command_version() const noexcept { return command_version_; }  ///< 0 if it had no command
    /// The last entry that has reached the user's machine since it was made or loaded; 0 if there is none.
    log_index changed_at() const noexcept { return changed_at_; }
    /// Whether the state and its version are still those of this entry, which has been applied.
    bool is_unchanged_since(log_index entry) const noexcept {
        return std::max({changed_at_, loaded_, version_reached_at_}) <= entry;
    }
    /// The size of the user's machine in the snapshot that it was loaded from; 0 if there is none.
    std::uint64_t loaded_bytes() const noexcept { return loaded_bytes_; }
    /// Whether the members compare hashes of this state. Those of another version may write it differently.
    bool compares_hashes() const noexcept {
        return kind_.make && !kind_.has_digest && kind_.version == version_reached();
    }
    /// Returns nothing if the state has no print, is larger than `bytes_max`, or throws.
    LOCKSTEP_DECL std::optional<state_print>
    print(std::uint64_t bytes_max = std::numeric_limits<std::uint64_t>::max()) const;
    /// Copies the state for a print. May return an empty function instead.
    LOCKSTEP_DECL frozen_print freeze_print() const;
    /// The result is valid until the next call. Precondition: `version` is at most version().
    LOCKSTEP_DECL const machine_layouts& layouts_of(std::uint32_t version) const;
    /// All that layouts_of() has returned. Applying an entry asks it for the versions that the entry uses.
    shared_layouts layouts() const noexcept { return layouts_; }

    // --- a machine on disk -------------------------------------------------------------------------------------------

    /// Goes on from the machine's bookmark. `lease` is kept as long as the machine. Errors: newer_format, machine_failed.
    LOCKSTEP_LAZY_DECL storage_error open(const std::string& directory, std::shared_ptr<const void> lease);
    /// For a received checkpoint. Closes the machine until reopen(). That calls `move_files`, which returns the new directory or throws.
    LOCKSTEP_DECL void close(unique_function<std::string()> move_files);
    /// Does nothing unless close() was called.
    LOCKSTEP_DECL storage_error reopen();
    /// Call before the first log entry. Later bookmarks name this cluster.
    void set_origin(const cluster_origin& origin) noexcept { origin_ = origin; }
    /// For a backup or a rewind that founds a cluster: the entries up to `at` are never applied.
    void skip_to(log_position at) noexcept { at_ = at; }
    /// After a failure, the state must not be used any more.
    LOCKSTEP_LAZY_DECL storage_error commit(bool durable);
    /// Whether a durable commit() would keep more.
    bool has_unsaved() const noexcept { return kind_.open && machine_ && !has_failed_ && at_.index != saved_; }
    /// Throws what the user's code throws. The result keeps the machine alive.
    LOCKSTEP_DECL checkpoint_rest checkpoint(const std::string& directory) const;
    bookmark stored() const { return {at_, origin_, configuration_, loaded_}; }
    const std::string& directory() const noexcept { return directory_; }

    // -----------------------------------------------------------------------------------------------------------------

    log_position position() const noexcept { return at_; }
    const session_table& nodes() const noexcept { return tables_.nodes; }
    std::uint32_t version() const noexcept { return kind_.version; }
    std::uint32_t version_reached() const noexcept { return tables_.versions.reached(); }
    const void* machine() const noexcept { return machine_->get(); }
    mark_state marks() const {
        return {shapes_, is_window_empty() ? std::nullopt : std::optional(window_begin_), timers_,
                has_unhashed_ && compares_hashes()};
    }
    /// About the snapshot that this state was loaded from. Usually empty.
    const std::string& load_warning() const noexcept { return feeds_.warning; }
    void check_invariants() const { tables_.clients.check_invariants(); }

private:
    struct tables {
        session_table nodes;
        version_table versions;
        client_table clients;

        template <class Archive>
        void serialize(Archive& ar) {
            ar(nodes, versions, clients);
        }
    };

    /// The version in which the state is written.
    LOCKSTEP_DECL std::uint32_t saved_version() const;
    /// Returns a function that writes what a snapshot has before the machine.
    LOCKSTEP_LAZY_DECL unique_function<void(byte_sink&)> freeze_head() const;
    /// Returns the version of the machine's bytes.
    LOCKSTEP_LAZY_DECL std::uint32_t load_head(log_position at, byte_source& from);

    LOCKSTEP_DECL result<> apply_entry(const raft::entry& e, node_id self, applied_batch& out);
    LOCKSTEP_DECL result<> apply_configuration(const raft::entry& e);
    LOCKSTEP_DECL void apply_mark(const log_mark& mark);
    LOCKSTEP_DECL result<> apply_time(const raft::entry& e);
    LOCKSTEP_DECL void set_shapes(shape_table shapes);
    LOCKSTEP_DECL result<> apply_numbered(own_command& c, term of_entry, bool is_own);
    LOCKSTEP_DECL void apply_request(const machine_command& command, own_command& c);
    LOCKSTEP_DECL void run_machine(const machine_command& command, machine_answer& answer, bool is_wanted);
    LOCKSTEP_DECL entry_outcome outcome_of_answer() const;
    LOCKSTEP_DECL request_print print_of(const machine_command& command) const;
    LOCKSTEP_DECL bool has_print() const noexcept;
    LOCKSTEP_DECL std::optional<user_digest> digest() const;
    LOCKSTEP_DECL void note_change(entry_outcome outcome);
    LOCKSTEP_DECL void end_window(applied_batch& out);
    LOCKSTEP_DECL shared_bytes encode_marks() const;
    LOCKSTEP_DECL void load_marks(const shared_bytes& bytes, std::uint32_t version);
    bool is_window_empty() const noexcept { return answers_ == std::uint64_t{0}; }

    machine_kind kind_;
    std::uint64_t digest_interval_;
    std::shared_ptr<const void> lease_;
    std::shared_ptr<any_machine> machine_;
    tables tables_;
    log_position at_;
    /// The hash of the answers since the last digest. Empty if a snapshot covers some of them, and lacks their hash.
    std::optional<std::uint64_t> answers_ = 0;
    std::uint64_t commands_ = 0;  ///< of the running batch
    byte_sink answer_;
    byte_arena passing_answers_{256};            ///< small, since a caller may keep an answer of raw bytes
    std::shared_ptr<const shape_table> shapes_;  ///< null before the first mark
    log_index window_begin_;
    log_index loaded_;  ///< the index of the snapshot that this state comes from
    reload_trial trial_;
    timer_state timers_;
    detail::feed_notes feeds_;
    bool has_failed_ = false;

    entry_outcome outcome_ = entry_outcome::nothing;
    std::uint32_t command_version_ = 0;
    log_index changed_at_;
    log_index version_reached_at_;
    std::uint64_t loaded_bytes_ = 0;
    bool has_unhashed_ = false;   ///< changes since the last state mark
    std::vector<bool> replayed_;  ///< for each entry that replay() has applied, newest last: whether it had a command
    std::size_t unlisted_ = 0;    ///< the newest of these, which apply() has yet to list
    mutable shared_layouts layouts_ = std::make_shared<layouts_by_version>();

    // Of a machine on disk.
    std::string directory_;
    unique_function<std::string()> move_files_;
    cluster_origin origin_;
    std::optional<raft::configuration_at> configuration_;
    log_index saved_;  ///< the bookmark of the last durable commit, or of the opening
};

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/machine/impl/machine_state.ipp>
#endif
