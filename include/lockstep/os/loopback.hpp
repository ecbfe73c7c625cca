// Tells the addresses that only this machine can reach.
#pragma once

#include <boost/asio/ip/address.hpp>

namespace lockstep::detail {

inline bool is_loopback(const boost::asio::ip::address& address) {
    if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address.is_loopback();
    return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()).is_loopback();
}

}  // namespace lockstep::detail
