#include "plugin.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/shared_folder.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/asio/use_future.hpp>

// The headers must not have defined the policies, since that would bring the nodes with them.
template <class T>
constexpr bool is_defined = requires { sizeof(T); };
static_assert(!is_defined<lockstep::standard_policies>);

void pass_barrier(const std::string& directory) {
    lockstep::node_options options;
    options.id = lockstep::node_id(1);
    options.directory = directory;
    lockstep::shared_folder<> folder(boost::asio::system_executor(), options);
    folder.async_start(boost::asio::use_future).get();
    folder.async_barrier(lockstep::within(std::chrono::seconds(60)), boost::asio::use_future).get();
}

struct echo {
    using command = int;
    using answer = int;
    int apply(int c) { return c; }
    void serialize(auto&) {}
};

lockstep::error_code start_without_options() {
    boost::asio::io_context io;
    lockstep::cluster<echo> node(io.get_executor(), {});
    lockstep::error_code result;
    node.async_start([&](lockstep::error_code error) { result = error; });
    io.run();
    return result;
}
