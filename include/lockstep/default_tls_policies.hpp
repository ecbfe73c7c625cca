// The real node with links that can be encrypted. A program that uses it links lockstep::tls.
#pragma once

#include <lockstep/default_policies.hpp>
#include <lockstep/os/tls_streams.hpp>

namespace lockstep {

/// `folder_node<default_tls_policies<my_observer>>`. Such a node runs in clusters with keys, and in open ones.
template <class Observer>
struct default_tls_policies : default_policies<Observer> {
    using byte_streams = tls_streams;
    using transport = stream_transport<asio_runtime, tls_streams>;
};

}  // namespace lockstep
