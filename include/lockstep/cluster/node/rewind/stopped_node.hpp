// The identity, the snapshot and the log of a stopped machine_node. Changes nothing. Blocking.
#pragma once

#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/node/rewind/stored_content.hpp>
#include <lockstep/cluster/node/rewind/stored_entries.hpp>
#include <lockstep/cluster/node/state/machine_directory.hpp>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The `detail` of each failure but that of load() is a whole message.
template <file_system FileSystem>
class stopped_node {
public:
    stopped_node(FileSystem& fs, std::string path, stored_entries& entries)
        : fs_(fs), path_(std::move(path)), entries_(entries), content_(fs, path_) {}

    /// Call once, before all other functions. Also opens the entries. `takes_bytes` is that of machine_kind.
    storage_error open(bool takes_bytes) {
        auto state = fs_.open_directory(path_);
        if (!state) return {state.error(), path_};
        if (storage_error failure = identify(*state, takes_bytes); failure.code) return failure;
        auto record = read_snapshot_record(fs_, *state);
        if (!record) return {record.error(), path_ + "/" + std::string(snapshot_file_name)};
        snapshot_ = std::move(*record);
        return open_log();
    }

    /// Empty if the node has never joined its cluster.
    const std::optional<founding_record>& founding() const noexcept { return founding_; }
    const snapshot_record& snapshot() const noexcept { return snapshot_; }
    bool has_store() const noexcept { return has_store_; }
    /// The last index to which the log can bring a state at this position.
    log_index last_after(log_position state) const {
        const recovered_log log = entries_.log();
        return continues_from(log, state) ? log.last_index : state.index;
    }

    /// For a machine in memory. Call once, before load().
    storage_error find_snapshot() {
        return snapshot_.at.index == log_index{} ? storage_error{} : content_.open(snapshot_.manifest.view());
    }
    /// Gives a new `state` that of the snapshot, or the initial one.
    storage_error load(machine_state& state) {
        if (snapshot_.at.index != log_index{}) {
            byte_source from = content_.bytes();
            return state.load(snapshot_.at, from);
        }
        state.found(founding_ ? founding_->ids() : std::set<node_id>());
        return state.create();
    }

    /// Appends the first entries of the range: at least one.
    storage_error read(log_index from, log_index to, std::vector<raft::entry>& entries) {
        storage::wal_read found = entries_.read(from, to);
        for (log_record& record : found.records) entries.push_back(to_entry(std::move(record)));
        return std::move(found.error);
    }

private:
    storage_error identify(typename FileSystem::directory& state, bool takes_bytes) {
        const auto identity = read_identity(fs_, state);
        if (identity.error() == errc::not_found) return {errc::not_found, path_ + " is not the directory of a node"};
        if (!identity) return {identity.error(), path_ + "/" + std::string(identity_file_name)};
        const auto items = fs_.list(state);
        if (!items) return {items.error(), path_};
        if (start_result why = check_kind_of_state(*items, path_, takes_bytes); why.code)
            return {why.code, std::move(why.text)};
        has_store_ = has_item(*items, store_directory_name);
        founding_ = identity->founding;
        return {};
    }

    storage_error open_log() {
        if (storage_error failure = entries_.open(); failure.code) return failure;
        const recovered_log log = entries_.log();
        if (is_blank(log) && founding_)
            return {errc::corrupt, path_ + ": the Raft log is empty, although this node wrote to it"};
        if (log.base.index <= snapshot_.at.index) return {};
        return {errc::corrupt, path_ + ": the Raft log begins after index " + std::to_string(log.base.index.value) +
                                   ", but the snapshot file is missing or older than that"};
    }

    FileSystem& fs_;
    const std::string path_;
    stored_entries& entries_;
    stored_content<FileSystem> content_;
    std::optional<founding_record> founding_;
    snapshot_record snapshot_;
    bool has_store_ = false;
};

inline storage_error machine_on_disk_failure(const std::string& path) {
    return {errc::unsupported, path + " belongs to a machine on disk, not to one in memory"};
}

}  // namespace lockstep::detail
