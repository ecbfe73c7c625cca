#include "state_place.hpp"

#include "printable.hpp"

#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/os/trusted_path.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

namespace program {
namespace {

namespace fs = std::filesystem;
using lockstep::os::is_self_or_root;
using lockstep::state_place::control_of;
using lockstep::state_place::enter;
using lockstep::state_place::holds_file;
using lockstep::state_place::is_forbidden;
using lockstep::state_place::is_same;
using lockstep::state_place::is_there;
using lockstep::state_place::place_for_new_state;
using lockstep::state_place::states_home;

std::string user_text(::uid_t user) {
    const auto* const account = ::getpwuid(user);
    return "user " + (account ? std::string(account->pw_name) : std::to_string(user));
}

/// Whether the state in `place` has a key that its cluster uses. The node itself reports files that cannot be read.
bool uses_key(const fs::path& place) {
    if (!is_there(place / "key")) return false;
    lockstep::os::posix_file_system files;
    auto opened = enter(place);
    lockstep::member_files held;
    return !opened || lockstep::read_member_files(files, *opened, place.string(), held).code || held.is_keyed();
}

bool is_mount_point(const std::string& directory) {
    const auto entered = enter(directory);
    if (!entered) return false;
    const auto status = lockstep::os::posix_file_system().status(*entered);
    return status && status->mount == lockstep::mount_point::yes;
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
    const auto [place, problem] = place_for_new_state(directory);
    if (!problem.empty()) return "--state is required, since " + problem;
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
    if (found.kind == what::copied && is_same(found.state, given)) return problem_of(found);
    if (found.kind == what::none || found.kind == what::unreadable || holds_state(given) || is_forbidden(given))
        return {};
    // An empty --state, as of a container without its volume, must not found a second cluster on this directory.
    if (found.is_usable())
        return "--state " + given + " holds no state, and " + found.directory + " has its state in " + found.state +
               ". Omit --state, or first run " + leave_command(found.directory);
    if (found.kind == what::gone) found.state = given;
    return problem_of(found);
}

}  // namespace

std::string problem_of(const found_state& found) {
    using what = found_state::what;
    const auto& [kind, directory, state, original, user, serves_users] = found;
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

bool holds_machine_state(const fs::path& place) {
    return holds_state(place) && is_there(place / lockstep::machine_file_name);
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
    if (auto wrong = is_given ? check_given_state(found, node.state_directory) : problem_of(found); !wrong.empty())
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

}  // namespace program
