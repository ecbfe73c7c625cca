// Makes the node of a `cluster` from its policies.
#pragma once

#include <lockstep/cluster/embed/fitting_policies.hpp>
#include <lockstep/cluster/embed/plain_links.hpp>
#include <lockstep/cluster/embed/real_cluster.hpp>
#include <lockstep/cluster/node/machine_node.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

/// A forwarded message holds up to outbox::piece_bytes besides one such command, and must fit into a frame.
inline constexpr std::size_t command_bytes_limit = 32 << 20;

inline std::string check_options(const cluster_options& o, policy_traits traits) {
    if (!o.certificates.empty() && (o.id == no_node || !o.join.empty()))
        return "certificates: such a node needs an id, and takes no invitation";
    if (auto wrong = check_identity(o, traits); !wrong.empty()) return wrong;
    if (o.command_bytes_max > command_bytes_limit) return "command_bytes_max: must not be more than 32 MiB";
    if (o.stop_timeout < duration::zero()) return "stop_timeout: must not be negative";
    return first_of({check_above_zero({{"timeout", o.timeout > duration::zero()},
                                       {"log_bytes_max", o.log_bytes_max > 0},
                                       {"sessions_max", o.sessions_max > 0},
                                       {"command_bytes_max", o.command_bytes_max > 0},
                                       {"proposals_max", o.proposals_max > 0},
                                       {"proposal_bytes_max", o.proposal_bytes_max > 0},
                                       {"reads_max", o.reads_max > 0},
                                       {"invitation_lifetime", o.invitation_lifetime > duration::zero()}}),
                     check_raft(o.raft), check_certificates(o.certificates)});
}

template <class P, bool TakesStores>
struct cluster_parts {
    cluster_parts(asio_runtime& rt, report_handler reports, const cluster_options& options, const machine_kind& kind)
        : streams(rt), observer{std::move(reports)}, node(options, kind, rt, fs, streams, observer) {}

    typename P::file_system fs;
    typename P::byte_streams streams;
    handler_observer observer;
    machine_node<P, TakesStores> node;
};

template <class Policies, bool TakesStores>
made_node make_cluster(asio_runtime& rt, report_handler reports, const cluster_options& options,
                       const machine_kind& kind) {
    if constexpr (check_cluster_policies<Policies>()) {
        if (auto wrong = check_options(options, traits_of<Policies>); !wrong.empty())
            return {nullptr, std::move(wrong)};
        const bool guards_links = traits_of<Policies>.uses_tcp && !options.insecure && options.certificates.empty();
        if (guards_links)
            if (auto wrong =
                    check_plain_links<typename Policies::file_system>(rt.context(), options, options.directory);
                !wrong.empty())
                return {nullptr, std::move(wrong)};
        using node_type = real_cluster<cluster_parts<Policies, TakesStores>>;
        auto node = std::make_unique<node_type>("founders", rt, std::move(reports), options, kind);
        node->place = {&rt, options.directory};
        if (guards_links && options.id != no_node) node->refusal_of_address = &refusal_of_plain_peer;
        return {std::move(node)};
    } else {
        return {};
    }
}

#ifdef LOCKSTEP_COMPILED
extern template made_node make_cluster<standard_policies>(asio_runtime&, report_handler, const cluster_options&,
                                                          const machine_kind&);
#endif
#ifdef LOCKSTEP_COMPILED_TLS_CLUSTER
extern template made_node make_cluster<tls_policies>(asio_runtime&, report_handler, const cluster_options&,
                                                     const machine_kind&);
#endif

}  // namespace lockstep::embed
