#include <sim/folder/turns/plain_tree.hpp>

#include <sim/folder/users/rights_edits.hpp>

#include <range/v3/view/concat.hpp>
#include <range/v3/view/map.hpp>

#include <algorithm>
#include <iomanip>
#include <sstream>
#include <utility>

namespace lockstep::sim::turns {
namespace {

/// Numbered words, so that no two chunks are equal.
std::string bytes_of_edit(std::uint64_t number, std::uint64_t size) {
    std::string bytes;
    while (bytes.size() < size) bytes += "e" + std::to_string(number) + ":" + std::to_string(bytes.size()) + " ";
    bytes.resize(size);
    return bytes;
}

bool has_parent(const plain_tree& tree, const std::string& path) {
    return parent_of(path).empty() || item_at(tree, parent_of(path)).type == item_type::directory;
}

void put_item(plain_tree& tree, const std::string& path, item what) {
    if (has_parent(tree, path)) tree[path] = std::move(what);
}

file_type on_disk(item_type type) {
    if (type == item_type::link) return file_type::symlink;
    return type == item_type::file ? file_type::regular : file_type::directory;
}

/// It inherits from its directory.
item new_item(const plain_tree& tree, const std::string& path, item it) {
    inode_rights rights = item_at(tree, parent_of(path)).rights().of_new_entry(on_disk(it.type), it.mode);
    it.mode = rights.mode;
    it.metadata = std::move(rights.metadata);
    return it;
}

void change_rights(item& it, const edit_order& edit) {
    auto rights = rights_after(edit, on_disk(it.type), it.rights());
    if (!rights) return;
    it.mode = rights->mode;
    it.metadata = std::move(rights->metadata);
}

void move_items(plain_tree& tree, const std::string& from, const std::string& to) {
    const bool has_directory =
        item_at(tree, from).type == item_type::directory || item_at(tree, to).type == item_type::directory;
    if (!has_parent(tree, to) || is_at_or_below(to, from) || (has_directory && tree.contains(to))) return;
    for (auto& [path, what] : plain_tree(tree)) {
        if (!is_at_or_below(path, from)) continue;
        tree.erase(path);
        tree[to + path.substr(from.size())] = std::move(what);
    }
}

void copy_file(plain_tree& tree, item source, const edit_order& edit, std::uint64_t number) {
    const item& target = item_at(tree, edit.to);
    if (source.type != item_type::file || (target.exists() && target.type != item_type::file)) return;
    // Excuse: "An edit that keeps a file's size and mtime looks like damage if the node misses it"
    if (left_no_trace(target.version(), source.version())) return;
    source.id = target.exists() ? target.id : number;
    source.is_synced = edit.synced;
    put_item(tree, edit.to, std::move(source));
}

/// An impossible edit leaves the tree as it is.
void edit_tree(plain_tree& tree, const edit_order& edit, std::uint64_t number, std::int64_t now_ns) {
    using enum item_type;
    const std::string& path = edit.path;
    item it = item_at(tree, path);
    const auto put_bytes = [&](std::string bytes) {
        put_item(tree, path, {file, std::move(bytes), it.mode, now_ns, it.id, it.metadata, edit.synced});
    };
    switch (edit.verb) {
        case edit_verb::save:
            if (tree.contains(draft_of(path))) return;
            [[fallthrough]];
        case edit_verb::write:
            if (!it.exists()) it = new_item(tree, path, {file, {}, new_file_mode, 0, number});
            if (it.type == file) put_bytes(bytes_of_edit(number, edit.number));
            return;
        case edit_verb::append:
            if (it.type == file && edit.number != 0) put_bytes(it.bytes + bytes_of_edit(number, edit.number));
            return;
        case edit_verb::copy: return copy_file(tree, it, edit, number);
        case edit_verb::touch:
            if (it.type == file) tree[path].mtime_ns = now_ns;
            return;
        case edit_verb::chmod:
        case edit_verb::chown:
        case edit_verb::setfacl:
        case edit_verb::setfattr:
            if (it.exists()) change_rights(tree[path], edit);
            return;
        case edit_verb::mkdir:
            if (!it.exists())
                put_item(tree, path, new_item(tree, path, {directory, {}, new_directory_mode, 0, number}));
            return;
        case edit_verb::symlink:
            if (!it.exists()) put_item(tree, path, new_item(tree, path, {link, edit.to, 0, 0, number}));
            return;
        case edit_verb::remove:
            if (it.type != directory) tree.erase(path);
            return;
        case edit_verb::remove_tree:
            std::erase_if(tree, [&](const auto& entry) { return is_at_or_below(entry.first, path); });
            return;
        case edit_verb::move: return move_items(tree, path, edit.to);
        default: return;
    }
}

std::string kind_of_mismatch(const std::string& path, const item& expected, const item& found) {
    if (!expected.exists()) return original_of(path) == path ? "extra path" : "needless conflict copy";
    if (!found.exists()) return "missing path";
    if (expected.type != found.type) return "wrong type";
    if (expected.bytes != found.bytes) return "wrong bytes";
    if (expected.metadata != found.metadata) return "wrong metadata";
    return expected.mode != found.mode ? "wrong mode" : "wrong mtime";
}

}  // namespace

const item& item_at(const plain_tree& tree, const std::string& path) {
    static const item nothing;
    const auto found = tree.find(path);
    return found == tree.end() ? nothing : found->second;
}

std::string parent_of(const std::string& path) {
    const auto slash = path.rfind('/');
    return slash == path.npos ? "" : path.substr(0, slash);
}

std::string name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

bool is_at_or_below(std::string_view path, std::string_view top) {
    return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

std::string draft_of(const std::string& path) { return path + "-draft"; }

std::string original_of(const std::string& path) {
    constexpr std::string_view mark = ".conflict-n";
    const auto from = path.rfind(mark);
    if (from == path.npos) return path;
    const auto to = std::min(path.find_first_not_of("0123456789-", from + mark.size()), path.size());
    std::string original = path.substr(0, from) + path.substr(to);
    const auto name = path.rfind('/', from) + 1;
    if (path[name] == '.' && path.find(mark, name) == from) original.erase(name, 1);
    return original;
}

std::optional<plain_tree> edited(plain_tree tree, const edit_order& edit, std::uint64_t number, std::int64_t now_ns) {
    const plain_tree before = tree;
    edit_tree(tree, edit, number, now_ns);
    if (tree == before) return std::nullopt;
    return tree;
}

std::string to_text(const item& what) {
    constexpr std::size_t shown_bytes_max = 5;
    constexpr std::int64_t second_ns = 1'000'000'000;
    if (!what.exists()) return "nothing";
    if (what.type == item_type::link)
        return "a link to " + what.bytes + (what.metadata == inode_metadata() ? "" : " (" + what.rights().text() + ")");
    std::ostringstream out;
    out << (what.type == item_type::file ? "a file" : "a directory") << " (" << what.rights().text();
    if (what.type == item_type::file) {
        std::string head = what.bytes.substr(0, shown_bytes_max);
        std::ranges::replace(head, '\0', '_');
        out << ", " << what.bytes.size() << " bytes \"" << head << "\"";
        if (const auto zeros = std::ranges::count(what.bytes, '\0')) out << " with " << zeros << " zeros";
        out << ", mtime " << what.mtime_ns / second_ns << '.' << std::setw(9) << std::setfill('0')
            << what.mtime_ns % second_ns;
    }
    return out.str() + ")";
}

mismatch mismatch_at(const std::string& path, const item& expected, const item& found) {
    return {kind_of_mismatch(path, expected, found),
            path + ": expected " + to_text(expected) + ", found " + to_text(found)};
}

std::optional<mismatch> first_mismatch(const plain_tree& expected, const plain_tree& found) {
    for (const std::string& path : ranges::views::concat(expected, found) | ranges::views::keys)
        if (item_at(expected, path) != item_at(found, path))
            return mismatch_at(path, item_at(expected, path), item_at(found, path));
    return std::nullopt;
}

std::optional<mismatch> first_loss(const plain_tree& expected, plain_tree found) {
    std::erase_if(found, [&](const auto& entry) { return !expected.contains(entry.first); });
    return first_mismatch(expected, found);
}

}  // namespace lockstep::sim::turns
