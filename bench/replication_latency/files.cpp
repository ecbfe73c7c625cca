#include "files.hpp"

#include "arrivals.hpp"
#include "contents.hpp"
#include "saves.hpp"

#include <lockstep/base/random.hpp>

#include <boost/json/parse.hpp>

#include <unistd.h>

#include <map>
#include <memory>
#include <utility>

namespace bench {
namespace {

using namespace std::chrono_literals;
using contents_type = std::map<std::string, lockstep::byte_buffer>;

constexpr std::size_t nodes_count = 3;
/// After `patience`, ask the origin whether it skipped the file. After `arrival_limit`, give up.
constexpr auto patience = 1s;
constexpr auto arrival_limit = 120s;

class file_cluster {
public:
    explicit file_cluster(const std::filesystem::path& directory, bool keyed = false) {
        for (const int port : free_ports(nodes_count)) {
            addresses_.push_back("127.0.0.1:" + std::to_string(port));
            roots_.push_back(directory / std::to_string(roots_.size() + 1));
            std::filesystem::create_directories(roots_.back());
        }
        if (keyed) start_with_keys();
        else start_open();
        await_all();
    }

    const std::filesystem::path& root(std::size_t node) const { return roots_[node]; }
    double cpu_us() const { return cpu_us_of(nodes_); }

    boost::json::object status(std::size_t node) {
        nodes_[node]->tell("status");
        return boost::json::parse(nodes_[node]->line(30s)).as_object();
    }

    /// Waits until every edit made at `node` is on the disk of every reachable node.
    void barrier(std::size_t node) {
        nodes_[node]->tell("barrier");
        const auto said = boost::json::parse(nodes_[node]->line(70s)).as_object();
        if (!said.at("ok").as_bool()) throw failure("files: " + std::string(said.at("missing").as_string()));
    }

    /// The node's reason for not replicating `path`. Empty if it does not report the file as skipped.
    std::string skipped(std::size_t node, const std::string& path) {
        const auto said = status(node);
        for (const auto& item : said.at("skipped").as_array())
            if (item.as_object().at("path").as_string() == path)
                return std::string(item.as_object().at("why").as_string());
        return {};
    }

private:
    static void await_start(child& node) {
        if (const auto said = node.line(30s); said != "ready") throw failure("files: " + said);
    }

    void start_open() {
        for (std::size_t node = 0; node < nodes_count; ++node) {
            std::vector<std::string> arguments{"file", std::to_string(node + 1), roots_[node].string(),
                                               addresses_[node]};
            for (std::size_t peer = 0; peer < nodes_count; ++peer)
                if (peer != node) arguments.push_back(std::to_string(peer + 1) + "=" + addresses_[peer]);
            nodes_.push_back(std::make_unique<child>(arguments));
        }
        for (auto& node : nodes_) await_start(*node);
    }

    /// The first node founds the cluster and invites the others. Returns once all vote, as in the open cluster.
    void start_with_keys() {
        for (std::size_t node = 0; node < nodes_count; ++node) {
            std::vector<std::string> arguments{"file", "0", roots_[node].string(), addresses_[node]};
            if (node > 0) {
                nodes_[0]->tell("invite");
                arguments.push_back(nodes_[0]->line(30s));
                if (arguments.back().empty()) throw failure("files: the first node gives no invitation");
            }
            nodes_.push_back(std::make_unique<child>(arguments));
            await_start(*nodes_.back());
            barrier(node);
        }
        for (const auto until = clock::now() + 60s;; barrier(0)) {
            nodes_[0]->tell("voters");
            if (nodes_[0]->line(30s) == std::to_string(nodes_count)) return;
            if (clock::now() > until) throw failure("files: the invited nodes do not become voters");
        }
    }

    /// Waits until all nodes are ready and connected, because a barrier covers only reachable nodes.
    void await_all() {
        const auto until = clock::now() + 60s;
        for (;;) {
            bool all = true;
            for (std::size_t node = 0; node < nodes_count; ++node) {
                barrier(node);
                const auto said = status(node);
                all = all && said.at("state").as_string() == "ready";
                for (const auto& peer : said.at("peers").as_array())
                    all = all && peer.as_object().at("connected").as_bool();
            }
            if (all) return;
            if (clock::now() > until) throw failure("files: the nodes are not ready");
        }
    }

    std::vector<std::string> addresses_;
    std::vector<std::filesystem::path> roots_;
    std::vector<std::unique_ptr<child>> nodes_;
};

class file_run {
public:
    file_run(file_cluster& cluster, const file_case& wanted, lockstep::random_generator& random)
        : cluster_(cluster), wanted_(wanted), random_(random), directory_(directory_name(wanted.name)) {
        std::filesystem::create_directory(cluster_.root(0) / directory_);
        cluster_.barrier(0);
        std::vector<std::filesystem::path> watched;
        for (std::size_t node = 0; node < nodes_count; ++node) watched.push_back(cluster_.root(node) / directory_);
        arrivals_.emplace(std::move(watched));
    }

