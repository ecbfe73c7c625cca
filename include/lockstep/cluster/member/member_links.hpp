// A member's transport: where it listens, which peers it links, when each of them was last heard, and which links rest.
#pragma once

#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/changes/invitations.hpp>
#include <lockstep/cluster/member/changes/member_changes.hpp>
#include <lockstep/cluster/member/link_rests.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/members_report.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/concepts/policies.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P>
class member_links {
    static constexpr bool is_measured = measures_links<typename P::transport>;
    static constexpr bool can_rest = rests_links<typename P::transport>;

public:
    member_links(const member_options& options, typename P::runtime& rt, typename P::byte_streams& streams)
        : options_(options), rt_(rt), transport_(rt, streams), rests_(can_rest ? options.rest_after : duration{}) {
        if constexpr (checks_certificates<typename P::transport>)
            if (!options.certificates.empty()) transport_.require_certificates();
    }

    auto& transport(this auto& self) noexcept { return self.transport_; }

    std::string own_address() const { return reachable_address(options_); }
    /// Whether this node can send to `node`, which may be itself.
    bool is_connected(node_id node) const {
        return node == options_.id || transport_.is_connected(node, channel::control);
    }

    /// The error that listening would give now.
    start_result try_listen() {
        if constexpr (requires { transport_.try_listen(options_.listen); })
            if (!options_.listen.empty())
                if (auto up = transport_.try_listen(options_.listen); !up) return cannot_listen(up.error());
        return {};
    }

    bool listens() const noexcept { return !options_.listen.empty() && !lacks_address_; }
    /// Lets start() go on if this machine lacks the address to listen on. Returns a line for the log if it does.
    std::string do_without_absent_address() {
        if constexpr (listens_later<typename P::transport>) {
            if (const start_result tried = try_listen(); is_absent_address(tried.code)) {
                lacks_address_ = true;
                listen_again_after(tried.code);
                return tried.text + ". A learner needs no address, so this node only dials the others";
            }
        }
        return {};
    }
    /// Call regularly once started. Returns true when the address has come back, and the node listens.
    bool try_listen_again() {
        if constexpr (listens_later<typename P::transport>) {
            if (listen_at_ <= rt_.now()) {
                const result<> up = transport_.listen(options_.listen);
                lacks_address_ = !up;
                listen_again_after(up ? error_code() : up.error());
                return !lacks_address_;
            }
        }
        return false;
    }

    /// Precondition: follow() was called with this roster.
    start_result start(const hello& self, const roster& known, transport_callbacks callbacks) {
        if (options_.upload_limit != 0) {
            if constexpr (limits_upload<typename P::transport>) transport_.limit_upload(options_.upload_limit);
            else return {errc::unsupported, "upload_limit: the transport has no limit_upload()"};
        }
        stir();
        linked_since_ = rt_.now();
        const result<> up =
            transport_.start(self, listens() ? options_.listen : std::string(), known.peers(), std::move(callbacks));
        return up ? start_result{} : cannot_listen(up.error());
    }

    /// Whether the members of an earlier cluster may not have had the time to dial this node since start().
    bool is_early() const { return rt_.now() - linked_since_ < options_.founding_wait; }

    /// Links the members of the roster, and no others. Returns the peers that were linked and are no more.
    std::set<node_id> follow(const roster& known) {
        wake_all();
        if constexpr (changes_peers<typename P::transport>) {
            peer_list list = known.links();
            list.is_dialled = list.is_dialled && listens();
            list.log_format_min = std::max(list.log_format_min, options_.peer_log_format_min);
            transport_.set_peers(std::move(list));
        }
        std::set<node_id> gone = std::exchange(linked_, {});
        for (const peer_address& peer : known.peers()) {
            linked_.insert(peer.node);
            gone.erase(peer.node);
        }
        for (const node_id peer : gone) {
            heard_.erase(peer);
            gone_.erase(peer);
            unconnected_since_.erase(peer);
            rests_.forget(peer);
        }
        std::erase_if(guests_, [this](const auto& guest) { return !linked_.contains(guest.first); });
        return gone;
    }

    /// A guest keeps its connection when it becomes a peer, so the transport does not report its hello again.
    void keep_hello(const hello& guest) {
        if (guests_.size() >= guests_max) guests_.erase(guests_.begin());
        guests_[guest.node] = guest;
    }
    std::optional<hello> take_hello(node_id former_guest) {
        const auto kept = guests_.extract(former_guest);
        return kept ? std::optional(kept.mapped()) : std::nullopt;
    }

