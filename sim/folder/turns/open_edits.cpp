#include <sim/folder/turns/open_edits.hpp>

#include <sim/disk/disk_inode.hpp>

#include <range/v3/algorithm/any_of.hpp>
#include <range/v3/algorithm/contains.hpp>
#include <range/v3/algorithm/count.hpp>
#include <range/v3/range/conversion.hpp>
#include <range/v3/view/concat.hpp>
#include <range/v3/view/map.hpp>

#include <algorithm>
#include <span>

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
    const plain_tree left = covered_part(disk), last = last_tree();
    remains_.append_range(left | ranges::views::values);
    // Excuse: "An intact file that changed around a boot can look torn too, and so become a conflict copy."
    for (const item& file : last | ranges::views::values) {
        const auto had_it = [&](const past& p) { return p.states[0].id == file.id && p.states[0].bytes == file.bytes; };
        const bool is_written = file.type == item_type::file && !ranges::any_of(paths_ | ranges::views::values, had_it);
        if (is_written && (!is_read_ || was_edited_and_moved(file)) && may_look_torn(file)) suspects_.push_back(file);
    }
    if (!suspects_.empty()) doubt_ = std::max(doubt_, doubt::unproven);
    // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called `fsync`."
    if (left != last) doubt_ = doubt::lost;
}

bool open_edits::has_no_trace_of(const item& file) const {
    return ranges::any_of(all_states(), [&](const item& old) {
        return old.id == file.id && left_no_trace(old.version(), file.version());
    });
}

/// A file of its old size may also have been overwritten in place.
bool open_edits::may_look_torn(const item& file) const {
    const auto has_its_size = [&](const item& other) {
        return other.bytes != file.bytes && other.bytes.size() == file.bytes.size();
    };
    return has_torn_form(file.bytes) || has_no_trace_of(file) ||
           (file.bytes.size() > memory_page_bytes && ranges::any_of(all_states(), has_its_size));
}

bool open_edits::has_temporary_name_in(const plain_tree& tree) const {
    return ranges::any_of(tree | ranges::views::keys, [this](const std::string& path) {
        return without_temporary_name(path) != path && covers(path);
    });
}

