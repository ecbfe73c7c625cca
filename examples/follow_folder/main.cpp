// Runs one node of a shared folder, and prints each change that arrives on its disk.
// begin
#include <lockstep/shared_folder.hpp>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <exception>
#include <iostream>
#include <string>

namespace asio = boost::asio;

asio::awaitable<void> follow(lockstep::shared_folder<>& folder) {
    using kind = lockstep::folder_change::kind;
    co_await folder.async_start(asio::use_awaitable);
    for (lockstep::folder_changes seen;;) {
        seen = co_await folder.async_changes(seen.cursor, asio::use_awaitable);
        if (seen.rescan) std::cout << "anything may have changed\n";
        for (const lockstep::folder_change& change : seen.changes) {
            if (change.what == kind::written) std::cout << "written ";
            if (change.what == kind::moved) std::cout << "moved " << change.from << " to ";
            if (change.what == kind::removed) std::cout << "removed ";
            std::cout << change.path << " on node " << change.author.value << '\n';
        }
        std::cout.flush();
    }
}

int main(int argc, char** argv) {
    lockstep::node_options options;
    for (int i = 3; i < argc; ++i) {
        const lockstep::node_id id(options.founders.size() + 1);
        options.founders.push_back({id, argv[i]});
        if (std::to_string(id.value) == argv[2]) options.id = id;
    }
    if (options.id == lockstep::no_node) {
        std::cerr << "usage: follow_folder DIRECTORY ID ADDRESS_OF_NODE_1 [ADDRESS_OF_NODE_2 ...]\n";
        return 2;
    }
    options.directory = argv[1];
    options.listen = options.founders[options.id.value - 1].address;

    asio::io_context loop;
    lockstep::shared_folder<> folder(loop.get_executor(), options);
    asio::co_spawn(loop, follow(folder), [&](const std::exception_ptr&) { std::cerr << folder.failure() << '\n'; });
    loop.run();  // returns only if the node has failed
    return 1;
}
// end
