// One of four hosts of a sharded key-value store, served over HTTP. README.md shows how to use it with curl.
#include "../kv/http_server.hpp"
#include "shards.hpp"

#include <algorithm>
#include <charconv>
#include <iostream>
#include <limits>

using namespace http_server;
using namespace sharded_kv;
using std::to_string;

constexpr std::uint64_t raft_ports = 7000, http_ports = 8080;  // a host adds its id
constexpr std::uint64_t member_max = std::numeric_limits<std::uint32_t>::max();

std::uint64_t number(const std::string& name, std::string_view text, std::uint64_t most) {
    std::uint64_t n = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error == std::errc() && end == text.data() + text.size() && n >= 1 && n <= most) return n;
    throw std::invalid_argument(name + ": must be a number from 1 to " + to_string(most));
}

asio::awaitable<response> use_key(shard_node& node, const request& r, std::string key) {
    if (r.method() == http::verb::get) {
        const auto look_up = [key](const kv::store& s) { return s.get(key); };
        kv::store::entry found = co_await node.async_read(look_up, use_awaitable);
        co_return reply(found.revision != 0 ? 200 : 404, std::move(found.value));
    }
    kv::store::command c{std::move(key)};
    if (r.method() == http::verb::put) c.value = r.body();
    else if (r.method() != http::verb::delete_) co_return reply(405);
    const kv::store::answer a = co_await node.async_apply(c, use_awaitable);
    co_return reply(a.before != 0 ? 204 : a.after != 0 ? 201 : 404);
}

asio::awaitable<response> list_members(shard_node& node) {
    const lockstep::cluster_status status = co_await node.async_status(use_awaitable);
    std::string text;
    for (const lockstep::member_info& m : status.members)
        text += "member " + to_string(m.id.value) + " on " + m.address + (m.id == status.leader ? " leads\n" : "\n");
    co_return reply(200, text);
}

asio::awaitable<response> replace_member(shard_node& node, const request& r) {
    const node_id old(number("Replaces", r["Replaces"], member_max));
    const node_id host(number("On-Host", r["On-Host"], host_count));
    const lockstep::peer_address newcomer{node_id(number("Member", r["Member"], member_max)), lockstep::on_host(host)};
    co_await node.async_replace_member(old, newcomer, use_awaitable);
    co_return reply(204);
}

asio::awaitable<response> show_metrics(lockstep::group_host<>& host, const request& r) {
    if (r.method() != http::verb::get) co_return reply(405);
    const lockstep::host_metrics metrics = co_await host.async_metrics(use_awaitable);
    response answer = reply(200, lockstep::metrics_text(metrics));
    answer.set(http::field::content_type, "text/plain; version=0.0.4");
    co_return answer;
}

/// False for a newcomer that waits to be added, and for a node that was replaced or has failed.
asio::awaitable<bool> is_member(shard_node* node) {
    if (node == nullptr) co_return false;
    const auto [error, status] = co_await node->async_status(with_error);
    co_return !error && std::ranges::contains(status.members, status.id, &lockstep::member_info::id);
}

struct server {
    node_id me;
    std::vector<std::string> ips;  ///< of all hosts
    shards mine;
    std::uint64_t redirects = 0;

    /// Three of the four hosts have each shard, so any other host will do. They take turns, since one may be down.
    response redirect(const request& r) {
        const std::uint64_t other = (me.value + redirects++ % (host_count - 1)) % host_count + 1;
        response moved = reply(307);
        moved.set(http::field::location,
                  "http://" + ips[other - 1] + ':' + to_string(http_ports + other) + std::string(r.target()));
        return moved;
    }

    asio::awaitable<response> on_key(const request& r, std::string key) {
        const group_id shard = shard_of(key);
        const auto node = mine.find(shard);
        const bool is_here = co_await is_member(node.get());
        if (!is_here) co_return redirect(r);
        response answer = co_await use_key(*node, r, key);
        answer.set("Shard", to_string(shard.value));
        co_return answer;
    }

