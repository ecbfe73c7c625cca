// The shards of one host. Each shard is a Raft group that replicates a kv::store. Nothing here knows of HTTP.
#pragma once

#include "../kv/store.hpp"

#include <lockstep/group_host.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/crc.hpp>

#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace sharded_kv {

namespace asio = boost::asio;
using asio::use_awaitable, lockstep::group_id, lockstep::node_id;
using shard_node = lockstep::cluster<kv::store, lockstep::group_policies>;

inline constexpr std::uint64_t shard_count = 64, host_count = 4, copies = 3;

/// Shards are numbered from 1. Unlike std::hash, a CRC is the same in every build.
inline group_id shard_of(std::string_view key) {
    boost::crc_32_type crc;
    crc.process_bytes(key.data(), key.size());
    return group_id(crc.checksum() % shard_count + 1);
}

/// The members 1, 2 and 3, on successive hosts. The list stays the same after a move.
inline std::vector<lockstep::peer_address> founders_of(group_id shard) {
    std::vector<lockstep::peer_address> founders;
    for (std::uint64_t i = 0; i < copies; ++i)
        founders.push_back({node_id(i + 1), lockstep::on_host(node_id((shard.value - 1 + i) % host_count + 1))});
    return founders;
}

/// Use it on one thread. A request shares its node, because the shard may be erased meanwhile.
class shards {
public:
    explicit shards(lockstep::group_host<>& host) : host_(host) {}

    lockstep::group_host<>& host() const noexcept { return host_; }

    /// Starts the members that the host has stored. So a move needs no record of its own.
    asio::awaitable<void> reopen() {
        const std::vector<lockstep::stored_group> stored = co_await host_.async_groups(use_awaitable);
        for (const auto& [shard, member] : stored) start(shard, options_of(shard, member));
    }

    /// Starts the initial members that belong on the host `me`.
    void found(node_id me) {
        for (group_id shard(1); shard.value <= shard_count; ++shard)
            for (const lockstep::peer_address& founder : founders_of(shard)) {
                if (founder.address != lockstep::on_host(me) || nodes_.contains(shard)) continue;
                lockstep::cluster_options options = options_of(shard, founder.node);
                options.may_found = true;
                start(shard, options);
            }
    }

    /// Starts an empty member, which waits until the group adds it. Returns why it failed, or an empty string.
    /// Precondition: the shard has no node here.
    asio::awaitable<std::string> add(group_id shard, node_id member) {
        const auto node = make(shard, options_of(shard, member));
        const auto [error] = co_await node->async_start(asio::as_tuple(use_awaitable));
        if (!error) co_return std::string();
        if (find(shard) == node) nodes_.erase(shard);
        co_return node->failure().empty() ? error.message() : node->failure();
    }

    /// Stops this host's member, and deletes its data.
    asio::awaitable<void> erase(group_id shard) {
        if (const auto old = nodes_.extract(shard)) co_await old.mapped()->async_stop(use_awaitable);
        co_await host_.async_erase(shard, use_awaitable);
    }

    std::shared_ptr<shard_node> find(group_id shard) const {
        return nodes_.contains(shard) ? nodes_.at(shard) : nullptr;
    }

private:
    static lockstep::cluster_options options_of(group_id shard, node_id member) {
        lockstep::cluster_options options = lockstep::group_options();
        options.id = member;
        options.founders = founders_of(shard);
        options.preferred_leader = node_id(1);  // each host has member 1 of a quarter of the shards
        return options;
    }

    std::shared_ptr<shard_node> make(group_id shard, const lockstep::cluster_options& options) {
        return nodes_[shard] = std::make_shared<shard_node>(host_, shard, options);
    }

    /// If a shard cannot start, the other shards go on.
    void start(group_id shard, const lockstep::cluster_options& options) {
        make(shard, options)->async_start([this, shard](lockstep::error_code error) {
            const auto node = find(shard);
            if (error && node && !node->failure().empty())
                std::clog << "shard " + std::to_string(shard.value) + " does not start: " + node->failure() + '\n';
        });
    }

    lockstep::group_host<>& host_;
    std::map<group_id, std::shared_ptr<shard_node>> nodes_;
};

}  // namespace sharded_kv
