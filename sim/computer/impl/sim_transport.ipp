#pragma once

#include <sim/computer/sim_transport.hpp>

#include <lockstep/transport/stream_transport.hpp>

namespace lockstep::sim {

/// A transport without peers, which only carries join requests.
struct sim_transport::join_line : stream_transport<sim_runtime, sim_streams> {
    using stream_transport::stream_transport;
};

LOCKSTEP_DECL sim_transport::join_line& sim_transport::joins() {
    LOCKSTEP_ASSERT(streams_ != nullptr);
    if (!joins_) joins_ = std::make_shared<join_line>(*runtime_, *streams_, streams_->transport_options());
    return *joins_;
}

LOCKSTEP_DECL void sim_transport::ask_to_join(const std::string& address, key_hash inviter, shared_bytes request,
                                              unique_function<void(result<shared_bytes>)> answered) {
    joins().ask_to_join(address, inviter, std::move(request), std::move(answered));
}

LOCKSTEP_DECL result<> sim_transport::start(const hello& self, const std::string& listen,
                                            std::vector<peer_address> peers, transport_callbacks callbacks) {
    if (!who_->alive) return make_error_code(errc::halted);
    if (network_.listening_.contains(listen)) return make_error_code(errc::address_in_use);
    if (!key().empty()) {
        transport_callbacks for_joins;
        for_joins.join = std::move(callbacks.join);
        LOCKSTEP_TRY(joins().start(self, listen, {}, std::move(for_joins)));
    }
    if (!listen.empty()) network_.listening_[listen] = this;
    self_ = self;
    address_ = listen;
    callbacks_ = std::make_shared<transport_callbacks>(std::move(callbacks));
    session_ = std::make_shared<int>(0);
    if (!list_set_) list_.peers = std::move(peers);
    for (const peer_address& p : list_.peers)
        if (p.node != self.node) peers_[p.node].address = p.address;
    dial();
    return {};
}

LOCKSTEP_DECL void sim_transport::set_peers(peer_list list) {
    list_ = std::move(list);
    list_set_ = true;
    if (!session_ || !who_->alive) return;
    std::erase_if(guests_, [&](const auto& g) { return !framing::still_admitted(list_, g.second.said, g.second.key); });
    for (const peer_address& p : list_.peers)
        if (p.node != self_.node) peers_.try_emplace(p.node);
    for (auto& [to, p] : peers_) {
        const peer_address* listed = framing::find_peer(list_, to);
        const std::string address = listed ? listed->address : std::string();
        const bool moved = std::exchange(p.address, address) != address;
        const auto must_close = [&, node = to](const way& w) {
            return w.there && (moved || !framing::still_admitted(list_, {node, {}, {}, w.log_format}, w.key));
        };
        if (must_close(p.bulk)) end_bulk(to, p);
        if (must_close(p.control)) disconnect(to, p);
        if (moved && is_open(to)) connect(to, p);
    }
}

LOCKSTEP_DECL void sim_transport::stop() {
    const auto mine = network_.listening_.find(address_);
    if (mine != network_.listening_.end() && mine->second == this) network_.listening_.erase(mine);
    session_.reset();
    peers_.clear();
    guests_.clear();
    if (joins_) joins_->stop();
}

/// Periodically drops connections to dead or unreachable peers, and opens missing ones. Runs less often while all
/// connections are healthy.
LOCKSTEP_DECL void sim_transport::dial() {
    bool well = true;
    for (auto& [to, p] : peers_) {
        if (p.address.empty()) continue;
        const bool open = is_open(to);
        const bool is_refused = p.control.there && !p.control.there->alive && open && !network_.links_.is_down(to);
        if (p.control.there && (p.control.is_gone() || (!open && network_.random_.one_in(16)))) disconnect(to, p);
        else if (!p.control.there && open) connect(to, p);
        if (is_refused && callbacks_->gone) call([callbacks = callbacks_, node = to] { callbacks->gone(node); });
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
        if (p.bulk.is_gone() || (!open && network_.random_.one_in(16))) end_bulk(to, p);
    } else if (open && p.control.there && !p.control.is_gone() && !network_.random_.one_in(4)) {
        p.bulk.there = p.control.there;
        p.bulk.session = p.control.session;
        p.bulk.key = p.control.key;
        p.bulk.log_format = p.control.log_format;
        p.bulk.introduced = p.control.introduced;
        ++counters_.connects;
        tell_drained(to, p);
    }
}

LOCKSTEP_DECL bool message_network::break_bulk(node_id from, node_id to) {
    for (const auto& [address, transport] : listening_) {
        if (transport->self_.node != from) continue;
        const auto p = transport->peers_.find(to);
        if (p != transport->peers_.end() && p->second.bulk.there) {
            transport->end_bulk(to, p->second);
            return true;
        }
    }
    return false;
}

LOCKSTEP_DECL void sim_transport::connect(node_id to, peer& p) {
    const auto found = network_.listening_.find(p.address);
    if (found == network_.listening_.end() || !found->second->who_->alive) return;
    sim_transport& other = *found->second;
    if (!is_welcome(to, other)) {
        ++counters_.rejected;
        ++other.counters_.rejected;
        return;
    }
    p.control.there = other.who_;
    p.control.session = other.admit(self_, shown_key());
    p.control.key = list_.keyed ? other.key() : public_key{};
    p.control.log_format = other.self_.log_format;
    ++counters_.connects;
    const auto tell = [](sim_transport& whom, hello said, public_key proven) {
        whom.call([&whom, callbacks = whom.callbacks_, said, proven] {
            if (!whom.list_.admits_guests && !framing::still_admitted(whom.list_, said, proven)) return;
            whom.introduced_[said.node] = said.disk;
            if (callbacks->connected) callbacks->connected(said);
        });
    };
    tell(*this, other.self_, p.control.key);
    tell(other, self_, shown_key());
    p.control.introduced = std::max(told_at_, other.told_at_);
}

/// Takes the steps of the shipped handshake, and reports the first that fails.
LOCKSTEP_DECL bool sim_transport::is_welcome(node_id to, sim_transport& other) {
    const peer_address& listed = *framing::find_peer(list_, to);
    if (list_.keyed && !framing::is_listed(list_, to, other.key())) {
        tell_problem(other.key().empty() ? framing::describe_no_tls(listed) : framing::describe_other_key(listed));
        return false;
    }
    const auto rejected =
        framing::judge_hello({framing::protocol_version, self_, to}, shown_key(), other.self_, other.list_);
    if (!rejected) {
        if (other.self_.log_format >= list_.log_format_min) return true;
        tell_problem(framing::describe_old_format(other.self_, list_));
        return false;
    }
    if (callbacks_->removed && framing::proves_removal(rejected->answer, self_, list_.keyed))
        call([callbacks = callbacks_, to] { callbacks->removed(to); });
    else if (callbacks_->succeeded && framing::proves_succession(rejected->answer, self_))
        call([callbacks = callbacks_, to] { callbacks->succeeded(to); });
    else tell_problem(framing::describe(rejected->answer, self_, listed));
    if (!rejected->problem.empty()) other.tell_problem(rejected->problem);
    if (rejected->answer.reason == framing::refusal_reason::wrong_cluster && callbacks_->another_cluster)
        call([callbacks = callbacks_, to] { callbacks->another_cluster(to); });
    return false;
}

/// Returns the session of the peer's connections to this node.
LOCKSTEP_DECL std::weak_ptr<int> sim_transport::admit(const hello& said, const public_key& key) {
    guest& g = guests_[said.node];
    if (!g.session || g.key != key) g.session = std::make_shared<int>(0);
    g.said = said;
    g.key = key;
    return g.session;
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

/// Both ends notice, unless the link is cut.
LOCKSTEP_DECL void sim_transport::end_bulk(node_id to, peer& p) {
    const life there = std::exchange(p.bulk.there, nullptr);
    tell_interrupted(to);
    const auto other = network_.listening_.find(p.address);
    if (other != network_.listening_.end() && other->second->who_ == there && is_open(to))
        other->second->tell_interrupted(who_->node);
}

/// Unlike call(), it draws no delay: many scenarios depend on the exact sequence of delays.
LOCKSTEP_DECL void sim_transport::tell_interrupted(node_id peer_id) {
    network_.world_.schedule(told_at_, trace_kind::message, who_, 0,
                             [session = std::weak_ptr(session_), callbacks = callbacks_, peer_id] {
                                 if (session.lock() && callbacks->interrupted) callbacks->interrupted(peer_id);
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
    const std::size_t queued = found->second.lane_of(on).under_way;
    const bool fits = queued == 0 || queued + frame.size() <= o.queue_bytes_max;
    w.wanted = true;
    if (!w.there || !fits) {
        w.refused = true;
        ++counters_.frames_dropped;
        return false;
    }
    if (streams_) streams_->report({who_->node, w.key, {}});
    random_generator& random = network_.random_;
    ++counters_.frames_sent;
    counters_.bytes_sent += frame.size();
    if (on == channel::bulk) counters_.bulk_bytes_sent += frame.size();
    message_counts& counts = network_.counts_;
    const std::uint64_t sent = trace_sent(network_.world_, who_->node, to, frame);
    if (random.one_in(o.broken_one_in)) {
        ++counts.broken;
        trace_lost(network_.world_, sent, to, "its way broke");
        if (on == channel::bulk) end_bulk(to, found->second);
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
    if (!delay || on != channel::bulk) return delay;
    way& w = peers_[to].bulk;
    const auto takes = bytes * std::uint64_t{1'000'000'000} / network_.options_.bulk_bytes_per_second;
    w.busy_until = std::max(w.busy_until, network_.world_.now()) + std::chrono::nanoseconds(takes);
    return w.busy_until - network_.world_.now() + *delay;
}

/// Returns a frame's final delay. A frame that would overtake another is held back if `in_order`, and otherwise
/// counted.
LOCKSTEP_DECL duration sim_transport::arrange(lane& l, duration delay) {
    const time_point now = network_.world_.now();
    if (now + delay < l.last_arrival) {
        if (network_.options_.in_order) return l.last_arrival - now;
        ++network_.counts_.reordered;
    }
    l.last_arrival = std::max(l.last_arrival, now + delay);
    return delay;
}

LOCKSTEP_DECL void sim_transport::carry(node_id to, channel on, shared_bytes frame, std::uint64_t sent) {
    peer& p = peers_[to];
    const way& w = p.way_of(on);
    lane& l = p.lane_of(on);
    const std::size_t bytes = frame.size();
    parcel what{std::move(frame), sent, w.there, w.session, p.address};
    if (network_.links_.is_slow(who_->node, to) || !l.waiting.empty()) {
        l.under_way += bytes;
        l.waiting.push_back(std::move(what));
        return send_packets(to, on);
    }
    const std::optional<duration> travel = travel_time(to, on, bytes);
    if (!travel) return trace_lost(network_.world_, sent, to, "lost by the link");
    l.under_way += bytes;
    // Never deliver a frame before the sender's hello.
    deliver_after(arrange(l, std::max(*travel, w.introduced - network_.world_.now())), to, on, std::move(what));
}

/// Sends until the link's queue is full.
LOCKSTEP_DECL void sim_transport::send_packets(node_id to, channel on) {
    lane& l = peers_[to].lane_of(on);
    while (!l.waits_for_room && !l.waiting.empty()) {
        send_packet(to, on);
        const time_point room = network_.links_.room_at(who_->node, to);
        if (room <= network_.world_.now()) continue;
        l.waits_for_room = true;
        network_.world_.schedule(room, trace_kind::message, who_, 0, [this, to, on, session = std::weak_ptr(session_)] {
            if (!session.lock()) return;
            peers_[to].lane_of(on).waits_for_room = false;
            send_packets(to, on);
        });
    }
}

/// Delivers the frames that end in the next packet. The receiver also notices each part of a longer frame.
LOCKSTEP_DECL void sim_transport::send_packet(node_id to, channel on) {
    peer& p = peers_[to];
    lane& l = p.lane_of(on);
    const std::size_t packet_max = network_.links_.packet_bytes(who_->node, to);
    std::size_t ahead = 0;
    for (auto f = l.waiting.begin(); f != l.waiting.end() && ahead < l.first_sent + packet_max; ++f)
        ahead += f->frame.size();
    const std::size_t bytes = std::min(ahead - l.first_sent, packet_max);
    const time_point now = network_.world_.now();
    l.last_arrival =
        std::max({l.last_arrival, p.way_of(on).introduced, now + network_.links_.travel_surely(who_->node, to, bytes)});
    if (l.first_sent != 0 || ahead > bytes) deliver_part(l.last_arrival, to, on, l.waiting.front());
    l.first_sent += bytes;
    for (; !l.waiting.empty() && l.waiting.front().frame.size() <= l.first_sent; l.waiting.pop_front()) {
        l.first_sent -= l.waiting.front().frame.size();
        deliver_after(l.last_arrival - now, to, on, std::move(l.waiting.front()));
    }
}

LOCKSTEP_DECL void sim_transport::deliver_part(time_point at, node_id to, channel on, const parcel& begun) {
    network_.world_.schedule(
        at, trace_kind::message, begun.there, to.value,
        [&network = network_, from = who_->node, to, on, session = begun.session, address = begun.address] {
            const auto found = network.listening_.find(address);
            if (found == network.listening_.end() || session.expired() || !network.links_.open(from, to)) return;
            sim_transport& receiver = *found->second;
            receiver.arriving_[{from, on}] = receiver.runtime_ ? receiver.runtime_->now() : network.world_.now();
        });
}

LOCKSTEP_DECL void sim_transport::deliver_after(duration delay, node_id to, channel on, parcel what) {
    const std::uint64_t digest = checksum(what.frame.view(), to.value);
    network_.world_.after(delay, trace_kind::message, who_, digest,
                          [this, to, on, size = what.frame.size(), session = std::weak_ptr(session_)] {
                              if (session.lock()) left(to, on, size);
                          });
    // A frame in flight is delivered even if its sender crashes.
    network_.world_.after(delay, trace_kind::message, what.there, digest,
                          [&network = network_, from = who_->node, disk = self_.disk, to, on, session = what.session,
                           address = std::move(what.address), sent = what.sent, frame = std::move(what.frame)] {
                              const auto found = network.listening_.find(address);
                              if (found == network.listening_.end() || session.expired())
                                  return trace_lost(network.world_, sent, to, "the receiver is gone");
                              if (!network.links_.open(from, to))
                                  return trace_lost(network.world_, sent, to, "the link is cut");
                              if (!found->second->knows(from, disk))
                                  return trace_lost(network.world_, sent, to, "its sender is a stranger");
                              found->second->receive(from, on, frame, sent);
                          });
}

LOCKSTEP_DECL void sim_transport::left(node_id to, channel on, std::size_t bytes) {
    peer& p = peers_[to];
    p.lane_of(on).under_way -= bytes;
    if (on == channel::bulk) tell_drained(to, p);
}

LOCKSTEP_DECL void sim_transport::tell_drained(node_id to, peer& p) {
    const std::size_t queued = p.lane_of(channel::bulk).under_way;
    if (!p.bulk.there || !p.bulk.refused || queued > network_.options_.bulk_queue_bytes_max / 2) return;
    p.bulk.refused = false;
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
