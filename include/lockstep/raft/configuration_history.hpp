// The configurations that a core knows: the one in force at its snapshot, and those of all later entries of its log.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace lockstep::raft {

class configuration_history {
public:
    explicit configuration_history(configuration_at first) { all_.push_back(std::move(first)); }

    /// In ascending order of index; never empty.
    const std::vector<configuration_at>& all() const noexcept { return all_; }
    const configuration_at& oldest() const noexcept { return all_.front(); }
    const configuration_at& newest() const noexcept { return all_.back(); }
    /// The configuration in force at `index`. For an index before the oldest configuration, that one.
    const configuration_at& at(log_index index) const noexcept { return *in_force_at(index); }

    /// Precondition: `c` has a higher index than the newest configuration.
    void append(configuration_at c) {
        LOCKSTEP_ASSERT(c.index > newest().index);
        all_.push_back(std::move(c));
    }
    /// Removes the configurations from index `from` on, and returns whether there were any. Precondition: `from` is
    /// after the oldest.
    bool truncate(log_index from) {
        LOCKSTEP_ASSERT(from > oldest().index);
        return std::erase_if(all_, [&](const configuration_at& c) { return c.index >= from; }) != 0;
    }
    /// Forgets the configurations that are no longer in force at `index`.
    void compact(log_index index) { all_.erase(all_.begin(), in_force_at(index)); }

private:
    std::vector<configuration_at>::const_iterator in_force_at(log_index index) const noexcept {
        return std::prev(std::ranges::upper_bound(all_.begin() + 1, all_.end(), index, {}, &configuration_at::index));
    }

    std::vector<configuration_at> all_;
};

}  // namespace lockstep::raft
