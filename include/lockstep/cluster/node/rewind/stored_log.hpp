// The snapshot and the log in the directory of a stopped machine_node, as a recorded_log.
#pragma once

#include <lockstep/cluster/node/rewind/recorded_log.hpp>
#include <lockstep/cluster/node/rewind/stopped_node.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

template <file_system FileSystem>
class stored_log final : public recorded_log {
public:
    stored_log(FileSystem& fs, std::string path)
        : recorded_log(std::move(path)), entries_(fs, path_ + "/" + std::string(log_directory_name)),
          node_(fs, path_, entries_) {}

    storage_error open(bool takes_bytes) override {
        if (storage_error failure = node_.open(takes_bytes); failure.code) return failure;
        if (node_.has_store()) return machine_on_disk_failure(path_);
        first_ = node_.snapshot().at;
        last_ = node_.last_after(first_);
        return node_.find_snapshot();
    }

private:
    storage_error load(machine_state& state) override { return node_.load(state); }
    storage_error read(log_index from, log_index to, std::vector<raft::entry>& entries) override {
        return node_.read(from, to, entries);
    }

    wal_entries<FileSystem> entries_;
    stopped_node<FileSystem> node_;
};

}  // namespace lockstep::detail
