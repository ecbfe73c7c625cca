// The port of a node that has a key, but no id yet. It takes join requests, and refuses every hello.
#pragma once

#include <lockstep/transport/acceptor.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::framing {

/// It limits the number and the duration of connections as a stream_transport does. Runs on the event loop.
/// Lifetime: `rt` and `streams` must outlive the door. Destroying it closes the port and all connections.
template <class Runtime, class Streams>
class door {
public:
    door(Runtime& rt, Streams& streams, decltype(transport_callbacks::join) asked)
        : streams_(streams), hub_(std::make_shared<hub<Runtime>>(rt, stream_transport_options{})),
          acceptor_(std::make_shared<acceptor<Runtime, stream>>(hub_)) {
        hub_->peers.keyed = true;
        hub_->callbacks.join = std::move(asked);
        hub_->callbacks.problem = [](const std::string&) {};
    }
    ~door() {
        hub_->stopped = true;
        streams_.stop_listening();
        acceptor_->stop();
    }
    door(const door&) = delete;
    door& operator=(const door&) = delete;

    result<> listen(const std::string& address) {
        return streams_.listen(address, [to = acceptor_](std::shared_ptr<stream> s) { to->accept(std::move(s)); });
    }

private:
    using stream = typename Streams::stream;

    Streams& streams_;
    std::shared_ptr<hub<Runtime>> hub_;
    std::shared_ptr<acceptor<Runtime, stream>> acceptor_;
};

}  // namespace lockstep::framing