    asio::awaitable<response> on_shard(const request& r, group_id shard) {
        const auto node = mine.find(shard);
        if (r.method() == http::verb::put) {
            if (node) co_return reply(409, "this host has the shard already\n");
            const std::string failure = co_await mine.add(shard, node_id(number("Member", r["Member"], member_max)));
            co_return failure.empty() ? reply(201) : reply(503, failure + '\n');
        }
        if (r.method() == http::verb::delete_) {
            co_await mine.erase(shard);
            co_return reply(204);
        }
        const bool is_here = co_await is_member(node.get());
        if (!is_here) co_return redirect(r);
        if (r.method() == http::verb::get) co_return co_await list_members(*node);
        if (r.method() == http::verb::post) co_return co_await replace_member(*node, r);
        co_return reply(405);
    }

    asio::awaitable<response> operator()(const request& r) try {
        const std::string path(r.target());
        if (path == "/metrics") co_return co_await show_metrics(mine.host(), r);
        if (path.starts_with("/keys/")) co_return co_await on_key(r, path.substr(6));
        if (!path.starts_with("/shards/")) co_return reply(404);
        co_return co_await on_shard(r, group_id(number("shard", path.substr(8), shard_count)));
    } catch (const boost::system::system_error& failed) {
        co_return reply(failed.code() == lockstep::errc::outcome_unknown ? 504 : 503, failed.code().message() + '\n');
    } catch (const std::invalid_argument& bad) {
        co_return reply(400, bad.what() + std::string("\n"));
    }
};

asio::ip::tcp::acceptor listen_on(const asio::any_io_executor& executor, std::string ip, std::uint64_t port) try {
    return {executor, {asio::ip::make_address_v4(ip), static_cast<std::uint16_t>(port)}};
} catch (const boost::system::system_error& failed) {
    throw std::runtime_error("cannot listen on " + ip + ':' + to_string(port) + ": " + failed.code().message());
}

asio::awaitable<void> run(lockstep::group_host<>& host, server& s, bool founds) {
    auto listener = listen_on(host.get_executor(), s.ips[s.me.value - 1], http_ports + s.me.value);
    const auto [error] = co_await host.async_start(with_error);
    if (error) co_return;  // main() prints the reason
    co_await s.mine.reopen();
    if (founds) s.mine.found(s.me);
    co_await serve(listener, std::ref(s));
}

int main(int argc, char** argv) try {
    std::vector<std::string> arguments(argv + 1, argv + argc);
    const bool founds = std::erase(arguments, "--found") > 0;
    const bool insecure = std::erase(arguments, "--insecure") > 0;
    if (arguments.size() != 2 + host_count)
        throw std::invalid_argument("usage: [--found] [--insecure] ID DIRECTORY IP IP IP IP");
    const node_id me(number("ID", arguments[0], host_count));
    const std::vector<std::string> ips(arguments.begin() + 2, arguments.end());

    lockstep::group_host_options options{.id = me, .directory = arguments[1], .insecure = insecure};
    for (node_id id(1); id.value <= host_count; ++id)
        options.hosts.push_back({id, ips[id.value - 1] + ':' + to_string(raft_ports + id.value)});
    options.listen = options.hosts[me.value - 1].address;

    asio::io_context io;
    const auto log = [](const lockstep::report& r) { std::clog << r.text + '\n'; };  // also for the host's groups
    lockstep::group_host<> host(io.get_executor(), options, log);
    server s{me, ips, shards(host)};
    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait([&](lockstep::error_code, int) { host.async_stop(asio::detached); });
    host.async_stopped([&](lockstep::error_code) { io.stop(); });  // also after a failed start
    asio::co_spawn(io, run(host, s, founds), [](const std::exception_ptr& thrown) {
        if (thrown) std::rethrow_exception(thrown);
    });
    io.run();
    if (!host.failure().empty()) throw std::runtime_error(host.failure());
} catch (const std::exception& e) {
    std::cerr << "lockstep-sharded-kv: " << e.what() << '\n';
    return 1;
}