    bool send(node_id to, const envelope_body& message, channel on) {
        const bool is_use = rests_.is_enabled() && !is_routine(message) && is_connected(to);
        if (is_use && wake(to)) transmit(to, to_wire(rest_note::wake), channel::urgent);
        return transmit(to, message, on);
    }

    void ask_to_join(const invitation& to, const join_request& request,
                     unique_function<void(result<join_answer>)> done) {
        transport_.ask_to_join(to.address, to.inviter, encode_member_message(options_.group, request),
                               [done = std::move(done)](result<shared_bytes> bytes) {
                                   done(bytes ? decode_member_message<join_answer>(*bytes) : bytes.error());
                               });
    }

    /// Returns the body within `into`, or null for a frame that is no message of this group.
    envelope_body* decode(const shared_bytes& frame, envelope& into) {
        if (!decode_envelope_into(into, frame) && into.group == options_.group) return &into.body;
        ++malformed_frames_;
        return nullptr;
    }
    std::uint64_t malformed_frames() const noexcept { return malformed_frames_; }

    /// Call when the member begins to start, and then for each message that a peer sends.
    void begin_silence() { started_at_ = rt_.now(); }
    void heard(node_id peer, const envelope_body& message) {
        const time_point now = heard_[peer] = rt_.now();
        gone_.erase(peer);
        if (!rests_.is_enabled()) return;
        if (!is_routine(message)) wake(peer);
        else if (rest_note_in(message) == rest_note::offer) rests_.take_offer(peer, now);
        rests_.heard(peer, now);
    }

    /// Call when the transport reports that the peer's process has ended.
    void gone(node_id peer) {
        if (linked_.contains(peer)) gone_.insert(peer);
    }

    // --- rest: see link_rests.hpp ---

    bool rests(node_id peer) const { return rests_.rests(peer); }
    bool is_at_rest() const { return rests_.is_node_at_rest(rt_.now()); }
    /// The node has work of its own. Its links rest on.
    void stir() { rests_.stir(rt_.now()); }
    /// Returns whether the link has rested.
    bool wake(node_id peer) {
        if (!rests_.is_enabled() || !linked_.contains(peer) || !rests_.use(peer, rt_.now())) return false;
        set_resting(peer, false);
        return true;
    }
    void wake_all() {
        stir();
        for (const node_id peer : linked_) wake(peer);
    }
    /// Returns false for a heartbeat that a resting member without a vote can do without.
    bool try_beat(const raft::message& m, const raft::configuration& members) {
        const auto* const beat = std::get_if<raft::heartbeat>(&m.body);
        return !beat || !rests(m.to) || members.is_voter(m.to) || rests_.try_beat(m.to, *beat, rt_.now());
    }
    /// Lets the unused links rest. Call before report(), which gives the core the patience for an offer.
    void begin_rests(const raft::core& core) {
        if (!rests_.is_enabled()) return;
        const raft::configuration& members = core.configuration().value;
        const node_id leader = core.leader();
        for (const node_id peer : linked_) {
            if (arriving_at(peer) > reported_at_) wake(peer);
            // A learner that returns dials this node. A voter may be needed at any moment.
            const bool may_rest = is_connected(peer) ? is_well_connected(peer) : !members.is_voter(peer);
            const bool has_heartbeats = leader == options_.id || leader == peer;
            if (may_rest && rests_.try_rest(peer, is_connected(peer), has_heartbeats, rt_.now()))
                set_resting(peer, true);
        }
        if (!members.is_voter(options_.id) && rests_.try_offer(leader, rt_.now()))
            transmit(leader, to_wire(rest_note::offer), channel::urgent);
    }

    /// As in `measures_links`. Other transports know neither.
    duration round_trip(node_id peer) const {
        if constexpr (is_measured) return std::min(transport_.round_trip(peer), raft::round_trip_max);
        else return {};
    }
    time_point arriving_at(node_id peer, channel on) const {
        if constexpr (is_measured) return transport_.arriving_at(peer, on);
        else return {};
    }

    /// Replaces the listed address of each peer that has answered at another one.
    members_status with_reached_addresses(members_status all) const {
        if constexpr (requires { transport_.reached_at(no_node); })
            for (member_status& m : all.list)
                if (std::string reached = transport_.reached_at(m.id); !reached.empty()) m.address = std::move(reached);
        return all;
    }

