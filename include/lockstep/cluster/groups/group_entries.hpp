// The entries of one group in the log of a stopped host. Changes nothing. Blocking.
#pragma once

#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/node/rewind/stored_entries.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/storage/shared_log_options.hpp>
#include <lockstep/storage/shared_log_recovery.hpp>

#include <algorithm>
#include <string>

namespace lockstep::detail {

template <file_system FileSystem>
class group_entries final : public stored_entries {
public:
    group_entries(FileSystem& fs, const std::string& host, group_id group)
        : shared_(fs, host_log_path(host) + "/" + std::string(log_directory_name)), group_(group) {}

    /// Reads the whole log of the host.
    storage_error open() override {
        if (storage_error failure = shared_.open(); failure.code) return failure;
        const recovered_log all = shared_.log();
        storage::detail::shared_log_recovery recovery(index_);
        for (log_index next = all.base.index + 1; next <= all.last_index;) {
            const storage::wal_read piece = shared_.read(next, all.last_index);
            if (piece.error.code) return piece.error;
            for (const log_record& stored : piece.records)
                if (storage_error failure = recovery.take(stored); failure.code) return failure;
            next = next + piece.records.size();
        }
        while (!recovery.is_done())
            if (storage_error failure = recovery.restore_group(); failure.code) return failure;
        return {};
    }

    recovered_log log() const override {
        const storage::detail::group_index* const found = index_.find(group_);
        return found != nullptr ? found->describe() : recovered_log{};
    }

    /// Reads one record of the host's log.
    storage::wal_read read(log_index from, log_index to) override {
        const auto holder = index_.holder_of(group_, from).value();
        const log_index slot = storage::detail::inner_index(holder.place.slot);
        const storage::wal_read found = shared_.read(slot, slot);
        if (found.error.code) return {{}, found.error};
        const auto record = storage::detail::decode_group_record(found.records.front());
        if (!record) return {{}, storage::detail::undecodable(holder.place.slot, record.error())};
        storage::wal_read own;
        record->for_each_entry([&](const storage::detail::group_entry& e) {
            if (e.index >= from && e.index <= std::min(holder.last, to))
                own.records.push_back({e.index, e.term, e.kind, shared_bytes::copy_of(e.data)});
        });
        return own;
    }

private:
    wal_entries<FileSystem> shared_;
    const group_id group_;
    storage::detail::shared_log_index index_{storage::shared_log_options().piece_bytes};
};

}  // namespace lockstep::detail
