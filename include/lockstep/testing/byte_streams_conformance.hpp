// Tests whether a type fulfils the requirements of `byte_streams` (docs/concepts/byte_streams.md).
//
// A Fixture provides two connected machines. A new one is created for each test:
//     using streams = …;                         the type to test
//     streams& dialler();  streams& listener();
//     std::string address();                     an unused address that the listener can listen on
//     bool drive(predicate, duration most);      runs the event loop until predicate() is true; false after a timeout
//
// check_byte_streams<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/testing/fixture.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class byte_streams_check : conformance_suite<Fixture> {
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_;
    using streams = typename Fixture::streams;
    using stream = typename streams::stream;
    using stream_ptr = std::shared_ptr<stream>;
    static_assert(byte_streams<streams>);

public:
    /// With `secure`, the tests connect with connect_secure(). Both machines must then have a key.
    explicit byte_streams_check(fixture_maker<Fixture> fixtures, bool secure = false)
        : suite(std::move(fixtures)), secure_(secure) {}
    std::vector<std::string> run() {
        run("bytes arrive in order in both directions", [](auto& c) { c.exchange(); });
        run("a write of many buffers arrives completely", [](auto& c) { c.many_buffers(); });
        run("a write waits for the reader", [](auto& c) { c.back_pressure(); });
        run("connecting to an unused address fails", [](auto& c) { c.refused(); });
        run("listening on an address in use fails", [](auto& c) { c.address_in_use(); });
        run("stop_listening frees the address", [](auto& c) { c.stop_listening(); });
        run("after close(), the peer reads the remaining bytes and end_of_stream", [](auto& c) { c.end_of_stream(); });
        run("writing to a closed connection fails", [](auto& c) { c.write_to_closed(); });
        run("close() cancels pending operations", [](auto& c) { c.close_pending(false); });
        run("destruction cancels pending operations", [](auto& c) { c.close_pending(true); });
        return std::move(failures_);
    }

