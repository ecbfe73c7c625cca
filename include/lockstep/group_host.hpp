// Runs many Raft groups on one port, one log and one set of threads: docs/groups.md.
#pragma once

#include <lockstep/cluster.hpp>
#include <lockstep/cluster/groups/embed/make_group.hpp>
#include <lockstep/cluster/groups/embed/make_host.hpp>
#include <lockstep/standard_policies.hpp>

#include <concepts>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep {

/// The policies of a `cluster` on a group_host, whichever policies that has.
struct group_policies : detail::borrowed_policies<asio_runtime, standard_policies::file_system, handler_observer> {};

/// Lends each of its groups a runtime, a transport and a log. A group is a `cluster<Machine, group_policies>`.
///
/// The base class has the calls that start and stop the host, and the rules for threads and handlers. async_stop()
/// first stops all groups. They also end if the host fails or is destroyed.
template <class Policies = standard_policies>
class group_host : public embed::service_handle<embed::hosted_groups> {
public:
    /// Opens nothing yet. Throws std::system_error if the system cannot create a thread.
    group_host(const executor_type& executor, group_host_options options, const report_handler& reports = {})
        : group_host(std::make_shared<const report_handler>(embed::or_default(reports)), executor, std::move(options)) {
    }

    /// Completes with `(error_code, std::vector<stored_group>)`: the groups in the directory, whether they run or not.
    template <class Token>
    auto async_groups(Token&& token) {
        using list = std::vector<stored_group>;
        return on_node<void(error_code, list), list>(
            [](embed::node_host&, embed::hosted_groups& host, embed::call_ptr<list> c) { host.groups(std::move(c)); },
            std::forward<Token>(token));
    }

    /// Durably removes this host's state of a group, if it has any. Fails with errc::busy while the group runs here.
    /// After another error, the erasure may have begun: repeat the call.
    template <class Token>
    auto async_erase(group_id group, Token&& token) {
        return on_node<void(error_code)>([group](embed::node_host&, embed::hosted_groups& host,
                                                 embed::call_ptr<> c) { host.erase(group, std::move(c)); },
                                         std::forward<Token>(token));
    }

    /// Replaces group_host_options::hosts, for this run. After errc::invalid_argument, the report handler has the reason.
    template <class Token>
    auto async_set_hosts(std::vector<peer_address> hosts, Token&& token) {
        return on_node<void(error_code)>(
            [all = std::move(hosts)](embed::node_host&, embed::hosted_groups& host, const embed::call_ptr<>& c) {
                c->complete(host.set_hosts(all));
            },
            std::forward<Token>(token));
    }

    /// Completes with `(error_code, public_key)`: the key that the other hosts must list. It needs tls_policies.
    template <class Token>
    auto async_key(Token&& token) {
        return on_node<void(error_code, public_key), public_key>(
            [](embed::node_host&, embed::hosted_groups& host, const embed::call_ptr<public_key>& c) {
                const result<public_key> key = host.key();
                c->complete(key.error(), key ? *key : public_key{});
            },
            std::forward<Token>(token));
    }

    /// Completes with `(error_code, host_metrics)`, for the host and all its groups. It waits for no disk or machine.
    template <class Token>
    auto async_metrics(Token&& token) {
        return on_node<void(error_code, host_metrics), host_metrics>(
            [](embed::node_host&, embed::hosted_groups& host, const embed::call_ptr<host_metrics>& c) {
                host.metrics(c);
            },
            std::forward<Token>(token));
    }

private:
    template <detail::names_commands, class>
    friend class cluster;
    using shared_handler = std::shared_ptr<const report_handler>;

    group_host(const shared_handler& reports, const executor_type& executor, group_host_options options)
        : service_handle(executor, factory_of(std::move(options)), prefixed(reports, "")), reports_(reports) {}

    static embed::node_factory factory_of(group_host_options options) {
        return [chosen = std::move(options)](asio_runtime& rt, report_handler reports) {
            return embed::make_host<Policies>(rt, std::move(reports), chosen);
        };
    }
    static report_handler prefixed(const shared_handler& to, const std::string& prefix) {
        return [to, prefix](const report& r) { (*to)({r.severity, prefix + r.text, r.kind}); };
    }

    template <class Machine, class GroupPolicies>
    std::shared_ptr<embed::node_host> lend(group_id group, const cluster_options& options, report_handler reports) {
        constexpr bool borrows = std::derived_from<GroupPolicies, group_policies>;
        static_assert(borrows, "a cluster on a group_host needs group_policies: see docs/groups.md");
        embed::group_factory make;
        if constexpr (!replicable<Machine>) {
            detail::reject_machine<Machine>();
        } else if constexpr (borrows) {
            make = [group, options](embed::lent_parts& parts, report_handler to) {
                constexpr bool takes_stores = stored_machine<Machine> || embed::is_group_compiled;
                return embed::make_group<GroupPolicies, takes_stores>(parts, group, std::move(to), options,
                                                                      kind_of<Machine>());
            };
        }
        if (!reports) reports = prefixed(reports_, detail::group_text(group) + ": ");
        return embed::borrowing_host::launch(std::static_pointer_cast<embed::threaded_host>(runner()), group,
                                             std::move(make), std::move(reports));
    }

    shared_handler reports_;
};

}  // namespace lockstep
