// The command `leave`: takes the directory of a stopped node out of its cluster. It removes nothing: the node's own
// files move into a directory `left-<time>` beside them, which also works where the state is a mount point.
//
// The identity moves first and the marker last. So `run` refuses a directory whose `leave` was interrupted, and the
// command can be given again.
#include "commands.hpp"
#include "printable.hpp"
#include "state_place.hpp"

#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/scan/stored_rules.hpp>
#include <lockstep/folder/node/state/private_files.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <ctime>
#include <optional>
#include <tuple>
#include <vector>

namespace program {
namespace {

std::string aside_name() {
    const std::time_t now = std::time(nullptr);
    std::tm local{};
    ::localtime_r(&now, &local);
    char text[32];
    return {text, std::strftime(text, sizeof text, "left-%Y%m%d-%H%M%S", &local)};
}

/// A state directory or a `.lockstep`.
class node_place {
public:
    node_place(lockstep::os::posix_file_system& files, std::string path) : files_(files), path_(std::move(path)) {}

    const std::string& path() const { return path_; }
    /// Where the files have gone. Empty if there were none.
    std::string aside() const { return aside_.empty() ? aside_ : path_ + "/" + aside_; }

    /// Keeps a node from starting. Fails with `busy` if one runs. A missing directory is no error.
    lockstep::result<> lock() {
        auto opened = files_.open_trusted_directory(path_);
        if (!opened) return opened.error() == lockstep::errc::not_found ? lockstep::result<>() : opened.error();
        directory_ = std::move(*opened);
        if (!files_.status_at(*directory_, lockstep::sync::lock_name)) return {};
        auto taken = files_.lock_file(*directory_, lockstep::sync::lock_name);
        if (!taken) return taken.error();
        lock_ = std::move(*taken);
        return {};
    }

    lockstep::result<> move_aside() {
        if (!directory_) return {};
        for (const std::string_view name : lockstep::node_file_names) {
            if (name == lockstep::ignore_rules_file_name && withholds_files()) continue;
            if (files_.status_at(*directory_, name)) LOCKSTEP_TRY(move(name));
        }
        return {};
    }

    /// The next node of the directory may get another state directory, and looks for these rules in `.lockstep`.
    lockstep::result<> hand_rules_to(node_place& control) {
        if (!withholds_files() || !control.directory_) return {};
        const auto bytes = lockstep::storage::read_file(files_, *directory_, lockstep::ignore_rules_file_name);
        if (!bytes) return bytes.error();
        const auto fill = [&](const auto& file, const lockstep::file_status&) {
            // A node refuses files of another user.
            if (struct ::stat owner{}; ::geteuid() == 0 && ::fstat(control.directory_->native_handle(), &owner) == 0)
                std::ignore = ::fchown(file.native_handle(), owner.st_uid, owner.st_gid);
            return lockstep::shared_bytes::copy_of(lockstep::byte_view(*bytes));
        };
        return lockstep::storage::replace_file_durably_with(files_, *control.directory_,
                                                            lockstep::ignore_rules_file_name, fill);
    }

    /// Whether the node has kept files private that `.lockstepignore` does not name.
    bool withholds_files() {
        if (!directory_) return false;
        const auto bytes = lockstep::storage::read_file(files_, *directory_, lockstep::ignore_rules_file_name);
        if (!bytes) return false;
        return lockstep::sync::decode_rules(lockstep::as_text(lockstep::byte_view(*bytes))).withheld.outlasts_rules();
    }

private:
    /// Root leaves nothing in a user's directory that the user cannot remove.
    void give_aside_to_owner() const {
        const int place = directory_->native_handle();
        const auto made = files_.open_directory_at(*directory_, aside_);
        struct ::stat owner{};
        if (!made || ::geteuid() != 0 || ::fstat(place, &owner) != 0) return;
        // The user could have given that name to another directory meanwhile.
        if (const auto items = files_.list(*made); items && items->empty())
            std::ignore = ::fchown(made->native_handle(), owner.st_uid, owner.st_gid);
    }

    lockstep::result<> move(std::string_view name) {
        if (aside_.empty()) {
            const std::string stem = aside_name();
            aside_ = stem;
            for (int number = 2; files_.status_at(*directory_, aside_); ++number)
                aside_ = stem + "-" + std::to_string(number);
            LOCKSTEP_TRY(files_.make_directory(*directory_, aside_, 0700));
            give_aside_to_owner();
        }
        auto into = files_.open_directory_at(*directory_, aside_);
        if (!into) return into.error();
        LOCKSTEP_TRY(files_.rename(*directory_, name, *into, name, lockstep::rename_mode::replace));
        LOCKSTEP_TRY(files_.sync_directory(*into));
        return files_.sync_directory(*directory_);
    }

    lockstep::os::posix_file_system& files_;
    std::string path_;
    std::string aside_;
    std::optional<lockstep::os::posix_file_system::directory> directory_;
    std::optional<lockstep::os::posix_file_system::lock> lock_;
};

/// Whether the state outside the directory is this directory's own. A copy only stops naming the original's state.
bool owns_state(const found_state& found) {
    if (found.kind == found_state::what::apart) return true;
    return found.kind == found_state::what::gone && !found.state.empty() &&
           recorded_directory(found.state) == found.directory;
}

}  // namespace

int leave(const std::string& directory) {
    const auto real = real_directory(directory);
    if (!real) return complain(directory + ": " + real.error().message());
    const found_state found = find_state(*real);
    if (found.kind == found_state::what::none) return complain(directory + " is not the directory of a node");
    if (found.kind == found_state::what::unreadable) return complain(problem_of(found));
    lockstep::os::posix_file_system files;
    std::vector<node_place> places;
    if (owns_state(found)) places.emplace_back(files, found.state);
    const std::string control = *real + "/" + std::string(lockstep::sync::control_directory);
    if (std::error_code ignored; is_directory(std::filesystem::symlink_status(control, ignored)))
        places.emplace_back(files, control);
    for (node_place& place : places) {
        const auto locked = place.lock();
        if (locked) continue;
        if (locked.error() == lockstep::errc::busy)
            return complain("a node is running on " + directory + ": stop it first");
        return complain(place.path() + ": " + locked.error().message());
    }
    if (auto handed = places.size() == 2 ? places[0].hand_rules_to(places[1]) : lockstep::result<>(); !handed)
        return complain("cannot write in " + control + ": " + handed.error().message());
    for (node_place& place : places)
        if (auto moved = place.move_aside(); !moved)
            return complain("cannot move the node's files in " + place.path() + ": " + moved.error().message());
    std::printf("%s belongs to no cluster any more. Its files are unchanged.\n", printable(directory).c_str());
    for (const node_place& place : places)
        if (!place.aside().empty()) std::printf("Moved aside: %s\n", printable(place.aside()).c_str());
    for (const std::string_view name : {lockstep::sync::aside_name, lockstep::sync::taken_name}) {
        const std::string versions = control + "/" + std::string(name);
        if (std::error_code ignored; std::filesystem::is_directory(versions, ignored))
            std::printf("The node's local versions stay in %s\n", printable(versions).c_str());
    }
    if (!places.empty() && places.back().withholds_files())
        complain("this node has withheld private files that .lockstepignore does not name. The next node of this "
                 "directory withholds them too",
                 0);
    std::printf("To join a cluster again, give --take to get its files, or --merge to send these to it.\n");
    if (found.kind != found_state::what::copied)
        std::printf(
            "If `lockstep members` on another node still lists this node, remove it there, unless this directory "
            "was only a copy.\n");
    return 0;
}

}  // namespace program
