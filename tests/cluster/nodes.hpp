// Real nodes of a lockstep::cluster in one process, and a machine whose behaviour the tests steer.
#pragma once

#include <lockstep/cluster.hpp>

#include <tests/catch.hpp>
#include <tests/free_address.hpp>
#include <tests/os/temporary_directory.hpp>

#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_future.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace cluster_test {

namespace asio = boost::asio;
using namespace lockstep;
using namespace std::chrono_literals;
using asio::use_future;

/// Holds up the code that passes it, until it is opened.
class gate {
public:
    void close() { is_closed_ = true; }
    void open() { is_closed_ = false; }
    void pass() {
        ++waiting_;
        while (is_closed_) std::this_thread::sleep_for(1ms);
        --waiting_;
    }
    void await_visitors(int count) const {
        while (waiting_ < count) std::this_thread::sleep_for(1ms);
    }

private:
    std::atomic<bool> is_closed_ = false;
    std::atomic<int> waiting_ = 0;
};

inline gate apply_gate, save_gate, executor_gate;
inline std::atomic<bool> saving_throws = false;

/// A list of lines. The answer is their number. "throw" throws, "wait" passes apply_gate, and "v2" is of version 2.
template <std::uint32_t Version = 1>
struct diary {
    static constexpr std::uint32_t version = Version;
    using command = std::string;
    using answer = std::uint64_t;
    static std::uint32_t version_of(const command& line) { return line == "v2" ? 2 : 1; }

    std::vector<std::string> lines;

    answer apply(const command& line) {
        if (line == "throw") throw std::runtime_error("as asked");
        if (line == "wait") apply_gate.pass();
        lines.push_back(line);
        return lines.size();
    }
    template <class Archive>
    void serialize(Archive& ar) {
        if constexpr (std::same_as<Archive, archives::writer>) {
            if (!ar.hasher()) save_gate.pass();
            if (saving_throws) throw std::runtime_error("as asked");
        }
        ar(lines);
    }
};

template <class T>
T get(std::future<T> call) {
    REQUIRE(call.wait_for(120s) == std::future_status::ready);
    return call.get();
}
template <class T>
error_code error_of(std::future<T> call) {
    try {
        get(std::move(call));
        return {};
    } catch (const boost::system::system_error& e) {
        return e.code();
    }
}

inline int times_in(const std::string& reports, const std::string& text) {
    int count = 0;
    for (auto at = reports.find(text); at != std::string::npos; at = reports.find(text, at + 1)) ++count;
    return count;
}

template <class Machine>
std::vector<std::string> lines_of(cluster<Machine>& node) {
    return get(node.async_read([](const Machine& m) { return m.lines; }, use_future));
}

/// Cuts the whole log of `node`, so that the stopped member `absent` needs a snapshot if `node` ever leads it.
template <class Machine, class Policies>
void leave_behind(cluster<Machine, Policies>& node, node_id absent) {
    const auto is_gone = [absent](const cluster_status& s) {
        return std::ranges::none_of(s.members, [&](const member_info& m) { return m.id == absent && m.reachable; });
    };
    get(node.async_read([](const Machine&) {}, use_future));
    const log_index applied = get(node.async_wait_status(is_gone, use_future)).applied;
    const log_index saved = get(node.async_snapshot(use_future));
    const cluster_status after = get(node.async_status(use_future));
    CHECK(after.snapshot == saved);
    CHECK(after.log_base >= applied);
}

/// The next start then applies its log unchecked, and only after it has started.
inline void remove_outcomes(const std::string& directory) {
    for (const auto& file : std::filesystem::directory_iterator(directory))
        if (file.path().filename().string().starts_with("outcomes-")) std::filesystem::remove(file);
}

/// A busy machine may cause an election at any time, so no test relies on a stable leader.
class nodes {
public:
    explicit nodes(std::uint64_t founders) {
        for (std::uint64_t id = 1; id <= founders; ++id) founders_.push_back({node_id(id), address(id)});
    }
    nodes(const nodes&) = delete;
    nodes& operator=(const nodes&) = delete;
    ~nodes() {
        apply_gate.open();
        save_gate.open();
        executor_gate.open();
        saving_throws = false;
        running_.clear();
    }

    std::string address(std::uint64_t id) { return addresses_.try_emplace(id, free_address()).first->second; }
    std::string directory(std::uint64_t id) const { return place_.path() + "/new/" + std::to_string(id); }
    cluster_options options(std::uint64_t id) {
        cluster_options o{.id = node_id(id), .directory = directory(id), .listen = address(id), .founders = founders_};
        o.timeout = 60s;
        o.founding_wait = {};
        o.raft.heartbeat_interval = 40ms;
        o.raft.election_timeout_min = 300ms;
        o.raft.election_timeout_max = 600ms;
        return o;
    }

    template <class Machine = diary<>>
    std::unique_ptr<cluster<Machine>> make(const cluster_options& o) {
        return std::make_unique<cluster<Machine>>(pool.get_executor(), o, [this](const report& r) {
            const std::lock_guard hold(mutex_);
            reports_ += r.text + "\n";
        });
    }
    template <class Machine = diary<>>
    std::unique_ptr<cluster<Machine>> started(const cluster_options& o) {
        auto node = make<Machine>(o);
        const error_code error = error_of(node->async_start(use_future));
        INFO(node->failure());
        REQUIRE(!error);
        return node;
    }
    cluster<diary<>>& start(const cluster_options& o) { return *(running_[o.id.value] = started(o)); }
    cluster<diary<>>& start(std::uint64_t id) { return start(options(id)); }
    /// Returns once every founder takes part in the cluster.
    void start_all() {
        for (const peer_address& founder : founders_) start(founder.node.value);
        for (const peer_address& founder : founders_) lines_of((*this)[founder.node.value]);
    }
    void destroy(std::uint64_t id) { running_.erase(id); }

    cluster<diary<>>& operator[](std::uint64_t id) { return *running_.at(id); }
    std::uint64_t write(std::uint64_t id, const std::string& line) {
        return get((*this)[id].async_apply(line, use_future));
    }
    cluster_status status(std::uint64_t id) { return get((*this)[id].async_status(use_future)); }
    std::string reports() {
        const std::lock_guard hold(mutex_);
        return reports_;
    }
    bool reported(const std::string& text) { return reports().find(text) != std::string::npos; }
    bool reports_soon(const std::string& text) {
        const auto end = std::chrono::steady_clock::now() + 60s;
        while (!reported(text) && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(10ms);
        return reported(text);
    }

    asio::thread_pool pool{2};

private:
    lockstep::testing::temporary_directory place_;
    std::map<std::uint64_t, std::string> addresses_;
    std::vector<peer_address> founders_;
    std::mutex mutex_;
    std::string reports_;  ///< guarded by mutex_
    std::map<std::uint64_t, std::unique_ptr<cluster<diary<>>>> running_;
};

}  // namespace cluster_test
