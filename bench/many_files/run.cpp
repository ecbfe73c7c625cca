#include "run.hpp"

#include "file_set.hpp"
#include "node_set.hpp"

#include <bench/replication_latency/arrivals.hpp>
#include <lockstep/cluster/transfer/collection.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>
#include <lockstep/folder/node/options.hpp>

#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

namespace bench {
namespace {

using namespace std::chrono_literals;

/// A generous timeout: one minute plus 100 ms per file.
clock::duration limit_for(std::size_t files) { return 60s + 100ms * files; }

std::uint64_t number(const boost::json::object& object, const char* key) {
    return object.at(key).to_number<std::uint64_t>();
}

void must_be_identical(const node_set& nodes) {
    for (std::size_t node = 1; node < node_set::count; ++node)
        if (const auto found = difference(nodes.root(0), nodes.root(node)); !found.empty())
            throw failure("node " + std::to_string(node + 1) + ": " + found);
}

many_files_result::step finish(node_set& nodes, clock::time_point since, double cpu_before, std::uint64_t files,
                               std::size_t unit) {
    many_files_result::step done{.files = unit};
    nodes.await(files, limit_for(unit));
    done.seconds = microseconds(clock::now() - since) / 1e6;
    done.cpu_seconds = nodes.cpu_seconds() - cpu_before;
    for (std::size_t node = 0; node < node_set::count; ++node) done.peak_bytes[node] = nodes.usage_of(node).peak_bytes;
    return done;
}

/// Times one edit, and lets the cluster of `files` files settle. Successive edits rotate through files and nodes.
double time_edit(node_set& nodes, const file_set& set, std::size_t edit, std::uint64_t files) {
    const std::size_t origin = edit % node_set::count, file = edit * 7919 % set.count();
    const auto name = set.path(file).filename().string();
    const std::string text = "edit " + std::to_string(edit) + " of " + name;
    const auto view = std::as_bytes(std::span(text));
    const std::map<std::string, lockstep::byte_buffer> expected{{name, {view.begin(), view.end()}}};
    std::vector<std::filesystem::path> directories;
    for (std::size_t node = 0; node < node_set::count; ++node)
        directories.push_back(nodes.root(node) / set.directory_of(file));
    arrivals arrived(directories);
    arrived.expect(origin, expected);
    write_small_file(directories[origin] / name, expected.at(name));
    const auto closed = clock::now();
    const auto last = arrived.wait(60s);
    if (!last) throw failure("an edit did not arrive: " + arrived.missing());
    nodes.await(files, 60s);
    return microseconds(*last - closed);
}

/// Edits in `nodes` take turns with edits in a second cluster of ten files, so that both meet the same noise.
void measure_edits(node_set& nodes, const file_set& set, const many_files_options& options, many_files_result& r) {
    node_set small(options.directory / "ten", options.states.empty() ? options.states : options.states / "ten");
    const file_set ten("first-", 10);
    ten.write(small.root(0));
    small.start();
    small.await(ten.count(), 60s);
    samples among_many, among_ten;
    for (std::size_t edit = 0; edit < static_cast<std::size_t>(options.edits); ++edit) {
        among_many.add(time_edit(nodes, set, edit, 2 * r.files));
        among_ten.add(time_edit(small, ten, edit, ten.count()));
    }
    r.edit = summarise(among_many);
    r.edit_among_ten = summarise(among_ten);
}

/// Throws `failure` if the benchmark is interrupted.
void pause_for(clock::duration length) { (void)wait_readable(/*fd=*/-1, length); }

/// Waits for the work that follows a copy or a start, such as a snapshot, and for the return of free memory.
void await_rest(const node_set& nodes, std::size_t files) {
    constexpr double busy_seconds = 0.1;
    const int quiet_seconds_min = files < 10'000 ? 0 : 12;  // a node renews its identity file up to 10 s after an edit
    const auto until = clock::now() + limit_for(files);
    for (int quiet = 0; quiet < quiet_seconds_min;) {
        if (clock::now() > until) throw failure("the nodes did not come to rest");
        const double before = nodes.cpu_seconds();
        pause_for(1s);
        quiet = nodes.cpu_seconds() - before < busy_seconds ? quiet + 1 : 0;
    }
}

/// The default pause between full scans would make the benchmark wait for up to an hour.
constexpr auto short_scan_pause = 150s;

/// The default pause between full scans, divided by `rescan_interval`.
double scan_pause_factor(std::size_t files) {
    return microseconds(lockstep::sync::full_scan_pause(1s, files + files / file_set::per_directory)) / 1e6;
}

std::array<double, node_set::count> cpu_seconds_of(const node_set& nodes) {
    return {nodes.usage_of(0).cpu_seconds, nodes.usage_of(1).cpu_seconds, nodes.usage_of(2).cpu_seconds};
}

/// Notices that a program opens a directory. An idle node opens a subdirectory only in a full scan.
class opening_watch {
public:
    explicit opening_watch(const std::filesystem::path& directory) : inotify_(::inotify_init1(IN_CLOEXEC)) {
        if (::inotify_add_watch(inotify_, directory.c_str(), IN_OPEN) < 0) fail("cannot watch " + directory.string());
    }
    ~opening_watch() { ::close(inotify_); }
    opening_watch(const opening_watch&) = delete;
    opening_watch& operator=(const opening_watch&) = delete;

