#include "node_set.hpp"

#include <boost/json/parse.hpp>

#include <ctime>
#include <fstream>
#include <string>
#include <utility>

namespace bench {
namespace {

using namespace std::chrono_literals;

/// Converts a line of /proc/PID/status, such as "VmHWM: 1234 kB", to bytes.
std::uint64_t kib_field(const std::string& line) {
    return std::stoull(line.substr(line.find_first_of("0123456789"))) * 1024;
}

}  // namespace

node_set::node_set(const std::filesystem::path& directory, std::filesystem::path states)
    : states_(std::move(states)), ports_(free_ports(count)) {
    if (!states_.empty()) std::filesystem::create_directories(states_);
    for (std::size_t node = 0; node < count; ++node) {
        roots_.push_back(directory / std::to_string(node + 1));
        std::filesystem::create_directories(roots_.back());
    }
}

void node_set::start(const std::function<std::string(std::size_t from, std::size_t to)>& route) {
    const auto address = [this](std::size_t node) { return "127.0.0.1:" + std::to_string(ports_[node]); };
    for (std::size_t node = 0; node < count; ++node) {
        std::vector<std::string> arguments{"file", std::to_string(node + 1), roots_[node].string(), address(node)};
        for (std::size_t peer = 0; peer < count; ++peer)
            if (peer != node)
                arguments.push_back(std::to_string(peer + 1) + "=" + (route ? route(node, peer) : address(peer)));
        if (!states_.empty()) arguments.push_back("--state=" + (states_ / std::to_string(node + 1)).string());
        if (rescan_interval_) arguments.push_back("--rescan-ms=" + std::to_string(rescan_interval_->count()));
        nodes_.push_back(std::make_unique<child>(arguments));
    }
    for (auto& node : nodes_)
        if (const auto said = node->line(120s); said != "ready") throw failure("a node did not start: " + said);
}

boost::json::object node_set::status(std::size_t node) {
    nodes_[node]->tell("status");
    return boost::json::parse(nodes_[node]->line(60s)).as_object();
}

bool node_set::settled(std::size_t node, std::uint64_t files) {
    nodes_[node]->tell("barrier");
    if (!boost::json::parse(nodes_[node]->line(120s)).as_object().at("ok").as_bool()) return false;
    const auto said = status(node);
    bool good = said.at("state").as_string() == "ready" && said.at("files").to_number<std::uint64_t>() == files;
    // A barrier covers only reachable nodes, so all peers must be connected.
    for (const auto& peer : said.at("peers").as_array()) good = good && peer.as_object().at("connected").as_bool();
    return good;
}

void node_set::await(std::uint64_t files, clock::duration limit) {
    const auto until = clock::now() + limit;
    for (std::size_t node = 0; node < count;) {
        if (settled(node, files)) ++node;
        else if (clock::now() > until) throw failure("node " + std::to_string(node + 1) + " did not catch up in time");
    }
}

node_set::usage node_set::usage_of(std::size_t node) const {
    usage found;
    const std::string process = "/proc/" + std::to_string(nodes_[node]->pid());
    std::ifstream about(process + "/status");
    for (std::string line; std::getline(about, line);) {
        if (line.starts_with("VmHWM:")) found.peak_bytes = kib_field(line);
        if (line.starts_with("VmRSS:")) found.resident_bytes = kib_field(line);
    }
    clockid_t its_clock{};
    timespec used{};
    if (::clock_getcpuclockid(nodes_[node]->pid(), &its_clock) != 0 || ::clock_gettime(its_clock, &used) != 0)
        throw failure("node " + std::to_string(node + 1) + " has ended");
    found.cpu_seconds = static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
    return found;
}

std::map<std::filesystem::path, std::filesystem::file_time_type> node_set::own_files() const {
    std::vector<std::filesystem::path> tops;
    for (const auto& root : roots_) tops.push_back(root / ".lockstep");
    if (!states_.empty()) tops.push_back(states_);
    std::map<std::filesystem::path, std::filesystem::file_time_type> found;
    std::error_code removed_meanwhile;
    for (const auto& top : tops)
        for (const auto& item : std::filesystem::recursive_directory_iterator(top))
            found[item.path()] = item.last_write_time(removed_meanwhile);
    return found;
}

double node_set::cpu_seconds() const {
    double all = 0;
    for (std::size_t node = 0; node < nodes_.size(); ++node) all += usage_of(node).cpu_seconds;
    return all;
}

}  // namespace bench