    /// Takes one sample. The nodes take turns as the origin. Returns false if the files are skipped or do not arrive.
    bool sample(int number, case_result& result) {
        const std::size_t origin = static_cast<std::size_t>(number) % nodes_count;
        contents_type contents;
        for (std::size_t k = 0; k < wanted_.files; ++k)
            contents.emplace(std::to_string(number) + "-" + std::to_string(k), fresh_bytes(wanted_.bytes, random_));
        arrivals_->expect(origin, contents);
        const double cpu_before = cluster_.cpu_us();
        std::optional<clock::time_point> closed;
        for (const auto& [name, bytes] : contents) {
            const auto at = write_file(cluster_.root(origin) / directory_ / name, bytes);
            if (!closed) closed = at;
        }
        const auto until = clock::now() + arrival_limit;
        std::optional<clock::time_point> arrived;
        while (!(arrived = arrivals_->wait(patience))) {
            result.why = cluster_.skipped(origin, directory_ + "/" + contents.begin()->first);
            result.outcome = result.why.empty() ? "did not arrive" : case_result::not_yet_text;
            if (result.why.empty() && clock::now() < until) continue;
            if (result.why.empty()) result.why = arrivals_->missing();
            clear(origin, contents);
            return false;
        }
        result.outcome = case_result::measured_text;
        result.why.clear();
        last_ = {microseconds(*arrived - *closed), cluster_.cpu_us() - cpu_before};
        times_.add(last_.us);
        if (wanted_.bytes >= removed_from) clear(origin, contents);
        cluster_.barrier(origin);
        return true;
    }

    /// Takes all samples on the first node, while that node gets one tree after the other.
    void sample_beside_trees(case_result& result) {
        int trees = 0;
        const auto copy_tree = [&] {
            write_tree(cluster_.root(0) / ("tree" + std::to_string(++trees)), wanted_.tree_files, random_);
            cluster_.barrier(0);
        };
        times_ = time_saves({.source = cluster_.root(0) / directory_,
                             .copies = {cluster_.root(1) / directory_, cluster_.root(2) / directory_},
                             .bytes_each = wanted_.bytes,
                             .saves_min = static_cast<std::size_t>(wanted_.times),
                             .work = copy_tree,
                             .barrier = [&] { cluster_.barrier(0); }});
        result.outcome = case_result::measured_text;
    }

    samples& times() noexcept { return times_; }
    effort last() const noexcept { return last_; }

private:
    static std::string directory_name(std::string name) { return name.substr(name.find('/') + 1); }

    void clear(std::size_t origin, const contents_type& contents) {
        for (const auto& file : contents) std::filesystem::remove(cluster_.root(origin) / directory_ / file.first);
    }

    file_cluster& cluster_;
    const file_case& wanted_;
    lockstep::random_generator& random_;
    std::string directory_;
    std::optional<arrivals> arrivals_;
    samples times_;
    effort last_;
};

}  // namespace

std::vector<file_case> file_cases(bool quick) {
    constexpr std::size_t kib = 1024, mib = 1024 * 1024;
    if (quick)
        return {{"file/1KiB", 1, kib, 6, 1},
                {"file/64KiB", 1, 64 * kib, 3, 1},
                {"file/16MiB", 1, 16 * mib, 1, 1},
                {"file/100x4KiB", 100, 4 * kib, 1, 1},
                {"file/beside-tree", 1, kib, 3, 1, 100}};
    return {{"file/1KiB", 1, kib, 1000, 5},      {"file/64KiB", 1, 64 * kib, 500, 5},
            {"file/16MiB", 1, 16 * mib, 9, 2},   {"file/1000x4KiB", 1000, 4 * kib, 6, 2},
            {"file/256MiB", 1, 256 * mib, 3, 2}, {"file/beside-tree", 1, kib, 500, 5, 5000}};
}

std::vector<case_result> measure_files(const std::vector<file_case>& cases, const std::filesystem::path& directory,
                                       floor_probe& probe) {
    std::vector<case_result> results;
    file_cluster cluster(directory);
    lockstep::random_generator random = fresh_generator();
    for (const auto& wanted : cases) {
        case_result r;
        r.name = wanted.name;
        r.files = wanted.files;
        r.bytes_each = wanted.bytes;
        floor_samples floor;
        file_run run(cluster, wanted, random);
        for (int i = 0; i < wanted.times; ++i) {
            if (i % wanted.floor_every == 0) {
                probe.durable_message(floor, wanted.bytes * wanted.files, 1);
                probe.three_copies(floor, wanted.bytes, wanted.files, 1);
            }
            if (wanted.tree_files == 0 && !run.sample(i, r)) break;
        }
        if (wanted.tree_files != 0) run.sample_beside_trees(r);
        r.each_us = run.times().values();
        r.times = summarise(run.times());
        if (r.measured()) {
            r.per_second = static_cast<double>(wanted.files * run.times().count()) * 1e6 / run.times().sum();
            r.bytes_per_second = r.per_second * static_cast<double>(wanted.bytes);
        }
        r.floor = floor.medians();
        results.push_back(std::move(r));
    }
    return results;
}

tls_cost measure_tls_file(std::string name, std::size_t turns, std::size_t bytes,
                          const std::filesystem::path& directory) {
    file_cluster open(directory / "open"), keyed(directory / "keyed", true);
    lockstep::random_generator random = fresh_generator();
    const file_case wanted{name, 1, bytes};
    file_run clear(open, wanted, random), tls(keyed, wanted, random);
    return in_turns(std::move(name), turns, [&](bool encrypted) {
        file_run& run = encrypted ? tls : clear;
        // The turn before has left work to the disk, which this one must not pay for.
        ::sync();
        case_result r;
        if (!run.sample(static_cast<int>(run.times().count()), r))
            throw failure(wanted.name + ": " + r.outcome + ": " + r.why);
        return run.last();
    });
}

}  // namespace bench
