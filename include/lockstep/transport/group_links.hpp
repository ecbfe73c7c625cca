// Carries the frames of all groups of a host over one `transport` between hosts. It bundles the frames that the groups
// send, and hands each arriving item to its group. group_transport.hpp opens and closes the links of one group.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/badges.hpp>
#include <lockstep/transport/bundle_outlet.hpp>
#include <lockstep/transport/group_links_options.hpp>
#include <lockstep/transport/host_address.hpp>
#include <lockstep/transport/host_wording.hpp>
#include <lockstep/transport/hub.hpp>
#include <lockstep/transport/recent_problems.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep {
namespace detail {

enum class host_link_change : std::uint8_t {
    found,        ///< the host is connected, perhaps again
    lost,         ///< the links to the host have ended
    gone,         ///< the process of the lost host has probably ended
    interrupted,  ///< bulk or urgent frames may be lost
};

/// The member of a group, as group_links sees it. Only arrived() may run callbacks of the group.
class group_endpoint {
public:
    virtual void arrived(node_id host, channel on, bundle_item item) = 0;
    virtual void host_changed(node_id host, host_link_change change) = 0;
    virtual void bulk_drained(link_number link) = 0;
    virtual void may_inquire(node_id host) = 0;

protected:
    ~group_endpoint() = default;
};

}  // namespace detail

/// The part of the transport that the groups of a host share. Each group uses it through a group_transport.
/// Wire format: docs/internals/formats/group_links.md.
///
/// Threads: all calls and callbacks run on the event loop. Lifetime: `rt` and `between_hosts` must outlive this object,
/// and it must outlive each group_transport that runs. It may be stopped at any time, even in a callback of a group.
template <class Runtime, class Transport>
class group_links {
    static_assert(runtime<Runtime>, "Runtime does not model `runtime`: docs/concepts/runtime.md");
    static_assert(changes_peers<Transport>, "Transport does not model `changes_peers`: docs/concepts/transport.md");

public:
    group_links(Runtime& rt, Transport& between_hosts, group_links_options options = {})
        : rt_(rt), transport_(between_hosts), options_(options) {}
    ~group_links() { stop(); }
    group_links(const group_links&) = delete;
    group_links& operator=(const group_links&) = delete;

    /// Starts the transport, and returns its error. `hosts` may include this host. `problem` receives lines for the
    /// operator, and may be empty. If `host.run` is 0, a random run is chosen. `store` gets the badges of `hosts` whenever
    /// they have changed. Precondition: called once.
    result<> start(const hello& host, const std::string& listen, peer_list hosts,
                   unique_function<void(std::string)> problem, unique_function<void(const known_badges&)> store = {}) {
        LOCKSTEP_ASSERT(self_.node == no_node && host.node != no_node);
        self_ = host;
        if (self_.run == 0) self_.run = rt_.random() | 1;
        last_stamp_.run = self_.run;
        if (problem) problem_ = std::make_shared<unique_function<void(std::string)>>(std::move(problem));
        store_badges_ = std::move(store);
        list_ = std::move(hosts);
        transport_.set_peers(list_);
        LOCKSTEP_TRY(transport_.start(self_, listen, {}, callbacks()));
        is_running_ = true;
        follow(list_);
        offer_inquiries(self_.node);
        return {};
    }

    /// Replaces the hosts. The links to a host that is removed or has moved end. Has no effect unless this object runs.
    void set_hosts(peer_list hosts) {
        if (!is_running_) return;
        hosts.badges = std::move(list_.badges);
        list_ = std::move(hosts);
        transport_.set_peers(list_);
        follow(list_);
    }

    /// Stops the transport. The groups that still run lose their links.
    void stop() {
        if (!is_running_) return;
        is_running_ = false;
        alive_.end();
        inquiry_timer_.stop();
        transport_.stop();
        follow({});
    }

    // --- for group_transport ---

    const group_links_options& options() const noexcept { return options_; }
    node_id own_host() const noexcept { return self_.node; }

    /// Whether a member of `group` can start at the address `listen`, which may be empty.
    result<> can_attach(group_id group, const std::string& listen) const {
        if (!is_running_) return error_code(errc::halted);
        if (!listen.empty() && !detail::host_of(listen)) return error_code(errc::address_invalid);
        if (!listen.empty() && listen != on_host(self_.node)) return error_code(errc::address_unavailable);
        if (groups_.contains(group)) return error_code(errc::address_in_use);
        return {};
    }
    /// Precondition: can_attach().
    void attach(group_id group, detail::group_endpoint& member) { groups_.emplace(group, &member); }
    void detach(group_id group) { groups_.erase(group); }

