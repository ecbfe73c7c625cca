// One node of a replicated SQL database, served over HTTP. README.md shows how to use it with curl.
#include "routes.hpp"
#include "server.hpp"

#include <CLI/CLI.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>

#include <iostream>

namespace {

namespace asio = boost::asio;

struct arguments {
    std::string directory, listen;
    std::uint64_t id = 1;
    std::vector<std::string> founders;
    std::string host = "127.0.0.1";
    std::uint16_t port = 8080;
    std::uint64_t log_bytes = lockstep::cluster_options().log_bytes_max;
    std::string found_anew;
    bool insecure = false;
};

void declare(CLI::App& app, arguments& a) {
    app.option_defaults()->always_capture_default();
    app.add_option("--dir", a.directory, "The directory for this node's log and database")->required();
    app.add_option("--founders", a.founders, "HOST:PORT of the nodes 1, 2, ...; the same list on all")->delimiter(',');
    app.add_option("--id", a.id, "This node's number")->check(CLI::PositiveNumber);
    app.add_option("--listen", a.listen, "HOST:PORT for the other nodes, if this node is not a founder");
    app.add_flag("--insecure", a.insecure,
                 "Allow other addresses than loopback for the unencrypted links of the nodes");
    app.add_option("--host", a.host, "The IP address for HTTP");
    app.add_option("--port", a.port, "The port for HTTP");
    app.add_option("--log-bytes", a.log_bytes, "The size at which the log is cut, such as 64M")
        ->transform(CLI::AsSizeValue(false));
    app.add_option("--found-anew", a.found_anew,
                   "After a lost majority, or from a backup: go on alone, as a new cluster of this name");
}

lockstep::cluster_options options_of(const arguments& a) {
    lockstep::cluster_options options{lockstep::node_id(a.id), a.directory, a.listen};
    for (const std::string& address : a.founders)
        options.founders.push_back({lockstep::node_id(options.founders.size() + 1), address});
    if (options.listen.empty() && a.id <= a.founders.size()) options.listen = a.founders[a.id - 1];
    options.log_bytes_max = a.log_bytes;
    options.insecure = a.insecure;
    options.found_anew = a.found_anew;
    options.sessions_max = 1024;  // each commit writes their last answers
    return options;
}

asio::ip::tcp::acceptor listen_on(asio::io_context& io, const std::string& host, std::uint16_t port) try {
    return {io, {asio::ip::make_address(host), port}};
} catch (const boost::system::system_error& failed) {
    throw std::runtime_error("cannot listen on " + host + ':' + std::to_string(port) + ": " + failed.code().message());
}

/// A fatal report is left to main().
void print(const lockstep::report& r) {
    using level = lockstep::report::level;
    if (r.severity != level::debug && r.severity != level::fatal) std::cout << r.text << '\n' << std::flush;
}

void run(const arguments& a) {
    // Sorts and savepoints may need as much room as the database. The system's directory for such files is often small.
    sqlite3_temp_directory = sqlite3_mprintf("%s", a.directory.c_str());
    asio::io_context io;
    asio::ip::tcp::acceptor listener = listen_on(io, a.host, a.port);
    sql::node node(io.get_executor(), options_of(a), print);
    const sql::request_handler handle = [&node](const sql::request& r) { return sql::route(node, r); };

    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait([&](lockstep::error_code, int) { node.async_stop(asio::detached); });  // hands leadership over
    node.async_start([&](lockstep::error_code error) {
        if (error) return;
        std::cout << std::string("this node runs SQLite ") + sqlite3_libversion() + '\n' << std::flush;
        asio::co_spawn(io, sql::serve(std::move(listener), handle), asio::detached);
    });
    node.async_stopped([&](lockstep::error_code) { io.stop(); });  // also after a failed start
    io.run();
    if (!node.failure().empty()) throw std::runtime_error(node.failure());
}

}  // namespace

int main(int argc, char** argv) try {
    CLI::App app("One node of a replicated SQL database");
    arguments given;
    declare(app, given);
    try {
        app.parse(argc, argv);
    } catch (const CLI::Success& help) {
        return app.exit(help);
    }
    run(given);
} catch (const std::exception& e) {
    std::cerr << "lockstep-sqlite: " << e.what() << '\n';
    return 1;
}
