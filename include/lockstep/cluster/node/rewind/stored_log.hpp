// The snapshot and the log in the directory of a stopped machine_node, as a recorded_log. It finds what the node's next
// start would find, but repairs nothing.
#pragma once

#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/node/rewind/recorded_log.hpp>
#include <lockstep/cluster/node/rewind/stored_content.hpp>
#include <lockstep/cluster/node/state/machine_directory.hpp>
#include <lockstep/storage/wal_reader.hpp>
#include <lockstep/storage/wal_recovery.hpp>

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

template <file_system FileSystem>
class stored_log final : public recorded_log {
public:
    stored_log(FileSystem& fs, std::string path) : recorded_log(std::move(path)), fs_(fs), snapshot_(fs, path_) {}

    storage_error open(bool takes_bytes) override {
        auto state = fs_.open_directory(path_);
        if (!state) return {state.error(), path_};
        if (storage_error failure = identify(*state, takes_bytes); failure.code) return failure;
        const auto record = read_snapshot_record(fs_, *state);
        if (!record) return {record.error(), path_ + "/" + std::string(snapshot_file_name)};
        first_ = record->at;
        if (storage_error failure = open_log(*state); failure.code) return failure;
        return first_.index == log_index{} ? storage_error{} : snapshot_.open(record->manifest.view());
    }

private:
    using directory = typename FileSystem::directory;

    storage_error identify(directory& state, bool takes_bytes) {
        const auto identity = read_identity(fs_, state);
        if (identity.error() == errc::not_found) return {errc::not_found, path_ + " is not the directory of a node"};
        if (!identity) return {identity.error(), path_ + "/" + std::string(identity_file_name)};
        const auto items = fs_.list(state);
        if (!items) return {items.error(), path_};
        if (start_result why = check_kind_of_state(*items, path_, takes_bytes); why.code)
            return {why.code, std::move(why.text)};
        if (has_item(*items, store_directory_name))
            return {errc::unsupported, path_ + " belongs to a machine on disk, not to one in memory"};
        if (identity->founding) founders_ = identity->founding->ids();
        return {};
    }

    storage_error open_log(directory& state) {
        const std::string path = path_ + "/" + std::string(log_directory_name);
        auto place = fs_.open_directory_at(state, log_directory_name);
        if (place.error() == errc::not_found)
            return failed(errc::corrupt, "the Raft log is missing, or this is the directory of a group");
        if (!place) return {place.error(), path};
        storage::wal_recovery<FileSystem> recovery(fs_, *place, path);
        if (storage_error failure = recovery.inspect(); failure.code) return failure;
        storage::recovered_wal& found = recovery.recovered();
        if (is_blank(found.log) && !founders_.empty())
            return failed(errc::corrupt, "the Raft log is empty, although this node wrote to it");
        base_ = found.log.base.index;
        if (base_ > first_.index)
            return failed(errc::corrupt, "the Raft log begins after index " + std::to_string(base_.value) +
                                             ", but the snapshot file is missing or older than that");
        last_ = continues_from(found.log, first_) ? found.log.last_index : first_.index;
        places_ = std::move(found.index);
        reader_.emplace(fs_, std::move(*place), path);
        return {};
    }

    storage_error load(machine_state& state) override {
        if (first_.index != log_index{}) {
            byte_source from = snapshot_.bytes();
            return state.load(first_, from);
        }
        state.found(founders_);
        return state.create();
    }

    storage_error read(log_index from, log_index to, std::vector<raft::entry>& entries) override {
        std::vector<storage::record_location> piece;
        std::size_t bytes = 0;
        for (log_index at = from; at <= to && bytes < piece_bytes; ++at) {
            piece.push_back(places_[static_cast<std::size_t>(at - base_ - 1)]);
            bytes += storage::wal_format::record_size(piece.back().place.length);
        }
        storage::wal_read found = reader_->read(from, piece);
        for (log_record& record : found.records) entries.push_back(to_entry(std::move(record)));
        return std::move(found.error);
    }

    FileSystem& fs_;
    std::set<node_id> founders_;  ///< empty if the node has never joined its cluster
    stored_content<FileSystem> snapshot_;
    log_index base_;
    std::vector<storage::record_location> places_;  ///< of the entries after `base_`
    std::optional<storage::wal_reader<FileSystem>> reader_;
};

}  // namespace lockstep::detail
