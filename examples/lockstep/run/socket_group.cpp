#include "socket_group.hpp"

#include "../client/node_user.hpp"
#include "../state_place.hpp"

#include <lockstep/folder/node/state/control_files.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <boost/asio/io_context.hpp>

#include <sys/xattr.h>

#include <algorithm>

namespace program {
namespace {

/// Changes nothing if `group` has these `rights` already. Follows no link.
lockstep::result<> share_entry(int dir, const char* name, ::gid_t group, ::mode_t rights) {
    struct ::stat found{};
    if (::fstatat(dir, name, &found, AT_SYMLINK_NOFOLLOW) != 0) return lockstep::os::file_error(errno);
    const ::mode_t present = found.st_gid == group ? found.st_mode : found.st_mode << 3;
    if ((present & rights) == rights) return {};
    if (::fchownat(dir, name, static_cast<::uid_t>(-1), group, AT_SYMLINK_NOFOLLOW) != 0)
        return lockstep::os::file_error(errno);
    // Without /proc, only the node's exclusive right to write in `dir` keeps links away.
    const int flags = lockstep::os::detail::has_proc() ? AT_SYMLINK_NOFOLLOW : 0;
    if (::fchmodat(dir, name, (found.st_mode & 07707) | rights, flags) != 0) return lockstep::os::file_error(errno);
    return {};
}

std::string control_path(const std::string& directory) {
    return lockstep::folder::join(directory, lockstep::sync::control_directory);
}

/// The group's bit is for the members of the directory's own group, for whom that of the others does not count.
lockstep::result<> let_all_enter(int dir) {
    struct ::stat found{};
    if (::fstat(dir, &found) != 0) return lockstep::os::file_error(errno);
    if (is_open_to_users(found.st_mode) && (found.st_mode & S_IXGRP) != 0) return {};
    if (::fchmod(dir, (found.st_mode & 07700) | S_IXGRP | S_IXOTH) != 0) return lockstep::os::file_error(errno);
    ::fremovexattr(dir, "system.posix_acl_access");  // entries from a default ACL would overrule the mode
    return {};
}

lockstep::result<lockstep::os::descriptor> listen_for_users(const std::string& control) {
    const auto place = lockstep::admin_socket::in(control, lockstep::admin_socket::user_name);
    if (!place) return place.error();
    boost::asio::io_context context;
    lockstep::admin_socket::protocol::acceptor acceptor(context);
    LOCKSTEP_TRY(place->listen(acceptor));
    lockstep::os::descriptor listener(::fcntl(acceptor.native_handle(), F_DUPFD_CLOEXEC, 0));
    if (!listener) return lockstep::os::file_error(errno);
    return listener;
}

}  // namespace

lockstep::result<> share_socket(const std::string& state, ::gid_t group) {
    lockstep::os::posix_file_system files;
    const auto opened = lockstep::open_own_directory(files, state);
    if (!opened) return opened.error();
    LOCKSTEP_TRY(share_entry(opened->native_handle(), lockstep::admin_socket::name, group, S_IRGRP | S_IWGRP));
    return share_entry(opened->native_handle(), ".", group, S_IXGRP);
}

lockstep::result<> share_state_path(const std::string& directory, ::gid_t group) {
    lockstep::os::posix_file_system files;
    const auto control = lockstep::open_own_directory(files, control_path(directory));
    if (!control) return control.error();
    const std::string name(lockstep::state_path_file_name);
    LOCKSTEP_TRY(share_entry(control->native_handle(), name.c_str(), group, S_IRGRP));
    return share_entry(control->native_handle(), ".", group, S_IXGRP);
}

lockstep::result<user_socket> provide_user_socket(const std::string& directory, ::gid_t group, ::ino_t present) {
    constexpr const char* name = lockstep::admin_socket::user_name;
    lockstep::os::posix_file_system files;
    auto control = lockstep::open_own_directory(files, control_path(directory));
    if (!control) return control.error();
    // A new file would disturb an `rm -r` that is under way. The node writes its marker again only afterwards.
    if (present != 0) LOCKSTEP_TRY(files.status_at(*control, lockstep::sync::marker_name));
    const int dir = control->native_handle();
    user_socket made;
    struct ::stat found{};
    if (::fstatat(dir, name, &found, AT_SYMLINK_NOFOLLOW) != 0 || found.st_ino != present) {
        auto listener = listen_for_users(control_path(directory));
        if (!listener) return listener.error();
        if (::fstatat(dir, name, &found, AT_SYMLINK_NOFOLLOW) != 0) return lockstep::os::file_error(errno);
        made = {std::move(*listener), found.st_ino};
    }
    LOCKSTEP_TRY(share_entry(dir, name, group, S_IRGRP | S_IWGRP));
    LOCKSTEP_TRY(let_all_enter(dir));
    return made;
}

void remove_user_socket(const std::string& directory) {
    lockstep::os::posix_file_system files;
    if (auto control = lockstep::open_own_directory(files, control_path(directory)))
        (void)files.remove_file(*control, lockstep::admin_socket::user_name);
}

void close_to_users(const std::string& directory) {
    remove_user_socket(directory);
    lockstep::os::posix_file_system files;
    const auto control = lockstep::open_own_directory(files, control_path(directory));
    if (struct ::stat found{};
        control && ::fstat(control->native_handle(), &found) == 0 && is_open_to_users(found.st_mode))
        ::fchmod(control->native_handle(), found.st_mode & 07770);
}

bool is_from_group(int connection, ::gid_t group) {
    const auto peer = peer_of(connection);
    return peer && (peer->group == group || std::ranges::contains(peer->groups, group));
}

}  // namespace program
