#include <sim/folder/turns/turn_model.hpp>

#include <range/v3/view/concat.hpp>
#include <range/v3/view/map.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::sim::turns {
namespace {

mismatch on_node(node_id id, const mismatch& wrong) {
    return {wrong.kind, "node " + std::to_string(id.value) + ", " + wrong.text};
}

}  // namespace

turn_model::turn_model(std::uint64_t nodes, bool is_exact) : is_exact_(is_exact) {
    for (node_id id(1); id.value <= nodes; ++id.value) users_[id] = {};
}

std::optional<plain_tree> turn_model::propose(const plain_tree& before, const edit_order& edit, std::int64_t now_ns) {
    return edited(before, edit, ++last_number_, now_ns);
}

/// The paths that the edit names, with all that is below them, and with their conflict copies.
path_set turn_model::touched_by(const edit_order& edit, const plain_tree& after) const {
    path_set named{edit.verb == edit_verb::copy ? edit.to : edit.path};
    if (edit.verb == edit_verb::move) named.insert(edit.to);
    if (edit.verb == edit_verb::save) named.insert(draft_of(edit.path));
    path_set touched = named;
    for (const std::string& path : ranges::views::concat(tree_, after) | ranges::views::keys)
        for (const std::string& top : named)
            if (is_at_or_below(path, top) || is_at_or_below(original_of(path), top)) touched.insert(path);
    return touched;
}

bool turn_model::is_turn_of(node_id author, const edit_order& edit, const plain_tree& after,
                            const plain_tree& disk) const {
    const path_set touched = touched_by(edit, after);
    for (const auto& [id, other] : users_)
        for (const open_edits& edits : other.open) {
            if ((id != author || edits.is_in_doubt()) && overlap(edits.paths(), touched)) return false;
            if (edit.verb == edit_verb::copy && edits.has_no_trace_of(after.at(edit.to))) return false;
        }
    for (const std::string& path : ranges::views::concat(tree_, disk) | ranges::views::keys)
        if (item_at(tree_, path) != item_at(disk, path) && overlap({path}, touched)) return false;
    return !overlap(users_.at(author).unseen, touched);
}

void turn_model::edit(node_id author, const edit_order& edit, plain_tree after) {
    const path_set touched = touched_by(edit, after);
    std::vector<open_edits>& open = users_.at(author).open;
    open_edits joined;
    for (open_edits& earlier : std::exchange(open, {})) {
        if (overlap(earlier.paths(), touched)) joined.join(std::move(earlier));
        else open.push_back(std::move(earlier));
    }
    if (const std::string draft = draft_of(edit.path); edit.verb == edit_verb::save)
        joined.add({draft}, tree_, {{draft, after.at(edit.path)}});
    joined.add(touched, tree_, after);
    // A node cannot tell edits after a boot from those before it.
    if (users_.at(author).has_booted) joined.lost_power(after);
    open.push_back(std::move(joined));
    tree_ = std::move(after);
}

void turn_model::replace(const plain_tree& tree) {
    tree_ = tree;
    for (item& it : tree_ | ranges::views::values) it.id = ++last_number_;
}

void turn_model::had_time_to_read(node_id author) {
    for (open_edits& edits : users_.at(author).open) edits.were_read();
}

void turn_model::lost_power(node_id author, const plain_tree& disk) {
    for (open_edits& edits : users_.at(author).open) edits.lost_power(disk);
    users_.at(author).has_booted = true;
}

bool turn_model::awaits_name(node_id author, const plain_tree& found) const {
    return std::ranges::any_of(users_.at(author).open,
                               [&](const open_edits& edits) { return edits.awaits_name(found); });
}

void turn_model::adopt(const open_edits& edits, const plain_tree& found) {
    std::erase_if(tree_, [&](const auto& entry) { return edits.covers(entry.first); });
    for (const auto& [path, it] : found)
        if (edits.covers(path)) tree_.emplace(path, it).first->second.id = ++last_number_;
}

void turn_model::close(node_id author, const open_edits& edits) {
    for (auto& [id, other] : users_)
        if (id != author) other.unseen.merge(edits.paths());
}

void turn_model::close_committed(node_id author, const plain_tree& cluster) {
    std::vector<open_edits>& open = users_.at(author).open;
    for (open_edits& edits : std::exchange(open, {})) {
        edits.committed(cluster);
        if (edits.is_committed()) close(author, edits);
        else open.push_back(std::move(edits));
    }
}

plain_tree turn_model::without_open_paths(plain_tree tree) const {
    for (const user& author : users_ | ranges::views::values)
        for (const open_edits& edits : author.open)
            std::erase_if(tree, [&](const auto& entry) { return edits.covers(entry.first); });
    return tree;
}

std::optional<mismatch> turn_model::judge(const plain_tree& disk) const {
    const plain_tree expected = without_open_paths(tree_), found = without_open_paths(disk);
    // Excuse: "If a node crashes again while it is recovering from a crash, it may leave something extra"
    return is_exact_ ? first_mismatch(expected, found) : first_loss(expected, found);
}

std::optional<mismatch> turn_model::barrier_passed(node_id asker, const listings& reached) {
    const plain_tree& found = reached.at(asker);
    for (const open_edits& edits : std::exchange(users_.at(asker), {}).open) {
        if (const auto wrong = edits.judge(found, is_exact_)) return on_node(asker, *wrong);
        if (edits.is_in_doubt() || !is_exact_) adopt(edits, found);
        close(asker, edits);
    }
    // The trees differ only while an edit is arriving that the barrier did not wait for.
    const bool is_at_rest = std::ranges::all_of(reached, [&](const auto& entry) { return entry.second == found; });
    for (const node_id id : users_ | ranges::views::keys)
        if (is_at_rest && !reached.contains(id)) close_committed(id, found);
    for (const auto& [id, disk] : reached) {
        if (const auto wrong = judge(disk)) return on_node(id, *wrong);
        users_.at(id).unseen.clear();
    }
    return std::nullopt;
}

}  // namespace lockstep::sim::turns
