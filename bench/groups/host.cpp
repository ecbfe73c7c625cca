// The host process of the benchmark and of tests/groups/trial. It runs groups on a group_host, or as many plain
// clusters. It takes one order a line, and answers each with "ok WORD..." or "failed REASON". hosts.py gives the orders.
#include "load.hpp"
#include "syncs.hpp"

#include <lockstep/group_host.hpp>

#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/signal_set.hpp>

#include <iostream>
#include <optional>

namespace bench {
namespace {

namespace asio = boost::asio;
using lockstep::error_code, lockstep::group_id, lockstep::node_id, std::to_string;
using group_node = lockstep::cluster<ledger, lockstep::group_policies>;
using plain_node = lockstep::cluster<ledger>;

constexpr std::uint64_t host_count = 3, host_port = 21'000;
constexpr std::chrono::seconds call_timeout{120};

struct arguments {
    node_id id;
    std::string directory;
    std::string network;          ///< such as "127.5.6."; a host appends its id
    std::uint64_t log_bytes_max;  ///< 0 for the default

    /// Each plain cluster has a port of its own.
    std::string address_of(node_id host, group_id cluster = {}) const {
        return network + to_string(host.value) + ':' + to_string(host_port + cluster.value);
    }
};

void log(const lockstep::report& r) {
    if (r.severity >= lockstep::report::level::warning) std::clog << r.text + '\n';
}

template <class Node>
class driver {
public:
    /// `host` is null for plain clusters.
    driver(asio::io_context& io, arguments given, lockstep::group_host<>* host)
        : io_(io), given_(std::move(given)), host_(host), input_(io, STDIN_FILENO) {}

    void take_order() {
        asio::async_read_until(input_, asio::dynamic_buffer(unread_), '\n', [this](error_code error, std::size_t size) {
            if (error) return io_.stop();
            std::istringstream words(unread_.substr(0, size));
            unread_.erase(0, size);
            const step done = begin_step();
            obey(words);
            done({});
        });
    }

private:
    using step = std::function<void(error_code)>;

    template <class T = std::uint64_t>
    static T next(std::istream& words) {
        T value{};
        words >> value;
        return value;
    }

    void obey(std::istream& words) {
        const auto verb = next<std::string>(words);
        if (verb == "found" || verb == "start") start_all(words, verb == "found");
        else if (verb == "reopen") reopen();
        else if (verb == "commit") commit(next(words));
        else if (verb == "lead") lead(next(words));
        else if (verb == "replace") replace(words);
        else if (verb == "stall") stall(next<std::uint32_t>(words));
        else if (verb == "load") load_.emplace(nodes_, next<load_options>(words));
        else if (verb == "finish") finish();
        else if (verb == "ledgers") list_ledgers();
        else if (verb == "status") list_status();
        else if (verb == "timers") list_timers();
        else if (verb == "syncs") tell(to_string(syncs()));
        else throw std::invalid_argument("unknown order: " + verb);
    }

    /// An order is answered once all its steps have ended.
    step begin_step(const Node* node = nullptr) {
        ++steps_;
        return [this, node](error_code error) {
            if (error && failure_.empty()) failure_ = error.message() + ": " + (node ? node->failure() : "");
            --steps_;
            if (steps_ > 0) return;
            std::cout << (failure_.empty() ? "ok" + answer_ : "failed " + failure_) << '\n' << std::flush;
            answer_.clear();
            failure_.clear();
            take_order();
        };
    }
    void tell(const std::string& words) { answer_ += ' ' + words; }

    group_node& make(group_id group, lockstep::cluster_options o)
        requires std::same_as<Node, group_node>
    {
        for (node_id id(1); id.value <= host_count; ++id) o.founders.push_back({id, lockstep::on_host(id)});
        return nodes_.try_emplace(group, *host_, group, o).first->second;
    }
    /// A plain cluster keeps its defaults, but takes the timers of a group.
    plain_node& make(group_id group, const lockstep::cluster_options& like)
        requires std::same_as<Node, plain_node>
    {
        const std::string name = to_string(group.value);
        lockstep::cluster_options o{like.id, given_.directory + '/' + name, given_.address_of(given_.id, group)};
        for (node_id id(1); id.value <= host_count; ++id) o.founders.push_back({id, given_.address_of(id, group)});
        o.timeout = like.timeout;
        o.raft.heartbeat_interval = like.raft.heartbeat_interval;
        o.raft.election_timeout_min = like.raft.election_timeout_min;
        o.raft.election_timeout_max = like.raft.election_timeout_max;
        return nodes_.try_emplace(group, io_.get_executor(), o, log).first->second;
    }

