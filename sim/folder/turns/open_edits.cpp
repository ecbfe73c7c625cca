#include <sim/folder/turns/open_edits.hpp>

#include <sim/disk/disk_inode.hpp>

#include <range/v3/algorithm/any_of.hpp>
#include <range/v3/algorithm/contains.hpp>
#include <range/v3/algorithm/copy_if.hpp>
#include <range/v3/algorithm/count.hpp>
#include <range/v3/range/conversion.hpp>
#include <range/v3/view/concat.hpp>
#include <range/v3/view/map.hpp>

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

namespace lockstep::sim::turns {
namespace {

template <class Items>
bool has_bytes_of(const Items& items, const item& wanted) {
    return ranges::any_of(items, [&](const item& it) { return it.type == wanted.type && it.bytes == wanted.bytes; });
}

/// For "d/.a.lockstep-1-2-3", it returns "d/a".
std::string without_temporary_name(const std::string& path) {
    std::string plain = path.substr(0, path.find(".lockstep-"));
    if (plain != path) plain.erase(plain.rfind('/') + 1, 1);
    return plain;
}

}  // namespace

bool overlap(const path_set& a, const path_set& b) {
    for (const std::string& one : a)
        for (const std::string& other : b)
            if (is_at_or_below(one, other) || is_at_or_below(other, one)) return true;
    return false;
}

bool open_edits::past::has(const item& state) const {
    return ranges::contains(std::span(states).subspan(committed), state);
}

/// Whether a committed edit has replaced some aspect of `state`.
bool open_edits::past::has_given_up(const item& state) const {
    const auto is_replaced = [&](auto aspect) {
        return ranges::contains(states, state.*aspect, aspect) &&
               !ranges::contains(std::span(states).subspan(committed), state.*aspect, aspect);
    };
    return is_replaced(&item::type) || is_replaced(&item::bytes) || is_replaced(&item::mode) ||
           is_replaced(&item::mtime_ns) || is_replaced(&item::metadata);
}

void open_edits::add(const path_set& paths, const plain_tree& before, const plain_tree& after) {
    is_read_ = false;
    for (const std::string& path : paths) {
        std::vector<item>& states = paths_[path].states;
        if (states.empty()) states.push_back(item_at(before, path));
        if (states.back() != item_at(after, path)) states.push_back(item_at(after, path));
    }
}

void open_edits::join(open_edits other) { paths_.merge(other.paths_); }

void open_edits::lost_power(const plain_tree& disk) {
    if (std::exchange(has_lost_power_, true) && is_in_doubt()) return;
    remains_ = covered_part(disk);
    const auto is_suspect = [&](const item& file) {
        return (!is_read_ || was_edited_and_moved(file)) && may_look_torn(file);
    };
    const std::vector<item> written = new_files();
    ranges::copy_if(written, std::back_inserter(suspects_), is_suspect);
    if (remains_ != last_tree()) doubt_ = doubt::lost;
    else if (!suspects_.empty()) doubt_ = doubt::unproven;
}

void open_edits::followed_boot(const plain_tree& disk) {
    lost_power(disk);
    has_lost_power_ = false;
}

/// A file of its old size may also have been overwritten in place.
bool open_edits::may_look_torn(const item& file) const {
    const auto has_its_size = [&](const item& other) {
        return other.bytes != file.bytes && other.bytes.size() == file.bytes.size();
    };
    return has_torn_form(file.bytes) ||
           (file.bytes.size() > memory_page_bytes && ranges::any_of(all_states(), has_its_size));
}

void open_edits::committed(const plain_tree& cluster) {
    has_temporary_name_ = ranges::any_of(cluster | ranges::views::keys, [this](const std::string& path) {
        return without_temporary_name(path) != path && covers(path);
    });
    for (auto& [path, of] : paths_) {
        const item& state = item_at(cluster, path);
        while (of.has(state) && of.states[of.committed] != state) ++of.committed;
    }
}

path_set open_edits::paths() const { return paths_ | ranges::views::keys | ranges::to<path_set>; }

bool open_edits::covers(const std::string& path) const {
    const std::string original = original_of(without_temporary_name(path));
    return ranges::any_of(paths_ | ranges::views::keys, [&](const std::string& own) {
        return is_at_or_below(path, own) || is_at_or_below(original, own);
    });
}

bool open_edits::is_committed() const {
    if (has_temporary_name_) return false;
    return std::ranges::all_of(paths_, [&](const auto& entry) {
        const auto& [path, of] = entry;
        const auto is_its_draft = [&](const auto& saved) { return draft_of(saved.first) == entry.first; };
        return of.committed + 1 == of.states.size() || (of.committed == 0 && ranges::any_of(paths_, is_its_draft));
    });
}

bool open_edits::awaits_name(const plain_tree& found) const {
    return doubt_ == doubt::lost && ranges::any_of(found | ranges::views::keys, [this](const std::string& path) {
               const std::size_t below = path.find('/', path.find(".lockstep-"));
               return below != path.npos && paths_.contains(without_temporary_name(path) + path.substr(below));
           });
}

plain_tree open_edits::covered_part(plain_tree tree) const {
    std::erase_if(tree, [this](const auto& entry) { return !covers(entry.first); });
    return tree;
}

plain_tree open_edits::last_tree() const {
    plain_tree tree;
    for (const auto& [path, of] : paths_)
        if (of.states.back().exists()) tree[path] = of.states.back();
    return tree;
}

std::vector<item> open_edits::all_states() const {
    std::vector<item> all;
    for (const past& of : paths_ | ranges::views::values) all.append_range(of.states);
    return all;
}

/// The files whose last bytes these edits have written.
std::vector<item> open_edits::new_files() const {
    std::vector<item> files;
    for (const past& of : paths_ | ranges::views::values) {
        const item& last = of.states.back();
        const auto had_it = [&](const past& p) { return p.states[0].id == last.id && p.states[0].bytes == last.bytes; };
        if (last.type == item_type::file && !ranges::any_of(paths_ | ranges::views::values, had_it))
            files.push_back(last);
    }
    return files;
}

/// The node looks at the new path of such a file only after the first edit is decided.
bool open_edits::was_edited_and_moved(const item& file) const {
    std::ptrdiff_t states_elsewhere = 0;
    for (const past& of : paths_ | ranges::views::values)
        if (of.states.back().id != file.id) states_elsewhere += ranges::count(of.states, file.id, &item::id);
    return states_elsewhere > 1;
}

bool open_edits::is_copy(const std::string& path) const { return !paths_.contains(path) && original_of(path) != path; }

bool open_edits::allows(const std::string& path, const item& found) const {
    const bool is_file = found.type == item_type::file;
    const bool has_remained = is_file && has_bytes_of(remains_ | ranges::views::values, found);
    if (is_copy(path)) return has_remained || has_bytes_of(suspects_, found);
    static const past untouched{std::vector<item>(1)};
    const past& of = paths_.contains(path) ? paths_.at(path) : untouched;
    if (of.has(found)) return true;
    // The disk has kept the mtime of a write whose bytes it has lost.
    const auto has_its_bytes = [&](item state) {
        state.mtime_ns = of.states.back().mtime_ns;
        return state == found && item_at(remains_, path).mtime_ns == found.mtime_ns;
    };
    if (is_file && ranges::any_of(std::span(of.states).subspan(of.committed), has_its_bytes)) return true;
    // A file from another path that was empty once, and has been written since, is torn if it is empty again.
    const auto was_empty_then = [&](const item& it) { return it.bytes.empty() && it.mtime_ns == found.mtime_ns; };
    const bool is_emptied =
        found.bytes.empty() && !has_bytes_of(of.states, found) && !ranges::any_of(all_states(), was_empty_then);
    const bool is_whole = !is_file || (has_bytes_of(all_states(), found) && !is_emptied);
    if (!is_whole) return has_remained && of.has(item{});
    // A file was written and moved, maybe with its directory. The move counts, and the unproven bytes are a conflict copy.
    const auto was_moved_here = [&](const auto& from) {
        const item& old = from.second.states[0];
        return old == found && (old.id == of.states.back().id || name_of(from.first) == name_of(path));
    };
    if (is_file && ranges::any_of(paths_, was_moved_here) && !of.has_given_up(found)) return true;
    // An entry's new rights may be committed before its move, which the disk then loses.
    const auto is_its_later_state = [&](const item& it) { return it.id == of.states[0].id && it == found; };
    if (found.exists() && found.bytes == of.states[0].bytes && of.committed == 0 &&
        ranges::any_of(all_states(), is_its_later_state))
        return true;
    // The disk has kept some calls and lost others, such as a move without the chmod before it.
    const auto is_its_remainder = [&](const auto& left) {
        return left.second == found && ranges::any_of(of.states, [&](const item& state) {
                   return state.exists() && paths_.contains(left.first) &&
                          paths_.at(left.first).states[0].id == state.id;
               });
    };
    return (found == item_at(remains_, path) || ranges::any_of(remains_, is_its_remainder)) && !of.has_given_up(found);
}

/// Such a file shares neither its name nor its inode with the old version, so it is a new one.
bool open_edits::was_saved_and_moved(const std::string& path, const item& file) const {
    return ranges::any_of(paths_ | ranges::views::keys, [&](const std::string& saved) {
        const auto draft = paths_.find(draft_of(saved));
        return paths_.at(path).states[0].id != file.id && draft != paths_.end() &&
               ranges::contains(draft->second.states, file.id, &item::id);
    });
}

/// A file that the user has kept must keep a name. If the disk has lost nothing, it must also keep its last bytes.
std::optional<mismatch> open_edits::find_lost_file(const plain_tree& found) const {
    for (const auto& entry : last_tree()) {
        const item& last = entry.second;
        const bool is_old = ranges::any_of(paths_, [&](const auto& p) { return p.second.states[0].id == last.id; }) &&
                            !was_saved_and_moved(entry.first, last);
        if (last.type == item_type::directory || (doubt_ == doubt::lost && !is_old)) continue;
        std::vector<item> versions = doubt_ == doubt::lost ? all_states() : std::vector{last};
        std::erase_if(versions, [&](const item& it) { return it.id != last.id; });
        const auto stands_for_it = [&](const item& it) { return has_bytes_of(versions, it); };
        // A file that was written, torn and moved over another lives on as the conflict copy of that one.
        const auto is_its_copy = [&](const auto& other) {
            return doubt_ == doubt::lost && paths_.at(entry.first).states[0].id != last.id && is_copy(other.first) &&
                   original_of(other.first) == entry.first;
        };
        if (!ranges::any_of(found | ranges::views::values, stands_for_it) && !ranges::any_of(found, is_its_copy))
            return mismatch{"lost file", entry.first + ": expected " + to_text(last) + ", found it under no name"};
    }
    return std::nullopt;
}

std::optional<mismatch> open_edits::judge(const plain_tree& found) const {
    const plain_tree part = covered_part(found), last = last_tree();
    const bool has_copy = ranges::any_of(part, [this](const auto& entry) { return is_copy(entry.first); });
    if (doubt_ == doubt::none || (doubt_ == doubt::unproven && !has_copy)) return first_mismatch(last, part);
    for (const std::string& path : ranges::views::concat(paths_ | ranges::views::keys, part | ranges::views::keys)) {
        if (allows(path, item_at(part, path))) continue;
        const mismatch wrong = mismatch_at(path, item_at(last, path), item_at(part, path));
        return mismatch{wrong.kind + " of an uncommitted edit", wrong.text + ", which no power failure excuses"};
    }
    return find_lost_file(part);
}

}  // namespace lockstep::sim::turns
