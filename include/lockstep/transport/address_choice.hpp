// Chooses the address for each attempt to reach a peer: the one that its cluster lists, or one from this node's options.
// Either may be outdated. The handshake shows whether the right node has answered. No I/O.
#pragma once

#include <lockstep/concepts/transport.hpp>

#include <string>
#include <utility>

namespace lockstep::framing {

class address_choice {
public:
    address_choice(const peer_address& peer, const peer_list& list) : first_(peer.address) {
        const auto given = list.given_addresses.find(peer.node);
        if (given != list.given_addresses.end()) second_ = std::exchange(first_, given->second);
    }

    /// Empty if the peer has no address.
    const std::string& first() const noexcept { return first_; }
    bool has_two() const noexcept { return !second_.empty(); }
    bool has(const std::string& address) const { return address == first_ || (has_two() && address == second_); }

    const std::string& next() {
        return std::exchange(is_second_next_, !is_second_next_) && has_two() ? second_ : first_;
    }
    /// A peer that has answered at the given address has moved there, so the listed one is given up.
    void answered_at(const std::string& address) {
        if (address == first_) second_.clear();
        is_second_next_ = has_two();
    }

private:
    std::string first_;
    std::string second_;
    bool is_second_next_ = false;
};

}  // namespace lockstep::framing
