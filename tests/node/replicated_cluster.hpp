// Members of a custom state machine with the real transport, log and files, in virtual time.
#pragma once

#include <lockstep/cluster/replicated.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/storage/wal.hpp>
#include <lockstep/testing/archetypes/state_machine.hpp>
#include <lockstep/testing/loopback_streams.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>
#include <tests/os/temporary_directory.hpp>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

namespace replicated_test {

using namespace lockstep;

/// Remembers every command in order.
struct history {
    std::vector<std::string> commands;
    bool astray = false;
    void apply(log_index, const shared_bytes& command) { commands.emplace_back(as_text(command.view())); }
    std::uint64_t digest() const {
        std::uint64_t sum = astray ? 1 : 0;
        for (const auto& c : commands) sum = checksum(as_bytes(c), sum);
        return sum;
    }
};

struct notes {
    std::string text;
    std::set<report_kind> kinds;
    void observe(const report& r) {
        text += r.text + "\n";
        kinds.insert(r.kind);
    }
    bool tell(std::string_view what) const { return text.find(what) != std::string::npos; }
};

using network = testing::loopback_network<testing::manual_runtime>;

/// Loses frames, as a transport may.
struct lossy_transport : stream_transport<testing::manual_runtime, network::node> {
    lossy_transport(testing::manual_runtime& rt, network::node& streams) : stream_transport(rt, streams), rt_(rt) {}
    bool send(node_id to, channel on, shared_bytes frame) {
        if (lose_one_in != 0 && rt_.random() % lose_one_in == 0) return false;
        if (replaces_next_proposal) forge(frame);
        return stream_transport::send(to, on, std::move(frame));
    }
    static inline std::uint64_t lose_one_in = 0;
    static inline std::optional<numbered_command> replaces_next_proposal;

private:
    static void forge(shared_bytes& frame) {
        envelope sent = decode_envelope(frame).value();
        auto* message = std::get_if<raft::message>(&sent.body);
        auto* proposal = message != nullptr ? std::get_if<raft::forwarded_proposal>(&message->body) : nullptr;
        if (proposal == nullptr) return;
        proposal->commands = {encode_numbered(*std::exchange(replaces_next_proposal, std::nullopt))};
        frame = encode_envelope(sent.group, sent.body);
    }

    testing::manual_runtime& rt_;
};

struct small_wal : storage::wal<testing::manual_runtime, os::posix_file_system> {
    small_wal(testing::manual_runtime& rt, os::posix_file_system& fs, std::string directory)
        : wal(rt, fs, std::move(directory), {65536, 65536}) {}
};

struct test_policies {
    using runtime = testing::manual_runtime;
    using file_system = os::posix_file_system;
    using byte_streams = network::node;
    using transport = lossy_transport;
    using log_storage = small_wal;
    using observer = notes;
};
using history_node = replicated<history, test_policies>;

struct test_cluster {
    struct member {
        explicit member(network& net) : streams(net) {}
        history machine;
        notes observer;
        network::node streams;
        std::optional<start_result> started;
        std::optional<history_node> node;
    };

    explicit test_cluster(std::uint64_t size = 3) : size_(size) {
        lossy_transport::lose_one_in = 0;
        for (std::uint64_t id = 1; id <= size; ++id) std::filesystem::create_directory(directory(id));
    }
    ~test_cluster() { members.clear(); }

    std::string directory(std::uint64_t id) const { return base.path() + "/" + std::to_string(id); }
    /// Backs up the state directory of a stopped member.
    void copy(std::uint64_t id, const std::string& backup) const {
        std::filesystem::copy(directory(id), base.path() + "/" + backup, std::filesystem::copy_options::recursive);
    }
    void put_back(std::uint64_t id, const std::string& backup) const {
        std::filesystem::remove_all(directory(id));
        std::filesystem::copy(base.path() + "/" + backup, directory(id), std::filesystem::copy_options::recursive);
    }
    /// Replaces the log of a stopped member with a new one.
    void empty_log(std::uint64_t id) {
        std::filesystem::remove_all(directory(id) + "/wal");
        small_wal log(rt, fs, directory(id));
        bool opened = false;
        log.open([&](const recovered_log&, const storage_error& error) { opened = !error.code; });
        REQUIRE(rt.run_until([&] { return opened; }));
    }
    replicated_options options(std::uint64_t id) const {
        replicated_options o;
        o.id = node_id(id);
        o.directory = directory(id);
        o.listen = "node" + std::to_string(id);
        for (std::uint64_t peer = 1; peer <= size_; ++peer)
            if (peer != id) o.peers.push_back({node_id(peer), "node" + std::to_string(peer)});
        o.digest_interval = 4;
        return o;
    }
    member& start(std::uint64_t id) { return start(id, options(id)); }
    member& start(std::uint64_t id, replicated_options o) {
        members.erase(id);
        auto& m = *members.emplace(id, std::make_unique<member>(net)).first->second;
        m.node.emplace(std::move(o), m.machine, rt, fs, m.streams, m.observer);
        m.node->start([&m](start_result r) { m.started = std::move(r); });
        rt.run_until([&] { return m.started.has_value(); });
        return m;
    }
    void start_all() {
        for (std::uint64_t id = 1; id <= size_; ++id) REQUIRE_FALSE(start(id).started->code);
    }
    member& at(std::uint64_t id) { return *members.at(id); }
    bool propose(std::uint64_t id, const std::string& text) {
        return bool(at(id).node->propose(shared_bytes::copy_of(text), [this](log_index) { ++applied; }));
    }
    /// Runs until every running node has applied at least `commands` commands.
    bool all_have(std::size_t commands) {
        return rt.run_until([&] {
            return std::all_of(members.begin(), members.end(),
                               [&](const auto& m) { return m.second->machine.commands.size() >= commands; });
        });
    }
    std::uint64_t leader() {
        REQUIRE(rt.run_until([&] { return members.begin()->second->node->leader() != no_node; }));
        return members.begin()->second->node->leader().value;
    }

    testing::temporary_directory base;
    testing::manual_runtime rt;
    network net{rt};
    os::posix_file_system fs;
    std::map<std::uint64_t, std::unique_ptr<member>> members;
    std::size_t applied = 0;

private:
    std::uint64_t size_;
};

}  // namespace replicated_test