    bool reaches(node_id host) const { return hosts_.contains(host) && hosts_.at(host).is_connected; }
    /// Precondition: not reaches(host).
    std::string why_unreached(node_id host) const {
        if (!is_running_) return "this host has stopped";
        if (!hosts_.contains(host)) return name_of(host) + " is not in the list of hosts";
        if (list_.keyed && framing::find_peer(list_, host)->key.empty())
            return name_of(host) + " is listed without a key";
        std::string why = name_of(host) + " is not connected";
        if constexpr (measures_links<Transport>)
            why += ": " + detail::worded_for_hosts(transport_.why_unconnected(host));
        return why;
    }
    /// Precondition: the host is listed, and not reaches(host).
    std::string why_unconnected(node_id host) const {
        if (list_.keyed && framing::find_peer(list_, host)->key.empty()) return "it is listed without a key";
        if constexpr (measures_links<Transport>) return detail::worded_for_hosts(transport_.why_unconnected(host));
        else return {};
    }
    /// Whether the transport has reported why the host is not connected.
    bool has_explained(node_id host) const { return detail::has_explained(transport_, host); }
    /// As they were given to start() or set_hosts().
    const std::vector<peer_address>& listed_hosts() const noexcept { return list_.peers; }
    duration round_trip(node_id host) const {
        if constexpr (measures_links<Transport>) return transport_.round_trip(host);
        else return duration::zero();
    }
    /// Reports a host that is not listed: once, and not for each group that has a member there.
    void expect_listed(node_id host) {
        if (!is_running_ || hosts_.contains(host)) return;
        report("a group has a member on " + name_of(host) +
               ", which is not in the list of hosts: add the host, or replace the member");
    }

    /// The signal waits while the host is not connected. It may be lost.
    void send_signal(node_id host, detail::bundle_item signal) {
        remote_host* const to = find(host);
        if (!to) return;
        to->outlet_of(channel::control).waiting().add_signal(std::move(signal));
        flush_soon(host, *to);
    }
    void send_signal_to_all(const detail::bundle_item& signal) {
        for (const auto& [host, state] : hosts_) send_signal(host, signal);
    }
    /// Call after a frame was added to `queue`. Precondition: the host was not lost since the link was opened.
    void send_frames(node_id host, channel on, const std::shared_ptr<detail::link_queue>& queue) {
        remote_host& to = hosts_.at(host);
        to.outlet_of(on).waiting().line_up(queue);
        flush_soon(host, to);
    }

    /// Gives the transport as many bundles for the host as it takes now.
    void flush(node_id host) {
        if (!reaches(host)) return;  // `connected` flushes again
        remote_host& to = hosts_.at(host);
        for (const channel on : {channel::urgent, channel::control, channel::bulk}) {
            const obstacle met = fill_window(host, on, to.outlet_of(on));
            if (met == obstacle::no_room) flush_later(host, to);
            // `connected` may have reported a connection that only receives. For bulk, `drained` flushes again.
            if (met == obstacle::no_connection && on == channel::control) to.is_connected = false;
        }
    }

private:
    using change = detail::host_link_change;
    using outlet = detail::bundle_outlet;
    using obstacle = outlet::obstacle;

    struct remote_host {
        std::array<outlet, 3> outlets;
        std::uint64_t run = 0;              ///< from its last hello; 0 if the transport carries none
        detail::bundle_stamp last_signals;  ///< of the newest bundle with signals that it has sent
        bool is_connected = false;
        bool is_flush_posted = false;
        bool is_flush_scheduled = false;

        outlet& outlet_of(channel on) { return outlets[static_cast<std::size_t>(on)]; }
    };

    static std::string name_of(node_id host) { return "host " + std::to_string(host.value); }

    remote_host* find(node_id host) {
        const auto found = hosts_.find(host);
        return found == hosts_.end() ? nullptr : &found->second;
    }

    void report(std::string text) {
        if (!problem_ || !problems_.admit(text, rt_.now())) return;
        rt_.post(alive_.guard([problem = problem_, text = std::move(text)] { (*problem)(text); }));
    }

    // --- hosts ---

    /// Capturing `this` is safe: no callback runs after stop(), which the destructor calls.
    transport_callbacks callbacks() {
        transport_callbacks c;
        c.frame = [this](node_id host, channel on, const shared_bytes& bytes) { received(host, on, bytes); };
        c.connected = [this](const hello& host) { connected(host); };
        c.disconnected = [this](node_id host) { lose(host); };
        c.gone = [this](node_id host) { tell_groups(host, change::gone); };
        c.interrupted = [this](node_id host) { tell_groups(host, change::interrupted); };
        c.drained = [this](node_id host) { flush(host); };
        c.problem = [this](const std::string& text) { report("between hosts: " + detail::worded_for_hosts(text)); };
        c.removed = [this](node_id by) { report(name_of(by) + " has removed this host from its list of hosts"); };
        // `problem` reports these two as well.
        c.another_cluster = [](node_id) {};
        c.already_running = [](node_id) {};
        return c;
    }

    void follow(const peer_list& list) {
        std::set<node_id> gone;
        for (const auto& [host, state] : hosts_) gone.insert(host);
        for (const peer_address& host : list.peers) {
            if (host.node != self_.node) hosts_.try_emplace(host.node);
            gone.erase(host.node);
        }
        for (const node_id host : gone) {
            hosts_.erase(host);
            lose(host);
        }
    }

