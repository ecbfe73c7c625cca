// A node of a replicated counter with a cluster_port, for cluster_port_test.py. Its arguments are NAME=VALUE. It prints
// its reports, and "serving PORT" once the port is open.
#include <lockstep/cluster_port.hpp>
#include <lockstep/tls_policies.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <cstdint>
#include <cstdio>
#include <exception>
#include <span>
#include <string>

namespace {

struct counter {
    using command = std::uint64_t;
    using answer = std::uint64_t;
    std::uint64_t sum = 0;

    answer apply(const command& step) { return sum += step; }
    template <class Archive>
    void serialize(Archive& ar) {
        ar(sum);
    }
};

/// A name that is a number is the id of a founder, and its value the address.
lockstep::cluster_options options_of(std::span<char*> arguments) {
    lockstep::cluster_options options;
    options.founding_wait = {};
    for (const std::string argument : arguments) {
        const std::string name = argument.substr(0, argument.find('=')), value = argument.substr(name.size() + 1);
        if (name == "id") options.id = lockstep::node_id(std::stoull(value));
        else if (name == "directory") options.directory = value;
        else if (name == "listen") options.listen = value;
        else if (name == "join") options.join = value;
        else if (name == "pem")
            options.certificates = {value + "/authority.pem", value + "/node.pem", value + "/node.key"};
        else options.founders.push_back({lockstep::node_id(std::stoull(name)), value});
    }
    return options;
}

}  // namespace

int main(int argc, char** argv) {
    using boost::asio::use_future;
    boost::asio::thread_pool pool(1);
    const auto print = [](const lockstep::report& r) { std::fprintf(stderr, "%s\n", r.text.c_str()); };
    lockstep::cluster<counter, lockstep::tls_policies> node(pool.get_executor(), options_of({argv + 1, argv + argc}),
                                                            print);
    try {
        node.async_start(use_future).get();
        const auto access = node.async_serve(lockstep::cluster_port{.address = "127.0.0.1:0"}, use_future).get();
        std::fprintf(stderr, "serving %d\n", access.port);
        node.async_stopped(use_future).get();
    } catch (const std::exception& e) {
        std::fprintf(stderr, "%s: %s\n", e.what(), node.failure().c_str());
    }
    return 1;
}
