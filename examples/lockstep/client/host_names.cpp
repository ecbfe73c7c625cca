#include "host_names.hpp"

#include "admin_client.hpp"

#include <lockstep/folder/http/wording/cluster_view.hpp>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <vector>

namespace program {
namespace {

struct mention {
    std::uint64_t id = 0;
    std::size_t end = 0;
};

/// Other places may be within a path, such as "plan of node 2".
std::vector<mention> mentions_in(std::string_view message) {
    constexpr std::string_view word = "node ";
    std::vector<mention> all;
    for (auto at = message.find(word); at != message.npos; at = message.find(word, at + 1)) {
        const std::string_view before = message.substr(0, at);
        if (!before.empty() && !before.ends_with("; ") && !before.ends_with(" on ")) continue;
        mention one;
        const auto read = std::from_chars(message.data() + at + word.size(), message.data() + message.size(), one.id);
        one.end = static_cast<std::size_t>(read.ptr - message.data());
        const bool ends_word = one.end == message.size() || message.find_first_of(" ,;:", one.end) == one.end;
        if (read.ec == std::errc{} && ends_word) all.push_back(one);
    }
    return all;
}

}  // namespace

host_names::host_names(const boost::json::object& status) {
    namespace wording = lockstep::wording;
    auto nodes = wording::list_of(status, "peers");
    nodes.push_back(&status);
    for (const boost::json::object* node : nodes)
        if (std::string name = wording::view::reason_of(*node, "machine"); !name.empty())
            names_[wording::number_of(*node, "id")] = std::move(name);
    const auto is_first_host = [&](const auto& one) { return one.second == names_.begin()->second; };
    if (std::ranges::all_of(names_, is_first_host)) names_.clear();
}

std::string host_names::of(std::uint64_t id) const { return names_.contains(id) ? names_.at(id) : std::string(); }

std::string host_names::node_text(std::uint64_t id) const {
    return "node " + std::to_string(id) + (names_.contains(id) ? " (" + names_.at(id) + ")" : "");
}

std::string host_names::named_in(std::string message) const {
    const std::size_t size = message.size();
    for (const mention& one : mentions_in(message))
        if (names_.contains(one.id)) message.insert(one.end + (message.size() - size), " (" + of(one.id) + ")");
    return message;
}

std::size_t host_names::columns() const {
    std::size_t longest = 0;
    for (const auto& one : names_) longest = std::max(longest, node_text(one.first).size());
    return longest;
}

std::string with_host_names(const node_target& node, const std::string& message) {
    return mentions_in(message).empty() ? message : host_names(ask_status(node).body).named_in(message);
}

}  // namespace program
