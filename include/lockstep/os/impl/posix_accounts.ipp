// posix_file_system: the users and groups of this machine, and the rights of this process.
#pragma once

#include <lockstep/os/posix_file_system.hpp>

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <vector>

namespace lockstep::os {
namespace detail {

inline system_account account_of(const ::passwd& user) { return {user.pw_uid, user.pw_name}; }
inline system_account account_of(const ::group& group) { return {group.gr_gid, group.gr_name}; }

/// `look_up` is a function such as getpwnam_r().
template <class Record, class Key>
result<system_account> look_up_account(int (*look_up)(Key, Record*, char*, std::size_t, Record**), Key key) {
    constexpr std::size_t record_bytes_max = 16 << 20;  // a group lists its members
    for (std::size_t bytes = 4096; bytes <= record_bytes_max; bytes *= 4) {
        std::vector<char> strings(bytes);
        Record record{};
        Record* found = nullptr;
        const int error = look_up(key, &record, strings.data(), strings.size(), &found);
        if (found) return account_of(record);
        if (error == 0 || error == ENOENT || error == ESRCH) return make_error_code(errc::unknown_account);
        if (error != ERANGE && error != EINTR) break;
    }
    return make_error_code(errc::lookup_failed);
}

}  // namespace detail

LOCKSTEP_DECL result<system_account> posix_file_system::find_account(account_kind kind, std::uint32_t number) const {
    return kind == account_kind::user ? detail::look_up_account(::getpwuid_r, number)
                                      : detail::look_up_account(::getgrgid_r, number);
}

LOCKSTEP_DECL result<system_account> posix_file_system::find_account(account_kind kind, const std::string& name) const {
    return kind == account_kind::user ? detail::look_up_account(::getpwnam_r, name.c_str())
                                      : detail::look_up_account(::getgrnam_r, name.c_str());
}

LOCKSTEP_DECL result<system_account> posix_file_system::ask_for_account(account_kind kind, const system_account& key) {
    const posix_file_system own;  // the caller's may be destroyed while a look-up hangs
    return key.name.empty() ? own.find_account(kind, key.number) : own.find_account(kind, key.name);
}

LOCKSTEP_DECL file_owner posix_file_system::own_accounts() const { return {{::geteuid()}, {::getegid()}}; }

LOCKSTEP_DECL bool posix_file_system::may_set_owners() const {
    constexpr unsigned needed = 1u << CAP_CHOWN | 1u << CAP_DAC_OVERRIDE | 1u << CAP_FOWNER | 1u << CAP_FSETID;
    ::__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    ::__user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3]{};
    return ::syscall(SYS_capget, &header, held) == 0 && (held[0].effective & needed) == needed;
}

}  // namespace lockstep::os
