// A transport in a test, and everything that it has reported.
#pragma once

#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// Must not move after callbacks() was called.
template <class Transport>
struct watched_transport {
    struct join_request {
        public_key key;
        shared_bytes bytes;
        unique_function<void(shared_bytes)> answer;
    };

    transport_callbacks callbacks() {
        transport_callbacks c;
        c.frame = [this](node_id from, channel on, shared_bytes frame) {
            frame_from_stranger |= !std::ranges::contains(hellos, from, &hello::node);
            note(on == channel::bulk ? bulk : frames, std::pair(from, std::move(frame)));
        };
        c.drained = [this](node_id to) {
            ++drained;
            if (on_drained) on_drained(to);
        };
        c.connected = [this](const hello& h) { note(hellos, h); };
        c.disconnected = [this](node_id n) { note(lost, n); };
        c.problem = [this](std::string text) { note(problems, std::move(text)); };
        c.another_cluster = [this](node_id n) { note(foreign, n); };
        c.removed = [this](node_id by) { note(removed_by, by); };
        c.join = [this](const public_key& key, shared_bytes bytes, unique_function<void(shared_bytes)> answer) {
            note(joins, join_request{key, std::move(bytes), std::move(answer)});
        };
        return c;
    }

    bool reaches(std::uint64_t node, channel on = channel::control) const {
        return link->is_connected(node_id(node), on);
    }
    /// The number of frames that arrived on both channels.
    std::size_t received() const { return frames.size() + bulk.size(); }
    /// Whether there is exactly one problem, and it contains `text`.
    bool reported_only(const char* text) const { return problems.size() == 1 && problems[0].contains(text); }

    std::unique_ptr<Transport> link;
    std::vector<std::pair<node_id, shared_bytes>> frames;  ///< received on the control channel
    std::vector<std::pair<node_id, shared_bytes>> bulk;
    bool frame_from_stranger = false;  ///< a frame arrived before its sender's hello
    std::size_t drained = 0;
    std::vector<hello> hellos;
    std::vector<node_id> lost;
    std::vector<std::string> problems;
    std::vector<node_id> foreign;
    std::vector<node_id> removed_by;
    std::vector<join_request> joins;
    std::function<void(node_id)> on_drained;
    std::function<void()> in_callback;  ///< if set, runs at the end of each callback but `drained`

private:
    template <class T>
    void note(std::vector<T>& all, T one) {
        all.push_back(std::move(one));
        if (in_callback) in_callback();
    }
};

}  // namespace lockstep::testing
