// The result of starting a node.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/raft/configuration.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace lockstep {

/// The option that caused a start to fail. A program can map it to the name of its own command-line option.
enum class start_option : std::uint8_t {
    none,
    directory,
    state_directory,
    listen,
    peers,
    watcher,
    join,
    advertise,
    found_anew,
    reader
};

/// Why a node has made its key. The values are stored.
enum class key_purpose : std::uint8_t {
    founding = 0,
    joining = 1,   ///< such a key never founds a cluster
    securing = 2,  ///< the node is a member of an open cluster, until a committed configuration lists the keys
    secured = 3,   ///< such a configuration is stored
    taking = 4,    ///< in place of `joining`, until a node with member_options::take has its first copy
};

constexpr bool is_for_joining(key_purpose purpose) noexcept {
    return purpose == key_purpose::joining || purpose == key_purpose::taking;
}

/// What a state directory says about the members, if its identity is `configured`.
struct member_files {
    std::optional<raft::configuration_at> members;  ///< the newest committed configuration that the node knew
    std::optional<private_key> key;
    key_purpose purpose = key_purpose::founding;

    /// Whether the node has a key, and knows that its cluster uses keys.
    bool is_keyed() const { return key && (purpose != key_purpose::securing || (members && members->value.keyed)); }
};

/// Whether the stored state shows no other member than this node.
inline bool lists_only_itself(const node_identity& identity, const member_files& files) {
    if (files.members) return files.members->value.members.size() == 1;
    return identity.founding && identity.founding->members.size() == 1 &&
           identity.founding->members.front().first == identity.node;
}

struct start_result {
    error_code code;
    std::string text;  ///< a one-line error message; empty on success
    start_option option = start_option::none;
    report_kind kind = report_kind::other;
};

/// Refuses or stops a node that cannot be a member with its present state.
inline start_result needs_new_state(error_code code, const std::string& why, start_option option = start_option::none) {
    return {code, why + ". To use the directory again, give it a new state directory", option,
            report_kind::needs_new_state};
}

namespace detail {

/// Whether a read has failed because the stored bytes are wrong or lost.
inline bool is_damage(const error_code& code) noexcept {
    return code == errc::corrupt || code == errc::truncated || code == errc::io_error;
}

/// Refuses a node that cannot read a part of its state which nothing else replaces. Damage gets its remedy.
inline start_result unreadable_state(error_code code, const std::string& what,
                                     start_option option = start_option::none) {
    if (!is_damage(code)) return {code, what, option};
    const char* const remedy = code == errc::io_error ? ". If the disk stays unreadable, restore" : ". Restore";
    return needs_new_state(code, what + remedy + " the node from a backup, or replace it by a new member", option);
}

/// A node never changes its key, so any backup has the right one.
inline start_result lost_key_failure(error_code code, const std::string& what) {
    return needs_new_state(code, what + ". Put that file back from a backup, or replace the node by a new member");
}

}  // namespace detail

/// Returns an error if a node with this stored identity must not start. Blocking; writes nothing.
using start_check = std::function<start_result(const node_identity&)>;

}  // namespace lockstep
