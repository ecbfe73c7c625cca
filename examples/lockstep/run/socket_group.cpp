#include "socket_group.hpp"

#include "../client/node_user.hpp"

#include <lockstep/folder/node/state/control_files.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <algorithm>

namespace program {
namespace {

/// Changes nothing if `group` has these `rights` already. Follows no link.
lockstep::result<> share_entry(int dir, const char* name, ::gid_t group, ::mode_t rights) {
    struct ::stat found {};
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
    const auto control =
        lockstep::open_own_directory(files, lockstep::folder::join(directory, lockstep::sync::control_directory));
    if (!control) return control.error();
    const std::string name(lockstep::state_path_file_name);
    LOCKSTEP_TRY(share_entry(control->native_handle(), name.c_str(), group, S_IRGRP));
    return share_entry(control->native_handle(), ".", group, S_IXGRP);
}

bool is_from_group(int connection, ::gid_t group) {
    const auto peer = peer_of(connection);
    return peer && (peer->group == group || std::ranges::find(peer->groups, group) != peer->groups.end());
}

}  // namespace program
