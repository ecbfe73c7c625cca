// The connection to a node for one request for a lock. It never blocks, so a frozen node delays no timer.
#pragma once

#include "../client/local_node.hpp"

#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/os/descriptor.hpp>

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace program {

/// What the node has committed under a lock. It is plain data, because it is sent to another process.
struct lock_edits {
    bool is_known = false;  ///< false if the node's line does not fit into `words`
    /// The rest of the node's line `edited`, ended by a NUL: a space, a slash and a percent-encoded path for each.
    std::array<char, lockstep::folder::path_bytes_max + 1> words{};

    std::vector<std::string> paths() const;
};

class lock_link {
public:
    lock_link() = default;
    /// Connects, and asks for the lock.
    lock_link(const local_node& node, const lockstep::lock_options& wanted);

    /// For poll(). Negative once the connection has ended.
    int descriptor() const noexcept { return socket_.get(); }
    /// Why the connection has ended. Empty until then.
    const std::string& problem() const noexcept { return problem_; }
    /// Whether the node has taken the request.
    bool is_accepted() const noexcept { return is_accepted_; }

    /// Known once the lock is released.
    const lock_edits& edits() const noexcept { return edits_; }

    /// Does nothing unless is_accepted().
    void send(std::string_view line);
    std::vector<lockstep::lock_event> receive();

private:
    static constexpr std::size_t unread_bytes_max = 64 << 10;

    void write(const std::string& text);
    void read_header();
    void read_edits(std::string_view line);
    void end(std::string problem);

    lockstep::os::descriptor socket_;
    std::string unread_;
    std::string problem_;
    lock_edits edits_;
    bool is_accepted_ = false;
};

}  // namespace program
