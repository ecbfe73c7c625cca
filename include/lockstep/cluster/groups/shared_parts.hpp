// Everything that the groups of a host borrow from it.
#pragma once

#include <lockstep/cluster/groups/host_options.hpp>
#include <lockstep/cluster/groups/host_outages.hpp>
#include <lockstep/cluster/groups/host_policies.hpp>
#include <lockstep/cluster/groups/turnstile.hpp>
#include <lockstep/cluster/machine/outcomes/hash_budget.hpp>
#include <lockstep/storage/shared_log.hpp>
#include <lockstep/transport/group_links.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>

namespace lockstep::detail {

/// A host_node owns it. Used on the event loop.
template <runtime Runtime>
struct shared_parts {
    using links_type = group_links<Runtime, host_transport>;
    using log_type = storage::shared_log<Runtime, host_log>;

    const group_host_options& options;
    Runtime& rt;
    host_system& system;
    links_type& links;
    log_type& log;
    /// As log_keeper::clear_doubts().
    unique_function<void(group_id, unique_function<void(error_code)>)> clear_doubts{};
    turnstile starts{options.starts_max};
    turnstile catch_ups{options.catch_ups_max};
    std::set<group_id> running{};  ///< the groups that have a group_runtime
    /// The last sample of progress_of(lane::log). Each one costs a system call.
    std::optional<std::uint64_t> log_progress{};
    time_point log_progress_expires{};
    host_outages outages{};
    bool is_encrypted = false;  ///< the links, by keys or certificates
    std::shared_ptr<hash_budget> hashing = std::make_shared<hash_budget>();
};

}  // namespace lockstep::detail
