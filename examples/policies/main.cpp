// Replaces transport, log storage and watcher with types of our own. Each passes its conformance suite. Then three
// nodes that are built from them replicate a file. The event loop and the file system remain the shipped ones.
#include <examples/policies/fixtures.hpp>

#include <lockstep/shared_folder.hpp>
#include <lockstep/standard_policies.hpp>
#include <lockstep/testing/log_storage_conformance.hpp>
#include <lockstep/testing/transport_conformance.hpp>
#include <lockstep/testing/watcher_conformance.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

namespace fs = std::filesystem;
using boost::asio::use_future;
using lockstep::node_id;

struct my_policies : lockstep::standard_policies {
    using transport = in_process_transport<runtime>;
    using log_storage = one_file_log<runtime, file_system>;
    using watcher = round_robin_watcher<runtime>;
};

void require_conformance(const std::string& part, const std::vector<std::string>& failures) {
    for (const std::string& failure : failures) std::cerr << failure << '\n';
    if (!failures.empty()) throw std::runtime_error(part + " does not conform");
    std::cout << part << " conforms\n";
}

std::string first_line_of(const fs::path& file) {
    std::string line;
    std::getline(std::ifstream(file), line);
    return line;
}

void replicate_a_file(const fs::path& data) {
    boost::asio::thread_pool completions(1);
    std::map<std::string, lockstep::shared_folder<my_policies>> nodes;
    lockstep::node_options options;
    // A node wants addresses of the form HOST:PORT. For our transport, they are only names.
    options.founders = {{node_id(1), "ann:1"}, {node_id(2), "bob:1"}, {node_id(3), "cleo:1"}};
    for (const lockstep::peer_address& founder : options.founders) {
        const std::string name = founder.address.substr(0, founder.address.find(':'));
        options.id = founder.node;
        options.listen = founder.address;
        options.directory = data / name;
        nodes.try_emplace(name, completions.get_executor(), options);
    }
    for (auto& [name, node] : nodes) node.async_start(use_future).get();
    // After the barrier, the first scan is over. So only our watcher can lead the node to the new file.
    nodes.at("ann").async_barrier(lockstep::within{std::chrono::seconds(30)}, use_future).get();

    std::ofstream(data / "ann/hello.txt") << "hello from ann\n";
    for (auto& [name, node] : nodes) {
        const fs::path file = data / name / "hello.txt";
        lockstep::folder_changes seen;
        while (first_line_of(file) != "hello from ann") seen = node.async_changes(seen.cursor, use_future).get();
        std::cout << name << " reads: " << first_line_of(file) << '\n';
    }
}

int main() try {
    std::string name = fs::temp_directory_path() / "lockstep-policies-XXXXXX";
    if (!mkdtemp(name.data())) throw std::runtime_error("cannot create " + name);
    const fs::path data = name;

    require_conformance("the transport", lockstep::testing::check_transport<transport_fixture>());
    require_conformance("the log storage", lockstep::testing::check_log_storage<log_fixture>(data / "log"));
    require_conformance("the watcher", lockstep::testing::check_watcher<watcher_fixture>(data / "watched"));
    replicate_a_file(data);
    fs::remove_all(data);
} catch (const std::exception& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
