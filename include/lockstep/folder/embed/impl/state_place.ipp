#pragma once

#include <lockstep/folder/embed/state_place.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/node/state/known_root.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/trusted_path.hpp>

#include <algorithm>
#include <cctype>
#include <climits>
#include <cstdlib>
#include <system_error>
#include <utility>

namespace lockstep::state_place {

/// Where the system's unit keeps its states.
inline constexpr const char* service_states_home = "/var/lib/lockstep";

LOCKSTEP_DECL result<os::posix_file_system::directory> enter(const fs::path& place) {
    auto opened = os::open_trusted_path(place.string());
    if (!opened) return opened.error();
    return os::posix_file_system::adopt(std::move(*opened));
}

LOCKSTEP_DECL fs::path control_of(const fs::path& directory) { return directory / sync::control_directory; }

LOCKSTEP_DECL bool is_there(const fs::path& path) { return os::may_use(path, os::path_use::see); }
LOCKSTEP_DECL bool is_forbidden(const fs::path& path) { return os::is_denied(path / ".", os::path_use::see); }
LOCKSTEP_DECL bool holds_file(const fs::path& place, const char* name) {
    return !place.empty() && (is_there(place / name) || is_there(place / "rescued" / name));
}

LOCKSTEP_DECL bool is_same(const fs::path& a, const fs::path& b) {
    std::error_code ignored;
    return fs::equivalent(a, b, ignored);
}

LOCKSTEP_DECL fs::path states_home() {
    const auto is_absolute = [](const char* path) { return path && *path == '/'; };
    if (const char* const given = std::getenv("XDG_STATE_HOME"); is_absolute(given))
        return fs::path(given) / "lockstep";
    const char* const given_home = std::getenv("HOME");
    const fs::path home = is_absolute(given_home) ? given_home : os::home_of(os::this_user());
    return home.is_absolute() ? home / ".local/state/lockstep" : fs::path();
}

/// Reads a file that holds an absolute path and a newline. Empty for any other file.
inline std::string read_path(const fs::path& place, std::string_view name) {
    os::posix_file_system files;
    auto opened = enter(place);
    if (!opened) return {};
    const auto bytes = sync::read_small_file(files, *opened, name, PATH_MAX);
    const std::string_view text = bytes ? as_text(byte_view(*bytes)) : "";
    return text.starts_with('/') && text.ends_with('\n') ? std::string(text.substr(0, text.size() - 1)) : "";
}

inline std::string named_state(const fs::path& directory) { return read_path(control_of(directory), "state-path"); }

/// Returns a name such as "shared-3fa9c1d27b04".
inline std::string state_name(const std::string& directory) {
    std::string name = fs::path(directory).filename().string().substr(0, 32);
    std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    return name + "-" + sha256(as_bytes(directory)).to_string().substr(0, 12);
}

/// The state below `home` that this directory used last. Empty if there is none.
inline fs::path recorded_place(const fs::path& home, const std::string& directory) {
    std::error_code error;
    for (fs::directory_iterator at(home, error), end; !error && at != end; at.increment(error))
        if (recorded_directory(at->path()) == directory) return at->path();
    return {};
}

/// The directory's state below states_home(), or else a free place there. A moved directory keeps its state, so the name
/// of its former path may be taken.
inline fs::path default_place(const std::string& directory) {
    const fs::path home = states_home();
    if (home.empty()) return {};
    if (fs::path recorded = recorded_place(home, directory); !recorded.empty()) return recorded;
    const std::string name = state_name(directory);
    fs::path place = home / name;
    for (int number = 2; !recorded_directory(place).empty(); ++number)
        place = home / (name + "-" + std::to_string(number));
    return place;
}

inline bool knows_root(const fs::path& state, const std::string& directory) {
    os::posix_file_system files;
    auto home = enter(state);
    auto root = files.open_directory(directory);
    return home && root && is_known_root(files, *home, *root);
}

inline bool is_placed_by_root(const fs::path& state) {
    const auto parent = os::rights_of(state / "..");
    return parent && parent->owner == 0 && (parent->mode & others_write) == 0;
}

/// Decides whether the state that a `.lockstep` of `found.user` names belongs to it, and whose node it is.
inline found_state with_state_owner(found_state found) {
    const auto owner = owner_of(found.state);
    const bool is_own_control = os::is_self_or_root(found.user);
    if (owner && (*owner == found.user || (is_own_control && os::is_self_or_root(*owner)))) return found;
    // The two owners differ after `chown -R`, and on a file system without owners.
    const bool is_vouched_for = owner && (os::is_self_or_root(*owner) || is_placed_by_root(found.state)) &&
                                (is_own_control || recorded_directory(found.state) == found.directory);
    if (!is_vouched_for) found.kind = found_state::what::foreign;
    else if (*owner != 0) found.user = *owner;
    return found;
}

/// Whether the directory's node has a socket for users, and this user cannot reach the one for admins.
inline bool is_only_for_users(const std::string& directory) {
    const fs::path control = control_of(directory);
    if (const auto found = os::rights_of(control); !found || !is_open_to_users(found->mode)) return false;
    if (os::is_denied(control / "state-path", os::path_use::read)) return true;
    const std::string named = named_state(directory);
    return os::is_denied((named.empty() ? control : fs::path(named)) / admin_socket::name, os::path_use::write);
}

/// What the directory's `.lockstep` says. A file or a link of that name says nothing.
inline found_state follow_control(const std::string& directory) {
    using what = found_state::what;
    const fs::path control = control_of(directory);
    const auto user = owner_of(control);
    if (user.error() == errc::permission_denied) return {what::unreadable, directory, control};
    if (std::error_code ignored; !user || fs::is_symlink(control, ignored)) return {what::none, directory};
    const auto found = [&](what kind, const std::string& state, const std::string& original = {}) {
        return found_state{kind, directory, state, original, *user};
    };
    if (is_forbidden(control)) return found(what::unreadable, control);
    if (is_only_for_users(directory)) return {what::unreadable, directory, control, {}, *user, /*serves_users=*/true};
    if (holds_state(control)) return found(what::inside, control);
    const std::string named = named_state(directory);
    if (named.empty()) return found(is_there(control / sync::marker_name) ? what::gone : what::none, named);
    if (is_forbidden(named)) return found(what::unreadable, named);
    if (!holds_state(named)) return found(what::gone, named);
    const std::string last = recorded_directory(named);
    const bool is_copy = !last.empty() && !is_same(last, directory) && is_same(named_state(last), named);
    return is_copy ? found(what::copied, named, last) : with_state_owner(found(what::apart, named));
}

LOCKSTEP_DECL bool holds_state(const fs::path& place) { return holds_file(place, "identity"); }

LOCKSTEP_DECL bool is_service_state(const fs::path& place) { return place.parent_path() == service_states_home; }

LOCKSTEP_DECL bool holds_key(const fs::path& place) { return holds_file(place, "key"); }

LOCKSTEP_DECL result<os::user_number> owner_of(const fs::path& place) {
    const auto entered = enter(place);
    if (!entered) return entered.error();
    const auto found = os::rights_of(entered->native_handle());
    if (!found) return found.error();
    if (os::is_self_or_root(found->owner)) return found->owner;
    return os::posix_file_system().keep_private(*entered, "", 0) ? os::this_user() : found->owner;
}

LOCKSTEP_DECL found_state find_state(const std::string& directory) {
    using what = found_state::what;
    found_state found = follow_control(directory);
    const bool is_own = found.is_usable() && os::is_self_or_root(found.user);
    if (found.kind == what::unreadable || (is_own && found.kind == what::apart)) return found;
    // The directory's own state counts even if `rsync` or a user has brought the `.lockstep` of another directory.
    for (const fs::path& home : {states_home(), fs::path(service_states_home)}) {
        const fs::path place = recorded_place(home, directory);
        const auto user = owner_of(place);
        if (!user || !holds_state(place)) continue;
        // The state may have served an earlier directory of this name, or may have been moved.
        const bool is_moved = found.kind == what::apart && found.user == *user;
        if (found.is_usable() && (is_moved || !knows_root(place, directory))) continue;
        return {what::apart, directory, place, {}, *user};
    }
    return found;
}

LOCKSTEP_DECL new_place place_for_new_state(const std::string& directory) {
    const fs::path place = default_place(directory);
    if (place.empty()) return {{}, "neither XDG_STATE_HOME nor HOME is set"};
    std::error_code ignored;
    const fs::path inner = fs::weakly_canonical(place, ignored).lexically_relative(directory);
    if (inner.empty() || *inner.begin() == "..") return {place, {}};
    return {{}, "the default place " + place.parent_path().string() + " is inside " + directory};
}

LOCKSTEP_DECL std::string recorded_directory(const std::string& state) {
    return read_path(state, directory_record_name);
}

LOCKSTEP_DECL result<> record_directory(const std::string& state, const std::string& directory) {
    if (recorded_directory(state) == directory) return {};
    os::posix_file_system files;
    auto opened = open_own_directory(files, state);
    if (!opened) return opened.error();
    return sync::write_small_file(files, *opened, directory_record_name, directory + "\n");
}

}  // namespace lockstep::state_place
