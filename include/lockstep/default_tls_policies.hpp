// The policies of the lower layer with links that can be encrypted. A program that uses them links lockstep::tls.
// Most programs use `cluster` or `shared_folder` with tls_policies.hpp, which has the same parts.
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
