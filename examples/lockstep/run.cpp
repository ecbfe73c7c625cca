#include "commands.hpp"
#include "option_names.hpp"
#include "printable.hpp"
#include "process_limits.hpp"
#include "real_node.hpp"
#include "run_log.hpp"

#include <lockstep/http/admin_server.hpp>
#include <lockstep/node/status_changes.hpp>
#include <lockstep/os/asio_streams.hpp>

#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <spdlog/logger.h>

#include <csignal>

namespace program {
namespace {

spdlog::level::level_enum level_of(lockstep::report::level severity) {
    using level = lockstep::report::level;
    switch (severity) {
        case level::debug: return spdlog::level::debug;
        case level::info: return spdlog::level::info;
        case level::warning: return spdlog::level::warn;
        case level::error: return spdlog::level::err;
        case level::fatal: return spdlog::level::critical;
    }
    return spdlog::level::critical;
}

void write(run_log& log, const lockstep::report& r) {
    log.lines().log(level_of(r.severity), "{}", printable(with_option_names(r.text)));
}

/// Asks the other nodes for their progress each second, and logs problems that began or ended.
class watch {
public:
    watch(lockstep::asio_runtime& rt, real_node& node, run_log& log)
        : rt_(rt), node_(node), log_(log), timer_(rt.context()) {}

    void start() {
        node_.ask_peers();
        for (const lockstep::report& change : changes_.update(node_.status(), rt_.now())) write(log_, change);
        timer_.expires_after(std::chrono::seconds(1));
        timer_.async_wait([this](boost::system::error_code cancelled) {
            if (!cancelled) start();
        });
    }

private:
    lockstep::asio_runtime& rt_;
    real_node& node_;
    run_log& log_;
    boost::asio::steady_timer timer_;
    lockstep::status_changes changes_;
};

int run_node(const run_settings& settings, run_log& log) {
    lockstep::asio_runtime rt;
    int code = 0;
    real_node node(rt, settings.node, [&](const lockstep::report& r) {
        if (r.severity != lockstep::report::level::fatal) return write(log, r);
        code = log.complain(r.text);
        rt.post([&] { rt.stop(); });
    });

    boost::asio::signal_set signals(rt.context(), SIGTERM, SIGINT);
    signals.async_wait([&](boost::system::error_code error, int) {
        if (error) return;
        log.lines().info("stopping");
        rt.stop();
    });

    lockstep::admin_hooks hooks;
    hooks.status = [&] {
        node.ask_peers();  // the peers' answers appear in the next status
        return node.status();
    };
    hooks.open_scoped_barrier = [&](lockstep::duration timeout, lockstep::barrier_scope scope,
                                    lockstep::unique_function<void(lockstep::barrier_result)> done) {
        const std::uint64_t number = node.barrier(timeout, std::move(done), scope);
        return [&node, number] { node.give_up_barrier(number); };
    };
    hooks.removals = [&](const std::string& path, lockstep::removal_choice choice) {
        return node.decide_removals(path, choice);
    };
    // Check the ports before the node creates any files.
    lockstep::admin_server admin(rt.context(), std::move(hooks));
    for (const std::string& name : settings.admin_hosts) admin.allow_host(name);
    if (auto listening = admin.listen(settings.admin.host, settings.admin.port); !listening)
        return log.complain("--admin " + settings.admin.text() + ": " + listening.error().message());
    {
        lockstep::asio_streams probe(rt);
        if (auto free = probe.listen(settings.node.listen, [](const auto&) {}); !free)
            return log.complain("--listen " + settings.node.listen + ": " + free.error().message());
    }
    if (settings.log_level == "debug") node.report_entries();
    watch watching(rt, node, log);
    node.start([&](const std::string& problem) {
        if (problem.empty()) {
            watching.start();
            log.lines().info("serving {}: listening for other nodes on {}, for admin requests on {}",
                             settings.node.directory, settings.node.listen, settings.admin.text());
            return;
        }
        code = log.complain(problem);
        rt.stop();
    });
    rt.run();
    admin.stop();
    node.stop();
    return code;
}

}  // namespace

int run(run_settings settings) {
    // With these signals ignored, a write to a closed connection or past the file size limit returns an error. The node
    // can then name the peer or file.
    for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_IGN);
    use_process_limits(settings.node);
    run_log log("node " + std::to_string(settings.node.id.value), settings.log_level);
    return log.end(run_node(settings, log));
}

}  // namespace program
