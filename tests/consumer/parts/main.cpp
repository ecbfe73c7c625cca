// Uses the one compiled part that the macros WITH_* name. The argument is a directory for its node.
#if defined(WITH_CLUSTER)
#include <lockstep/cluster.hpp>
#elif defined(WITH_FOLDER)
#include <lockstep/shared_folder.hpp>
#else
#include <sim/core/scenario.hpp>
#endif
#ifdef WITH_PORT
#include <lockstep/cluster_port.hpp>
#endif
#ifdef WITH_TLS
#include <lockstep/tls_policies.hpp>
#endif

#include <boost/asio/system_executor.hpp>
#include <boost/asio/use_future.hpp>

#include <filesystem>

// These clash with the templates of the nodes, which the headers must not have read.
namespace lockstep::embed {
struct real_cluster;
struct folder_hosting;
}  // namespace lockstep::embed

#if defined(WITH_TLS)
using policies = lockstep::tls_policies;
#elif !defined(WITH_SIM)
using policies = lockstep::standard_policies;
#endif

struct echo {
    using command = int;
    using answer = int;
    int apply(int c) { return c; }
    void serialize(auto&) {}
};

int main(int, char** argv) {
    using boost::asio::use_future;
    std::filesystem::remove_all(argv[1]);
#if defined(WITH_CLUSTER)
    lockstep::cluster<echo, policies> node(boost::asio::system_executor(), {lockstep::node_id(1), argv[1]});
    node.async_start(use_future).get();
#ifdef WITH_PORT
    if (node.async_serve(lockstep::cluster_port{.address = "127.0.0.1:0"}, use_future).get().port == 0) return 1;
#endif
    return node.async_apply(7, use_future).get() == 7 ? 0 : 1;
#elif defined(WITH_FOLDER)
    lockstep::node_options options;
    options.id = lockstep::node_id(1);
    options.directory = argv[1];
    lockstep::shared_folder<policies> node(boost::asio::system_executor(), options);
    node.async_start(use_future).get();
    node.async_barrier(lockstep::within(std::chrono::seconds(60)), use_future).get();
#else
    return lockstep::sim::to_text(std::chrono::milliseconds(1500)) == "1.5s" ? 0 : 1;
#endif
}
