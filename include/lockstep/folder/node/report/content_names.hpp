// Remembers the paths of the latest large edits, for the status. A transfer itself knows only its content. Does no I/O.
#pragma once

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

namespace lockstep {

class content_names {
public:
    static constexpr std::size_t names_max = 4096;

    /// Call with each command that is proposed or applied.
    void see(const folder::command& command) {
        if (!command.chunked) return;
        const std::uint64_t content = transfer_status::content_of(sha256(command.content.view()));
        if (!paths_.contains(content)) order_.push_back(content);
        paths_[content] = command.path;
        if (order_.size() <= names_max) return;
        paths_.erase(order_.front());
        order_.pop_front();
    }

    /// `content` is as in transfer_status. The result is empty if the path is unknown.
    std::string path_of(std::uint64_t content) const {
        const auto found = paths_.find(content);
        return found == paths_.end() ? std::string() : found->second;
    }

private:
    std::map<std::uint64_t, std::string> paths_;
    std::deque<std::uint64_t> order_;  ///< the oldest content comes first
};

}  // namespace lockstep
