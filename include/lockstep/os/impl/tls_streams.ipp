#pragma once

#include <lockstep/os/tls_streams.hpp>

#include <lockstep/os/impl/tls_certificates.hpp>
#include <lockstep/os/impl/tls_connection.hpp>

#include <openssl/rand.h>

#include <utility>

namespace lockstep {
namespace detail {

template <class Secret>
Secret new_random() {
    Secret secret;
    LOCKSTEP_ASSERT(RAND_priv_bytes(secret.bytes.data(), static_cast<int>(secret.bytes.size())) == 1);
    return secret;
}

}  // namespace detail

LOCKSTEP_DECL tls_stream::tls_stream(std::shared_ptr<detail::tls_connection> connection)
    : connection_(std::move(connection)) {}

LOCKSTEP_DECL tls_stream::~tls_stream() { close(); }

LOCKSTEP_DECL void tls_stream::read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done) {
    connection_->read(into, std::move(done));
}

LOCKSTEP_DECL void tls_stream::write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done) {
    connection_->write(std::move(buffers), std::move(done));
}

LOCKSTEP_DECL void tls_stream::close() {
    // A dropped callback may own this stream.
    const auto kept = connection_;
    kept->close();
}

LOCKSTEP_DECL public_key tls_stream::peer_key() const { return connection_->peer_key(); }

LOCKSTEP_DECL bool tls_stream::is_certified() const { return connection_->peer_certificate() != nullptr; }

LOCKSTEP_DECL bool tls_stream::is_certified_for(const std::string& address) const {
    const auto where = split_address(address);
    return where && is_certified() && detail::names_host(connection_->peer_certificate(), where->host);
}

LOCKSTEP_DECL bool tls_stream::has_received() const { return connection_->has_received(); }

LOCKSTEP_DECL tls_streams::tls_streams(asio_runtime& rt, tls_streams_options options)
    : runtime_(rt), options_(options), tcp_(rt, options.tcp) {}

LOCKSTEP_DECL tls_streams::~tls_streams() {
    for (const auto& [number, h] : handshakes_) runtime_.cancel(h.deadline);
    if (next_look_ != 0) runtime_.cancel(next_look_);
}

LOCKSTEP_DECL private_key tls_streams::new_key() { return detail::new_random<private_key>(); }

LOCKSTEP_DECL invitation_secret tls_streams::new_secret() { return detail::new_random<invitation_secret>(); }

LOCKSTEP_DECL public_key tls_streams::set_key(const private_key& key) {
    identity_ = std::make_shared<const detail::tls_identity>(key);
    return identity_->key();
}

LOCKSTEP_DECL certificate_fault tls_streams::use_certificates(const certificate_files& files,
                                                              unique_function<void(const report&)> tell) {
    LOCKSTEP_ASSERT(!certificates_ && !files.empty());
    auto opened = std::make_unique<detail::tls_certificates>(files);
    if (opened->fault().code) return opened->fault();
    certificates_ = std::move(opened);
    tell_ = std::move(tell);
    for (const report& news : certificates_->take_news()) tell_(news);
    watch_certificates();
    return {};
}

LOCKSTEP_DECL std::chrono::seconds tls_streams::certificate_expiry() {
    certificates_->refresh();
    return certificates_->expiry();
}

LOCKSTEP_DECL void tls_streams::set_own_address(const std::string& address) {
    if (certificates_) certificates_->set_host(can_dial(address) ? split_address(address)->host : std::string());
}

LOCKSTEP_DECL void tls_streams::note_admission() {
    if (certificates_) certificates_->note_admission();
}

LOCKSTEP_DECL bool tls_streams::is_certificate_error(const error_code& error) {
    return error.category() == detail::certificate_errors();
}

/// A quiet cluster makes no new connection for months. Its operator must hear of a bad renewal before one is needed.
LOCKSTEP_DECL void tls_streams::watch_certificates() {
    next_look_ = runtime_.schedule(runtime_.now() + look_interval, [this] {
        certificates_->refresh();
        for (const report& news : certificates_->take_lasting_news()) tell_(news);
        watch_certificates();
    });
}

/// Three small files take less time to read than the handshake takes to compute, so the event loop does it.
LOCKSTEP_DECL std::shared_ptr<const detail::tls_identity> tls_streams::identity_for_stream() {
    if (!certificates_) return identity_;
    certificates_->refresh();
    for (const report& news : certificates_->take_news()) tell_(news);
    return certificates_->identity();
}

LOCKSTEP_DECL result<> tls_streams::listen(const std::string& address,
                                           unique_function<void(std::shared_ptr<stream>)> accepted) {
    return tcp_.listen(address, [this, accepted = std::move(accepted)](std::shared_ptr<asio_stream> tcp) {
        auto connection = std::make_shared<detail::tls_connection>(runtime_, std::move(tcp), options_.records_per_key);
        if (auto identity = identity_for_stream()) connection->accept(std::move(identity));
        accepted(std::make_shared<stream>(std::move(connection)));
    });
}

LOCKSTEP_DECL void tls_streams::connect(const std::string& address, connected_handler connected) {
    tcp_.connect(address, [this, connected = std::move(connected)](result<std::shared_ptr<asio_stream>> tcp) {
        if (!tcp) return connected(tcp.error());
        connected(std::make_shared<stream>(
            std::make_shared<detail::tls_connection>(runtime_, std::move(*tcp), options_.records_per_key)));
    });
}

LOCKSTEP_DECL void tls_streams::connect_secure(const std::string& address, connected_handler connected) {
    LOCKSTEP_ASSERT(identity_ || certificates_);
    using outcome = result<std::shared_ptr<stream>>;
    connect_as(nullptr, address, [this, address, connected = std::move(connected)](outcome first) mutable {
        const bool may_have_former_files = is_certificate_error(first.error()) && certificates_->former_identity();
        if (!may_have_former_files) return connected(std::move(first));
        connect_as(certificates_->former_identity(), address,
                   [refusal = first.error(), connected = std::move(connected)](outcome second) {
                       connected(second ? std::move(second) : outcome(refusal));
                   });
    });
}

LOCKSTEP_DECL void tls_streams::connect_as(std::shared_ptr<const detail::tls_identity> identity,
                                           const std::string& address, connected_handler connected) {
    tcp_.connect(address, [this, identity = std::move(identity),
                           connected = std::move(connected)](result<std::shared_ptr<asio_stream>> tcp) mutable {
        if (!tcp) return connected(tcp.error());
        if (!identity) identity = identity_for_stream();
        begin_handshake(*identity, std::move(*tcp), std::move(connected));
    });
}

LOCKSTEP_DECL void tls_streams::begin_handshake(const detail::tls_identity& identity, std::shared_ptr<asio_stream> tcp,
                                                connected_handler connected) {
    const std::uint64_t number = ++last_handshake_;
    const auto connection =
        std::make_shared<detail::tls_connection>(runtime_, std::move(tcp), options_.records_per_key);
    const timer_id deadline = runtime_.schedule(runtime_.now() + options_.handshake_timeout,
                                                [this, number] { end_handshake(number, errc::timed_out); });
    handshakes_.emplace(number, handshake{std::make_shared<stream>(connection), deadline, std::move(connected)});
    connection->dial(identity, [this, number](error_code error) { end_handshake(number, error); });
}

LOCKSTEP_DECL void tls_streams::end_handshake(std::uint64_t number, error_code error) {
    handshake ended = std::move(handshakes_.at(number));
    handshakes_.erase(number);
    runtime_.cancel(ended.deadline);
    if (error) ended.connected(error);
    else ended.connected(std::move(ended.dialled));
}

}  // namespace lockstep
