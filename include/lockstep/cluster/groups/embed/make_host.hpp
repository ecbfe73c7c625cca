// Makes the node of a `group_host` from its policies.
#pragma once

#include <lockstep/cluster/embed/fitting_policies.hpp>
#include <lockstep/cluster/embed/plain_links.hpp>
#include <lockstep/cluster/groups/embed/borrowing_host.hpp>
#include <lockstep/cluster/groups/embed/host_workers.hpp>
#include <lockstep/cluster/groups/host_node.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::embed {

/// A host that can have keys always uses them, or certificates.
inline bool keeps_to_loopback(const group_host_options& o, policy_traits traits) {
    return traits.uses_tcp && !traits.has_keys && !o.insecure && o.certificates.empty();
}

/// As in option_checks.hpp.
inline std::string check_options(const group_host_options& o, policy_traits traits) {
    if (o.id == no_node) return "id: must not be 0";
    if (o.directory.empty()) return "directory: must not be empty";
    if (o.listen.empty() && std::ranges::any_of(o.hosts, [&](const peer_address& h) { return h.node != o.id; }))
        return "listen: must not be empty, unless the host runs alone";
    const bool lists_keys = std::ranges::any_of(o.hosts, [](const peer_address& h) { return !h.key.empty(); });
    if (lists_keys && !traits.has_keys) return "hosts: a key needs tls_policies";
    if (lists_keys && !o.certificates.empty()) return "hosts: with certificates, no host has a key";
    const std::string too_many = ": must not be more than " + std::to_string(group_host_options::threads_max);
    if (o.machine_threads > group_host_options::threads_max) return "machine_threads" + too_many;
    if (o.snapshot_threads > group_host_options::threads_max) return "snapshot_threads" + too_many;
    return first_of({check_address("listen", o.listen, traits), check_certificates(o.certificates),
                     check_members("hosts", o.hosts, group_host_options::hosts_max, traits),
                     keeps_to_loopback(o, traits) ? check_plain_peers("hosts", o.hosts) : std::string(),
                     check_above_zero({{"machine_threads", o.machine_threads > 0},
                                       {"snapshot_threads", o.snapshot_threads > 0},
                                       {"groups_max", o.groups_max > 0},
                                       {"starts_max", o.starts_max > 0},
                                       {"catch_ups_max", o.catch_ups_max > 0}})});
}

template <class P>
class real_host final : public hosted_groups {
public:
    real_host(asio_runtime& rt, report_handler reports, const group_host_options& options)
        : rt_(rt), streams_(rt), observer_{std::move(reports)}, workers_(rt, options),
          node_(options, rt, fs_, streams_, workers_, observer_), hosts_(options.hosts) {}

    void start(unique_function<void(error_code, std::string)> started) override {
        node_.start([tell = std::move(started)](const start_result& r) { tell_start(r, "hosts", tell); });
        watch_workers();
    }
    void hand_over(task done) override {
        if (guests_.empty()) return done();
        after_guests_ = std::move(done);
        for (const auto& [group, guest] : guests_) guest->hand_over_and_end();
    }
    void stop() override {
        node_.stop();
        for (const auto& [group, guest] : guests_) guest->halt(node_.failure());
        workers_.stop();
    }
    void abandon_calls() override {
        for (const auto& [group, guest] : std::exchange(guests_, {})) guest->abandon();
        node_.finish();
    }
    error_code failure() const override { return node_.failure(); }

