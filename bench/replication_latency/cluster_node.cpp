// The node process of the benchmarks of `lockstep::cluster`. It replicates a map, and is its own client.
#include "commits.hpp"
#include "node_loop.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/gatherer.hpp>
#include <lockstep/standard_policies.hpp>
#include <lockstep/tls_policies.hpp>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>
#include <type_traits>
#include <vector>

namespace bench {
namespace {

using lockstep::error_code;

struct table {
    struct command {
        std::uint64_t key = 0;
        std::string value;
        void serialize(auto& ar) { ar(key, value); }
    };
    using answer = std::uint64_t;

    std::map<std::uint64_t, std::string> values;
    std::uint64_t commands = 0;

    answer apply(const command& c) {
        values[c.key] = c.value;
        return ++commands;
    }
    void serialize(auto& ar) { ar(values, commands); }
};

struct batch_table : table {
    using command = std::vector<table::command>;
    using answer = std::vector<table::answer>;

    answer apply(const command& batch) {
        answer answers;
        answers.reserve(batch.size());
        for (const table::command& c : batch) answers.push_back(table::apply(c));
        return answers;
    }
};

/// The serialized command has `bytes` bytes.
std::size_t value_bytes(std::size_t bytes) { return bytes - 2 * sizeof(std::uint64_t); }

std::uint64_t own_memory(const std::string& field) {
    std::ifstream status("/proc/self/status");
    for (std::string line; std::getline(status, line);)
        if (line.starts_with(field)) return std::stoull(line.substr(field.size())) << 10;
    return 0;
}

template <class Machine, class Policies>
class cluster_node {
public:
    cluster_node(lockstep::asio_runtime& rt, const node_arguments& arguments)
        : node_(rt.context().get_executor(), options_of(arguments)) {
        node_.async_start([this](error_code error) { say(error ? "failed " + node_.failure() : "ready"); });
    }

    /// "run IN_FLIGHT MILLISECONDS" is the order of a commit_node. "read" does the same with linearizable reads.
    /// "invite" gives an invitation. "voters" waits for three voters.
    /// "fill IN_FLIGHT COMMANDS KEYS BYTES" sends that many commands, to the keys in turn.
    /// "save" saves a snapshot while commands are sent. "look" makes a linearizable read.
    void order(const std::string& line) {
        std::istringstream words(line);
        std::string verb;
        words >> verb;
        if (verb == "look") return look();
        if (verb == "invite") return with_voters(1, [this] { invite(); });
        if (verb == "voters") return with_voters(3, [] { tell({}); });
        load wanted;
        wanted.reads = verb == "read";
        if (verb == "run" || wanted.reads) {
            long milliseconds = 0;
            words >> wanted.in_flight >> milliseconds;
            wanted.time = std::chrono::milliseconds(milliseconds);
        } else if (verb == "fill") {
            words >> wanted.in_flight >> wanted.commands >> wanted.keys >> wanted.bytes;
        }
        node_.async_status([this, wanted, saves = verb == "save"](error_code, const lockstep::cluster_status& s) {
            if (s.leader != s.id) return say("failed not the leader");
            begin(wanted, s.term);
            if (saves) node_.async_snapshot([this](error_code error, lockstep::log_index) { end_load(error); });
        });
    }

private:
    using node_type = lockstep::cluster<Machine, Policies>;
    static constexpr bool has_batches = std::is_same_v<Machine, batch_table>;

    struct load {
        std::size_t in_flight = 16;
        clock::duration time{};  ///< if not zero, the first tenth is warm-up
        std::uint64_t commands = ~std::uint64_t{0};
        std::uint64_t keys = 256;
        std::size_t bytes = entry_bytes;
        bool reads = false;
    };

    static lockstep::cluster_options options_of(const node_arguments& arguments) {
        lockstep::cluster_options o{.id = arguments.id, .directory = arguments.directory, .listen = arguments.listen};
        o.founders = arguments.peers;
        o.founding_wait = {};
        o.join = arguments.invitation;
        if (arguments.id != lockstep::no_node) o.founders.push_back({arguments.id, arguments.listen});
        o.timeout = std::chrono::seconds(120);
        return o;
    }

