#include <tests/node/real_cluster.hpp>

#include <lockstep/os/asio_runtime.hpp>

#include <tests/free_address.hpp>

#include <boost/asio/post.hpp>

#include <fstream>
#include <future>
#include <iterator>
#include <stdexcept>
#include <utility>

namespace node_test {

namespace native = std::filesystem;

/// A node and the thread of its event loop. The node is constructed and destroyed on that thread.
struct real_cluster::running {
    explicit running(const lockstep::node_options& options) {
        std::promise<std::string> started;
        auto outcome = started.get_future();
        thread = std::thread([this, options, started = std::move(started)]() mutable {
            lockstep::asio_runtime rt;
            const auto here =
                lockstep::make_folder_node<lockstep::tls_policies>(rt, options, [](const lockstep::report&) {});
            runtime = &rt;
            node = here.get();
            here->start([&](const lockstep::start_result& result) { started.set_value(result.text); });
            rt.run();
        });
        if (const std::string problem = outcome.get(); !problem.empty()) {
            end();
            throw std::runtime_error(problem);
        }
    }
    ~running() { end(); }
    running(const running&) = delete;
    running& operator=(const running&) = delete;

    void end() {
        if (!thread.joinable()) return;
        boost::asio::post(runtime->context(), [this] { runtime->stop(); });
        thread.join();
    }

    lockstep::asio_runtime* runtime = nullptr;
    lockstep::any_folder_node* node = nullptr;
    std::thread thread;
};

real_cluster::real_cluster(std::uint64_t nodes) {
    std::vector<std::string> addresses;
    for (std::uint64_t id = 1; id <= nodes; ++id) addresses.push_back(free_address());
    for (std::uint64_t id = 1; id <= nodes; ++id) {
        auto& options = options_[id];
        options.id = lockstep::node_id(id);
        options.directory = base_.path() + "/node" + std::to_string(id);
        options.listen = addresses[id - 1];
        for (std::uint64_t peer = 1; peer <= nodes; ++peer)
            if (peer != id) options.peers.push_back({lockstep::node_id(peer), addresses[peer - 1]});
        native::create_directory(options.directory);
    }
    for (std::uint64_t id = 1; id <= nodes; ++id) start(id);
}

real_cluster::~real_cluster() { running_.clear(); }

native::path real_cluster::path(std::uint64_t id, const std::string& name) const {
    return native::path(options_.at(id).directory) / name;
}

void real_cluster::write(std::uint64_t id, const std::string& name, const std::string& text) const {
    std::ofstream file(path(id, name), std::ios::binary | std::ios::trunc);
    if (!(file << text).flush()) throw std::runtime_error("cannot write " + name);
}

listing real_cluster::tree(std::uint64_t id) const {
    listing found;
    const native::path root = options_.at(id).directory;
    for (auto at = native::recursive_directory_iterator(root); at != native::recursive_directory_iterator(); ++at) {
        const std::string name = native::relative(at->path(), root).string();
        if (name == ".lockstep") {
            at.disable_recursion_pending();
        } else if (at->is_directory()) {
            found[name] = "(directory)";
        } else {
            std::ifstream file(at->path(), std::ios::binary);
            found[name].assign(std::istreambuf_iterator<char>(file), {});
        }
    }
    return found;
}

void real_cluster::start(std::uint64_t id) { running_[id] = std::make_unique<running>(options_.at(id)); }

void real_cluster::kill(std::uint64_t id) { running_.erase(id); }

template <class T>
T real_cluster::ask(std::uint64_t id, std::function<void(lockstep::any_folder_node&, std::function<void(T)>)> f) {
    running& there = *running_.at(id);
    std::promise<T> answer;
    boost::asio::post(there.runtime->context(),
                      [&] { f(*there.node, [&](T value) { answer.set_value(std::move(value)); }); });
    return answer.get_future().get();
}

lockstep::barrier_result real_cluster::barrier(std::uint64_t id) {
    return ask<lockstep::barrier_result>(id, [](auto& node, auto answer) {
        node.barrier(std::chrono::seconds(60), std::move(answer), lockstep::barrier_scope::reachable_nodes, {});
    });
}

lockstep::node_status real_cluster::status(std::uint64_t id) {
    return ask<lockstep::node_status>(id, [](auto& node, auto answer) { answer(node.status()); });
}

}  // namespace node_test
