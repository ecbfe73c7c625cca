// The expected errors of the library, as Boost.System error codes.
#pragma once

#include <boost/system/error_code.hpp>

#include <string>
#include <type_traits>

namespace lockstep {

using error_code = boost::system::error_code;

/// Expected errors. Implementations of the system interfaces map the errors of the operating system to these values
/// (ENOENT to `not_found`, for example), so that callers need to know only one enumeration.
enum class errc {
    ok = 0,
    // control
    halted,     ///< the node is shutting down or, in a simulation, has crashed: return without changing anything
    cancelled,  ///< cancelled by the caller
    timed_out,
    would_block,  ///< a limit is reached; retry when notified
    not_leader,
    no_leader,
    // file systems
    not_found,
    already_exists,
    not_a_directory,
    is_a_directory,
    not_empty,
    symlink_in_path,  ///< the path contains a symlink, or leaves the root
    permission_denied,
    read_only,
    no_space,
    too_many_open_files,
    file_too_large,  ///< exceeds the limit of the file system or of this process (ulimit -f)
    name_too_long,
    name_taken,  ///< the name collides with another file's name, for example on a case-insensitive file system
    busy,        ///< locked by another process
    mounted,     ///< something is mounted at the path, so its name cannot change
    cross_device,
    unsupported,     ///< not offered by the file system or kernel
    owner_not_kept,  ///< this process may not set the owner or group of the replaced file
    // One number is unused, so that the others stay.
    io_error = owner_not_kept + 2,  ///< the device failed; the state of the written data is unknown
    invalid_argument,
    watch_limit,     ///< the limit of inotify watches is reached
    instance_limit,  ///< the limit of inotify instances is reached
    // networks
    connection_refused,
    connection_lost,
    address_in_use,
    address_invalid,
    address_unavailable,
    host_not_found,
    end_of_stream,
    // data
    corrupt,       ///< a checksum or format check failed
    too_large,     ///< above a documented limit
    truncated,     ///< the data ends too early
    newer_format,  ///< written by a newer version of this library
    wrong_cluster,
    wrong_node,
    other,
    // calls of a cluster or a shared_folder. New values come last, so that the numbers stay.
    outcome_unknown,  ///< the command may have been applied, or may still be
    session_expired,  ///< the cluster does not know the client's session
    stale_request,    ///< the client has already used a higher request number
    refused,          ///< a change of members is not possible
    removed,          ///< this node is no longer a member
    machine_failed,   ///< the user's code threw an exception
    needs_person,     ///< a barrier cannot pass until a user acts
    rolled_back,      ///< the node has lost its vote, and can be started again
    // other users of the machine
    foreign_owner,  ///< the node's state or `.lockstep` belongs to another user
    foreign_link,   ///< the path contains a symlink that another user could have placed
    // locks
    lock_lost,  ///< the lock was not renewed in time, and another holder may have it
    // files that are stored once
    no_content,  ///< no reachable node has the bytes of a file
    // replicated owners
    unknown_account,  ///< a user or group has no match on this machine
    lookup_failed,    ///< the machine's database of users and groups did not answer
    rights_refused,   ///< the file system does not store an owner or an ACL
    quota_exceeded,   ///< the quota of a file's new owner is full
    lookup_pending,   ///< the machine's database of users and groups has not answered yet
};

/// The error category of `errc`. message() returns a short lower-case phrase without a full stop.
const boost::system::error_category& lockstep_category() noexcept;
error_code make_error_code(errc e) noexcept;

}  // namespace lockstep

template <>
struct boost::system::is_error_code_enum<lockstep::errc> : std::true_type {};

namespace lockstep {
namespace detail {

class errc_category final : public boost::system::error_category {
public:
    /// With an id, the copies of this category in shared libraries compare equal. The number is random.
    constexpr errc_category() noexcept : error_category(0x8d3c'61f4'a97e'25b1) {}
    const char* name() const noexcept override { return "lockstep"; }
    std::string message(int value) const override {
        switch (static_cast<errc>(value)) {
            case errc::ok: return "success";
            case errc::halted: return "halted";
            case errc::cancelled: return "cancelled";
            case errc::timed_out: return "timed out";
            case errc::would_block: return "would block";
            case errc::not_leader: return "not the leader";
            case errc::no_leader: return "no leader";
            case errc::not_found: return "not found";
            case errc::already_exists: return "already exists";
            case errc::not_a_directory: return "not a directory";
            case errc::is_a_directory: return "is a directory";
            case errc::not_empty: return "directory not empty";
            case errc::symlink_in_path: return "the path contains a symbolic link";
            case errc::permission_denied: return "permission denied";
            case errc::read_only: return "read-only file system";
            case errc::no_space: return "no space left on device";
            case errc::too_many_open_files: return "too many open files (ulimit -n)";
            case errc::file_too_large: return "too large for this file system, or for this process (ulimit -f)";
            case errc::name_too_long: return "name too long";
            case errc::name_taken: return "this file system treats another file's name as the same";
            case errc::busy: return "in use by another process";
            case errc::mounted:
                return "a mounted disk or file cannot be replaced, renamed or removed: unmount it first";
            case errc::cross_device: return "on another file system";
            case errc::unsupported: return "not supported by this file system or kernel";
            case errc::owner_not_kept:
                return "this node may not set its owner or group (give it to the node's user with chown, or run the "
                       "node as root or as a member of that group)";
            case errc::io_error: return "input/output error";
            case errc::invalid_argument: return "invalid argument";
            case errc::watch_limit: return "limit of inotify watches reached";
            case errc::instance_limit: return "limit of inotify instances reached";
            case errc::connection_refused: return "connection refused";
            case errc::connection_lost: return "connection lost";
            case errc::address_in_use: return "address already in use";
            case errc::address_invalid: return "invalid address";
            case errc::address_unavailable: return "no such address on this machine";
            case errc::host_not_found: return "host not found";
            case errc::end_of_stream: return "end of stream";
            case errc::corrupt: return "corrupt data";
            case errc::too_large: return "too large";
            case errc::truncated: return "truncated data";
            case errc::newer_format: return "written by a newer version";
            case errc::wrong_cluster: return "belongs to another cluster";
            case errc::wrong_node: return "belongs to another node";
            case errc::outcome_unknown: return "the command may or may not have been applied";
            case errc::session_expired: return "the session has expired";
            case errc::stale_request: return "the session has used a higher request number";
            case errc::refused: return "the change of members was refused";
            case errc::removed: return "this node was removed from the cluster";
            case errc::machine_failed: return "the state machine threw an exception";
            case errc::needs_person: return "a user must act first";
            case errc::rolled_back: return "the state of this node was rolled back";
            case errc::foreign_owner: return "the node's state or .lockstep belongs to another user";
            case errc::lock_lost: return "the lock was lost";
            case errc::no_content: return "no reachable node has its content";
            case errc::unknown_account: return "this machine has no matching account";
            case errc::lookup_failed: return "an account could not be looked up";
            case errc::rights_refused: return "this disk refuses its owner or its ACL";
            case errc::lookup_pending: return "an account is still being looked up";
            case errc::quota_exceeded: return "the disk quota of its owner is full";
            case errc::foreign_link:
                return "the path contains a symbolic link that another user could have placed: name its target instead";
            case errc::other: break;
        }
        return "other error";
    }
};

}  // namespace detail

inline const boost::system::error_category& lockstep_category() noexcept {
    static const detail::errc_category category;
    return category;
}

inline error_code make_error_code(errc e) noexcept { return {static_cast<int>(e), lockstep_category()}; }

}  // namespace lockstep
