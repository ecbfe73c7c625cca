// Detects when files written to one directory arrive in the others, using inotify and a comparison of contents.
#pragma once

#include "measure.hpp"

#include <lockstep/base/bytes.hpp>

#include <cstddef>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace bench {

bool file_holds(const std::filesystem::path& path, lockstep::byte_view wanted);

class arrivals {
public:
    /// Watches `directories`, which must exist.
    explicit arrivals(std::vector<std::filesystem::path> directories);
    ~arrivals();
    arrivals(const arrivals&) = delete;
    arrivals& operator=(const arrivals&) = delete;

    /// Expects `contents` in every directory except number `origin`. `contents` must stay valid while waiting.
    void expect(std::size_t origin, const std::map<std::string, lockstep::byte_buffer>& contents);
    /// Returns the time of the event for the last file to arrive, or nullopt after `limit`. Call it again to keep
    /// waiting.
    std::optional<clock::time_point> wait(clock::duration limit);
    /// The path of a file that was missing or different at the last check. Empty if there is none.
    std::string missing() const;

    /// Instead of expect() and wait(): waits up to `limit` for events, and returns the names of their files.
    std::vector<std::string> changed_names(clock::duration limit);

private:
    void take_events();
    void verify();

    std::vector<std::filesystem::path> directories_;
    std::map<int, std::size_t> watches_;
    int inotify_ = -1;
    const std::map<std::string, lockstep::byte_buffer>* contents_ = nullptr;
    std::set<std::pair<std::size_t, std::string>> missing_;    ///< no event since expect() or a failed comparison
    std::set<std::pair<std::size_t, std::string>> to_verify_;  ///< reported by an event, not compared yet
    std::set<std::pair<std::size_t, std::string>> verified_;
    clock::time_point last_{};
};

}  // namespace bench
