// Shared folders in one process, and a reader of their changes.
#pragma once

#include <lockstep/shared_folder.hpp>
#include <lockstep/tls_policies.hpp>

#include <tests/catch.hpp>
#include <tests/free_address.hpp>
#include <tests/node/followed_names.hpp>
#include <tests/os/temporary_directory.hpp>

#include <boost/asio/thread_pool.hpp>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

// These tests use the node that is compiled for the program.
extern template std::unique_ptr<lockstep::any_folder_node>
lockstep::make_folder_node<lockstep::tls_policies>(asio_runtime&, node_options, report_handler);

namespace embed_test {

/// The result of one call.
template <class Value = bool>
class awaited {
public:
    auto handler() {
        return [promise = promise_](lockstep::error_code error, Value value = {}) {
            promise->set_value({error, std::move(value)});
        };
    }
    bool is_done_within(std::chrono::milliseconds time) { return future_.wait_for(time) == std::future_status::ready; }
    lockstep::error_code error() { return outcome().first; }
    Value value() { return outcome().second; }

private:
    using pair = std::pair<lockstep::error_code, Value>;
    pair outcome() {
        REQUIRE(is_done_within(std::chrono::seconds(90)));
        return future_.get();
    }

    std::shared_ptr<std::promise<pair>> promise_ = std::make_shared<std::promise<pair>>();
    std::shared_future<pair> future_ = promise_->get_future().share();
};

template <class Policies = lockstep::tls_policies>
class folder_cluster {
public:
    using folder = lockstep::shared_folder<Policies>;
    std::map<std::uint64_t, lockstep::node_options> options;

    /// Starts no node.
    explicit folder_cluster(std::uint64_t count) {
        std::vector<lockstep::peer_address> founders;
        for (std::uint64_t id = 1; id <= count; ++id) founders.push_back({lockstep::node_id(id), free_address()});
        for (const lockstep::peer_address& one : founders) {
            lockstep::node_options& o = options[one.node.value];
            o.id = one.node;
            o.directory = base() + "/" + std::to_string(one.node.value) + "/files";
            o.listen = one.address;
            o.reserve_bytes = 0;
            o.founding_wait = {};
            o.founders = founders;
        }
    }

    const std::string& base() const { return base_.path(); }
    folder& operator[](std::uint64_t id) { return *nodes_.at(id); }

    lockstep::error_code try_start(std::uint64_t id) {
        nodes_.erase(id);
        nodes_[id] = std::make_unique<folder>(pool_.get_executor(), options.at(id));
        awaited<> started;
        nodes_[id]->async_start(started.handler());
        return started.error();
    }
    void start(std::uint64_t id) {
        const lockstep::error_code error = try_start(id);
        INFO(nodes_.at(id)->failure());
        REQUIRE_FALSE(error);
    }
    void start_all() {
        for (const auto& each : options) start(each.first);
        for (const auto& each : options) settle(each.first);
    }
    void kill(std::uint64_t id) { nodes_.erase(id); }

    awaited<lockstep::barrier_result> barrier(std::uint64_t id, lockstep::duration time = std::chrono::seconds(60)) {
        awaited<lockstep::barrier_result> passed;
        nodes_.at(id)->async_barrier(lockstep::within(time), passed.handler());
        return passed;
    }
    void settle(std::uint64_t id) {
        auto passed = barrier(id);
        INFO(passed.value().missing);
        REQUIRE_FALSE(passed.error());
    }
    /// Brings the edits of `editor` to every running node. One barrier leaves out a node that a busy machine delays.
    void spread(std::uint64_t editor) {
        settle(editor);
        for (const auto& each : nodes_) settle(each.first);
    }
    awaited<lockstep::folder_changes> changes(std::uint64_t id, std::uint64_t cursor) {
        awaited<lockstep::folder_changes> found;
        nodes_.at(id)->async_changes(cursor, found.handler());
        return found;
    }
    /// The cursor after the newest change.
    std::uint64_t cursor(std::uint64_t id) { return changes(id, 0).value().cursor; }
    /// The changes after `from`, which then moves on. Does not wait for any.
    std::vector<lockstep::folder_change> take_changes(std::uint64_t id, std::uint64_t& from) {
        if (cursor(id) == from) return {};
        const lockstep::folder_changes found = changes(id, from).value();
        REQUIRE_FALSE(found.rescan);
        from = found.cursor;
        return found.changes;
    }

    std::filesystem::path path(std::uint64_t id, const std::string& name) const {
        return std::filesystem::path(options.at(id).directory) / name;
    }
    void write(std::uint64_t id, const std::string& name, const std::string& text) const {
        std::ofstream(path(id, name), std::ios::binary) << text;
    }
    std::string read(std::uint64_t id, const std::string& name) const {
        std::ifstream file(path(id, name), std::ios::binary);
        return {std::istreambuf_iterator<char>(file), {}};
    }
    /// Ends early if a directory vanishes meanwhile.
    std::set<std::string> list(std::uint64_t id) const {
        std::set<std::string> names;
        const std::string& root = options.at(id).directory;
        std::error_code error;
        for (std::filesystem::recursive_directory_iterator at(root), end; !error && at != end; at.increment(error)) {
            if (at->path().filename() == ".lockstep") at.disable_recursion_pending();
            else names.insert(at->path().string().substr(root.size() + 1));
        }
        return names;
    }

private:
    lockstep::testing::temporary_directory base_;
    boost::asio::thread_pool pool_{2};
    std::map<std::uint64_t, std::unique_ptr<folder>> nodes_;
};

}  // namespace embed_test