    void connected(const hello& host) {
        remote_host* const state = find(host.node);
        if (!state) return;
        if (state->run != 0 && state->run != host.run) lose(host.node);
        state->run = host.run;
        state->is_connected = true;
        tell_groups(host.node, change::found);
        flush_soon(host.node, *state);
        const bool is_news = framing::learn_badges(list_, host);
        if (is_news) transport_.set_peers(list_);
        if (is_news && store_badges_) store_badges_(list_.badges);
    }

    void lose(node_id host) {
        if (remote_host* const state = find(host)) {
            state->is_connected = false;
            state->outlets.fill(outlet());
        }
        tell_groups(host, change::lost);
    }

    void tell_groups(node_id host, change what) {
        for (const auto& [group, member] : groups_) member->host_changed(host, what);
    }

    /// The connected hosts take turns, so the cost does not grow with their number.
    void offer_inquiries(node_id last) {
        const auto is_connected = [](const auto& host) { return host.second.is_connected; };
        auto next = std::find_if(hosts_.upper_bound(last), hosts_.end(), is_connected);
        if (next == hosts_.end()) next = std::ranges::find_if(hosts_, is_connected);
        if (next != hosts_.end()) {
            last = next->first;
            for (const auto& [group, member] : groups_) member->may_inquire(last);
        }
        inquiry_timer_.set(rt_.now() + options_.inquiry_interval, [this, last] { offer_inquiries(last); });
    }

    // --- sending ---

    /// All frames that the groups send until the posted task runs share its bundles.
    void flush_soon(node_id host, remote_host& to) {
        if (to.is_flush_posted) return;
        to.is_flush_posted = true;
        rt_.post(alive_.guard([this, host] {
            if (remote_host* const state = find(host)) state->is_flush_posted = false;
            flush(host);
        }));
    }

    void flush_later(node_id host, remote_host& to) {
        if (to.is_flush_scheduled) return;
        to.is_flush_scheduled = true;
        rt_.schedule(rt_.now() + options_.window_check_interval, alive_.guard([this, host] {
            if (remote_host* const state = find(host)) state->is_flush_scheduled = false;
            flush(host);
        }));
    }

    obstacle fill_window(node_id host, channel wanted, outlet& out) {
        if (out.empty()) return obstacle::none;
        const auto done = out.flush(transport_, host, carrier_of(host, wanted), options_.window_bytes, last_stamp_);
        if (done.has_dropped) report("dropped frames for " + name_of(host) + ": they are too long for the transport");
        if (wanted == channel::bulk)
            for (const auto& [group, link] : done.drained) groups_.at(group)->bulk_drained(link);
        return done.met;
    }

    channel carrier_of(node_id host, channel wanted) const {
        if (wanted != channel::urgent) return wanted;
        return measures_links<Transport> && transport_.is_connected(host, wanted) ? wanted : channel::control;
    }

    // --- receiving ---

    void received(node_id host, channel on, const shared_bytes& bytes) {
        remote_host* const from = find(host);
        if (!from) return;
        result<detail::group_bundle> bundle = detail::decode_bundle(bytes);
        if (!bundle) return report(name_of(host) + " sent an invalid bundle of frames: " + bundle.error().message());
        if (from->run != 0 && bundle->stamp.run != from->run) return;
        drop_late_signals(*bundle, from->last_signals);
        const auto alive = alive_.watch();
        for (detail::bundle_item& item : bundle->items) {
            deliver(host, on, std::move(item));
            if (alive.expired() || !hosts_.contains(host)) return;
        }
    }

    /// A reconnect may repeat or reorder bundles. A late greeting would bring back a member that has restarted since.
    static void drop_late_signals(detail::group_bundle& bundle, detail::bundle_stamp& newest) {
        const auto is_signal = [](const detail::bundle_item& item) { return item.is_signal(); };
        if (bundle.stamp.run == newest.run && bundle.stamp.serial <= newest.serial)
            std::erase_if(bundle.items, is_signal);
        else if (std::ranges::any_of(bundle.items, is_signal)) newest = bundle.stamp;
    }

    void deliver(node_id host, channel on, detail::bundle_item item) {
        using kind = detail::bundle_item_kind;
        if (const auto member = groups_.find(item.group); member != groups_.end())
            member->second->arrived(host, on, std::move(item));
        else if (item.kind == kind::frame || item.kind == kind::greeting)
            send_signal(host, {kind::closed, item.group, item.number});
    }

    Runtime& rt_;
    Transport& transport_;
    const group_links_options options_;
    hello self_;
    peer_list list_;
    unique_function<void(const known_badges&)> store_badges_;
    bool is_running_ = false;
    detail::bundle_stamp last_stamp_;
    std::map<node_id, remote_host> hosts_;  ///< the listed hosts, without this one
    std::map<group_id, detail::group_endpoint*> groups_;
    /// Shared, since it may destroy this object.
    std::shared_ptr<unique_function<void(std::string)>> problem_;
    detail::recent_problems problems_;
    framing::timer<Runtime> inquiry_timer_{rt_};
    lifetime alive_;
};

}  // namespace lockstep
