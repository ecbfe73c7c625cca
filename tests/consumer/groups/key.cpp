// A host with keys links from its compiled target, and creates its key.
#include <lockstep/group_host.hpp>
#include <lockstep/tls_policies.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

int main() {
    boost::asio::thread_pool pool(1);
    lockstep::group_host<lockstep::tls_policies> host(pool.get_executor(),
                                                      {.id = lockstep::node_id(1), .directory = "keyed"});
    host.async_start(boost::asio::use_future).get();
    return host.async_key(boost::asio::use_future).get().empty() ? 1 : 0;
}
