#include "restored_metadata.hpp"

#include "../client/node_user.hpp"
#include "../printable.hpp"

#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/mirror/local/local_accounts.hpp>
#include <lockstep/folder/mirror/local/set_metadata.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <sys/stat.h>

namespace program {
namespace {

using lockstep::owner_matching;
using lockstep::wording::is_true;
using lockstep::wording::text_of;

constexpr lockstep::metadata_parts account_parts = lockstep::owner_part | lockstep::acls_part;

lockstep::folder::metadata_scope scope_of(node_connection& node) {
    const answer status = node.get("/status");
    lockstep::folder::metadata_scope scope{.xattrs = is_true(status.body, "xattrs")};
    for (const auto how : {owner_matching::names, owner_matching::numbers})
        if (text_of(status.body, "owners") == to_string(how)) scope.owners = how;
    return scope;
}

/// The user and group of the node's process.
lockstep::file_owner accounts_of(const local_node& node) {
    const auto socket = connect_to_node(node);
    const auto peer = socket ? peer_of(socket->get()) : lockstep::result<socket_peer>(socket.error());
    return peer ? lockstep::file_owner{{peer->user}, {peer->group}} : lockstep::file_owner();
}

/// Whether `present` has an owner, ACL or attribute whose former state `wanted` does not tell.
bool has_part_without_past(const lockstep::file_metadata& present, const lockstep::file_metadata& wanted) {
    const lockstep::file_metadata added = present.only(~wanted.known());
    return added.owner || (added.acls && *added.acls != lockstep::file_acls{}) ||
           (added.xattrs && !added.xattrs->empty());
}

/// The group that a new entry in this directory gets, if its creator has the group `own`.
std::uint32_t group_handed_on(const std::string& directory, std::uint32_t own) {
    struct ::stat found{};
    return ::stat(directory.c_str(), &found) == 0 && (found.st_mode & S_ISGID) != 0 ? found.st_gid : own;
}

}  // namespace

restored_metadata::restored_metadata(node_connection& node, const std::string& to)
    : directory_(node.node().directory), is_copy_(!to.empty()), node_(scope_of(node)), scope_(node_),
      node_accounts_(accounts_of(node.node())),
      accounts_(files_, node_.has_owners() ? node_.owners : owner_matching::names,
                lockstep::sync::detail::lookup_wait::unlimited) {
    if (!files_.may_set_owners()) scope_.owners = owner_matching::off;
    if (is_copy_) compare_tops(node.node().directory, to);
}

/// The history does not have the top directory, so its present rights stand for the former ones.
void restored_metadata::compare_tops(const std::string& replicated, const std::string& to) {
    const auto old = rights_on_disk(replicated, 0700), present = rights_on_disk(to, 0777);
    if (!present) return;
    if (old) top_ = top_.below(*present, *old);
    const std::uint32_t group = group_handed_on(replicated, node_accounts_.group.number);
    const bool hands_on_acl = present->metadata.acls && !present->metadata.acls->defaults.empty();
    if (hands_on_acl || group_handed_on(to, files_.own_accounts().group.number) != group) presumed_group_ = {group};
}

path_rights restored_metadata::rights_of(const tree_item& item) const {
    path_rights rights{item.mode, *item.metadata};
    if (node_.owners == owner_matching::numbers)
        rights.metadata.change_accounts([](lockstep::account_kind, lockstep::system_account& a) { a.name.clear(); });
    return rights;
}

std::optional<path_rights> restored_metadata::rights_on_disk(const std::string& directory, std::uint32_t unreadable) {
    const auto opened = files_.open_directory(directory);
    if (opened.error() == lockstep::errc::not_found) return std::nullopt;
    auto entry = opened ? files_.open_entry(*opened, "") : opened.error();
    const auto found = entry ? lockstep::sync::detail::read_rights(files_, *entry, account_parts) : entry.error();
    if (!found) return path_rights{unreadable};
    return rights_of({.mode = found->mode, .sha256 = {}, .metadata = accounts_.for_cluster(found->metadata).value});
}

bool restored_metadata::is_same(const tree_item& present, const tree_item& wanted) {
    left_out_ |= present.metadata->differences(*wanted.metadata) & ~scope_.parts();
    lacks_past_ = lacks_past_ || has_part_without_past(present.metadata->only(scope_.parts()), *wanted.metadata);
    tree_item rest = present;
    rest.metadata = wanted.metadata;
    return rest == wanted && scope_.outdated(present.metadata, wanted.metadata) == 0;
}

chosen_rights restored_metadata::choose(const std::string& path, const tree_item& wanted,
                                        const parent_directory& parent, const tree_item* replaced) {
    const bool is_link = wanted.type == lockstep::folder::entry_type::symlink;
    path_rights whole = rights_of(wanted);
    if (!scope_.xattrs && whole.metadata.xattrs && !whole.metadata.xattrs->empty()) left_out_ |= lockstep::xattrs_part;
    if (!scope_.xattrs) whole.metadata.xattrs.reset();
    if (is_link && !scope_.has_owners()) return {{whole.mode}};

    const path_rights old = is_link ? whole : parent.guarded(whole);
    if (old.mode != whole.mode || old.metadata != whole.metadata)
        note_narrowed(path, "the directory above is more open than it was");
    if (old.knows_accounts())
        return node_.has_owners() || is_copy_ ? with_accounts(path, old, is_link)
                                              : without_accounts(path, old, parent, wanted, replaced);
    if (!presumed_group_ || is_link) {
        if (replaced && !is_link && !node_.has_owners()) return with_present_accounts(path, old, *replaced);
        const path_rights inherited = inherited_rights(parent.metadata, old.mode, wanted.is_directory());
        return {old, std::nullopt, replaced ? rights_of(*replaced).metadata : inherited.metadata};
    }
    const lockstep::file_owner owner{files_.own_accounts().user, *presumed_group_};
    return {{old.mode, {owner, lockstep::file_acls(), old.metadata.xattrs}}, for_any_group(old)};
}

/// Only root can give a path away, but any user can set its ACLs, and a group of which that user is a member.
chosen_rights restored_metadata::with_accounts(const std::string& path, const path_rights& old, bool is_link) {
    const auto match = lockstep::sync::matches_of(accounts_);
    const lockstep::file_owner self = files_.own_accounts();
    const bool gives_away = scope_.has_owners();
    lockstep::file_metadata wanted = old.metadata;
    if (!gives_away && wanted.owner) {
        const auto former = match(lockstep::account_kind::user, std::exchange(wanted.owner->user, {}));
        if (!former || former->number != self.user.number) left_out_ |= lockstep::owner_part;
    }
    // In the replicated directory, another stand-in than the node's would count as a change of the owner.
    auto fitted = lockstep::sync::fit_rights(old.mode, wanted, gives_away && !is_copy_ ? node_accounts_ : self, match);
    if (!fitted) return {.refusal = fitted.error().message() + " (" + printable(accounts_.failed_at()) + ")"};
    if (gives_away && !is_copy_ && old.metadata.owner && !fitted->missing.empty()) {
        awaited_.merge(fitted->missing);
        return {.first = {fitted->mode, std::move(fitted->metadata)}, .real = old};
    }
    missing_.merge(fitted->missing);
    if (fitted->mode != old.mode && !is_link) note_narrowed(path, "an account is missing");
    if (!gives_away && fitted->metadata.owner) fitted->metadata.owner->user = self.user;
    return {{fitted->mode, std::move(fitted->metadata)}, gives_away ? std::nullopt : std::optional(for_any_group(old))};
}

/// This node sends only a mode. Nodes with owners combine it with the group and ACL that the path has or inherits there.
chosen_rights restored_metadata::without_accounts(const std::string& path, const path_rights& old,
                                                  const parent_directory& parent, const tree_item& wanted,
                                                  const tree_item* replaced) {
    left_out_ |= account_parts;
    const std::uint32_t common = for_any_group(old).mode;
    for (const std::uint32_t mode : {old.mode, common, common & ~070u, common & ~077u}) {
        const path_rights there =
            replaced ? path_rights{mode, *lockstep::folder::edited(rights_of(*replaced).metadata, mode)}
                     : inherited_rights(parent.metadata, mode, wanted.is_directory());
        if (rights_gained(there, old) != 0) continue;
        // A path that is in use should not become private by surprise.
        const bool shuts_out = mode != old.mode && (mode & may_read) == 0;
        if (replaced && (shuts_out || has_new_reader_as_owner(there, old))) break;
        if (mode != old.mode) note_narrowed(path, "this node cannot send the former group and ACL");
        return {{mode, old.metadata.only(lockstep::xattrs_part)}, std::nullopt, there.metadata};
    }
    return {.refusal = "it has another owner, group or ACL than it had, and stays: restore it on a node with --owners"};
}

/// The path keeps the group and ACL that it has on this disk. If a user has chosen those, the former mode was not meant
/// for them, unless the cluster's present mode is meant for them too.
chosen_rights restored_metadata::with_present_accounts(const std::string& path, path_rights old,
                                                       const tree_item& replaced) {
    namespace detail = lockstep::sync::detail;
    const auto [above, name] = lockstep::folder::split_last(path);
    const auto parent = files_.open_directory(directory_ + "/" + std::string(above));
    const auto read = [&](std::string_view entry_name) -> lockstep::result<lockstep::file_metadata> {
        if (!parent) return parent.error();
        const auto entry = files_.open_entry(*parent, entry_name);
        if (!entry) return entry.error();
        return files_.read_metadata(*entry, account_parts);
    };
    const auto own = read(name), of_parent = read("");
    if (own && own->acls && of_parent) {
        const auto usual = detail::usual_accounts::in(*of_parent, node_accounts_);
        const std::uint32_t bits = detail::local_bits_of(old.mode, *own, usual);
        if (bits != 0 && detail::local_bits_of(replaced.mode, *own, usual) == 0) {
            old.mode &= ~bits;
            note_narrowed(path, "its group or ACL has changed");
        }
    }
    return {std::move(old), std::nullopt, rights_of(replaced).metadata};
}

void restored_metadata::note_fallback(const std::string& path, const chosen_rights& chosen) {
    const bool had_acl = chosen.first.metadata.acls && !chosen.first.metadata.acls->access.empty();
    if (had_acl || chosen.fallback->mode != chosen.first.mode)
        note_narrowed(path, "you cannot set the former group and ACL");
}

void restored_metadata::note_narrowed(const std::string& path, const char* why) {
    ++narrowed_.try_emplace(why, narrowed_paths{path}).first->second.count;
}

std::string restored_metadata::left_out_text() const {
    std::string text;
    const auto add = [&text](const std::string& remark) { text.append(text.empty() ? "" : "; ").append(remark); };
    for (const auto& [why, paths] : narrowed_)
        add(shown_path(paths.first) +
            (paths.count == 1 ? " gets" : " and " + lockstep::wording::grouped(paths.count - 1) + " more get") +
            " narrower rights, because " + why);
    if (!missing_.empty())
        add("this machine lacks " + printable(lockstep::sync::accounts_text(missing_)) +
            ", so the paths get stand-ins");
    if (!awaited_.empty())
        add("this machine lacks " + printable(lockstep::sync::accounts_text(awaited_)) +
            ": the paths get their real rights on each node that has these accounts");
    if ((left_out_ & account_parts) != 0)
        add(node_.has_owners() ? "owners are not restored: that needs root"
                               : "owners and ACLs are not restored: that needs root, and a node with --owners");
    if ((left_out_ & lockstep::xattrs_part) != 0)
        add("extended attributes are not restored: that needs a node with --xattrs");
    if (lacks_past_) add("some paths keep their owner, ACL or attributes: no node had sent the former ones");
    return text;
}

}  // namespace program