    bool is_opened_within(clock::duration limit) const { return wait_readable(inotify_, limit); }

private:
    int inotify_;
};

/// Watches idle nodes. With `whole`, also waits for a full scan of each. `first` is among their `files`.
many_files_result::at_rest watch_rest(const node_set& nodes, const file_set& first, std::size_t files, bool whole) {
    const auto watch = [&](std::size_t node) { return opening_watch(nodes.root(node) / first.directory_of(0)); };
    const std::array scans{watch(0), watch(1), watch(2)};
    const auto files_before = nodes.own_files();
    const auto began = clock::now();
    const auto at_start = cpu_seconds_of(nodes);
    pause_for(whole ? 20s : 1s);
    const auto after_idling = cpu_seconds_of(nodes);
    const double idle_seconds = microseconds(clock::now() - began) / 1e6;
    if (whole) {
        for (const opening_watch& scan : scans)
            if (scan.is_opened_within(0s)) throw failure("a full scan began before the nodes had rested");
        for (const opening_watch& scan : scans)
            if (!scan.is_opened_within(2 * short_scan_pause)) throw failure("a node began no full scan");
        await_rest(nodes, files);
    }
    many_files_result::at_rest rest{.seconds = microseconds(clock::now() - began) / 1e6, .has_full_scan = whole};
    const double default_pause =
        microseconds(lockstep::node_options{}.rescan_interval) / 1e6 * scan_pause_factor(files);
    for (std::size_t node = 0; node < node_set::count; ++node) {
        const node_set::usage used = nodes.usage_of(node);
        const double idle_share = (after_idling[node] - at_start[node]) / idle_seconds;
        const double scan = std::max(0.0, used.cpu_seconds - at_start[node] - idle_share * rest.seconds);
        rest.scan_cpu_seconds = std::max(rest.scan_cpu_seconds, scan);
        rest.core_percent = std::max(rest.core_percent, 100 * (idle_share + scan / default_pause));
        rest.peak_bytes[node] = used.peak_bytes;
    }
    for (const auto& [path, written] : nodes.own_files())
        if (!files_before.contains(path) || files_before.at(path) != written) ++rest.files_written;
    return rest;
}

std::array<std::uint64_t, 3> resident_bytes_of(const node_set& nodes) {
    return {nodes.usage_of(0).resident_bytes, nodes.usage_of(1).resident_bytes, nodes.usage_of(2).resident_bytes};
}

void clean_up(node_set& nodes, const many_files_options& options) {
    nodes.stop();
    std::filesystem::remove_all(options.directory);
    if (!options.states.empty()) std::filesystem::remove_all(options.states);
}

}  // namespace

many_files_result measure_many_files(std::size_t files, const many_files_options& options) {
    many_files_result r;
    r.files = files;
    node_set nodes(options.directory, options.states);
    const file_set first("first-", files), second("live-", files);
    r.bytes = first.bytes();
    first.write(nodes.root(0));

    auto since = clock::now();
    nodes.start();
    r.scan = finish(nodes, since, 0, files, files);
    must_be_identical(nodes);

    const double before = nodes.cpu_seconds();
    since = clock::now();
    second.write(nodes.root(0));
    r.live = finish(nodes, since, before, 2 * files, files);
    await_rest(nodes, files);
    r.terms = number(nodes.status(0), "term");
    r.copied_resident_bytes = resident_bytes_of(nodes);
    for (std::size_t node = 0; node < node_set::count; ++node)
        r.live.peak_bytes[node] = nodes.usage_of(node).peak_bytes;
    must_be_identical(nodes);

    nodes.stop();
    if (options.whole_rest)
        nodes.set_rescan_interval(
            std::chrono::floor<std::chrono::milliseconds>(short_scan_pause / scan_pause_factor(2 * files)));
    since = clock::now();
    nodes.start();
    r.restart = finish(nodes, since, 0, 2 * files, 2 * files);
    for (std::size_t node = 0; node < node_set::count; ++node)
        r.restart_read = std::max(r.restart_read, number(nodes.status(node).at("counters").as_object(), "files_read"));

    if (options.whole_rest) pause_for(lockstep::collection_options{}.first_after);  // a start is followed by one
    await_rest(nodes, files);
    r.rest = watch_rest(nodes, first, 2 * files, options.whole_rest);
    measure_edits(nodes, first, options, r);
    must_be_identical(nodes);
    const auto status = nodes.status(0);
    r.log_bytes = number(status, "log_bytes");
    r.chunk_bytes = number(status, "chunk_bytes");
    r.tree_bytes = number(status, "tree_bytes");
    r.resident_bytes = resident_bytes_of(nodes);
    clean_up(nodes, options);
    return r;
}

}  // namespace bench
