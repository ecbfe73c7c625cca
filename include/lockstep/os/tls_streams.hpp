// The `secure_streams` of a real node: mutual TLS 1.3 by OpenSSL, on top of asio_streams. The ends prove Ed25519 keys, or
// show certificates of an authority. A program that uses it links libssl (the CMake target lockstep::tls).
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/os/asio_streams.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace lockstep {
namespace detail {
class tls_certificates;
class tls_connection;
class tls_identity;
}  // namespace detail

/// A TCP connection, clear or encrypted. After close() or destruction, its callbacks are dropped without being called.
class tls_stream {
public:
    LOCKSTEP_DECL explicit tls_stream(std::shared_ptr<detail::tls_connection> connection);
    LOCKSTEP_DECL ~tls_stream();
    tls_stream(const tls_stream&) = delete;
    tls_stream& operator=(const tls_stream&) = delete;

    /// Fails with `corrupt` if the handshake fails, or if bytes were changed on their way. The end of the stream is not
    /// authenticated. Precondition: `into` is not empty, and stays valid until `done` or close().
    LOCKSTEP_DECL void read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done);
    LOCKSTEP_DECL void write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done);
    LOCKSTEP_DECL void close();
    /// Empty on a clear stream, and until the other end has proven its key.
    LOCKSTEP_DECL public_key peer_key() const;
    /// Whether the other end has shown a valid certificate of an authority. peer_key() is then empty.
    LOCKSTEP_DECL bool is_certified() const;
    /// Whether that certificate also names the host of `address`, which is "host:port".
    LOCKSTEP_DECL bool is_certified_for(const std::string& address) const;
    /// Whether the other end has begun a handshake.
    LOCKSTEP_DECL bool has_received() const;

private:
    std::shared_ptr<detail::tls_connection> connection_;
};

struct tls_streams_options {
    asio_streams_options tcp;
    /// Time limit for the handshake of connect_secure(). The owner of an accepted stream sets its own limit.
    duration handshake_timeout = std::chrono::seconds(4);
    /// A sender changes its traffic key after this many records. AES-GCM allows about 2^24 (RFC 8446, section 5.5).
    std::uint64_t records_per_key = std::uint64_t{1} << 22;
};

/// Models `certified_streams` (docs/concepts/secure_streams.md). The runtime must outlive this object and its streams.
/// The destructor drops pending callbacks, but existing streams stay usable.
class tls_streams {
public:
    using stream = tls_stream;
    using connected_handler = unique_function<void(result<std::shared_ptr<stream>>)>;

    LOCKSTEP_DECL explicit tls_streams(asio_runtime& rt, tls_streams_options options = {});
    LOCKSTEP_DECL ~tls_streams();
    tls_streams(const tls_streams&) = delete;
    tls_streams& operator=(const tls_streams&) = delete;

    /// Calls `accepted` before any handshake, so that the caller can limit the number and duration of handshakes.
    /// Errors: those of asio_streams::listen().
    LOCKSTEP_DECL result<> listen(const std::string& address, unique_function<void(std::shared_ptr<stream>)> accepted);
    void stop_listening() { tcp_.stop_listening(); }
    /// The port that is listened on; 0 if none.
    std::uint16_t listening_port() const { return tcp_.listening_port(); }
    static bool can_dial(std::string_view address) { return asio_streams::can_dial(address); }
    /// Makes a clear stream. Errors: those of asio_streams::connect().
    LOCKSTEP_DECL void connect(const std::string& address, connected_handler connected);

    /// Keys and secrets come from OpenSSL's generator for private values.
    LOCKSTEP_DECL private_key new_key();
    LOCKSTEP_DECL invitation_secret new_secret();
    /// Any 32 bytes are a valid key.
    LOCKSTEP_DECL public_key set_key(const private_key& key);
    /// Errors: those of connect(), end_of_stream (the other end closed during the handshake), corrupt (it speaks
    /// something else). Precondition: set_key() or use_certificates() has succeeded.
    LOCKSTEP_DECL void connect_secure(const std::string& address, connected_handler connected);

    /// Later streams use these files in place of a key. They are read again for each stream, and each second. `tell`
    /// gets lines for the operator, perhaps inside a call, and must not call this object. Precondition: called once.
    LOCKSTEP_DECL certificate_fault use_certificates(const certificate_files& files,
                                                     unique_function<void(const report&)> tell);
    /// Counts the certificate's issuers too. Precondition: use_certificates() has succeeded.
    LOCKSTEP_DECL std::chrono::seconds certificate_expiry();
    /// The address that the peers check this end's certificate against, or nothing. A certificate that lacks its host
    /// does not replace one that names it. Has no effect without certificates, like note_admission().
    LOCKSTEP_DECL void set_own_address(const std::string& address);
    /// Call when a peer has admitted this end. If the peers know it by another address, a renewal must then keep one of
    /// the certificate's hosts.
    LOCKSTEP_DECL void note_admission();
    /// Whether connect_secure() has refused the other end's certificate. The message continues "its certificate".
    LOCKSTEP_DECL static bool is_certificate_error(const error_code& error);

private:
    struct handshake {
        std::shared_ptr<stream> dialled;
        timer_id deadline = 0;
        connected_handler connected;
    };
    static constexpr duration look_interval = std::chrono::seconds(1);

    LOCKSTEP_DECL std::shared_ptr<const detail::tls_identity> identity_for_stream();
    LOCKSTEP_DECL void watch_certificates();
    /// A null `identity` stands for the present one.
    LOCKSTEP_DECL void connect_as(std::shared_ptr<const detail::tls_identity> identity, const std::string& address,
                                  connected_handler connected);
    LOCKSTEP_DECL void begin_handshake(const detail::tls_identity& identity, std::shared_ptr<asio_stream> tcp,
                                       connected_handler connected);
    LOCKSTEP_DECL void end_handshake(std::uint64_t number, error_code error);

    asio_runtime& runtime_;
    tls_streams_options options_;
    std::shared_ptr<const detail::tls_identity> identity_;  ///< null until set_key()
    std::map<std::uint64_t, handshake> handshakes_;         ///< of connect_secure(), by number
    std::uint64_t last_handshake_ = 0;
    std::unique_ptr<detail::tls_certificates> certificates_;  ///< null until use_certificates()
    unique_function<void(const report&)> tell_;
    timer_id next_look_ = 0;
    asio_streams tcp_;  ///< destroyed first, which drops the callbacks that refer to this object
};

static_assert(certified_streams<tls_streams>, "see docs/concepts/secure_streams.md");

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/tls_streams.ipp>
#endif
