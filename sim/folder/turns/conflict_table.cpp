#include <sim/folder/turns/conflict_table.hpp>

#include <range/v3/view/concat.hpp>

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

namespace lockstep::sim::turns {
namespace {

struct place {
    std::uint64_t parent = 0;  ///< its id; 0 at the top
    std::string name;
    friend bool operator==(const place&, const place&) = default;
};
struct placed_item {
    place where;
    item what;
};
using items_by_id = std::map<std::uint64_t, placed_item>;

constexpr std::uint64_t id_of_copy = std::numeric_limits<std::uint64_t>::max();

items_by_id by_id(const plain_tree& tree) {
    items_by_id all;
    for (const auto& [path, what] : tree) all[what.id] = {{item_at(tree, parent_of(path)).id, name_of(path)}, what};
    return all;
}

/// A move onto a file is an edit and a removal at once. The name of a moved directory may be used again.
bool overwrites_by_move(const plain_tree& base, const plain_tree& side) {
    const items_by_id kept = by_id(side);
    return std::ranges::any_of(side, [&](const auto& entry) {
        const item& old = item_at(base, entry.first);
        const bool has_moved = old.type == item_type::directory && kept.contains(old.id);
        const bool is_in_other = item_at(base, parent_of(entry.first)).id != item_at(side, parent_of(entry.first)).id;
        return old.exists() && old.id != entry.second.id && !has_moved && !is_in_other;
    });
}

/// The last change of each wins: the owner, the mode with the ACLs, and each attribute.
void take_changed_rights(item& both, const item& old, const item& later) {
    const auto take = [&](auto piece_of) {
        if (piece_of(later) != piece_of(old)) piece_of(both) = piece_of(later);
    };
    take([](auto& it) { return std::tie(it.metadata.user, it.metadata.group); });
    take([](auto& it) { return std::tie(it.mode, it.metadata.access, it.metadata.defaults); });
    const file_xattrs &from = old.metadata.xattrs, &to = later.metadata.xattrs;
    for (const auto& [name, value] : from)
        if (!to.contains(name)) both.metadata.xattrs.erase(name);
    for (const auto& [name, value] : to)
        if (!from.contains(name) || from.at(name) != value) both.metadata.xattrs[name] = value;
}

/// The mode bits of those whom the directories above the item keep out.
std::uint32_t barred_from(const items_by_id& all, std::uint64_t id) {
    std::uint32_t barred = 0;
    while ((id = all.at(id).where.parent) != 0) barred |= (~all.at(id).what.mode & 0011u) * 7u;
    return barred;
}

class merger {
public:
    merger(const plain_tree& base, const plain_tree& first, const plain_tree& second, std::string copy_mark,
           bool hides_copy)
        : base_(by_id(base)), first_(by_id(first)), second_(by_id(second)), copy_mark_(std::move(copy_mark)),
          hides_copy_(hides_copy) {}

    std::optional<plain_tree> run() {
        for (const auto& [id, one] : ranges::views::concat(first_, second_)) {
            if (first_.contains(id) && second_.contains(id)) combine(id);
            else if (!base_.contains(id) || beats_removal(one)) kept_[id] = one;
        }
        for (const auto& entry : items_by_id(kept_)) revive(entry.second.where.parent);
        for (auto& [id, one] : kept_)
            if (is_taken(one.where, id)) one.where.name = marked(one.where.name);
        plain_tree tree;
        list(0, "", tree);
        // Equal items have met under one name, or two directories were moved into each other.
        if (tree.size() != kept_.size()) return std::nullopt;
        return tree;
    }

private:
    bool beats_removal(const placed_item& one) const {
        const placed_item& old = base_.at(one.what.id);
        // A later rename does not bring a directory back.
        if (one.what.type == item_type::directory && !first_.contains(one.what.id)) return false;
        return one.where != old.where || one.what.bytes != old.what.bytes;
    }

    void combine(std::uint64_t id) {
        const placed_item &old = base_.at(id), &later = second_.at(id);
        placed_item& both = kept_[id] = first_.at(id);
        if (both.where == old.where) both.where = later.where;
        const bool are_both_written = both.what.bytes != old.what.bytes && later.what.bytes != old.what.bytes;
        if (are_both_written && both.what.bytes != later.what.bytes) {
            kept_[id_of_copy] = later;
            return;
        }
        if (later.what.bytes != old.what.bytes) both.what.bytes = later.what.bytes;
        const std::uint32_t first_mode = both.what.mode, gained = later.what.mode & ~first_mode & 0077u;
        take_changed_rights(both.what, old.what, later.what);
        // A chmod in a closed place lets in nobody who can reach the item only through the first edit.
        const bool is_file = old.what.type == item_type::file;
        const std::uint32_t reached = barred_from(second_, id) & barred_from(base_, id) & ~barred_from(first_, id);
        if (later.what.mode != old.what.mode && (gained & reached & (is_file ? 0066u : 0077u)) != 0)
            both.what.mode &= ~gained;
        const bool is_touched = later.what.mtime_ns != old.what.mtime_ns || later.what.bytes != old.what.bytes;
        if (is_touched) both.what.mtime_ns = later.what.mtime_ns;
    }

    void revive(std::uint64_t directory) {
        for (; directory != 0 && !kept_.contains(directory); directory = base_.at(directory).where.parent)
            kept_[directory] = base_.at(directory);
    }

    /// Whether the first edit has put a different item there.
    bool is_taken(const place& where, std::uint64_t by_other_than) const {
        const item& own = kept_.at(by_other_than).what;
        return std::ranges::any_of(first_, [&](const auto& entry) {
            const auto& [id, other] = entry;
            return id != by_other_than && other.where == where && kept_.contains(id) && kept_.at(id).where == where &&
                   (other.what.type != own.type || other.what.bytes != own.bytes);
        });
    }

    std::string marked(std::string name) const {
        if (hides_copy_ && !name.starts_with('.')) name.insert(0, ".");
        const auto dot = name.rfind('.');
        return name.insert(dot == name.npos || dot == 0 ? name.size() : dot, copy_mark_);
    }

    void list(std::uint64_t directory, const std::string& prefix, plain_tree& tree) const {
        for (const auto& [id, one] : kept_) {
            if (one.where.parent != directory) continue;
            tree[prefix + one.where.name] = one.what;
            list(id, prefix + one.where.name + "/", tree);
        }
    }

    const items_by_id base_, first_, second_;
    const std::string copy_mark_;
    const bool hides_copy_;
    items_by_id kept_;
};

}  // namespace

bool moves_removed_directory(const plain_tree& base, const plain_tree& first, const plain_tree& second) {
    const items_by_id before = by_id(base), kept = by_id(first);
    return std::ranges::any_of(by_id(second), [&](const auto& entry) {
        const auto& [id, one] = entry;
        const bool is_removed = before.contains(id) && !kept.contains(id);
        return one.what.type == item_type::directory && is_removed && one.where != before.at(id).where;
    });
}

std::optional<plain_tree> merged(const plain_tree& base, const plain_tree& first, const plain_tree& second,
                                 const std::string& copy_mark, bool hides_copy) {
    if (overwrites_by_move(base, first) || overwrites_by_move(base, second)) return std::nullopt;
    return merger(base, first, second, copy_mark, hides_copy).run();
}

}  // namespace lockstep::sim::turns
