// The `byte_streams` concept: reliable, ordered connections between nodes, such as TCP connections.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <memory>
#include <string>
#include <vector>

namespace lockstep {

/// A `byte_streams` listens for connections and makes them. An address is a "host:port" string.
///
/// Threads: all calls and callbacks run on the event loop of one node. A callback never runs inside the call that
/// registered it.
///
/// Lifetime: a `stream` is held by a shared_ptr. Closing or destroying it cancels its pending operations; their
/// callbacks receive errc::cancelled or are destroyed without being called.
///
/// At most one read and one write may be pending on a stream. A read returns at least one byte, or an error
/// (end_of_stream, connection_lost). The implementation keeps the buffers of a write alive until the write is done.
/// After a failed write, any prefix of its bytes may have arrived. Bytes arrive in order, without gaps.
template <class B>
concept byte_streams =
    requires(B& b, typename B::stream& s, const std::string& address,
             unique_function<void(std::shared_ptr<typename B::stream>)> accepted,
             unique_function<void(result<std::shared_ptr<typename B::stream>>)> connected,
             unique_function<void(result<std::size_t>)> read_done, unique_function<void(error_code)> written,
             std::span<std::byte> into, std::vector<shared_bytes> buffers) {
        {
            b.listen(address, std::move(accepted))
        } -> std::same_as<result<>>;  // errors: address_in_use, address_invalid
        { b.stop_listening() };
        { b.connect(address, std::move(connected)) };  // takes no timeout; to give up, discard the resulting stream
        { s.read(into, std::move(read_done)) };
        { s.write(std::move(buffers), std::move(written)) };
        { s.close() };
    };

}  // namespace lockstep
