// Keeps the bytes that a node sends to all its peers below a rate. Runs on the event loop.
//
// Long writes wait for their turn, piece by piece, so that each connection shows signs of life. Pings and urgent frames
// never wait, and the others make up for them.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace lockstep::framing {

template <class Runtime>
class upload_pacer {
public:
    /// Takes the number of bytes that may be written now, which is at least 1.
    using writer = unique_function<void(std::size_t)>;

    explicit upload_pacer(Runtime& rt) : rt_(rt) {}
    ~upload_pacer() { stop(); }
    upload_pacer(const upload_pacer&) = delete;
    upload_pacer& operator=(const upload_pacer&) = delete;

    /// Precondition: the rate is not 0.
    void set_rate(std::uint64_t bytes_per_second) noexcept { rate_ = bytes_per_second; }
    bool is_limited() const noexcept { return rate_ != 0; }

    /// Counts a write that does not wait. Precondition: is_limited().
    void add_unpaced(std::size_t bytes) {
        free_at_ = std::min(free_after(bytes), std::max(free_at_, rt_.now() + debt_max));
    }

    /// Calls `write` for the first piece of `bytes`, perhaps inside this call. A connection has one such request at a
    /// time, which bounds the queues. Precondition: is_limited(), and `bytes` is not 0.
    void request(channel on, std::size_t bytes, writer write) {
        if (waiting() == 0 && free_at_ <= rt_.now()) return grant({bytes, std::move(write)});
        (on == channel::bulk ? bulk_ : control_).push_back({bytes, std::move(write)});
        set_timer();
    }

    /// Drops all requests.
    void stop() {
        if (timer_ != 0) rt_.cancel(std::exchange(timer_, 0));
        control_.clear();
        bulk_.clear();
    }

private:
    /// The unused time that counts as credit. It makes up for a late timer.
    static constexpr duration credit_max = std::chrono::milliseconds(100);
    /// If heartbeats alone exceed the rate, the next piece still leaves after this time.
    static constexpr duration debt_max = std::chrono::milliseconds(200);
    /// Pieces are so small that each waiting connection has this many turns a second.
    static constexpr std::uint64_t rounds_per_second = 20;
    static constexpr std::uint64_t piece_bytes_min = 1024;
    /// Entries go before contents, but leave them one piece in so many. Otherwise the peer would close the connection.
    static constexpr unsigned pieces_per_bulk_piece = 4;
    /// The headers of Ethernet, IP, TCP and TLS, which a metered link counts too.
    static constexpr std::uint64_t packet_header_bytes = 80;
    static constexpr std::uint64_t packet_payload_bytes = 1448;

    struct wish {
        std::size_t bytes = 0;
        writer write;
    };

    std::size_t waiting() const noexcept { return control_.size() + bulk_.size(); }

    time_point free_after(std::uint64_t bytes) const {
        const std::uint64_t on_wire = bytes + (bytes / packet_payload_bytes + 1) * packet_header_bytes;
        const duration takes(static_cast<duration::rep>(on_wire * std::uint64_t{std::nano::den} / rate_));
        return std::max(free_at_, rt_.now() - credit_max) + takes;
    }

    void grant(const wish& next) {
        const std::uint64_t share = std::max(rate_ / rounds_per_second / (waiting() + 1), piece_bytes_min);
        const auto piece = static_cast<std::size_t>(std::min<std::uint64_t>(next.bytes, share));
        free_at_ = free_after(piece);
        next.write(piece);
    }

    wish take_next() {
        const bool is_bulk_due = !bulk_.empty() && (control_.empty() || ++since_bulk_ >= pieces_per_bulk_piece);
        if (is_bulk_due) since_bulk_ = 0;
        std::deque<wish>& from = is_bulk_due ? bulk_ : control_;
        wish next = std::move(from.front());
        from.pop_front();
        return next;
    }

    void set_timer() {
        if (timer_ != 0 || waiting() == 0) return;
        timer_ = rt_.schedule(std::max(free_at_, rt_.now()), [this] {
            timer_ = 0;
            grant(take_next());  // whatever has been sent unpaced meanwhile
            while (waiting() != 0 && free_at_ <= rt_.now()) grant(take_next());
            set_timer();
        });
    }

    Runtime& rt_;
    std::uint64_t rate_ = 0;
    time_point free_at_ = time_point::min();  ///< when all bytes so far would have left at that rate
    std::deque<wish> control_;
    std::deque<wish> bulk_;
    unsigned since_bulk_ = 0;
    timer_id timer_ = 0;
};

}  // namespace lockstep::framing
