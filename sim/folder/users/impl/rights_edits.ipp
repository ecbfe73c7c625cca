#pragma once

#include <sim/disk/accounts.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace lockstep::sim {
namespace detail {

inline std::string_view take_field(std::string_view& text, char end = ':') {
    const std::string_view field = text.substr(0, text.find(end));
    text.remove_prefix(std::min(text.size(), field.size() + 1));
    return field;
}

inline std::optional<inode_rights> after_chown(inode_rights rights, std::string_view text) {
    const auto chosen = [](std::string_view word, std::uint32_t old) {
        return word.empty() ? std::optional(old) : account_called(word);
    };
    if (!text.contains(':')) return std::nullopt;
    const auto user = chosen(take_field(text), rights.metadata.user);
    const auto group = chosen(text, rights.metadata.group);
    if (!user || !group) return std::nullopt;
    rights.metadata.user = *user;
    rights.metadata.group = *group;
    return rights;
}

inline std::optional<inode_rights> after_setfattr(inode_rights rights, std::string_view text) {
    const bool has_value = text.contains('=');
    const std::string name(take_field(text, '='));
    if (!std::ranges::contains(xattr_names, name)) return std::nullopt;
    if (has_value) rights.metadata.xattrs[name] = text;
    else rights.metadata.xattrs.erase(name);
    return rights;
}

inline std::optional<acl_entry> parse_acl_entry(std::string_view text) {
    constexpr std::string_view spelled[] = {"---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx"};
    const std::string_view kind = take_field(text);
    const std::string_view who = take_field(text);
    const auto rights = static_cast<std::uint8_t>(std::ranges::find(spelled, text) - spelled);
    if (rights == std::size(spelled)) return std::nullopt;
    if (kind == "m" && who.empty()) return acl_entry{acl_tag::mask, {}, rights};
    if ((kind != "u" && kind != "g") || !account_called(who)) return std::nullopt;
    return acl_entry{kind == "u" ? acl_tag::user : acl_tag::group, {*account_called(who)}, rights};
}

/// Unless `added` is a mask, the new mask limits no entry.
inline acl_entries with_acl_entry(acl_entries list, const acl_entry& added, bool is_removal) {
    std::erase_if(
        list, [&](const acl_entry& e) { return e.tag == acl_tag::mask || (e.tag == added.tag && e.who == added.who); });
    if (!is_removal) list.push_back(added);
    acl_entry mask{acl_tag::mask};
    for (const acl_entry& e : list)
        if (e.tag != acl_tag::owner && e.tag != acl_tag::others) mask.rights |= e.rights;
    if (added.tag != acl_tag::mask) list.push_back(mask);
    std::sort(list.begin(), list.end());
    return list;
}

inline std::optional<inode_rights> after_setfacl(inode_rights rights, file_type type, std::string_view text) {
    acl_entries& defaults = rights.metadata.defaults;
    if (text == "none") {
        rights.metadata.access.clear();
        defaults.clear();
        return rights;
    }
    const bool is_removal = text.starts_with('-');
    if (is_removal) text.remove_prefix(1);
    const bool is_default = text.starts_with("d:");
    const auto added = parse_acl_entry(std::string(text.substr(is_default ? 2 : 0)) + (is_removal ? ":---" : ""));
    if (!added || (is_default && type != file_type::directory) || (is_removal && !added->has_account()))
        return std::nullopt;
    if (is_removal && (is_default ? defaults : rights.metadata.access).empty()) return rights;
    if (is_default && defaults.empty()) defaults = inode_rights{rights.mode}.access_acl();
    if (is_default) defaults = with_acl_entry(defaults, *added, is_removal);
    else rights.set_access_acl(with_acl_entry(rights.access_acl(), *added, is_removal));
    return rights;
}

inline edit_order draw_any_rights_edit(random_generator& random, const std::string& path, bool is_directory) {
    const auto any = [&](const auto& choices) { return choices[random.below(std::size(choices))]; };
    const std::string user(any(known_accounts).word);
    const std::string group(any(known_accounts).word);
    const std::string rights = any(std::array{":---", ":r--", ":rwx"});
    const std::string name = any(xattr_names);
    const std::string list = is_directory && random.one_in(2) ? "d:" : "";
    switch (random.below(4)) {
        case 0: return {edit_verb::chown, path, user + ":" + group};
        case 1: return {edit_verb::setfattr, path, name + any(std::array{"", "=", "=1", "=2"})};
        case 2:
            if (random.one_in(6)) return {edit_verb::setfacl, path, "none"};
            return {edit_verb::setfacl, path,
                    list + any(std::array<std::string, 3>{"u:" + user, "g:" + group, "m:"}) + rights};
        default:
            if (is_directory)
                return {edit_verb::chmod, path, {}, any(std::array{0700u, 0705u, 01777u, 02770u, 03775u})};
            return {edit_verb::chmod, path, {}, any(std::array{0600u, 0604u, 0640u, 0660u, 0755u})};
    }
}

}  // namespace detail

LOCKSTEP_DECL std::optional<inode_rights> rights_after(const edit_order& edit, file_type type, inode_rights rights) {
    if (edit.verb == edit_verb::chown) return detail::after_chown(std::move(rights), edit.to);
    if (type == file_type::symlink) return std::nullopt;
    if (edit.verb == edit_verb::setfacl) return detail::after_setfacl(std::move(rights), type, edit.to);
    if (edit.verb == edit_verb::setfattr) return detail::after_setfattr(std::move(rights), edit.to);
    rights.chmod(static_cast<std::uint32_t>(edit.number) & (type == file_type::directory ? 03777u : 0777u));
    return rights;
}

LOCKSTEP_DECL edit_order draw_rights_edit(random_generator& random, const std::string& path, bool is_directory,
                                          metadata_parts parts) {
    for (;;) {
        edit_order edit = detail::draw_any_rights_edit(random, path, is_directory);
        if ((parts_needed_by(edit) & ~parts) == 0) return edit;
    }
}

}  // namespace lockstep::sim
