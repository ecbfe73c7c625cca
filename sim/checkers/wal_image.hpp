// Reads the durable part of a node's write-ahead log directly from its simulated disk, at each sync. This reader shares
// only the format (storage/wal_format.hpp) with the product. A batch counts once it, its segment's name and all earlier
// batches are durable.
#pragma once

#include <sim/checkers/durable_log.hpp>
#include <sim/disk/found_directory.hpp>
#include <sim/disk/sim_disk.hpp>

#include <lockstep/storage/wal_format.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Must live until the disk's last change. The two may then be destroyed in any order.
class wal_image final : public disk_observer {
public:
    /// `directory` holds the segments and need not exist yet. `persisted` is called for each batch, in order.
    wal_image(sim_disk& disk, std::string directory, std::function<void(durable_write)> persisted)
        : disk_(disk), directory_(disk, std::move(directory)), persisted_(std::move(persisted)) {
        disk_.add_observer(*this);
    }
    wal_image(const wal_image&) = delete;
    wal_image& operator=(const wal_image&) = delete;

    void changed(const disk_inode&, event_kind, bool, std::uint32_t, std::string_view) override {}
    LOCKSTEP_DECL void synced(const disk_inode& inode) override;

    /// After a power failure, unsynced writes may have reached the disk anyway.
    void power_lost() { follow(); }
    /// The log was erased. Reading starts over with the next log.
    void wiped() {
        segment_.reset();
        sequence_ = seed_ = offset_ = number_ = 0;
    }

private:
    LOCKSTEP_DECL void follow();
    LOCKSTEP_DECL void take_batches();
    LOCKSTEP_DECL bool next_segment();
    LOCKSTEP_DECL std::optional<durable_write> next_batch();

    sim_disk& disk_;
    found_directory directory_;
    std::function<void(durable_write)> persisted_;
    inode_ptr segment_;           ///< the segment being read
    std::uint64_t sequence_ = 0;  ///< its sequence number; 0 until a segment is found
    std::uint64_t seed_ = 0;
    std::uint64_t offset_ = 0;  ///< the end of the last durable batch
    std::uint64_t number_ = 0;  ///< the number of that batch
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/checkers/impl/wal_image.ipp>
#endif
