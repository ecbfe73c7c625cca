// Makes the node of a `cluster` that runs on a group_host.
#pragma once

#include <lockstep/cluster/embed/make_cluster.hpp>
#include <lockstep/cluster/groups/embed/hosted_groups.hpp>
#include <lockstep/cluster/groups/group_node.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::embed {

// As in option_checks.hpp.

inline std::string check_places(const std::string& name, const std::vector<peer_address>& members, node_id self,
                                node_id own_host) {
    for (const peer_address& member : members) {
        const auto host = lockstep::detail::host_of(member.address);
        if (!host) return name + ": the address of " + node_text(member.node) + " must come from on_host()";
        if (member.node == self && *host != own_host)
            return name + ": " + node_text(self) + " is listed on host " + std::to_string(host->value) +
                   ", but this is host " + std::to_string(own_host.value);
    }
    return {};
}

inline std::string check_group(const group_host_options& host, group_id group, const cluster_options& o) {
    const auto unset = [](const std::string& name, const std::string& value) {
        return value.empty() ? std::string() : name + ": must be empty for a group";
    };
    if (o.id == no_node)
        return "id: must not be 0. async_groups() gives 0 if " + lockstep::detail::group_path(host.directory, group) +
               "/identity is lost or damaged" + lockstep::detail::lost_directory_advice;
    if (o.founding_wait != duration::zero()) return "founding_wait: must be 0 for a group; begin with group_options()";
    if (o.found_anew_at != log_index{}) return "found_anew_at: must be 0 for a group, whose log cannot be rewound";
    if (!o.certificates.empty()) return "certificates: must be empty for a group; its host takes them";
    return first_of({unset("directory", o.directory), unset("listen", o.listen), unset("advertise", o.advertise),
                     unset("join", o.join), check_places("founders", o.founders, o.id, host.id),
                     check_places("addresses", o.addresses, o.id, host.id),
                     check_options(lockstep::detail::placed_on(host, group, o), {.has_host_ports = false})});
}

/// A node advises a new state directory, but a group also has a part of the host's log.
inline std::string with_group_advice(std::string text, report_kind kind) {
    if (kind == report_kind::needs_new_state) text += ". For a group, async_erase() does that";
    if (kind == report_kind::lost_commits) text += ", after async_erase()";
    return text;
}

template <class P, bool TakesStores>
struct group_parts {
    group_parts(lent_parts& host, group_id id, report_handler reports, const cluster_options& options,
                const machine_kind& kind)
        : is_encrypted(host.is_encrypted), observer{[to = std::move(reports)](const report& r) {
              to({r.severity, with_group_advice(r.text, r.kind), r.kind});
          }},
          group(host, id, options, kind, fs, observer, lockstep::detail::group_tuning(options)) {}

    bool is_encrypted;  ///< the links of the host
    typename P::file_system fs;
    handler_observer observer;
    lockstep::detail::group_node<P, TakesStores> group;
    machine_node<P, TakesStores>& node = group.node();
};

template <class Parts>
class real_group final : public real_cluster<Parts, hosted_group> {
public:
    using real_cluster<Parts, hosted_group>::real_cluster;

    void start(unique_function<void(error_code, std::string)> started) override {
        this->parts().group.start([this, tell = std::move(started)](start_result r) {
            r.text = with_group_advice(r.text, r.kind);
            has_started_ = !r.code;
            this->end_start(r, tell);
        });
    }
    void stop() override {
        this->server.reset();
        this->parts().group.stop();
    }
    void end(task ended) override {
        this->server.reset();
        this->parts().group.end(std::move(ended));
    }
    error_code failure() const override { return this->parts().group.failure(); }
    bool has_started() const override { return has_started_; }
    cluster_metrics metrics() override {
        cluster_metrics m = this->parts().node.metrics();
        m.group = this->parts().group.rt().group();
        return m;
    }
    lockstep::detail::cluster_overview overview() override {
        lockstep::detail::cluster_overview all = this->parts().node.overview();
        all.members.encrypted = this->parts().is_encrypted;
        return all;
    }

private:
    bool has_started_ = false;
};

template <class Policies, bool TakesStores = true>
made_node make_group(lent_parts& host, group_id group, report_handler reports, const cluster_options& options,
                     const machine_kind& kind) {
    if (auto wrong = check_group(host.options, group, options); !wrong.empty()) return {nullptr, std::move(wrong)};
    using node_type = real_group<group_parts<Policies, TakesStores>>;
    auto node = std::make_unique<node_type>("founders", host, group, std::move(reports), options, kind);
    node->place = {&host.rt, lockstep::detail::group_path(host.options.directory, group)};
    return {std::move(node)};
}

#ifdef LOCKSTEP_COMPILED_GROUPS
inline constexpr bool is_group_compiled = true;
extern template made_node make_group<group_policies>(lent_parts&, group_id, report_handler, const cluster_options&,
                                                     const machine_kind&);
#else
inline constexpr bool is_group_compiled = false;
#endif

}  // namespace lockstep::embed
