// Tells whether `lock` runs inside the program of another `lock` of the same name, which may be waiting for it.
#pragma once

#include "lock_keeper.hpp"
#include "process_tree.hpp"

#include <lockstep/folder/http/query.hpp>

#include <algorithm>
#include <cstdlib>
#include <string>

namespace program {

class enclosing_locks {
public:
    explicit enclosing_locks(const lock_job& job)
        : lock_(lockstep::detail::percent_encoded(job.node.directory + "\n" + job.wanted.name)) {
        if (const char* const inherited = std::getenv(variable)) marks_ = inherited;
    }

    /// Call in the program's process.
    void add(::pid_t keeper) const { ::setenv(variable, (marks_ + mark_of(keeper)).c_str(), 1); }

    /// A daemon keeps the variable after its lock has ended, but the keeper is not its ancestor any more.
    bool has_same_lock() const {
        const auto holds = [this](::pid_t process) { return marks_.contains(mark_of(process)); };
        return !marks_.empty() && std::ranges::any_of(own_ancestors(), holds);
    }

private:
    static constexpr const char* variable = "LOCKSTEP_KEEPERS";

    std::string mark_of(::pid_t keeper) const { return "[" + std::to_string(keeper) + "=" + lock_ + "]"; }

    std::string lock_;
    std::string marks_;
};

}  // namespace program
