// A newcomer's connection to its inviter, or that of a probe. It looks at the other end's key,
// sends one request, and waits for one answer.
#pragma once

#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/transport/framed_stream.hpp>
#include <lockstep/transport/handshake.hpp>
#include <lockstep/transport/hub.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::framing {

/// Must be owned by a shared_ptr. Releasing it closes the connection and drops the callback. Runs on the event loop.
template <class Runtime, class Streams>
class join_call : public std::enable_shared_from_this<join_call<Runtime, Streams>> {
public:
    using stream = typename Streams::stream;
    /// Gets the key that the other end has proven. An error ends the call before anything is sent.
    using request_maker = unique_function<result<shared_bytes>(const public_key&)>;

    /// Precondition: a request has at most join_request_bytes_max bytes.
    join_call(Runtime& rt, request_maker request, unique_function<void(result<shared_bytes>)> answered)
        : runtime_(rt), timer_(rt), request_(std::move(request)), answered_(std::move(answered)) {}
    /// Sends `request` only to a key with the hash `inviter`.
    join_call(Runtime& rt, key_hash inviter, shared_bytes request, unique_function<void(result<shared_bytes>)> answered)
        : join_call(rt, only_to(inviter, request), std::move(answered)) {
        is_too_large_ = request.size() > join_request_bytes_max;
    }

    void start(Streams& streams, const std::string& address, duration timeout) {
        if (is_too_large_) return fail_at(runtime_.now(), errc::too_large);
        fail_at(runtime_.now() + timeout, errc::timed_out);
        streams.connect_secure(address, guarded([](join_call& j, result<std::shared_ptr<stream>> connected) {
                                   if (connected) j.ask(std::move(*connected));
                                   else j.finish(connected.error());
                               }));
    }

    bool finished() const noexcept { return !answered_; }

private:
    static request_maker only_to(key_hash inviter, const shared_bytes& request) {
        return [inviter, request](const public_key& met) -> result<shared_bytes> {
            if (hash_of(met) != inviter) return make_error_code(errc::wrong_node);
            return request;
        };
    }

    template <class F>
    auto guarded(F f) {
        return [weak = this->weak_from_this(), f](auto... args) mutable {
            const auto self = weak.lock();
            if (self && !self->finished()) f(*self, std::move(args)...);
        };
    }

    void fail_at(time_point at, errc why) {
        timer_.set(at, guarded([why](join_call& j) { j.finish(error_code(why)); }));
    }

    void ask(std::shared_ptr<stream> connected) {
        const result<shared_bytes> request = request_(connected->peer_key());
        if (!request) return finish(request.error());
        connection_ = std::make_shared<framed_stream<stream>>(std::move(connected), join_answer_bytes_max);
        typename framed_stream<stream>::callbacks c;
        c.received = [](std::size_t) {};
        c.written = [](std::size_t) {};
        c.arrived = guarded([](join_call& j, frame f) {
            if (f.type == frame_type::join_answer) j.finish(std::move(f.payload));
            else j.finish(error_code(f.type == frame_type::refusal ? errc::permission_denied : errc::corrupt));
        });
        c.broken = guarded([](join_call& j, error_code error) {
            j.finish(error == errc::end_of_stream ? error_code(errc::connection_lost) : error);
        });
        connection_->start(std::move(c));
        batch b;
        b.add(frame_type::join_request, *request);
        connection_->write(std::move(b));
    }

    void finish(result<shared_bytes> outcome) {
        timer_.stop();
        if (const auto old = std::exchange(connection_, nullptr)) old->close();
        const auto answered = std::exchange(answered_, nullptr);
        answered(std::move(outcome));
    }

    Runtime& runtime_;
    timer<Runtime> timer_;
    request_maker request_;
    bool is_too_large_ = false;
    unique_function<void(result<shared_bytes>)> answered_;  ///< empty once it was called
    std::shared_ptr<framed_stream<stream>> connection_;
};

}  // namespace lockstep::framing
