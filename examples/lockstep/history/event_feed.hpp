// Reads the events of a node, and resumes when the node is back after a restart.
#pragma once

#include "history_client.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace program {

class event_feed {
public:
    struct event {
        std::string text;  ///< the record as JSON
        lockstep::history::record record;
        bool is_gap_unwritten = false;  ///< this node cannot write some change of a gap
    };

    /// Uses a connection of its own.
    event_feed(const local_node& place, std::string path) : node_(place), path_(std::move(path)) {}

    /// Begins after an index, or now if `after` is empty. Complains, and returns the exit status, if that fails.
    int begin(const std::string& after);

    /// Like begin(), but leaves it to next() to connect, and to wait for a node that is down.
    void resume(std::uint64_t after) { position_ = after; }

    /// Waits for events, at most for `patience`. May return earlier with none.
    std::vector<event> next(std::chrono::milliseconds patience);

    /// All events up to this index were returned.
    std::uint64_t position() const { return position_; }
    /// The exit status once the feed cannot go on; it has complained then. Otherwise 0.
    int failure() const { return failure_; }

private:
    answer connect(const std::string& after);
    void reconnect(std::chrono::milliseconds patience);
    void take_line(std::string_view line, std::vector<event>& events);

    node_connection node_;
    std::string path_;
    std::string received_;
    std::uint64_t position_ = 0;
    int failure_ = 0;
    bool is_connected_ = false;
};

}  // namespace program
