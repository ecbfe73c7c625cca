// The link on which a member of a group sends to one peer: its greetings, their back-off, and its queues.
#pragma once

#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/bundle_queue.hpp>
#include <lockstep/transport/group_link_state.hpp>
#include <lockstep/transport/group_links_options.hpp>
#include <lockstep/transport/host_address.hpp>
#include <lockstep/transport/hub.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Runs no callbacks, but notes events in the shared state. It has a timer only while it greets a connected host.
template <class GroupRuntime>
class outgoing_group_link {
public:
    outgoing_group_link(group_link_state<GroupRuntime>& state, node_id peer)
        : state_(state), peer_(peer), number_(state.rt.random()), timer_(state.rt) {}

    bool is_open() const noexcept { return open_.has_value(); }
    bool is_open_to(node_id host) const noexcept { return open_ && open_->host == host; }
    bool carries(channel on) const noexcept { return open_ && (on != channel::bulk || is_bulk_wanted_); }
    link_number number() const noexcept { return number_; }
    /// Whether the peer is expected on this host. Of two addresses, only the one with the open link counts.
    bool leads_to(node_id host) const { return open_ ? open_->host == host : hosts_.contains(host); }
    /// Whether this host may speak for the peer. Any host may if the peer has no address.
    bool believes(node_id host) const { return !has_address_ || leads_to(host); }

    std::size_t queued_bytes(channel on) const { return open_ ? queue_of(on)->frames.bytes() : 0; }
    duration round_trip() const { return open_ ? links().round_trip(open_->host) : duration::zero(); }
    std::string why_unconnected() const {
        if (open_) return {};
        if (!has_address_) return "its address is not known";
        const bool is_reached = std::ranges::any_of(hosts_, [this](node_id host) { return links().reaches(host); });
        return is_reached || hosts_.empty() ? last_failure_ : links().why_unreached(*hosts_.begin());
    }

    /// Takes the peer's addresses from the new list. If the link does not fit the list, greets again at once.
    void follow(const peer_address& listed) {
        const std::set<node_id> before = std::exchange(hosts_, {});
        has_address_ = false;
        add_address(listed.address);
        if (const auto given = state_.list.given_addresses.find(peer_); given != state_.list.given_addresses.end())
            add_address(given->second);
        const bool fits = open_ ? hosts_.contains(open_->host) && framing::still_admitted(state_.list, open_->peer, {})
                                : hosts_ == before;
        if (!fits) reopen();
    }

    /// Greets without waiting for the back-off, unless the link is open.
    void greet_now() {
        if (open_) return;
        back_off_ = links().options().back_off_min;
        if (!hosts_.empty()) last_failure_ = "it has not answered yet";
        greet();
    }
    void reopen() {
        close();
        greet_now();
    }
    /// Drops the queues. Answers to earlier greetings no longer count.
    void close() {
        number_ = link_number(state_.rt.random());
        if (!open_) return;
        for (const auto& queue : open_->queues) state_.counters.frames_dropped += queue->frames.clear();
        open_.reset();
        state_.note(link_event::kind::disconnected, peer_);
    }

    /// Returns false if the link is not open, or has no room.
    bool send(channel on, shared_bytes frame) {
        const bool is_queued = carries(on) && queue_of(on)->frames.push(std::move(frame));
        if (is_queued) links().send_frames(open_->host, on, queue_of(on));
        else if (on == channel::bulk) refuse_bulk();
        return is_queued;
    }
    /// Sends the queued frames now, as far as the host has room.
    void flush() {
        const auto has_frames = [](const auto& queue) { return !queue->frames.empty(); };
        if (open_ && std::ranges::any_of(open_->queues, has_frames)) links().flush(open_->host);
    }
    void bulk_drained() {
        if (owes_drained_) state_.note(link_event::kind::drained, peer_);
        owes_drained_ = false;
    }

    // --- signals of the peer ---

    /// Call when a greeting of the peer was admitted.
    void met(const hello& peer) {
        if (open_ && !is_same_start(open_->peer, peer)) close();
        greet_now();
    }

    /// Returns whether the welcome has opened the link.
    bool handle_welcome(node_id host, const link_welcome& welcome) {
        using reason = framing::refusal_reason;
        if (open_) return false;
        const hello& from = welcome.from;
        if (from.node != peer_) handle_refusal(host, {framing::protocol_version, reason::wrong_node, from});
        else if (!framing::same_cluster(from.cluster, state_.self.cluster))
            handle_refusal(host, {framing::protocol_version, reason::wrong_cluster, from});
        else if (from.log_format < state_.list.log_format_min) reject(framing::describe_old_format(from, state_.list));
        else open(host, welcome);
        return is_open();
    }

