// Listens at an address, and notices when a member of any cluster dials it. It sends no frame.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>

#include <deque>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::framing {

/// A member of an open cluster names its cluster in its hello. A member with a key proves that key, and hangs up on
/// meeting an unknown one. A port probe does neither, with or without TLS. Runs on the event loop.
template <byte_streams Streams>
class member_listener {
public:
    /// `streams` must outlive the listener. They need a key to notice members with keys.
    explicit member_listener(Streams& streams) : streams_(streams) {}
    ~member_listener() { streams_.stop_listening(); }
    member_listener(const member_listener&) = delete;
    member_listener& operator=(const member_listener&) = delete;

    result<> listen(const std::string& address) {
        return streams_.listen(address, [this](const std::shared_ptr<stream>& s) { accept(s); });
    }
    bool has_met_member() const noexcept { return has_met_member_; }

private:
    using stream = typename Streams::stream;
    static constexpr std::size_t connections_max = 128;  ///< one more closes the oldest

    void accept(const std::shared_ptr<stream>& s) {
        if (connections_.size() == connections_max) connections_.pop_front();
        connections_.push_back(std::make_shared<framed_stream<stream>>(s, handshake_bytes_max));
        auto& connection = *connections_.back();
        typename framed_stream<stream>::callbacks c;
        c.received = [](std::size_t) {};
        c.arrived = [this, &connection](const frame& f) {
            if (names_cluster(f)) has_met_member_ = true;
            connection.close();
        };
        c.broken = [this, s](error_code) {
            if (has_proven_key(*s)) has_met_member_ = true;
        };
        connection.start(std::move(c));
    }

    static bool names_cluster(const frame& f) {
        if (f.type != frame_type::hello) return false;
        const auto m = decode_hello(f.payload.view());
        return m && !m->from.cluster.empty();
    }
    static bool has_proven_key([[maybe_unused]] const stream& s) {
        if constexpr (secure_streams<Streams>) return !s.peer_key().empty();
        else return false;
    }

    Streams& streams_;
    std::deque<std::shared_ptr<framed_stream<stream>>> connections_;
    bool has_met_member_ = false;
};

}  // namespace lockstep::framing
