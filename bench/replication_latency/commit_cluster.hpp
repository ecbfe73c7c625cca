// Three node processes that take orders: commit_node or cluster_node.
#pragma once

#include "child.hpp"

#include <boost/json/parse.hpp>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace bench {

class commit_cluster {
public:
    /// `role` is "commit", "cluster" or "gatherer".
    commit_cluster(const std::string& role, const std::filesystem::path& directory) : nodes_(3) {
        const auto ports = free_ports(3);
        for (std::size_t id = 1; id <= 3; ++id) {
            const auto own = directory / std::to_string(id);
            std::filesystem::create_directories(own);
            auto& given = arguments_.emplace_back();
            given = {role, std::to_string(id), own.string(), address(ports[id - 1])};
            for (std::size_t peer = 1; peer <= 3; ++peer)
                if (peer != id) given.push_back(std::to_string(peer) + "=" + address(ports[peer - 1]));
            start(id - 1);
        }
    }

    /// Gives an order to the leader, and returns its result. Throws if no node stays leader until it has one.
    boost::json::object on_leader(const std::string& order, clock::duration time) {
        const auto until = clock::now() + 2 * patience + 5 * time;
        std::string last = "no leader";
        while (clock::now() < until) {
            for (leader_ = 0; leader_ < nodes_.size(); ++leader_) {
                last = ask(leader_, order, time);
                if (last.starts_with(result_word)) return result_in(last);
            }
            // No leader yet. Wait briefly for a node to announce its election, then retry.
            for (auto& node : nodes_)
                if (node->has_line(std::chrono::milliseconds(100))) break;
        }
        throw failure(order + ": " + last);
    }
    boost::json::object run(std::size_t in_flight, clock::duration time) {
        const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(time).count();
        return on_leader("run " + std::to_string(in_flight) + " " + std::to_string(milliseconds), time);
    }

    /// Kills a node that did not take the last order, starts it again, and returns its result of `order`.
    boost::json::object on_restarted_follower(const std::string& order) {
        const std::size_t follower = (leader_ + 1) % nodes_.size();
        nodes_[follower].reset();
        const auto began = clock::now();
        start(follower);
        const std::string said = ask(follower, order, patience);
        if (!said.starts_with(result_word)) throw failure(order + ": " + said);
        boost::json::object result = result_in(said);
        result["seconds"] = microseconds(clock::now() - began) / 1e6;
        return result;
    }

    /// Returns once every node has connected to its peers in that way.
    void relink(bool encrypted) {
        for (auto& node : nodes_) node->tell(encrypted ? "link tls" : "link clear");
        for (auto& node : nodes_)
            for (std::string said; said != "linked";) said = node->line(patience);
    }

    double cpu_us() const { return cpu_us_of(nodes_); }

private:
    static constexpr std::chrono::seconds patience{30};
    static constexpr std::string_view result_word = "result ";

    static std::string address(int port) { return "127.0.0.1:" + std::to_string(port); }
    static boost::json::object result_in(const std::string& line) {
        return boost::json::parse(line.substr(result_word.size())).as_object();
    }

    void start(std::size_t place) {
        nodes_[place] = std::make_unique<child>(arguments_[place]);
        if (const auto said = nodes_[place]->line(patience); said != "ready" && said != "leader")
            throw failure(arguments_[place].front() + ": " + said);
    }
    std::string ask(std::size_t place, const std::string& order, clock::duration time) {
        nodes_[place]->tell(order);
        for (;;)
            if (auto said = nodes_[place]->line(patience + 2 * time); said != "leader" && said != "ready") return said;
    }

    std::vector<std::vector<std::string>> arguments_;
    std::vector<std::unique_ptr<child>> nodes_;
    std::size_t leader_ = 0;
};

}  // namespace bench
