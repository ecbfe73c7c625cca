// How a program follows the verification of a node's files. See docs/operating/disks.md.
#pragma once

#include <lockstep/base/unique_function.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

/// A file that did not simply match its committed hash.
struct verify_finding {
    enum class kind : std::uint8_t {
        repaired,
        damaged,     ///< not repaired yet; the node goes on trying
        unverified,  ///< the committed version is missing here, or cannot be read
        edited,      ///< a user is changing the file, so there is no hash to compare it with
    };
    kind what = kind::repaired;
    std::string path{};
    std::string why{};  ///< for a person
};

struct verify_progress {
    std::uint64_t files_total = 0;
    std::uint64_t bytes_total = 0;
    std::uint64_t files_done = 0;
    std::uint64_t bytes_done = 0;
    std::uint64_t waiting = 0;               ///< files that wait for their repair or their arrival
    std::vector<verify_finding> findings{};  ///< since the last progress
    bool is_last = false;
};

/// Use it on the node's event loop. It may outlive the node. Destroying it ends the reads, but not the repairs.
class verification {
public:
    virtual ~verification() = default;
    /// Works for a moment, and then calls `done`, unless the node has stopped. Precondition: no other call is under way.
    virtual void next(unique_function<void(verify_progress)> done) = 0;
};

}  // namespace lockstep
