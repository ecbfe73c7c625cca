// The Raft log of a stopped member. It finds what the member's next start would find, but repairs nothing. Blocking.
#pragma once

#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/storage/wal_reader.hpp>
#include <lockstep/storage/wal_recovery.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The `detail` of each failure is a whole message.
class stored_entries {
public:
    stored_entries() = default;
    stored_entries(const stored_entries&) = delete;
    stored_entries& operator=(const stored_entries&) = delete;
    virtual ~stored_entries() = default;

    /// Call once, before all other functions.
    virtual storage_error open() = 0;
    virtual recovered_log log() const = 0;
    /// The first entries of a range that the log has: at least one, and a few megabytes at most.
    virtual storage::wal_read read(log_index from, log_index to) = 0;
};

/// The log in the directory `path`.
template <file_system FileSystem>
class wal_entries final : public stored_entries {
public:
    wal_entries(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

    storage_error open() override {
        auto place = fs_.open_directory(path_);
        if (place.error() == errc::not_found)
            return {errc::corrupt, path_ + ": the Raft log is missing, or this is the directory of a group"};
        if (!place) return {place.error(), path_};
        storage::wal_recovery<FileSystem> recovery(fs_, *place, path_);
        if (storage_error failure = recovery.inspect(); failure.code) return failure;
        log_ = std::move(recovery.recovered().log);
        places_ = std::move(recovery.recovered().index);
        reader_.emplace(fs_, std::move(*place), path_);
        return {};
    }

    recovered_log log() const override { return log_; }

    storage::wal_read read(log_index from, log_index to) override {
        std::vector<storage::record_location> piece;
        std::size_t bytes = 0;
        for (log_index at = from; at <= to && bytes < piece_bytes; ++at) {
            piece.push_back(places_[static_cast<std::size_t>(at - log_.base.index - 1)]);
            bytes += storage::wal_format::record_size(piece.back().place.length);
        }
        return reader_->read(from, piece);
    }

private:
    static constexpr std::size_t piece_bytes = 4 << 20;

    FileSystem& fs_;
    const std::string path_;
    recovered_log log_;
    std::vector<storage::record_location> places_;  ///< of the entries after the base
    std::optional<storage::wal_reader<FileSystem>> reader_;
};

}  // namespace lockstep::detail