    /// This node, and the peers that it has heard, and could send to, within the last election time-out. Leaves
    /// out those whose process has ended since.
    std::set<node_id> reachable() const {
        std::set<node_id> nodes{options_.id};
        for (const auto& [node, at] : heard_)
            if (!gone_.contains(node) && std::max(silence_of(node), unconnected_for(node)) <= timeout_for(node))
                nodes.insert(node);
        return nodes;
    }
    /// Empty if the peer is reachable and connected. `beats`: one of the two nodes leads. Without heartbeats, nodes
    /// hear each other only when they ask for their progress.
    std::string why_unreachable(node_id peer, bool beats) const {
        if (!transport_.is_connected(peer, channel::control)) {
            if constexpr (is_measured) return transport_.why_unconnected(peer);
            else return "there is no connection";
        }
        const bool is_silent = silence_of(peer) > timeout_for(peer) + (beats ? duration{} : questions_apart_max);
        return is_silent ? "it is connected, but does not answer" : "";
    }
    /// Whether the transport has reported why the peer is not connected.
    bool has_explained(node_id peer) const { return detail::has_explained(transport_, peer); }
    /// How long ago the peer last sent something, without the silence of a rest. If it sent nothing yet: how long ago
    /// this node started.
    duration silence_of(node_id peer) const {
        const auto last = heard_.find(peer);
        const time_point now = rt_.now();
        if (last == heard_.end()) return now - started_at_;
        return now - std::max({last->second, arriving_at(peer), std::min(rests_.excused_until(peer), now)});
    }

    /// Tells the core, through `step`, what has changed on the links since the last call.
    template <class Step>
    void report(const raft::configuration& members, Step step) {
        const time_point since = std::exchange(reported_at_, rt_.now());
        duration longest{};
        std::vector<node_id> sending;
        for (const node_id peer : linked_) {
            if (transport_.is_connected(peer, channel::control)) unconnected_since_.erase(peer);
            else unconnected_since_.try_emplace(peer, reported_at_);
            if (members.is_voter(peer)) longest = std::max(longest, round_trip(peer));
            if (arriving_at(peer) > since) sending.push_back(peer);
        }
        // To the core, few heartbeats are like a long link: its time-outs grow by at least two round trips.
        if (rests_.has_offered(reported_at_) && !members.is_voter(options_.id))
            longest += link_rests::beat_interval / 2;
        if (std::exchange(reported_round_trip_, longest) != longest) step(raft::input::round_trip{longest});
        for (const node_id peer : sending) step(raft::input::arriving{peer});
    }

private:
    static constexpr duration questions_apart_max = std::chrono::seconds(2);
    static constexpr std::size_t guests_max = 256;
    static constexpr duration listen_interval = std::chrono::seconds(5);

    bool transmit(node_id to, const envelope_body& message, channel on) {
        if (!is_measured && on == channel::urgent) on = channel::control;
        return transport_.send(to, on, encode_envelope(options_.group, message));
    }

    /// At rest, only the urgent connection would notice soon that the peer is gone.
    bool is_well_connected(node_id peer) const {
        return transport_.is_connected(peer, channel::urgent) && why_unreachable(peer, /*beats=*/false).empty();
    }
    void set_resting([[maybe_unused]] node_id peer, [[maybe_unused]] bool is_resting) {
        if constexpr (can_rest) transport_.set_resting(peer, is_resting);
    }

    /// A name that was not found is not looked up again, since that blocks the event loop.
    void listen_again_after(const error_code& failure) {
        listen_at_ = failure && failure != errc::host_not_found ? rt_.now() + listen_interval : never;
    }

    duration timeout_for(node_id peer) const { return raft::timeout_max(options_.raft, round_trip(peer)); }
    duration unconnected_for(node_id peer) const {
        const auto since = unconnected_since_.find(peer);
        if (since == unconnected_since_.end() || transport_.is_connected(peer, channel::control)) return {};
        return rt_.now() - since->second;
    }
    time_point arriving_at(node_id peer) const {
        return std::max(arriving_at(peer, channel::control), arriving_at(peer, channel::bulk));
    }

    start_result cannot_listen(const error_code& why) const {
        return {why, "cannot listen on " + options_.listen + ": " + why.message(), start_option::listen};
    }

    const member_options& options_;
    typename P::runtime& rt_;
    typename P::transport transport_;
    link_rests rests_;
    bool lacks_address_ = false;
    time_point listen_at_ = never;
    std::set<node_id> linked_;             ///< the peers, as the transport has them
    std::map<node_id, time_point> heard_;  ///< time of the last valid message from each peer
    std::set<node_id> gone_;               ///< until they are heard again
    std::map<node_id, time_point> unconnected_since_;
    std::map<node_id, hello> guests_;
    time_point started_at_{};
    time_point linked_since_{};
    time_point reported_at_{};
    duration reported_round_trip_{};
    std::uint64_t malformed_frames_ = 0;
};

}  // namespace lockstep
