// A host_node and a group_node behind virtual calls.
#pragma once

#include <lockstep/cluster/embed/hosted_cluster.hpp>
#include <lockstep/cluster/groups/host_metrics.hpp>
#include <lockstep/cluster/groups/shared_parts.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <memory>
#include <vector>

namespace lockstep {

struct group_policies;

namespace embed {

class borrowing_host;
using lent_parts = lockstep::detail::shared_parts<asio_runtime>;

class hosted_group : public hosted_cluster {
public:
    /// In place of stop() and abandon_calls(), while the host goes on. `ended` may destroy the group.
    virtual void end(task ended) = 0;
    virtual bool has_started() const = 0;
};

class hosted_groups : public hosted_service {
public:
    virtual void groups(call_ptr<std::vector<stored_group>> pending) = 0;
    virtual void erase(group_id group, call_ptr<> pending) = 0;
    virtual error_code set_hosts(std::vector<peer_address> hosts) = 0;
    virtual result<public_key> key() const = 0;
    virtual void metrics(const call_ptr<host_metrics>& pending) = 0;

    virtual start_result refusal_of(group_id group) const = 0;
    /// The host keeps `guest` until leave(), and ends it before it ends itself.
    virtual void admit(group_id group, std::shared_ptr<borrowing_host> guest) = 0;
    virtual void leave(group_id group) = 0;
    virtual lent_parts& parts() = 0;
};

/// Its node is a hosted_group.
using group_factory = unique_function<made_node(lent_parts&, report_handler)>;

}  // namespace embed
}  // namespace lockstep