private:
    static constexpr duration patience = std::chrono::seconds(20);
    static constexpr duration moment = std::chrono::milliseconds(50);

    template <class Check>
    void run(std::string name, Check check) {
        suite::with_fixture(std::move(name), [&] {
            check(*this);
            dialled_ = accepted_ = nullptr;
        });
    }

    template <class Predicate>
    bool wait(Predicate p) {
        return fixture_->drive(p, patience);
    }

    void dial(const std::string& address, unique_function<void(result<stream_ptr>)> connected) {
        if constexpr (secure_streams<streams>) {
            if (secure_) return fixture_->dialler().connect_secure(address, std::move(connected));
        }
        fixture_->dialler().connect(address, std::move(connected));
    }

    /// Connects the two nodes, and sets dialled_ and accepted_.
    bool connect() {
        const std::string address = fixture_->address();
        const auto listening = fixture_->listener().listen(address, [this](stream_ptr s) { accepted_ = std::move(s); });
        if (!expect(listening.has_value(), "listen failed")) return false;
        bool inside = true;
        dial(address, [&](result<stream_ptr> s) {
            expect(!inside, "connect() called the callback before it returned");
            if (s) dialled_ = std::move(*s);
        });
        inside = false;
        return expect(wait([&] { return dialled_ && accepted_; }), "the connection was not made");
    }

    static shared_bytes pattern(std::size_t count, unsigned seed) {
        byte_buffer bytes(count);
        for (std::size_t i = 0; i < count; ++i) bytes[i] = static_cast<std::byte>((i * 31 + i / 251 + seed) & 0xff);
        return shared_bytes(std::move(bytes));
    }

    struct reader {
        byte_buffer all;
        byte_buffer buffer = byte_buffer(7000);
        std::optional<error_code> ended;
        std::size_t until = 0;
    };
    /// Reads until `until` bytes have arrived or an error occurs.
    void read_on(const stream_ptr& s, std::shared_ptr<reader> r) {
        auto inside = std::make_shared<bool>(true);
        stream& from = *s;
        from.read(r->buffer, [this, weak = std::weak_ptr<stream>(s), r, inside](result<std::size_t> count) {
            expect(!*inside, "read() called the callback before it returned");
            if (!count) {
                r->ended = count.error();
                return;
            }
            expect(*count > 0 && *count <= r->buffer.size(), "read() returned an invalid size");
            r->all.insert(r->all.end(), r->buffer.begin(), r->buffer.begin() + static_cast<std::ptrdiff_t>(*count));
            if (const auto again = weak.lock(); again && r->all.size() < r->until) read_on(again, r);
        });
        *inside = false;
    }
    std::shared_ptr<reader> read_until(const stream_ptr& s, std::size_t bytes) {
        auto r = std::make_shared<reader>();
        r->until = bytes;
        read_on(s, r);
        return r;
    }

    std::shared_ptr<std::optional<error_code>> write(const stream_ptr& s, std::vector<shared_bytes> buffers) {
        auto outcome = std::make_shared<std::optional<error_code>>();
        auto inside = std::make_shared<bool>(true);
        s->write(std::move(buffers), [this, outcome, inside](error_code error) {
            expect(!*inside, "write() called the callback before it returned");
            expect(!outcome->has_value(), "write() called the callback twice");
            *outcome = error;
        });
        *inside = false;
        return outcome;
    }
    static bool ok(const std::shared_ptr<std::optional<error_code>>& outcome) { return *outcome && !**outcome; }

    void exchange() {
        if (!connect()) return;
        const shared_bytes there = pattern(300'000, 1), back = pattern(200'000, 2);
        const auto a = read_until(accepted_, there.size()), b = read_until(dialled_, back.size());
        const auto wa = write(dialled_, {there}), wb = write(accepted_, {back});
        expect(wait([&] { return a->all.size() >= there.size() && b->all.size() >= back.size() && *wa && *wb; }),
               "the bytes did not arrive");
        expect(ok(wa) && ok(wb), "a write failed");
        expect(equal(a->all, there.view()) && equal(b->all, back.view()), "different bytes arrived");
    }

    void many_buffers() {
        if (!connect()) return;
        std::vector<shared_bytes> buffers;
        byte_buffer whole;
        for (unsigned i = 0; i < 300; ++i) {
            buffers.push_back(pattern(i * 7 % 900, i));
            whole.append_range(buffers.back().view());
        }
        const auto r = read_until(accepted_, whole.size());
        const auto w = write(dialled_, std::move(buffers));
        expect(wait([&] { return r->all.size() >= whole.size() && *w; }), "the bytes did not arrive");
        expect(ok(w) && equal(r->all, whole), "different bytes arrived");
    }

    void back_pressure() {
        if (!connect()) return;
        const shared_bytes much = pattern(32u << 20, 3);
        const auto w = write(dialled_, {much});
        fixture_->drive([&] { return w->has_value(); }, moment);
        expect(!w->has_value(), "32 MiB were written although the peer reads nothing");
        const auto r = read_until(accepted_, much.size());
        expect(wait([&] { return r->all.size() >= much.size() && *w; }), "the bytes did not arrive");
        expect(ok(w) && equal(r->all, much.view()), "different bytes arrived");
    }

    std::optional<error_code> try_connect(const std::string& address) {
        std::optional<error_code> outcome;
        dial(address, [&](result<stream_ptr> s) { outcome = s ? error_code() : s.error(); });
        expect(wait([&] { return outcome.has_value(); }), "connect() never called the callback");
        return outcome;
    }

    void refused() {
        expect(try_connect(fixture_->address()) == errc::connection_refused, "the error is not connection_refused");
    }

    void address_in_use() {
        const std::string address = fixture_->address();
        if (!expect(fixture_->listener().listen(address, [](stream_ptr) {}).has_value(), "listen failed")) return;
        const auto second = fixture_->dialler().listen(address, [](stream_ptr) {});
        expect(!second && second.error() == errc::address_in_use, "the error is not address_in_use");
    }

    void stop_listening() {
        const std::string address = fixture_->address();
        const auto keep = [this](stream_ptr s) { accepted_ = std::move(s); };
        if (!expect(fixture_->listener().listen(address, keep).has_value(), "listen failed")) return;
        fixture_->listener().stop_listening();
        expect(try_connect(address) == errc::connection_refused,
               "connecting after stop_listening() did not fail with connection_refused");
        expect(fixture_->listener().listen(address, keep).has_value(), "listening again failed");
        expect(try_connect(address) == error_code(), "connecting again failed");
    }

    void end_of_stream() {
        if (!connect()) return;
        const shared_bytes last = pattern(5000, 4);
        const auto w = write(dialled_, {last});
        if (!expect(wait([&] { return w->has_value(); }), "the write did not finish")) return;
        dialled_->close();
        const auto r = read_until(accepted_, last.size() + 1);
        expect(wait([&] { return r->ended.has_value(); }), "the stream did not end");
        expect(equal(r->all, last.view()), "different bytes arrived before the end");
        expect(r->ended == errc::end_of_stream, "the error is not end_of_stream");
    }

    void write_to_closed() {
        if (!connect()) return;
        accepted_ = nullptr;
        // The first writes may succeed, because this end has not yet noticed that the peer closed the connection.
        for (int i = 0; i < 100; ++i) {
            const auto w = write(dialled_, {pattern(100'000, 5)});
            if (!expect(wait([&] { return w->has_value(); }), "a write did not finish")) return;
            if (!ok(w)) {
                expect(**w == errc::connection_lost, "the error is not connection_lost");
                return;
            }
            fixture_->drive([] { return false; }, std::chrono::milliseconds(1));
        }
        expect(false, "writes to a closed connection keep succeeding");
    }

    void close_pending(bool destroy) {
        if (!connect()) return;
        bool closed = false, called = false;
        auto buffer = std::make_unique<byte_buffer>(100);
        dialled_->read(*buffer, [&](result<std::size_t> count) {
            called = true;
            expect(closed && !count && count.error() == errc::cancelled, "the read did not end with cancelled");
        });
        dialled_->write({pattern(32u << 20, 6)}, [&](error_code error) {
            expect(closed && error == errc::cancelled, "the write did not end with cancelled");
        });
        fixture_->drive([&] { return called; }, moment);
        // These bytes are in transit when the stream is closed. They must not be written to the freed buffer.
        const auto w = write(accepted_, {pattern(50, 7)});
        closed = true;
        if (destroy) dialled_ = nullptr;
        else dialled_->close();
        buffer = nullptr;
        fixture_->drive([&] { return false; }, moment);
    }

    bool secure_;
    stream_ptr dialled_;
    stream_ptr accepted_;
};

/// Runs all tests and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_byte_streams(const Args&... args) {
    return byte_streams_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

}  // namespace lockstep::testing
