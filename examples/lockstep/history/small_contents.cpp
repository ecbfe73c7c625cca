#include "small_contents.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

namespace program {

small_contents::small_contents(const local_node& place) {
    while (nodes_.size() < connections) nodes_.emplace_back(place);
}

small_contents::position small_contents::read(position first, position last, const tree_items& current) {
    by_hash_.clear();
    std::vector<position> files;
    std::set<std::string_view> hashes;
    for (std::uint64_t bytes = 0; first != last && bytes < bytes_max && files.size() < files_max; ++first) {
        const tree_item& item = first->second.item;
        const auto known = current.find(first->first);
        if (item.is_directory() || item.size > file_bytes_max || (known != current.end() && known->second == item))
            continue;
        if (!hashes.insert(item.sha256).second) continue;
        files.push_back(first);
        bytes += item.size;
    }
    // The node remembers one past tree at a time.
    std::ranges::sort(files, {}, [](position at) { return std::tie(at->second.index, at->first); });
    const auto target_of = [&](std::size_t number) {
        return with_query(
            "/file", {{"path", files[number]->second.source}, {"at", std::to_string(files[number]->second.index)}});
    };
    // The first request of each connection waits for its answer, so the node builds the tree only once.
    for (std::size_t number = 0; number < files.size(); ++number) {
        node_connection& node = nodes_.front();
        answer got = node.get(target_of(number));
        if (got.problem.empty() && got.status == 200) by_hash_[files[number]->second.item.sha256] = std::move(got.text);
        if (number + connections < files.size()) node.send_ahead(target_of(number + connections));
        nodes_.splice(nodes_.end(), nodes_, nodes_.begin());
    }
    return first;
}

const std::string* small_contents::find(const tree_item& item) const {
    const auto found = by_hash_.find(item.sha256);
    return found == by_hash_.end() ? nullptr : &found->second;
}

}  // namespace program
