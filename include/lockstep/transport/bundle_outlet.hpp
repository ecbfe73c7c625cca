// Gives a transport the bundles for one host and channel, as far as it has room for them.
#pragma once

#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/bundle_queue.hpp>

#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::detail {

class bundle_outlet {
public:
    enum class obstacle : std::uint8_t { none, no_room, no_connection };

    struct outcome {
        obstacle met = obstacle::none;
        bool has_dropped = false;                               ///< a bundle was too long for the transport
        std::vector<std::pair<group_id, link_number>> drained;  ///< as in bundle_queue::load
    };

    bundle_queue& waiting() noexcept { return waiting_; }
    bool empty() const noexcept { return refused_.empty() && waiting_.empty(); }

    /// `last` is the stamp of this host's last bundle, and advances with each new one.
    template <transport Transport>
    outcome flush(Transport& wire, node_id host, channel on, std::size_t queued_bytes_max, bundle_stamp& last) {
        outcome done;
        while (!empty() && done.met == obstacle::none) {
            const std::size_t room = wire.queued_bytes(host, on) < queued_bytes_max ? room_of(wire, host, on) : 0;
            if (room == 0) done.met = obstacle::no_room;
            else send(wire, host, on, next_bundle(room, last, done), done);
        }
        return done;
    }

private:
    template <class Transport>
    static std::size_t room_of(Transport& wire, node_id host, channel on) {
        if constexpr (measures_room<Transport>) return wire.room(host, on).value_or(bundle_queue::any_room);
        else return bundle_queue::any_room;
    }

    shared_bytes next_bundle(std::size_t room, bundle_stamp& last, outcome& done) {
        if (!refused_.empty()) return std::exchange(refused_, {});
        bundle_queue::load load = waiting_.take(room);
        done.drained.append_range(load.drained);
        ++last.serial;
        return encode_bundle({last, std::move(load.items)});
    }

    template <class Transport>
    void send(Transport& wire, node_id host, channel on, const shared_bytes& bundle, outcome& done) {
        const bool is_taken = wire.send(host, on, bundle);
        if (is_taken) return;
        if (wire.queued_bytes(host, on) > 0) done.met = obstacle::no_room;
        else if (!wire.is_connected(host, on)) done.met = obstacle::no_connection;
        // A bundle that an empty queue refuses will never fit. It must not block the other groups.
        if (done.met == obstacle::none) done.has_dropped = true;
        else refused_ = bundle;
    }

    bundle_queue waiting_;
    shared_bytes refused_;  ///< the next bundle, which the transport has not taken yet
};

}  // namespace lockstep::detail
