#include "host_names.hpp"

#include <lockstep/folder/http/wording/cluster_view.hpp>

#include <algorithm>

namespace program {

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

std::size_t host_names::columns() const {
    std::size_t longest = 0;
    for (const auto& one : names_) longest = std::max(longest, node_text(one.first).size());
    return longest;
}

}  // namespace program