    void start(group_id group, node_id member, bool may_found) {
        lockstep::cluster_options o = lockstep::group_options();
        o.id = member;
        o.may_found = may_found;
        o.timeout = call_timeout;
        if (given_.log_bytes_max != 0) o.log_bytes_max = given_.log_bytes_max;
        nodes_.erase(group);
        Node& node = make(group, o);
        node.async_start(begin_step(&node));
    }
    /// "found GROUPS MEMBER", and "start GROUPS MEMBER" without may_found.
    void start_all(std::istream& words, bool may_found) {
        const group_id last(next(words));
        const node_id member(next(words));
        for (group_id group(1); group <= last; ++group) start(group, member, may_found);
    }
    /// Starts the stored groups, and answers with their number.
    void reopen() {
        host_->async_groups(
            [this, done = begin_step()](error_code error, const std::vector<lockstep::stored_group>& all) {
                for (const auto& [group, member] : all) start(group, member, false);
                tell(to_string(all.size()));
                done(error);
            });
    }

    /// Commits one command in each of the first groups.
    void commit(std::uint64_t groups) {
        for (group_id group(1); group.value <= groups; ++group)
            commit_in(nodes_.at(group), begin_step(&nodes_.at(group)));
    }
    static void commit_in(Node& node, const step& done) {
        node.async_apply(ledger::command{}, [&node, done](error_code error, ledger::answer) {
            if (error == lockstep::errc::outcome_unknown) commit_in(node, done);  // a snapshot has overtaken the answer
            else done(error);
        });
    }
    /// Takes over the leadership of every n-th group.
    void lead(std::uint64_t n) {
        for (auto& [group, node] : nodes_)
            if (group.value % n == given_.id.value % n) node.async_transfer_leadership(given_.id, begin_step(&node));
    }
    /// "replace OLD NEWCOMER HOST", in all groups.
    void replace(std::istream& words) {
        const node_id old(next(words)), newcomer(next(words)), host(next(words));
        for (auto& [group, node] : nodes_)
            node.async_replace_member(old, {newcomer, lockstep::on_host(host)}, begin_step(&node));
    }
    /// Lets apply() of the last group sleep on every host, and does not wait for it.
    void stall(std::uint32_t ms) { nodes_.rbegin()->second.async_apply(ledger::command{0, ms}, asio::detached); }

    void finish() {
        load_->finish([this, done = begin_step()](const std::string& figures) {
            tell(figures);
            done({});
        });
    }

    /// Answers with "GROUP,DIGEST,ID..." for each group.
    void list_ledgers() {
        for (auto& [group, node] : nodes_)
            node.async_read([](const ledger& l) { return l; },
                            [this, id = group, done = begin_step(&node)](error_code error, const ledger& l) {
                                tell(to_string(id.value) + ',' + to_string(l.digest));
                                for (const std::uint64_t command : l.ids) answer_ += ',' + to_string(command);
                                done(error);
                            });
    }
    /// Answers with "GROUP,LEADER,VOTERS,SNAPSHOT,INSTALLS" for each group.
    void list_status() {
        for (auto& [group, node] : nodes_)
            node.async_status(
                [this, id = group, done = begin_step(&node)](error_code error, const lockstep::cluster_status& s) {
                    const auto voters = std::ranges::count_if(s.members, &lockstep::member_info::votes);
                    tell(to_string(id.value) + ',' + to_string(s.leader.value) + ',' + to_string(voters) + ',' +
                         to_string(s.snapshot.value) + ',' + to_string(s.installs));
                    done(error);
                });
    }
    void list_timers() {
        const lockstep::raft::options o = lockstep::group_options().raft;
        for (const std::chrono::duration<double> t :
             {o.heartbeat_interval, o.election_timeout_min, o.election_timeout_max})
            tell(to_string(t.count()));
    }

    asio::io_context& io_;
    const arguments given_;
    lockstep::group_host<>* host_;
    asio::posix::stream_descriptor input_;
    std::string unread_, answer_, failure_;
    std::size_t steps_ = 0;
    std::map<group_id, Node> nodes_;
    std::optional<load<Node>> load_;
};

void run_clusters(const arguments& given) {
    asio::io_context io;
    driver<plain_node> orders(io, given, nullptr);
    orders.take_order();
    io.run();
}

void run_groups(const arguments& given) {
    lockstep::group_host_options o{.id = given.id, .directory = given.directory, .listen = given.address_of(given.id)};
    for (node_id id(1); id.value <= host_count; ++id) o.hosts.push_back({id, given.address_of(id)});
    asio::io_context io;
    asio::signal_set signals(io, SIGTERM);
    lockstep::group_host<> host(io.get_executor(), o, log);
    driver<group_node> orders(io, given, &host);
    signals.async_wait([&](error_code, int) { host.async_stop(asio::detached); });
    host.async_start([&](error_code error) {
        if (!error) orders.take_order();
    });
    host.async_stopped([&](error_code) { io.stop(); });
    io.run();
    if (!host.failure().empty()) throw std::runtime_error(host.failure());
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) try {
    if (argc != 6) throw std::invalid_argument("usage: groups|clusters ID DIRECTORY NETWORK LOG_BYTES");
    const bench::arguments given{lockstep::node_id(std::stoull(argv[2])), argv[3], argv[4], std::stoull(argv[5])};
    if (std::string_view(argv[1]) == "groups") bench::run_groups(given);
    else bench::run_clusters(given);
} catch (const std::exception& e) {
    std::cerr << e.what() << '\n';
    return 1;
}
