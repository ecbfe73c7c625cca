// An optional part of the `file_system` concept, with which a node replicates owners, ACLs and extended attributes.
#pragma once

#include <lockstep/base/file_metadata.hpp>
#include <lockstep/concepts/file_system.hpp>

namespace lockstep {

/// Each change is atomic, advances the ctime, and is durable after sync_file(). Accounts have only numbers.
template <class F>
concept stores_metadata =
    requires(F& fs, const typename F::directory& dir, typename F::file& file, const std::string& name,
             const std::string* value, metadata_parts parts, const file_owner& owner, acl_kind which,
             const acl_entries& acl, account_kind kind, std::uint32_t number) {
        // Opens a file, a directory or a link itself, for status() and the calls below. An empty name means `dir`.
        { fs.open_entry(dir, name) } -> std::same_as<result<typename F::file>>;
        // A link has only an owner. Attributes that this process may not read are unknown.
        { fs.read_metadata(file, parts) } -> std::same_as<result<file_metadata>>;
        // Drops the set-id bits and capabilities of a file. Errors include rights_refused and quota_exceeded.
        { fs.set_owner(file, owner) } -> std::same_as<result<>>;
        // A plain chmod: unlike in set_mode(), the group's bits become the mask of an ACL.
        { fs.set_mode_and_mask(file, number) } -> std::same_as<result<>>;
        // An access ACL includes `owner` and `others`, and sets the permissions too. Without a mask, it removes the ACL.
        // An empty default ACL removes that one. Errors include rights_refused.
        { fs.set_acl(file, which, acl) } -> std::same_as<result<>>;
        { fs.set_xattr(file, name, value) } -> std::same_as<result<>>;  // null removes it

        // These two may wait for a network. Errors: unknown_account, lookup_failed.
        { fs.find_account(kind, number) } -> std::same_as<result<system_account>>;
        { fs.find_account(kind, name) } -> std::same_as<result<system_account>>;
        { fs.own_accounts() } -> std::same_as<file_owner>;  // of this process
        { fs.may_set_owners() } -> std::same_as<bool>;      // and work on the files of all users
    };

/// Optional: find_account_soon() is like find_account(), but waits only for a moment. It then returns an earlier answer,
/// or fails with lookup_pending while the look-up goes on. It looks for the name of `key`, or else for its number.
template <class F>
concept finds_accounts_soon = requires(F& fs, account_kind kind, const system_account& key) {
    { fs.find_account_soon(kind, key) } -> std::same_as<result<system_account>>;
};

/// Optional: may_lack_modes() is true for a kind of file system that can show a fixed mode, such as FAT or FUSE.
template <class F>
concept tells_modeless = requires(F& fs, const typename F::directory& dir) {
    { fs.may_lack_modes(dir) } -> std::same_as<bool>;
};

/// Optional: tells_accounts() is true if each file_status has its `accounts`. Only then does a node replicate the mode
/// of its top directory.
template <class F>
concept tells_accounts = stores_metadata<F> && tells_modeless<F> && requires(F& fs) {
    { fs.tells_accounts() } -> std::same_as<bool>;
};

}  // namespace lockstep
