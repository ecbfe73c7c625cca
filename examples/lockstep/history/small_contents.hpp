// Reads the small files of a restore before any of them is written. A node that replicates the first files would
// otherwise answer each further request between two syncs, and commit the files one by one.
#pragma once

#include "restore_plan.hpp"

#include <cstddef>
#include <list>
#include <map>
#include <string>

namespace program {

class small_contents {
public:
    using position = std::map<std::string, wanted_item>::const_iterator;

    explicit small_contents(const local_node& place);

    /// Forgets the former contents, and reads those from `first` on that `current` lacks. Returns the position at which
    /// it had enough, which is after `first`. It leaves out contents that it cannot get.
    position read(position first, position last, const tree_items& current);
    /// Null if it was not read.
    const std::string* find(const tree_item& item) const;

private:
    static constexpr std::size_t connections = 16;
    static constexpr std::size_t file_bytes_max = 256 * 1024, bytes_max = 64 << 20, files_max = 20'000;

    std::list<node_connection> nodes_;
    std::map<std::string, std::string> by_hash_;
};

}  // namespace program