    void with_voters(std::ptrdiff_t count, std::function<void()> then) {
        const auto has_them = [count](const lockstep::cluster_status& s) {
            return s.leader != lockstep::no_node &&
                   std::ranges::count_if(s.members, &lockstep::member_info::votes) >= count;
        };
        node_.async_wait_status(has_them, [go_on = std::move(then)](error_code error, const lockstep::cluster_status&) {
            if (error) say("failed " + error.message());
            else go_on();
        });
    }
    void invite() {
        node_.async_invite([](error_code error, const std::string& invitation) {
            if (error) say("failed " + error.message());
            else tell({{"invitation", invitation}});
        });
    }

    void begin(const load& wanted, lockstep::term term) {
        const auto now = clock::now();
        load_ = wanted;
        term_ = term;
        counts_from_ = now + wanted.time / 10;
        until_ = wanted.time == clock::duration::zero() ? clock::time_point::max() : now + wanted.time;
        times_ = {};
        sent_ = 0;
        error_ = {};
        command_.value.assign(value_bytes(wanted.bytes), 'x');
        for (std::size_t i = 0; i < wanted.in_flight && sent_ < wanted.commands; ++i) send_one(now);
    }

    void end_load(error_code error) {
        until_ = {};
        if (!error_) error_ = error;
    }

    void send_one(clock::time_point now) {
        command_.key = sent_++ % load_.keys;
        // Equal values would share their chunks, and a snapshot would cost nothing.
        for (std::size_t at = 0; at + sizeof sent_ <= command_.value.size(); at += entry_bytes) {
            salt_ = salt_ * 6364136223846793005 + 1;
            std::memcpy(command_.value.data() + at, &salt_, sizeof salt_);
        }
        ++pending_;
        const auto done = [this, now](error_code error, const auto&) { answered(error, now); };
        const bool has_value = sent_ > 1;
        if (!load_.reads || !has_value) return commands_to_.async_apply(command_, done);
        node_.async_read([](const table& t) { return t.values.empty() ? std::string() : t.values.begin()->second; },
                         done);
    }

    void answered(error_code error, clock::time_point sent_at) {
        const auto now = clock::now();
        --pending_;
        if (error) end_load(error);
        if (now >= counts_from_) times_.add(microseconds(now - sent_at));
        if (now < until_ && sent_ < load_.commands) send_one(now);
        else if (pending_ == 0) finish(now);
    }

    void finish(clock::time_point now) {
        if (error_) return say("failed " + error_.message());
        const double seconds = microseconds(now - counts_from_) / 1e6;
        node_.async_status([this, seconds](error_code, const lockstep::cluster_status& s) {
            const summary all = summarise(times_);
            tell({{"samples", all.count},
                  {"p50_us", all.p50_us},
                  {"p99_us", all.p99_us},
                  {"max_us", all.max_us},
                  {"seconds", seconds},
                  {"per_second", static_cast<double>(all.count) / seconds},
                  {"batches", has_batches},
                  {"elections", s.term - term_}});
        });
    }

    void look() {
        node_.async_read([](const table& t) { return t.commands; },
                         [](error_code error, std::uint64_t commands) {
                             if (error) return say("failed " + error.message());
                             tell({{"commands", commands},
                                   {"resident_bytes", own_memory("VmRSS:")},
                                   {"peak_bytes", own_memory("VmHWM:")}});
                         });
    }

    static void tell(const boost::json::object& result) { say("result " + boost::json::serialize(result)); }

    load load_;
    lockstep::term term_;
    table::command command_;
    std::uint64_t sent_ = 0;
    std::uint64_t salt_ = 0;
    std::size_t pending_ = 0;
    clock::time_point counts_from_, until_;
    samples times_;
    error_code error_;
    node_type node_;
    std::conditional_t<has_batches, lockstep::gatherer<batch_table, Policies>, node_type&> commands_to_{node_};
};

template <class Policies, class Machine = table>
int run(const node_arguments& arguments) {
    lockstep::asio_runtime rt;
    cluster_node<Machine, Policies> node(rt, arguments);
    const orders input(rt, [&](const std::string& line) { node.order(line); });
    rt.run();
    return 0;
}

}  // namespace

int run_cluster_node(const std::string& role, const std::vector<std::string>& arguments) {
    const node_arguments given = read_node_arguments(arguments);
    if (role == "cluster-on-loop") return run<lockstep::on_loop_policies<>>(given);
    if (role == "cluster-tls") return run<lockstep::tls_policies>(given);
    if (role == "gatherer") return run<lockstep::standard_policies, batch_table>(given);
    return run<lockstep::standard_policies>(given);
}

}  // namespace bench
