// A shared log over a write-ahead log in a real directory, or over a log in memory.
#pragma once

#include <lockstep/storage/memory_log.hpp>
#include <tests/storage/log_host.hpp>
#include <tests/storage/storage_fixture.hpp>

namespace lockstep::testing {

/// Has the members of wal_fixture that shared_log_fixture needs. It drops exactly, and tests can edit its records.
struct memory_disk {
    struct storage : lockstep::storage::memory_log<manual_runtime> {
        using memory_log::memory_log;
        /// Returns fewer records than it could, as the concept allows.
        void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) {
            ++reads;
            memory_log::read(from, std::min(to, from + 2), bytes_max, std::move(done));
        }
        std::size_t reads = 0;
    };

    manual_runtime& loop() { return rt; }
    storage& log() { return *inner; }
    void reopen() { inner = std::make_unique<storage>(rt, kept); }

    manual_runtime rt;
    std::shared_ptr<lockstep::storage::memory_log_contents> kept =
        std::make_shared<lockstep::storage::memory_log_contents>();
    std::unique_ptr<storage> inner;
};

inline constexpr storage::shared_log_options small_pieces{
    .slack_bytes = 65536, .piece_bytes = 4096, .batch_bytes_max = 8192, .reads_max = 2, .read_places_max = 8};

template <class Disk>
struct shared_log_fixture {
    using host_type = log_host<manual_runtime, typename Disk::storage>;

    shared_log_fixture() { restart(); }

    storage_error restart() {
        host.reset();
        disk.reopen();
        host.emplace(disk.loop(), disk.log(), small_pieces, known);
        host->snapshots = snapshots;
        drive([&] { return host->opened.has_value(); });
        return host->opened.value();
    }
    template <class Predicate>
    bool drive(Predicate done) {
        return disk.loop().run_until(done);
    }

    auto& group(std::uint64_t id) { return host->log(group_id(id)); }
    std::uint64_t last_of(std::uint64_t id) { return host->shared.describe(group_id(id)).last_index.value; }

    /// Appends the group's next entry, and waits for the answer.
    storage_error append(std::uint64_t id, std::string_view data) {
        std::optional<storage_error> answer;
        group(id).append(one_record(last_of(id) + 1, data), [&](storage_error error) { answer = std::move(error); });
        drive([&] { return answer.has_value(); });
        return answer.value();
    }
    /// Like append(), but drops the earlier entries.
    storage_error replace(std::uint64_t id, std::string_view data) {
        group(id).drop_prefix({log_index(last_of(id)), term(1)});
        return append(id, data);
    }
    /// The group appends and drops `count` entries, each as soon as the one before is answered.
    void keep_busy(std::uint64_t id, std::size_t count, std::size_t bytes) {
        if (count == 0) return;
        group(id).drop_prefix({log_index(last_of(id)), term(1)});
        group(id).append(one_record(last_of(id) + 1, std::string(bytes, 'b')),
                         [=, this](const storage_error&) { keep_busy(id, count - 1, bytes); });
    }

    storage::wal_read read(std::uint64_t id) {
        std::optional<storage::wal_read> answer;
        group(id).read(log_index(1), log_index(1000), 1 << 20,
                       [&](std::vector<log_record> records, storage_error error) {
                           answer = {std::move(records), std::move(error)};
                       });
        drive([&] { return answer.has_value(); });
        return answer.value();
    }

    storage::detail::log_summary known;  ///< for the next start
    log_index snapshots;                 ///< likewise
    Disk disk;
    std::optional<host_type> host;
};

}  // namespace lockstep::testing
