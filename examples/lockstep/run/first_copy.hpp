// What a new node tells its user: whether its state has room, and how far its first copy has come.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/node/status.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace program {

/// Whether the node is a member whose first copy is not complete.
bool is_joining(const lockstep::node_status& status);

/// The disk space of the files below `directory`. In a huge directory it is a lower bound, so that a start stays quick.
std::uint64_t disk_use_of(const std::string& directory);

/// Whether a join would find anything in the directory.
bool has_users_files(const std::string& directory);
/// What a join does with those files, for its first lines. Empty for a reader and a witness without --take.
std::string fate_of_files(const lockstep::node_status& status);

/// A warning if the disk of `state` has fewer than `needed` bytes free. Otherwise empty.
std::string room_warning(const std::string& state, std::uint64_t needed);

class first_copy {
public:
    static constexpr lockstep::duration interval = std::chrono::seconds(2);  ///< between two lines

    explicit first_copy(std::string state) : state_(std::move(state)) {}

    /// Call it if the node has just joined. A small copy may be complete before an update() sees it under way.
    void begin(lockstep::time_point now) { next_line_ = now + interval; }

    /// Call it about once a second. Returns nothing on a node that is not joining.
    std::vector<lockstep::report> update(const lockstep::node_status& status, lockstep::time_point now);

private:
    std::string state_;
    std::optional<lockstep::time_point> next_line_;  ///< set while the copy is under way
    std::string last_line_;
    bool warned_ = false;
};

}  // namespace program
