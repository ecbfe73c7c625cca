// Runs the workers and one client on a real node. The web site is a directory that all nodes share.
#include "client.hpp"
#include "workers.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>

#include <sys/file.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <span>
#include <tuple>
#include <vector>

namespace {

using namespace jobs;

/// The file of a page holds its fence and its text. A lock makes the check and the write one step.
void publish(const job& j, lockstep::term fence) {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> lock(std::fopen("site/.lock", "w"), &std::fclose);
    if (!lock || ::flock(::fileno(lock.get()), LOCK_EX) != 0) throw std::runtime_error("cannot lock site/.lock");
    lockstep::term highest;
    std::ifstream("site/" + j.page) >> highest.value;
    if (fence < highest) return;
    if (!(std::ofstream("site/.draft") << fence.value << ' ' << j.text << '\n' << std::flush))
        throw std::runtime_error("cannot write site/.draft");
    std::filesystem::rename("site/.draft", "site/" + j.page);
    std::cout << "publishes job " << j.id << ": " << j.page << '=' << j.text << '\n' << std::flush;
}

/// Takes the place of a network protocol: this client reaches only the node in its own process.
struct own_node {
    node_type& node;
    lockstep::node_id id;

    std::vector<lockstep::node_id> nodes() const { return {id}; }

    /// Needs no timer, since each request limits its own time.
    template <class Request, class Result = std::tuple<lockstep::error_code, typename Request::reply>>
    asio::awaitable<Result> call(lockstep::node_id, lockstep::duration, Request request) {
        Result result;
        try {
            std::get<1>(result) = co_await request(node);
        } catch (const boost::system::system_error& e) {
            if (e.code() == lockstep::errc::halted) throw;  // there is no other node to try
            std::get<0>(result) = e.code();
        }
        co_return result;
    }
};

asio::awaitable<void> submit_all(own_node& service, std::vector<queue::command> wanted) {
    client me(service);
    for (const queue::command& c : wanted) {
        const queue::answer id = co_await me.apply(c);
        if (id == 0) throw std::runtime_error("the queue is full");
    }
    std::cout << "has submitted " << wanted.size() << " jobs\n" << std::flush;

    backlog copy;
    do {
        co_await me.update(copy);
    } while (!copy.waiting.empty());
    std::cout << "sees an empty queue\n" << std::flush;
}

asio::awaitable<void> run(node_type& node, lockstep::node_id id, std::vector<queue::command> wanted) {
    const auto [error] = co_await node.async_start(with_error);
    if (error) throw std::runtime_error(node.failure());
    std::filesystem::create_directory("site");
    start_workers(node, publish);
    own_node service{node, id};
    co_await submit_all(service, wanted);
}

submit job_of(const std::string& argument) {
    constexpr std::size_t page_letters_max = 100;
    const std::size_t end = argument.find_first_not_of("abcdefghijklmnopqrstuvwxyz");
    if (end == 0 || end > page_letters_max || argument[end] != '=')
        throw std::runtime_error(argument + ": the name of a page must be 1 to 100 letters from a to z");
    return {argument.substr(0, end), argument.substr(end + 1)};
}

}  // namespace

int main(int argc, char** argv) try {
    lockstep::cluster_options options;
    std::vector<queue::command> wanted;
    for (const std::string argument : std::span(argv + std::min(argc, 2), argv + argc)) {
        if (argument.contains('=')) wanted.emplace_back(job_of(argument));
        else options.founders.push_back({lockstep::node_id(options.founders.size() + 1), argument});
    }
    for (const lockstep::peer_address& founder : options.founders) {
        if (std::to_string(founder.node.value) != argv[1]) continue;
        options.id = founder.node;
        options.listen = founder.address;
        options.directory = std::string("queue-") + argv[1];
    }
    if (options.id == lockstep::no_node)
        throw std::runtime_error("usage: lockstep-job-queue ID HOST:PORT... [PAGE=TEXT...]");

    asio::io_context io;
    node_type node(io.get_executor(), options, [](const lockstep::report& r) { std::clog << r.text << '\n'; });
    asio::co_spawn(io, run(node, options.id, wanted), &rethrow);
    io.run();
} catch (const std::exception& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
