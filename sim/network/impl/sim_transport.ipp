#pragma once

#include <sim/network/sim_transport.hpp>

namespace lockstep::sim {

LOCKSTEP_DECL result<> sim_transport::start(const hello& self, const std::string& listen,
                                            std::vector<peer_address> peers, transport_callbacks callbacks) {
    if (!who_->alive) return make_error_code(errc::halted);
    if (network_.listening_.contains(listen)) return make_error_code(errc::address_in_use);
    network_.listening_[listen] = this;
    self_ = self;
    address_ = listen;
    callbacks_ = std::make_shared<transport_callbacks>(std::move(callbacks));
    session_ = std::make_shared<int>(0);
    for (auto& p : peers)
        if (p.node != self.node) peers_[p.node].address = p.address;
    dial();
    return {};
}

LOCKSTEP_DECL void sim_transport::stop() {
    const auto mine = network_.listening_.find(address_);
    if (mine != network_.listening_.end() && mine->second == this) network_.listening_.erase(mine);
    session_.reset();
    peers_.clear();
}

/// Periodically drops connections to dead or unreachable peers, and opens missing ones. Runs less often while all
/// connections are healthy.
LOCKSTEP_DECL void sim_transport::dial() {
    bool well = true;
    for (auto& [to, p] : peers_) {
        const bool open = network_.links_.open(who_->node, to) && network_.links_.open(to, who_->node);
        if (p.control.there && (p.control.is_gone() || (!open && network_.random_.one_in(16)))) disconnect(to, p);
        else if (!p.control.there && open) connect(to, p);
        if (p.bulk.wanted) dial_bulk(to, p, open);
        well = well && open && p.control.there && (!p.bulk.wanted || p.bulk.there);
    }
    network_.world_.after(well ? 4 * network_.options_.dial_every : network_.options_.dial_every, trace_kind::timer,
                          who_, 0, [this, session = std::weak_ptr(session_)] {
                              if (session.lock()) dial();
                          });
}

/// The bulk channel breaks independently. It reconnects only while the control channel is connected.
LOCKSTEP_DECL void sim_transport::dial_bulk(node_id to, peer& p, bool open) {
    if (p.bulk.there) {
        if (p.bulk.is_gone() || (!open && network_.random_.one_in(16))) p.bulk.there.reset();
    } else if (open && p.control.there && !p.control.is_gone() && !network_.random_.one_in(4)) {
        p.bulk.there = p.control.there;
        p.bulk.session = p.control.session;
        p.bulk.introduced = p.control.introduced;
        ++counters_.connects;
        tell_drained(to, p.bulk);
    }
}

LOCKSTEP_DECL bool message_network::break_bulk(node_id from, node_id to) {
    for (const auto& [address, transport] : listening_) {
        if (transport->self_.node != from) continue;
        const auto p = transport->peers_.find(to);
        if (p != transport->peers_.end() && p->second.bulk.there) {
            p->second.bulk.there.reset();
            return true;
        }
    }
    return false;
}

LOCKSTEP_DECL void sim_transport::connect(node_id to, peer& p) {
    const auto found = network_.listening_.find(p.address);
    if (found == network_.listening_.end() || !found->second->who_->alive) return;
    sim_transport& other = *found->second;
    const bool foreign = !self_.cluster.empty() && !other.self_.cluster.empty() && self_.cluster != other.self_.cluster;
    const bool stranger = !other.peers_.contains(self_.node);
    if (other.self_.node != to || foreign || stranger) {
        ++counters_.rejected;
        ++other.counters_.rejected;
        const std::string own = "node " + std::to_string(self_.node.value),
                          its = "node " + std::to_string(other.self_.node.value);
        tell_problem("node " + std::to_string(to.value) + " at " + p.address + " " +
                     (other.self_.node != to ? "identifies itself as " + its + ": check that peer's id and address"
                      : foreign
                          ? "belongs to another cluster: check that address and the state directories of both nodes"
                          : "does not list " + own + " as a peer: check the peer lists of both nodes"));
        if (stranger)
            other.tell_problem("refused a connection from " + own +
                               ": it is not a peer of this node. Check the peer lists of both nodes");
        else if (foreign)
            other.tell_problem(
                "refused a connection from " + own +
                ": it belongs to another cluster. Check its peer addresses and the state directories of both nodes");
        if (foreign && callbacks_->another_cluster)
            call([callbacks = callbacks_, to] { callbacks->another_cluster(to); });
        return;
    }
    p.control.there = other.who_;
    p.control.session = other.session_;
    ++counters_.connects;
    const auto tell = [](sim_transport& whom, hello said) {
        whom.call([&whom, callbacks = whom.callbacks_, said] {
            whom.introduced_[said.node] = said.disk;
            if (callbacks->connected) callbacks->connected(said);
        });
    };
    tell(*this, other.self_);
    tell(other, self_);
    p.control.introduced = std::max(told_at_, other.told_at_);
}

/// Reports each distinct problem once.
LOCKSTEP_DECL void sim_transport::tell_problem(const std::string& text) {
    if (!callbacks_->problem || !problems_.insert(text).second) return;
    call([callbacks = callbacks_, text] { callbacks->problem(text); });
}

LOCKSTEP_DECL void sim_transport::disconnect(node_id to, peer& p) {
    p.control.there.reset();
    call([callbacks = callbacks_, to] {
        if (callbacks->disconnected) callbacks->disconnected(to);
    });
}

LOCKSTEP_DECL sim_transport::odds sim_transport::odds_of(channel on) const {
    const message_options& o = network_.options_;
    if (on == channel::bulk)
        return {o.bulk_lost_one_in, o.bulk_repeated_one_in, o.bulk_broken_one_in, o.bulk_queue_bytes_max};
    return {o.lost_one_in, o.repeated_one_in, o.broken_one_in, o.queue_bytes_max};
}

LOCKSTEP_DECL bool sim_transport::send(node_id to, channel on, shared_bytes frame) {
    const auto found = peers_.find(to);
    if (!who_->alive || found == peers_.end()) {
        ++counters_.frames_dropped;
        return false;
    }
    way& w = found->second.way_of(on);
    const odds o = odds_of(on);
    const bool fits = w.under_way == 0 || w.under_way + frame.size() <= o.queue_bytes_max;
    w.wanted = true;
    if (!w.there || !fits) {
        w.refused = true;
        ++counters_.frames_dropped;
        return false;
    }
    random_generator& random = network_.random_;
    ++counters_.frames_sent;
    counters_.bytes_sent += frame.size();
    if (on == channel::bulk) counters_.bulk_bytes_sent += frame.size();
    message_counts& counts = network_.counts_;
    const std::uint64_t sent = trace_sent(network_.world_, who_->node, to, frame);
    if (random.one_in(o.broken_one_in)) {
        ++counts.broken;
        trace_lost(network_.world_, sent, to, "its way broke");
        if (on == channel::bulk) w.there.reset();
        else disconnect(to, found->second);
        return true;
    }
    if (random.one_in(o.lost_one_in)) {
        ++counts.lost;
        trace_lost(network_.world_, sent, to, "lost on the way");
        return true;
    }
    if (random.one_in(o.repeated_one_in)) {
        ++counts.repeated;
        carry(to, on, frame, sent);
    }
    carry(to, on, std::move(frame), sent);
    return true;
}

/// Returns a frame's delay, or nullopt if the link loses it. Bulk frames also queue for the bulk channel's limited
/// bandwidth; that queue does not delay control frames.
LOCKSTEP_DECL std::optional<duration> sim_transport::travel_time(node_id to, channel on, std::size_t bytes) {
    const std::optional<duration> delay = network_.links_.travel(who_->node, to, bytes);
    if (!delay || on == channel::control) return delay;
    way& w = peers_[to].bulk;
    const auto takes = bytes * std::uint64_t{1'000'000'000} / network_.options_.bulk_bytes_per_second;
    w.busy_until = std::max(w.busy_until, network_.world_.now()) + std::chrono::nanoseconds(takes);
    return w.busy_until - network_.world_.now() + *delay;
}

/// Returns a frame's final delay. A frame that would overtake another is held back if `in_order`, and otherwise
/// counted.
LOCKSTEP_DECL duration sim_transport::arrange(way& w, duration delay) {
    const time_point now = network_.world_.now();
    if (now + delay < w.last_arrival) {
        if (network_.options_.in_order) return w.last_arrival - now;
        ++network_.counts_.reordered;
    }
    w.last_arrival = std::max(w.last_arrival, now + delay);
    return delay;
}

LOCKSTEP_DECL void sim_transport::carry(node_id to, channel on, shared_bytes frame, std::uint64_t sent) {
    peer& p = peers_[to];
    way& w = p.way_of(on);
    const std::optional<duration> travel = travel_time(to, on, frame.size());
    if (!travel) return trace_lost(network_.world_, sent, to, "lost by the link");
    w.under_way += frame.size();
    // Never deliver a frame before the sender's hello.
    const duration delay = arrange(w, std::max(*travel, w.introduced - network_.world_.now()));
    const std::uint64_t digest = checksum(frame.view(), to.value);
    network_.world_.after(delay, trace_kind::message, who_, digest,
                          [this, to, on, size = frame.size(), session = std::weak_ptr(session_)] {
                              if (session.lock()) left(to, on, size);
                          });
    // A frame in flight is delivered even if its sender crashes.
    network_.world_.after(delay, trace_kind::message, w.there, digest,
                          [&network = network_, from = who_->node, disk = self_.disk, to, on, session = w.session,
                           address = p.address, sent, frame = std::move(frame)] {
                              const auto found = network.listening_.find(address);
                              if (found == network.listening_.end() || found->second->session_ != session.lock())
                                  return trace_lost(network.world_, sent, to, "the receiver is gone");
                              if (!network.links_.open(from, to))
                                  return trace_lost(network.world_, sent, to, "the link is cut");
                              if (!found->second->knows(from, disk))
                                  return trace_lost(network.world_, sent, to, "its sender is a stranger");
                              found->second->receive(from, on, frame, sent);
                          });
}

LOCKSTEP_DECL void sim_transport::left(node_id to, channel on, std::size_t bytes) {
    way& w = peers_[to].way_of(on);
    w.under_way -= bytes;
    if (on == channel::bulk) tell_drained(to, w);
}

LOCKSTEP_DECL void sim_transport::tell_drained(node_id to, way& bulk) {
    if (!bulk.there || !bulk.refused || bulk.under_way > network_.options_.bulk_queue_bytes_max / 2) return;
    bulk.refused = false;
    call([callbacks = callbacks_, to] {
        if (callbacks->drained) callbacks->drained(to);
    });
}

LOCKSTEP_DECL void sim_transport::receive(node_id from, channel on, const shared_bytes& frame, std::uint64_t sent) {
    trace_received(network_.world_, sent, from, who_->node, frame);
    ++counters_.frames_received;
    counters_.bytes_received += frame.size();
    if (on == channel::bulk) counters_.bulk_bytes_received += frame.size();
    const auto callbacks = callbacks_;
    if (callbacks->frame) callbacks->frame(from, on, frame);
}

}  // namespace lockstep::sim