    void handle_refusal(node_id host, const framing::refusal_message& why) {
        if (open_) return;
        if (framing::proves_removal(why, state_.self, /*keyed=*/false)) {
            ++state_.counters.rejected;
            last_failure_ = "it says that this node was removed";
            return state_.note(link_event::kind::removed, peer_);
        }
        if (framing::proves_succession(why, state_.self)) state_.note(link_event::kind::succeeded, peer_);
        if (why.reason == wrong_host_reason)
            return reject(name() + " expects this node on another host: check the addresses of the members");
        reject(framing::describe(why, state_.self, {peer_, on_host(host)}), why.reason);
        // Another cluster may have taken over an outdated address.
        if (why.reason == framing::refusal_reason::wrong_cluster && hosts_.size() == 1)
            state_.note(link_event::kind::another_cluster, peer_);
    }

    void handle_closed() {
        last_failure_ = open_ ? "it has closed the link" : "its host does not run this group";
        if (!open_) return;
        close();
        back_off_ = links().options().back_off_min;
        greet_later();
    }

private:
    struct open_link {
        node_id host;
        hello peer;
        std::array<std::shared_ptr<link_queue>, 3> queues;  ///< by channel
    };

    auto& links() const { return state_.rt.links(); }
    std::string name() const { return "node " + std::to_string(peer_.value); }
    const std::shared_ptr<link_queue>& queue_of(channel on) const {
        return open_->queues[static_cast<std::size_t>(on)];
    }

    void add_address(const std::string& address) {
        if (address.empty()) return;
        has_address_ = true;
        const std::optional<node_id> host = host_of(address);
        if (state_.list.keyed) fail("this cluster has keys, and the members of a group have none");
        else if (!host) fail(name() + " has the address " + address + ", which names no host: use on_host()");
        else if (*host == links().own_host())
            fail(name() + " has the address of this host: each member of a group needs a host of its own");
        else hosts_.insert(*host);
    }

    /// Repeated greetings keep their number, so that an answer may take longer than the back-off.
    void greet() {
        timer_.stop();
        bool is_sent = false;
        for (const node_id host : hosts_) {
            links().expect_listed(host);
            if (!links().reaches(host)) continue;
            const framing::hello_message greeting{framing::protocol_version, state_.self, peer_};
            state_.send_signal(host, bundle_item_kind::greeting, number_, framing::encode(greeting));
            is_sent = true;
        }
        if (is_sent) greet_later();
    }

    void greet_later() {
        const auto half = static_cast<std::uint64_t>(back_off_.count()) / 2;
        const duration wait(static_cast<duration::rep>(half + state_.rt.random() % (half + 1)));
        back_off_ = std::min(back_off_ * 2, links().options().back_off_max);
        timer_.set(state_.rt.now() + wait, [this] { greet(); });
    }

    void open(node_id host, const link_welcome& welcome) {
        timer_.stop();
        number_ = welcome.link;
        open_ = open_link{
            host, welcome.from, {new_queue(channel::control), new_queue(channel::bulk), new_queue(channel::urgent)}};
        state_.note_connected(welcome.from);
        bulk_drained();
    }

    std::shared_ptr<link_queue> new_queue(channel on) const {
        const group_links_options& limits = links().options();
        const std::size_t bytes_max = on == channel::bulk ? limits.bulk_queue_bytes_max : limits.queue_bytes_max;
        return std::make_shared<link_queue>(
            link_queue{state_.rt.group(), number_, {bytes_max, limits.queue_frames_max}});
    }

    /// The first bulk frame only opens the channel, and `drained` follows.
    void refuse_bulk() {
        owes_drained_ = true;
        if (open_ && !is_bulk_wanted_) bulk_drained();
        is_bulk_wanted_ = true;
    }

    void reject(std::string problem, std::optional<framing::refusal_reason> reason = {}) {
        ++state_.counters.rejected;
        fail(std::move(problem), reason);
    }
    void fail(std::string problem, std::optional<framing::refusal_reason> reason = {}) {
        last_failure_ = problem;
        state_.note_problem(std::move(problem), reason);
    }

    group_link_state<GroupRuntime>& state_;
    const node_id peer_;
    std::set<node_id> hosts_;  ///< those of the listed and the given address, if they are valid
    bool has_address_ = false;
    link_number number_;  ///< of the link while it is open, and otherwise of the greetings
    std::optional<open_link> open_;
    bool is_bulk_wanted_ = false;
    bool owes_drained_ = false;
    std::string last_failure_;
    duration back_off_{};
    framing::timer<GroupRuntime> timer_;
};

}  // namespace lockstep::detail
