// Clients inside a host process. Each keeps one command in flight, always to the same group.
#pragma once

#include "ledger.hpp"

#include <lockstep/cluster.hpp>

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <deque>
#include <fstream>
#include <map>
#include <random>
#include <sstream>

namespace bench {

struct load_options {
    std::uint64_t groups = 0;  ///< the clients are dealt to the groups from 1 to this one
    std::size_t clients = 0;
    std::size_t payload_bytes = 0;
    std::uint32_t sleep_ms = 0;      ///< in each apply()
    std::uint32_t pause_ms_max = 0;  ///< a client waits for a random time before each command
    /// If not empty, commands get ids. This file gets a line "GROUP ID POSITION" for each answer. The position is -1
    /// after an error which promises that the command is never applied.
    std::string journal;

    friend std::istream& operator>>(std::istream& in, load_options& o) {
        return in >> o.groups >> o.clients >> o.payload_bytes >> o.sleep_ms >> o.pause_ms_max >> o.journal;
    }
};

template <class Node>
class load {
public:
    load(std::map<lockstep::group_id, Node>& nodes, const load_options& options)
        : options_(options), command_{0, options.sleep_ms, std::string(options.payload_bytes, 'x')} {
        if (!options.journal.empty()) journal_.open(options.journal, std::ios::app);
        for (std::size_t i = 0; i < options.clients; ++i) {
            const lockstep::group_id group(i % options.groups + 1);
            Node& node = nodes.at(group);
            clients_.push_back({group, node, boost::asio::steady_timer(node.get_executor())});
            go_on(clients_.back());
        }
    }

    /// Awaits the commands in flight. Then calls `done` with "COMMITS ERRORS SECONDS P50 P99", all times in seconds.
    void finish(std::function<void(std::string)> done) { done_ = std::move(done); }

private:
    using clock = std::chrono::steady_clock;
    struct client {
        lockstep::group_id group;
        Node& node;
        boost::asio::steady_timer pause;
    };

    static double seconds_since(clock::time_point t) { return std::chrono::duration<double>(clock::now() - t).count(); }

    void go_on(client& c) {
        if (options_.pause_ms_max == 0) return send(c);
        c.pause.expires_after(std::chrono::milliseconds(random_() % options_.pause_ms_max));
        c.pause.async_wait([this, &c](lockstep::error_code) { send(c); });
    }

    void send(client& c) {
        if (journal_.is_open()) {
            command_.id = random_() | 1;
            command_.payload[random_() % command_.payload.size()] = static_cast<char>(random_());
        }
        c.node.async_apply(command_, [this, &c, id = command_.id, sent = clock::now()](lockstep::error_code error,
                                                                                       ledger::answer position) {
            if (error) ++errors_;
            else latencies_.push_back(seconds_since(sent));
            if (id != 0 && error != lockstep::errc::outcome_unknown)
                journal_ << c.group.value << ' ' << id << ' ' << (error ? "-1" : std::to_string(position)) << '\n'
                         << std::flush;
            if (done_) end_client();
            else go_on(c);
        });
    }

    void end_client() {
        ++ended_;
        if (ended_ < clients_.size()) return;
        std::ostringstream out;
        out << latencies_.size() << ' ' << errors_ << ' ' << seconds_since(began_);
        std::ranges::sort(latencies_);
        for (const std::size_t percent : {50u, 99u})
            out << ' ' << (latencies_.empty() ? 0 : latencies_[latencies_.size() * percent / 100]);
        done_(out.str());
    }

    const load_options options_;
    const clock::time_point began_ = clock::now();
    ledger::command command_;
    std::mt19937_64 random_{static_cast<std::uint64_t>(began_.time_since_epoch().count()) ^ std::random_device()()};
    std::ofstream journal_;
    std::deque<client> clients_;
    std::vector<double> latencies_;
    std::size_t errors_ = 0, ended_ = 0;
    std::function<void(std::string)> done_;
};

}  // namespace bench
