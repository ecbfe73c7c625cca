// The node process of the file benchmarks: the node of the `lockstep` program, controlled over pipes instead of HTTP.
#include "files.hpp"
#include "node_loop.hpp"

#include <examples/lockstep/run/process_limits.hpp>
#include <examples/lockstep/run/spare_memory.hpp>
#include <lockstep/folder/http/status_json.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <algorithm>
#include <cstdio>

namespace bench {

int run_file_node(const std::vector<std::string>& arguments) {
    lockstep::node_options options;
    // The arguments may also be --state=PATH and --rescan-ms=N.
    std::vector<std::string> rest;
    for (const std::string& argument : arguments) {
        const std::string value = argument.substr(argument.find('=') + 1);
        if (argument.starts_with("--state=")) options.state_directory = value;
        else if (argument.starts_with("--rescan-ms="))
            options.rescan_interval = std::chrono::milliseconds(std::stoll(value));
        else rest.push_back(argument);
    }
    const node_arguments given = read_node_arguments(rest);
    options.id = given.id;
    options.directory = given.directory;
    options.listen = given.listen;
    options.peers = given.peers;
    options.join = given.invitation;
    program::use_process_limits(options);
    lockstep::asio_runtime rt;
    const program::spare_memory memory(rt);
    const auto node = lockstep::make_folder_node<lockstep::tls_policies>(rt, options, [&](const lockstep::report& r) {
        if (r.severity < lockstep::report::level::error) return;
        std::fprintf(stderr, "node %llu: %s\n", static_cast<unsigned long long>(given.id.value), r.text.c_str());
        if (r.severity == lockstep::report::level::fatal) rt.post([&] { rt.stop(); });
    });
    const orders input(rt, [&](const std::string& line) {
        if (line == "status") return say(lockstep::to_json(node->status()));
        if (line == "invite") return say(node->invite(lockstep::no_node, lockstep::newcomer_role::member).invitation);
        if (line == "voters")
            return say(
                std::to_string(std::ranges::count(node->status().members.list, true, &lockstep::member_status::voter)));
        node->barrier(std::chrono::seconds(60), [](lockstep::barrier_result result) { say(lockstep::to_json(result)); },
                      lockstep::barrier_scope::reachable_nodes, {});
    });
    node->start([](const lockstep::start_result& result) { say(result.code ? "failed " + result.text : "ready"); });
    rt.run();
    node->stop();
    return 0;
}

}  // namespace bench
