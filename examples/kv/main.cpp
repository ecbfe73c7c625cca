// One node of a replicated key-value store. docs/running_a_service.md shows how to operate it.
#include "options.hpp"
#include "routes.hpp"

#include <lockstep/log_reader.hpp>

#include <boost/json.hpp>

#include <iostream>

using namespace http_server;

/// Runs on the node's thread.
void print_report(const lockstep::report& r) {
    using level = lockstep::report::level;
    if (r.severity == level::debug) return;
    const char* label = r.severity == level::info ? "" : r.severity == level::warning ? "warning: " : "error: ";
    std::cout << label + r.text + '\n' << std::flush;
}

/// Prints each command of a stopped node with its index. JSON keeps a value with line breaks on one line.
void print_log(const std::string& directory) {
    const lockstep::log_reader<kv::store> log(directory);
    log.for_each([](lockstep::log_index index, const kv::store::command& c) {
        boost::json::object fields{{"key", c.key}, {"value", nullptr}};
        if (c.value) fields["value"] = *c.value;
        if (c.if_revision) fields["if_revision"] = *c.if_revision;
        if (c.ttl_seconds) fields["ttl_seconds"] = *c.ttl_seconds;
        if (c.starts_feed) fields = {{"starts_feed", true}};
        std::cout << index.value << ' ' << fields << '\n';
    });
    if (!std::cout.flush()) throw std::runtime_error("cannot write the log to the standard output");
}

asio::ip::tcp::acceptor listen_on(asio::io_context& io, const std::string& host, std::uint16_t port) try {
    return {io, {asio::ip::make_address(host), port}};
} catch (const boost::system::system_error& failed) {
    throw std::runtime_error("cannot listen on " + host + ':' + std::to_string(port) + ": " + failed.code().message());
}

/// Starts the node and the operator's port, and waits until the node has stopped.
asio::awaitable<void> operate(kv::node_type& node, lockstep::cluster_port admin) {
    const auto [not_started] = co_await node.async_start(with_error);
    if (!not_started) {
        const auto [error, access] = co_await node.async_serve(admin, with_error);
        if (error && error != lockstep::errc::halted)
            throw std::runtime_error("cannot open the operator's port " + admin.address + ": " + error.message());
    }
    co_await node.async_stopped(with_error);
    if (!node.failure().empty()) throw std::runtime_error(node.failure());
}

void run_node(const kv::options& options) {
    asio::io_context io;
    asio::ip::tcp::acceptor listener = listen_on(io, options.host, options.port);
    kv::node_type node(io.get_executor(), options.node, print_report);
    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait([&](lockstep::error_code, int) { node.async_stop(asio::detached); });  // hands leadership over
    asio::co_spawn(io, operate(node, options.admin), [&](const std::exception_ptr& failed) {
        if (failed) std::rethrow_exception(failed);
        io.stop();
    });
    asio::co_spawn(io, serve(listener, [&](const request& r) { return kv::route(node, r); }), asio::detached);
    io.run();
}

int main(int argc, char** argv) try {
    const std::vector<std::string> words(argv + 1, argv + argc);
    if (words.size() == 2 && words[0] == "log") print_log(words[1]);
    else run_node(kv::parse_options(words));
} catch (const std::exception& e) {
    std::cerr << "lockstep-kv: " << e.what() << '\n';
    return 1;
}
