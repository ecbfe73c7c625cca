// Tests whether a type fulfils the requirements of `secure_streams` (docs/concepts/secure_streams.md).
//
// The Fixture is that of byte_streams_conformance.hpp. Its machines have no keys yet.
// check_secure_streams<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/testing/byte_streams_conformance.hpp>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class secure_streams_check : conformance_suite<Fixture> {
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_, suite::make_;
    using streams = typename Fixture::streams;
    using stream_ptr = std::shared_ptr<typename streams::stream>;
    static_assert(secure_streams<streams>);

public:
    explicit secure_streams_check(fixture_maker<Fixture> fixtures) : suite(std::move(fixtures)) {}
    std::vector<std::string> run() {
        run_byte_streams("clear streams between machines with keys: ", false);
        run_byte_streams("secure streams: ", true);
        run("keys and secrets are new", [](auto& c) { c.fresh(); });
        run("each end learns the key of the other", [](auto& c) { c.keys(true); });
        run("a clear stream has no key", [](auto& c) { c.keys(false); });
        run("a listener without a key takes no secure stream", [](auto& c) { c.keyless(); });
        return std::move(failures_);
    }

private:
    static constexpr duration patience = std::chrono::seconds(20);

    static public_key give_key(streams& s) { return s.set_key(s.new_key()); }

    void run_byte_streams(const std::string& prefix, bool secure) {
        const auto with_keys = [this] {
            auto fixture = make_();
            give_key(fixture->dialler());
            give_key(fixture->listener());
            return fixture;
        };
        for (const auto& failure : byte_streams_check<Fixture>(with_keys, secure).run())
            failures_.push_back(prefix + failure);
    }

    template <class Check>
    void run(std::string name, Check check) {
        suite::with_fixture(std::move(name), [&] {
            check(*this);
            dialled_.reset();
            accepted_ = nullptr;
            read_.reset();
        });
    }

    /// The listener reads once, and closes a stream that starts like TLS, as a transport does.
    bool connect(bool secure) {
        const std::string address = fixture_->address();
        const auto listening = fixture_->listener().listen(address, [this](stream_ptr s) {
            accepted_ = std::move(s);
            accepted_->read(buffer_, [this](result<std::size_t> count) {
                read_ = count;
                if (count && buffer_[0] == tls_prefix[0]) accepted_->close();
            });
        });
        if (!expect(listening.has_value(), "listen failed")) return false;
        const auto connected = [this](result<stream_ptr> s) { dialled_ = std::move(s); };
        if (secure) fixture_->dialler().connect_secure(address, connected);
        else fixture_->dialler().connect(address, connected);
        return expect(fixture_->drive([&] { return dialled_.has_value(); }, patience), "the callback was not called");
    }

    void fresh() {
        streams& a = fixture_->dialler();
        streams& b = fixture_->listener();
        const private_key key = a.new_key();
        expect(key.bytes != a.new_key().bytes && key.bytes != b.new_key().bytes, "a key was given twice");
        const invitation_secret secret = a.new_secret();
        expect(!secret.empty() && secret != a.new_secret() && secret != b.new_secret(), "a secret was given twice");
        expect(!a.set_key(key).empty(), "the public key is empty");
        expect(a.set_key(key) == b.set_key(key), "one private key has two public keys");
        expect(a.set_key(key) != give_key(b), "two private keys have one public key");
    }

    void keys(bool secure) {
        const public_key dialler = give_key(fixture_->dialler()), listener = give_key(fixture_->listener());
        if (!connect(secure) || !expect(dialled_->has_value(), "the connection was not made")) return;
        const stream_ptr dialled = **dialled_;
        expect(dialled->peer_key() == (secure ? listener : public_key{}), "the dialler sees a wrong key");
        dialled->write({shared_bytes::copy_of("x")}, [](error_code) {});
        if (!expect(fixture_->drive([&] { return read_.has_value(); }, patience), "the byte did not arrive")) return;
        expect(read_->has_value() && buffer_[0] == std::byte{'x'}, "a different byte arrived");
        expect(accepted_->peer_key() == (secure ? dialler : public_key{}), "the listener sees a wrong key");
    }

    void keyless() {
        give_key(fixture_->dialler());
        if (!connect(true)) return;
        expect(!dialled_->has_value() && dialled_->error() == errc::end_of_stream, "the error is not end_of_stream");
    }

    std::optional<result<stream_ptr>> dialled_;
    stream_ptr accepted_;
    std::array<std::byte, 16> buffer_{};
    std::optional<result<std::size_t>> read_;
};

/// Runs all tests and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_secure_streams(const Args&... args) {
    return secure_streams_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

}  // namespace lockstep::testing
