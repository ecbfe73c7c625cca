// Measures the floor: the cost of the bare disk and network operations, on the same machine and in the same run.
#pragma once

#include "child.hpp"
#include "measure.hpp"

#include <filesystem>
#include <map>

namespace bench {

/// Files of at least this size are removed after each sample; smaller ones stay until the end. Removals can slow down
/// file creation: ext4 without a journal then searches longer for an inode.
constexpr std::size_t removed_from = std::size_t{1} << 20;

/// Samples of each part of the floor. They are taken alongside a case's samples, under the same machine load.
class floor_samples {
public:
    void add_fdatasync(double us) { fdatasync_.add(us); }
    void add_round_trip(double us) { round_trip_.add(us); }
    void add_renames(double us) { renames_.add(us); }
    floor_times medians() { return {fdatasync_.percentile(50), round_trip_.percentile(50), renames_.percentile(50)}; }

private:
    samples fdatasync_, round_trip_, renames_;
};

class floor_probe {
public:
    /// Creates its files in `directory`. The destructor removes that directory.
    explicit floor_probe(std::filesystem::path directory);
    ~floor_probe();
    floor_probe(const floor_probe&) = delete;
    floor_probe& operator=(const floor_probe&) = delete;

    /// Times one write and fdatasync of `bytes` into a zero-filled file, like a log append. Also times one round trip
    /// that sends `bytes` to another process.
    void durable_message(floor_samples& to, std::size_t bytes, int times);
    /// Times creating `files` files of `bytes` in each of three directories, in sequence. Each file is written under a
    /// temporary name, fsynced and renamed.
    void three_copies(floor_samples& to, std::size_t bytes, std::size_t files, int times);

private:
    double round_trip(const std::vector<char>& message);

    std::filesystem::path directory_;
    std::map<std::size_t, std::size_t> at_;  ///< next write offset in each preallocated file, by file size
    std::uint64_t copies_ = 0;
    int listener_ = -1;
    int socket_ = -1;
    child echo_;
};

/// Answers the round trips until the connection closes.
int run_echo(int port);

}  // namespace bench