    void groups(call_ptr<std::vector<stored_group>> pending) override {
        if (!node_.is_open()) return pending->fail(errc::halted);
        node_.groups(
            [pending](error_code error, std::vector<stored_group> all) { pending->complete(error, std::move(all)); });
    }
    void erase(group_id group, call_ptr<> pending) override {
        if (!node_.is_open()) return pending->fail(errc::halted);
        pending->has_effect = [] { return true; };
        node_.erase(group, [pending](error_code error) { pending->complete(error); });
    }
    error_code set_hosts(std::vector<peer_address> hosts) override {
        if (!node_.is_open()) return errc::halted;
        group_host_options changed = parts().options;
        changed.hosts = std::move(hosts);
        if (const auto wrong = check_options(changed, traits_of<P>); !wrong.empty()) {
            observer_.observe({report::level::warning, "a list of hosts is refused: " + wrong});
            return errc::invalid_argument;
        }
        hosts_ = changed.hosts;
        node_.set_hosts(std::move(changed.hosts));
        return {};
    }
    result<public_key> key() const override {
        if (!node_.is_open()) return make_error_code(errc::halted);
        if (node_.key().empty()) return make_error_code(errc::unsupported);
        return node_.key();
    }
    void metrics(const call_ptr<host_metrics>& pending) override {
        if (!node_.is_open()) return pending->fail(errc::halted);
        host_metrics m = own_metrics();
        for (const auto& [group, guest] : guests_) {
            auto* const member = static_cast<hosted_group*>(guest->node());
            const bool runs = member != nullptr && member->has_started();
            m.running[group] = runs;
            if (runs) m.groups.push_back(member->metrics());
        }
        pending->complete({}, std::move(m));
    }

    start_result refusal_of(group_id group) const override { return node_.refusal_of(group); }
    void admit(group_id group, std::shared_ptr<borrowing_host> guest) override { guests_[group] = std::move(guest); }
    void leave(group_id group) override {
        guests_.erase(group);
        if (guests_.empty() && after_guests_) std::exchange(after_guests_, {})();
    }
    lent_parts& parts() override { return node_.parts(); }

private:
    static constexpr duration watch_interval = std::chrono::seconds(1);

    /// As if no group ran.
    host_metrics own_metrics() {
        const lent_parts& shared = parts();
        const transport_counters traffic = node_.traffic();
        host_metrics m{.log_bytes = node_.log_bytes(),
                       .bytes_sent = traffic.bytes_sent,
                       .bytes_received = traffic.bytes_received,
                       .starts_waiting = shared.starts.waiting(),
                       .catch_ups_waiting = shared.catch_ups.waiting(),
                       .certificate_expiry = node_.certificate_expiry()};
        for (const peer_address& host : hosts_)
            if (host.node != shared.options.id) m.connected[host.node] = shared.links.reaches(host.node);
        for (const group_id group : shared.log.groups()) {
            m.log_live_bytes += shared.log.live_bytes(group);
            m.running[group] = false;
        }
        return m;
    }

    void watch_workers() {
        rt_.schedule(rt_.now() + watch_interval, [this] { watch_workers(); });
        const std::string before = std::exchange(blockage_, workers_.blockage(rt_.now()));
        if (blockage_ == before) return;
        observer_.observe(blockage_.empty() ? report{report::level::info, "the host's threads serve all groups again"}
                                            : report{report::level::error, blockage_});
    }

    asio_runtime& rt_;
    typename P::file_system fs_;
    typename P::byte_streams streams_;
    handler_observer observer_;
    lockstep::detail::host_workers workers_;
    lockstep::detail::host_node<P> node_;
    std::vector<peer_address> hosts_;  ///< as last listed
    std::map<group_id, std::shared_ptr<borrowing_host>> guests_;
    task after_guests_;
    std::string blockage_;  ///< as last reported
};

template <class Policies>
made_node make_host(asio_runtime& rt, report_handler reports, const group_host_options& options) {
    if constexpr (check_cluster_policies<Policies>()) {
        static_assert(changes_peers<typename Policies::transport>,
                      "the transport of a group_host needs set_peers(): see docs/concepts/transport.md");
        if (auto wrong = check_options(options, traits_of<Policies>); !wrong.empty())
            return {nullptr, std::move(wrong)};
        if (keeps_to_loopback(options, traits_of<Policies>))
            if (auto wrong = check_plain_listen(rt.context(), options.listen); !wrong.empty())
                return {nullptr, std::move(wrong)};
        return {std::make_unique<real_host<Policies>>(rt, std::move(reports), options)};
    } else {
        return {};
    }
}

#ifdef LOCKSTEP_COMPILED_GROUPS
extern template made_node make_host<standard_policies>(asio_runtime&, report_handler, const group_host_options&);
#endif
#ifdef LOCKSTEP_COMPILED_TLS_HOST
extern template made_node make_host<tls_policies>(asio_runtime&, report_handler, const group_host_options&);
#endif

}  // namespace lockstep::embed
