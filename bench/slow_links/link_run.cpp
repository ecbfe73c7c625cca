#include "link_run.hpp"

#include <bench/many_files/file_set.hpp>
#include <bench/many_files/node_set.hpp>
#include <bench/replication_latency/arrivals.hpp>
#include <bench/replication_latency/work_directory.hpp>
#include <lockstep/base/random.hpp>

#include <algorithm>
#include <cstring>
#include <map>
#include <mutex>
#include <string>

namespace bench {
namespace {

using namespace std::chrono_literals;
using contents = std::map<std::string, lockstep::byte_buffer>;

constexpr int small_edits = 5;
constexpr auto patience = 120s;
/// A copy is given up after `patience` and so many times the link's time for its payload.
constexpr double copy_times_max = 5;

/// Random bytes, so that no chunk occurs twice.
contents make_files(const std::string& prefix, std::size_t count, std::size_t size) {
    lockstep::random_generator random(std::hash<std::string>{}(prefix));
    contents files;
    for (std::size_t file = 0; file < count; ++file) {
        lockstep::byte_buffer bytes(size);
        for (std::size_t at = 0; at < size; at += sizeof(std::uint64_t)) {
            const std::uint64_t word = random();
            std::memcpy(bytes.data() + at, &word, std::min(sizeof word, size - at));
        }
        files.emplace(prefix + std::to_string(file), std::move(bytes));
    }
    return files;
}

/// Three nodes that have founded their cluster over slow links.
class distant_nodes {
public:
    distant_nodes(link_shape shape, const std::filesystem::path& directory) : work_(directory.string()) {
        // Another thread could take a port between its choice and the start of its node.
        static std::mutex starting;
        std::unique_lock lock(starting);
        links_.emplace(shape, node_set::count);
        nodes_.emplace(work_.path());
        links_->start(nodes_->ports());
        nodes_->start([this](std::size_t from, std::size_t to) { return links_->address(from, to); });
        lock.unlock();
        nodes_->await(0, patience);
    }

    std::uint64_t bytes_sent() const { return links_->bytes_carried(); }
    std::uint64_t term() {
        std::uint64_t highest = 0;
        for (std::size_t node = 0; node < node_set::count; ++node) highest = std::max(highest, number(node, "term"));
        return highest;
    }
    std::size_t leader() {
        const std::uint64_t id = number(0, "leader");
        if (id == 0) throw failure("the idle nodes have lost their leader");
        return id - 1;
    }
    std::size_t follower() { return (leader() + 1) % node_set::count; }

    /// Returns the time from the first write until both other nodes have all files, or nothing after `limit`.
    std::optional<clock::duration> copy(std::size_t origin, const contents& files, clock::duration limit) {
        arrivals arrived({nodes_->root(0), nodes_->root(1), nodes_->root(2)});
        arrived.expect(origin, files);
        const auto began = clock::now();
        for (const auto& [name, bytes] : files) write_small_file(nodes_->root(origin) / name, bytes);
        files_ += files.size();
        // A signal wakes only one thread, so the others must look for it.
        while (clock::now() - began < limit)
            if (const auto last = arrived.wait(1s)) return *last - began;
        return std::nullopt;
    }
    void settle() { nodes_->await(files_, patience); }

private:
    std::uint64_t number(std::size_t node, const char* key) {
        return nodes_->status(node).at(key).to_number<std::uint64_t>();
    }

    work_directory work_;
    std::optional<relay> links_;
    std::optional<node_set> nodes_;
    std::uint64_t files_ = 0;
};

double time_edits(distant_nodes& nodes, link_shape shape) {
    samples times;
    for (int edit = 0; edit < small_edits; ++edit) {
        const auto took = nodes.copy(nodes.follower(), make_files("edit" + std::to_string(edit), 1, 100), patience);
        if (!took) throw failure("a small edit did not arrive");
        times.add(microseconds(*took));
    }
    nodes.settle();
    return times.percentile(50) / microseconds(shape.round_trip);
}

copy_result time_copy(distant_nodes& nodes, link_shape shape, const copy_plan& plan, std::size_t kilobytes) {
    const auto wanted = static_cast<std::size_t>(shape.bytes_per_second() * plan.seconds);
    const std::size_t size = kilobytes == 0 ? wanted : 1000 * kilobytes;
    const contents files = make_files("copy", std::max<std::size_t>(wanted / size, 1), size);
    const auto payload = static_cast<double>(files.size() * size);
    const std::chrono::duration<double> least(payload / shape.bytes_per_second());

    const std::uint64_t term = nodes.term(), sent = nodes.bytes_sent();
    const auto took = nodes.copy(plan.on_follower ? nodes.follower() : nodes.leader(), files,
                                 patience + std::chrono::ceil<clock::duration>(copy_times_max * least));
    copy_result r;
    r.sent_per_payload = static_cast<double>(nodes.bytes_sent() - sent) / (payload * (node_set::count - 1));
    r.new_terms = nodes.term() - term;
    if (!took) return r;
    if (r.sent_per_payload < 1) throw failure("the files did not pass the relay");
    r.share = least / *took;
    return r;
}

}  // namespace

link_result measure_link(link_shape shape, const copy_plan& plan, const std::filesystem::path& directory) {
    link_result r;
    for (const std::size_t kilobytes : plan.file_kilobytes) {
        distant_nodes nodes(shape, directory);
        if (r.copies.empty()) r.edit_round_trips = time_edits(nodes, shape);
        r.copies.push_back(time_copy(nodes, shape, plan, kilobytes));
    }
    return r;
}

}  // namespace bench
