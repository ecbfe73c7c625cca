#include "state_place.hpp"

#include "printable.hpp"
#include "run/state_records.hpp"

#include <lockstep/base/sha256.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/node/state/known_root.hpp>
#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/os/trusted_path.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <climits>
#include <cstdlib>
#include <filesystem>

namespace program {
namespace {

namespace fs = std::filesystem;
using lockstep::os::is_self_or_root;

/// Where the system's unit keeps its states.
constexpr const char* service_states_home = "/var/lib/lockstep";

/// Opens a directory of any user. Needs no permission to list it.
lockstep::result<lockstep::os::posix_file_system::directory> enter(const fs::path& place) {
    auto opened = lockstep::os::open_trusted_path(place.string());
    if (!opened) return opened.error();
    return lockstep::os::posix_file_system::adopt(std::move(*opened));
}

std::string user_text(::uid_t user) {
    const auto* const account = ::getpwuid(user);
    return "user " + (account ? std::string(account->pw_name) : std::to_string(user));
}

fs::path control_of(const fs::path& directory) { return directory / lockstep::sync::control_directory; }

/// access() would ignore the capabilities of a service.
bool is_there(const fs::path& path) { return ::faccessat(AT_FDCWD, path.c_str(), F_OK, AT_EACCESS) == 0; }
bool is_forbidden(const fs::path& path) { return !is_there(path / ".") && errno == EACCES; }
bool holds_file(const fs::path& place, const char* name) {
    return !place.empty() && (is_there(place / name) || is_there(place / "rescued" / name));
}

/// Whether the state in `place` has a key that its cluster uses. The node itself reports files that cannot be read.
bool uses_key(const fs::path& place) {
    if (!is_there(place / "key")) return false;
    lockstep::os::posix_file_system files;
    auto opened = enter(place);
    lockstep::member_files held;
    return !opened || lockstep::read_member_files(files, *opened, place.string(), held).code || held.is_keyed();
}

bool is_same(const fs::path& a, const fs::path& b) {
    std::error_code ignored;
    return fs::equivalent(a, b, ignored);
}

/// Reads a file that holds an absolute path and a newline. Empty for any other file.
std::string read_path(const fs::path& place, std::string_view name) {
    lockstep::os::posix_file_system files;
    auto opened = enter(place);
    if (!opened) return {};
    const auto bytes = lockstep::sync::read_small_file(files, *opened, name, PATH_MAX);
    const std::string_view text = bytes ? lockstep::as_text(lockstep::byte_view(*bytes)) : "";
    return text.starts_with('/') && text.ends_with('\n') ? std::string(text.substr(0, text.size() - 1)) : "";
}

std::string named_state(const fs::path& directory) { return read_path(control_of(directory), "state-path"); }

/// The directory of all default states. Empty if the user has no home.
fs::path states_home() {
    const auto is_absolute = [](const char* path) { return path && *path == '/'; };
    if (const char* const given = std::getenv("XDG_STATE_HOME"); is_absolute(given))
        return fs::path(given) / "lockstep";
    const char* home = std::getenv("HOME");
    if (const auto* const user = is_absolute(home) ? nullptr : ::getpwuid(::geteuid())) home = user->pw_dir;
    return is_absolute(home) ? fs::path(home) / ".local/state/lockstep" : fs::path();
}

/// Returns a name such as "shared-3fa9c1d27b04".
std::string state_name(const std::string& directory) {
    std::string name = fs::path(directory).filename().string().substr(0, 32);
    std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    return name + "-" + lockstep::sha256(lockstep::as_bytes(directory)).to_string().substr(0, 12);
}

/// The state below `home` that this directory used last. Empty if there is none.
fs::path recorded_place(const fs::path& home, const std::string& directory) {
    std::error_code error;
    for (fs::directory_iterator at(home, error), end; !error && at != end; at.increment(error))
        if (recorded_directory(at->path()) == directory) return at->path();
    return {};
}

/// The directory's state below states_home(), or else a free place there. A moved directory keeps its state, so the name
/// of its former path may be taken.
fs::path default_place(const std::string& directory) {
    const fs::path home = states_home();
    if (home.empty()) return {};
    if (fs::path recorded = recorded_place(home, directory); !recorded.empty()) return recorded;
    const std::string name = state_name(directory);
    fs::path place = home / name;
    for (int number = 2; !recorded_directory(place).empty(); ++number)
        place = home / (name + "-" + std::to_string(number));
    return place;
}

bool knows_root(const fs::path& state, const std::string& directory) {
    lockstep::os::posix_file_system files;
    auto home = enter(state);
    auto root = files.open_directory(directory);
    return home && root && lockstep::is_known_root(files, *home, *root);
}

bool is_mount_point(const std::string& directory) {
    const auto entered = enter(directory);
    if (!entered) return false;
    const auto status = lockstep::os::posix_file_system().status(*entered);
    return status && status->mount == lockstep::mount_point::yes;
}

bool is_placed_by_root(const fs::path& state) {
    struct ::stat parent{};
    return ::stat((state / "..").c_str(), &parent) == 0 && parent.st_uid == 0 &&
           (parent.st_mode & lockstep::others_write) == 0;
}

/// Decides whether the state that a `.lockstep` of `found.user` names belongs to it, and whose node it is.
found_state with_state_owner(found_state found) {
    const auto owner = owner_of(found.state);
    const bool is_own_control = is_self_or_root(found.user);
    if (owner && (*owner == found.user || (is_own_control && is_self_or_root(*owner)))) return found;
    // The two owners differ after `chown -R`, and on a file system without owners.
    const bool is_vouched_for = owner && (is_self_or_root(*owner) || is_placed_by_root(found.state)) &&
                                (is_own_control || recorded_directory(found.state) == found.directory);
    if (!is_vouched_for) found.kind = found_state::what::foreign;
    else if (*owner != 0) found.user = *owner;
    return found;
}

/// Whether the directory's node has a socket for users, and this user cannot reach the one for admins.
bool is_only_for_users(const std::string& directory) {
    const auto is_denied = [](const fs::path& path, int access) {
        return ::faccessat(AT_FDCWD, path.c_str(), access, AT_EACCESS) != 0 && errno == EACCES;
    };
    const fs::path control = control_of(directory);
    if (struct ::stat found{}; ::lstat(control.c_str(), &found) != 0 || !is_open_to_users(found.st_mode)) return false;
    if (is_denied(control / "state-path", R_OK)) return true;
    const std::string named = named_state(directory);
    return is_denied((named.empty() ? control : fs::path(named)) / lockstep::admin_socket::name, W_OK);
}

/// What the directory's `.lockstep` says. A file or a link of that name says nothing.
found_state follow_control(const std::string& directory) {
    using what = found_state::what;
    const fs::path control = control_of(directory);
    const auto user = owner_of(control);
    if (user.error() == lockstep::errc::permission_denied) return {what::unreadable, directory, control};
    if (std::error_code ignored; !user || fs::is_symlink(control, ignored)) return {what::none, directory};
    const auto found = [&](what kind, const std::string& state, const std::string& original = {}) {
        return found_state{kind, directory, state, original, *user};
    };
    if (is_forbidden(control)) return found(what::unreadable, control);
    if (is_only_for_users(directory)) return {what::unreadable, directory, control, {}, *user, /*serves_users=*/true};
    if (holds_state(control)) return found(what::inside, control);
    const std::string named = named_state(directory);
    if (named.empty()) return found(is_there(control / lockstep::sync::marker_name) ? what::gone : what::none, named);
    if (is_forbidden(named)) return found(what::unreadable, named);
    if (!holds_state(named)) return found(what::gone, named);
    const std::string last = recorded_directory(named);
    const bool is_copy = !last.empty() && !is_same(last, directory) && is_same(named_state(last), named);
    return is_copy ? found(what::copied, named, last) : with_state_owner(found(what::apart, named));
}

/// For a directory that an interrupted start may have made.
lockstep::result<> sync_found_name(const fs::path& path) {
    lockstep::os::posix_file_system files;
    auto there = files.open_directory(path.string());
    if (!there) return {};
    return lockstep::storage::detail::sync_name_if_empty(files, *there, path.parent_path().string());
}

/// Like `mkdir -p`, with mode 0700 for each new directory. Makes none in another user's directory, as under `sudo -E`.
lockstep::result<> make_private_directories(const fs::path& path) {
    lockstep::os::posix_file_system files;
    if (is_there(path)) {
        LOCKSTEP_TRY(lockstep::own_directory(files, enter(path)));
        return sync_found_name(path);
    }
    if (path.has_relative_path()) LOCKSTEP_TRY(make_private_directories(path.parent_path()));
    auto parent = lockstep::open_own_directory(files, path.parent_path().string());
    if (!parent) return parent.error();
    if (::mkdirat(parent->native_handle(), path.filename().c_str(), 0700) != 0 && errno != EEXIST)
        return lockstep::os::file_error(errno);
    return files.sync_directory(*parent);  // the state must not vanish with its parent in a power failure
}

/// Like `mkdir -p`, and durable. `path` is absolute.
lockstep::result<> make_directories(const fs::path& path) {
    if (is_there(path) || !path.has_relative_path()) return sync_found_name(path);
    LOCKSTEP_TRY(make_directories(path.parent_path()));
    lockstep::os::posix_file_system files;
    auto parent = files.open_trusted_directory(path.parent_path().string());
    if (!parent) return parent.error();
    if (::mkdirat(parent->native_handle(), path.filename().c_str(), 0777) != 0 && errno != EEXIST)
        return lockstep::os::file_error(errno);
    return files.sync_directory(*parent);
}

std::string place_new_state(const std::string& directory, lockstep::node_options& node) {
    const fs::path place = default_place(directory);
    if (place.empty()) return "--state is required, since neither XDG_STATE_HOME nor HOME is set";
    std::error_code ignored;
    const fs::path inner = fs::weakly_canonical(place, ignored).lexically_relative(directory);
    if (!inner.empty() && *inner.begin() != "..")
        return "--state is required, since the default place " + place.parent_path().string() + " is inside " +
               directory;
    if (auto made = make_private_directories(place.parent_path()); !made)
        return "cannot create " + place.parent_path().string() + ": " + made.error().message() +
               ". Name another place for the node's state with --state";
    node.state_directory = place;
    return {};
}

/// A new state in `.lockstep` would take a directory away from its cluster with keys.
std::string check_start_with_id(const found_state& found) {
    if (found.kind != found_state::what::apart || !is_there(fs::path(found.state) / "key")) return {};
    return found.directory + " belongs to a cluster with keys: start it without --id, or first run " +
           leave_command(found.directory);
}

std::string check_given_state(found_state found, const std::string& given) {
    using what = found_state::what;
    if (found.kind == what::copied && is_same(found.state, given)) return found.problem();
    if (found.kind == what::none || found.kind == what::unreadable || holds_state(given) || is_forbidden(given))
        return {};
    // An empty --state, as of a container without its volume, must not found a second cluster on this directory.
    if (found.is_usable())
        return "--state " + given + " holds no state, and " + found.directory + " has its state in " + found.state +
               ". Omit --state, or first run " + leave_command(found.directory);
    if (found.kind == what::gone) found.state = given;
    return found.problem();
}

}  // namespace

std::string found_state::problem() const {
    switch (kind) {
        case what::gone:
            return directory + " belongs to a cluster, but its node's state " +
                   (state.empty() ? "was not found" : "is missing from " + state) +
                   ". Mount or restore it, or name its place with --state. If it is lost, run " +
                   leave_command(directory);
        case what::copied:
            return directory + " is a copy of " + original + ", which uses the state in " + state +
                   ". To use the copy by itself, run " + leave_command(directory);
        case what::unreadable:
            return (is_forbidden(directory) ? directory : state) +
                   ": permission denied. Run the command as the node's user, as root, or as a member of its "
                   "--admin-group" +
                   (serves_users ? ". Its --user-group may run only `barrier` and `lock`" : "");
        case what::foreign:
            return control_of(directory).string() + " belongs to " + user_text(user) + ", but another user controls " +
                   state + ", which it names as the state. Check both with `namei -l`";
        case what::nested:
            return control_of(directory).string() + " belongs to " + user_text(user) +
                   ", and is inside the directory of another user's node. Run the command in " + original +
                   ", or as that user";
        case what::none:
        case what::inside:
        case what::apart: break;
    }
    return {};
}

lockstep::result<std::string> real_directory(const std::string& path) {
    std::error_code error;
    const fs::path real = fs::canonical(path, error);
    if (error) return lockstep::os::file_error(error.value());
    if (!fs::is_directory(real, error)) return make_error_code(lockstep::errc::not_a_directory);
    return real.string();
}

bool holds_state(const fs::path& place) { return holds_file(place, "identity"); }

bool holds_machine_state(const fs::path& place) {
    return holds_state(place) && is_there(place / lockstep::machine_file_name);
}

bool is_service_state(const fs::path& place) { return place.parent_path() == service_states_home; }

bool holds_key(const fs::path& place) { return holds_file(place, "key"); }

lockstep::result<::uid_t> owner_of(const fs::path& place) {
    const auto entered = enter(place);
    if (!entered) return entered.error();
    struct ::stat found{};
    if (::fstat(entered->native_handle(), &found) != 0) return lockstep::os::file_error(errno);
    if (is_self_or_root(found.st_uid)) return found.st_uid;
    return lockstep::os::posix_file_system().keep_private(*entered, "", 0) ? ::geteuid() : found.st_uid;
}

found_state find_state(const std::string& directory) {
    using what = found_state::what;
    found_state found = follow_control(directory);
    const bool is_own = found.is_usable() && is_self_or_root(found.user);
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

found_state find_state_upwards(const std::string& directory) {
    using what = found_state::what;
    found_state nearest = find_state(directory);
    for (fs::path at = directory; at.has_relative_path();) {
        // The `.lockstep` of a mounted disk has no state of its own, so the search goes on above one without a state.
        const bool may_be_disk =
            nearest.kind == what::unreadable && !nearest.serves_users && is_mount_point(nearest.directory);
        const bool is_doubtful = (nearest.is_usable() || nearest.serves_users) && !is_self_or_root(nearest.user);
        if (!nearest.state.empty() && !may_be_disk && !is_doubtful) break;
        at = at.parent_path();
        found_state above = find_state(at);
        if (above.kind == what::none || (may_be_disk && above.user != nearest.user)) continue;
        if (!is_doubtful) nearest = std::move(above);
        else if (above.user != nearest.user) return {what::nested, nearest.directory, nearest.state, at, nearest.user};
    }
    return nearest;
}

std::string leave_command(const std::string& directory) { return "`lockstep leave " + shell_word(directory) + "`"; }

lockstep::result<> make_directory_of_new_node(const lockstep::node_options& node) {
    std::error_code ignored;
    fs::path directory = fs::absolute(node.directory, ignored);
    if (!directory.has_filename()) directory = directory.parent_path();
    const std::string& given = node.state_directory;
    const bool has_state = given.empty() ? find_state(fs::weakly_canonical(directory, ignored)).is_usable()
                                         : holds_state(given) || is_forbidden(given);
    return has_state ? lockstep::result<>() : make_directories(directory);
}

lockstep::result<lockstep::os::posix_file_system::directory> open_beside_states(std::string_view name, bool creates) {
    const fs::path home = states_home();
    if (home.empty()) return make_error_code(lockstep::errc::not_found);
    if (creates) LOCKSTEP_TRY(make_private_directories(home / name));
    lockstep::os::posix_file_system files;
    const auto entered = enter(home / name);
    return entered ? files.open_directory_at(*entered, "") : entered.error();
}

std::string place_state(const std::string& directory, lockstep::node_options& node) {
    const found_state found = find_state(directory);
    const bool is_given = !node.state_directory.empty();
    if (node.id != lockstep::no_node) return is_given ? "" : check_start_with_id(found);
    const fs::path state = is_given ? node.state_directory : found.state;
    if (!node.peers.empty() && !holds_file(state, "members"))
        return "--id is required with --peer, unless the node is a member of a cluster with keys";
    if (!is_given && found.kind == found_state::what::none) return place_new_state(directory, node);
    if (const auto owner = owner_of(state); owner && !is_self_or_root(*owner))
        return "the state in " + state.string() + " belongs to " + user_text(*owner) + foreign_owner_advice;
    if (auto wrong = is_given ? check_given_state(found, node.state_directory) : found.problem(); !wrong.empty())
        return wrong;
    if (!is_given && found.kind == found_state::what::apart) node.state_directory = found.state;
    // Without --id, any address is allowed. That must not open the links of a cluster without keys.
    if (!holds_state(state) || uses_key(state) || uses_key(state / "rescued")) return {};
    return "the state in " + state.string() +
           " has no key that its cluster uses. Start a node of an open cluster with its --id and --peer, or "
           "first run " +
           leave_command(directory);
}

std::string founding_request(const std::string& state) { return state + "/found"; }

bool founds_unasked(const lockstep::node_options& node) {
    const std::string& state = node.state_directory;
    return node.id == lockstep::no_node && node.join.empty() && !holds_state(state) && !holds_file(state, "members") &&
           !is_there(founding_request(state));
}

std::string recorded_directory(const std::string& state) { return read_path(state, directory_record_name); }

lockstep::result<> record_directory(const std::string& state, const std::string& directory) {
    if (recorded_directory(state) == directory) return {};
    return write_record(state, directory_record_name, directory + "\n");
}

}  // namespace program