void open_edits::committed(const plain_tree& cluster) {
    has_temporary_name_ = has_temporary_name_in(cluster);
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
    return doubt_ == doubt::lost && has_temporary_name_in(found);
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

/// The node looks at the new path of such a file only after the first edit is decided.
bool open_edits::was_edited_and_moved(const item& file) const {
    std::ptrdiff_t states_elsewhere = 0;
    for (const past& of : paths_ | ranges::views::values)
        if (of.states.back().id != file.id) states_elsewhere += ranges::count(of.states, file.id, &item::id);
    return states_elsewhere > 1;
}

bool open_edits::is_copy(const std::string& path) const { return !paths_.contains(path) && original_of(path) != path; }

/// Each file begins empty, so an empty one is whole only with the mtime that it had then.
bool open_edits::is_torn(const item& found) const {
    return found.type == item_type::file && !ranges::any_of(all_states(), [&](const item& whole) {
               return whole.bytes == found.bytes && (!found.bytes.empty() || whole.mtime_ns == found.mtime_ns);
           });
}

/// Whether `found` is an earlier version of a file that may look torn, and admits fewer people than it did, below a
/// directory whose rights these edits have changed. The node cannot tell the file from a redaction.
bool open_edits::is_kept_private(const std::string& path, const item& found) const {
    const auto is_changed_above = [&](const auto& other) {
        const std::vector<item>& states = other.second.states;
        return is_at_or_below(parent_of(path), other.first) &&
               ranges::any_of(states, [&](const item& it) { return it.rights() != states[0].rights(); });
    };
    const auto was_wider = [&](const item& old) {
        return old.type == item_type::file && found.type == old.type && found.bytes == old.bytes &&
               found.mtime_ns == old.mtime_ns && found.rights().is_within(old.rights()) &&
               old.bytes != paths_.at(path).states.back().bytes;
    };
    if (!is_in_doubt() || !paths_.contains(path) || !ranges::any_of(paths_, is_changed_above)) return false;
    const past& of = paths_.at(path);
    return ranges::any_of(std::span(of.states).subspan(of.committed), was_wider);
}

bool open_edits::allows(const std::string& path, const item& found) const {
    const bool has_remained = found.type == item_type::file && has_bytes_of(remains_, found);
    if (is_copy(path)) return has_remained || has_bytes_of(suspects_, found);
    static const past untouched{std::vector<item>(1)};
    const past& of = paths_.contains(path) ? paths_.at(path) : untouched;
    if (of.has(found)) return true;
    // Excuse: "If you have opened its directory meanwhile, the cluster's version stays private"
    if (is_kept_private(path, found)) return true;
    // Excuse: "A save that the crash interrupted is replicated as it is."
    if (has_remained && of.has(item{}) && (is_torn(found) || found.bytes.empty())) return true;
    if (!found.exists() || of.has_given_up(found) || (is_torn(found) && !has_bytes_of(of.states, found))) return false;
    // The disk and the cluster each keep some calls and lose others, such as a move without the write before it. So the
    // path may have any version of an item that has been here, or that has had this name in a moved directory.
    const auto had_its_bytes = [&](const auto& other) {
        return ranges::any_of(other.second.states, [&](const item& it) {
            const bool belongs = ranges::contains(of.states, it.id, &item::id) || name_of(other.first) == name_of(path);
            return belongs && it.type == found.type && it.bytes == found.bytes;
        });
    };
    const auto had_its_rights = [&](const item& it) { return it.rights() == found.rights(); };
    return ranges::any_of(paths_, had_its_bytes) &&
           (ranges::any_of(all_states(), had_its_rights) || ranges::any_of(remains_, had_its_rights));
}

/// A file that the user has kept must keep a name, with its last bytes. If the disk has lost something, and those were
/// not synced, a new file may be gone. An old one may have an earlier version, or be torn if its user has rewritten it.
std::optional<mismatch> open_edits::find_lost_file(const plain_tree& found) const {
    for (const auto& entry : last_tree()) {
        const item& last = entry.second;
        const bool may_go_back = doubt_ == doubt::lost && !last.is_synced;
        const bool is_old = ranges::any_of(paths_, [&](const auto& p) { return p.second.states[0].id == last.id; });
        if (last.type == item_type::directory || (may_go_back && !is_old)) continue;
        std::vector<item> versions = may_go_back ? all_states() : std::vector{last};
        std::erase_if(versions, [&](const item& it) { return it.id != last.id; });
        const bool is_rewritten = ranges::any_of(versions, [&](const item& it) { return it.bytes != last.bytes; });
        const auto stands_for_it = [&](const item& it) {
            const bool is_wreck = it.type == item_type::file && (is_torn(it) || it.bytes.empty());
            return has_bytes_of(versions, it) || (is_rewritten && is_wreck && has_bytes_of(remains_, it));
        };
        if (!ranges::any_of(found | ranges::views::values, stands_for_it))
            return mismatch{"lost file", entry.first + ": expected " + to_text(last) + ", found it under no name"};
    }
    return std::nullopt;
}

std::optional<mismatch> open_edits::judge(const plain_tree& found, bool is_exact) const {
    const plain_tree part = covered_part(found), last = last_tree();
    const bool has_copy = ranges::any_of(part, [this](const auto& entry) { return is_copy(entry.first); });
    if (is_exact && (doubt_ == doubt::none || (doubt_ == doubt::unproven && !has_copy)))
        return first_mismatch(last, part);
    for (const std::string& path : ranges::views::concat(paths_ | ranges::views::keys, part | ranges::views::keys)) {
        const bool may_be_free = !paths_.contains(path) || paths_.at(path).has(item{});
        if ((!is_exact && may_be_free) || allows(path, item_at(part, path))) continue;
        const mismatch wrong = mismatch_at(path, item_at(last, path), item_at(part, path));
        return mismatch{wrong.kind + " of an uncommitted edit", wrong.text + ", which no power failure excuses"};
    }
    return find_lost_file(part);
}

}  // namespace lockstep::sim::turns
