// The replicated files that `lock` has got open, as by `>> report`. The shell has opened them before the lock was taken,
// so the edits of earlier holders may replace them.
#pragma once

#include "../client/local_node.hpp"

#include <sys/stat.h>

#include <string>
#include <vector>

namespace program {

class inherited_files {
public:
    /// Notes the paths of the descriptors that a program would inherit.
    explicit inherited_files(local_node node);

    /// Points each descriptor to the file that has its path. Returns why that is impossible, or nothing.
    std::string reopen();
    /// Names a file that was both written and replaced since reopen(). Empty if there is none.
    std::string lost_output() const;

private:
    struct file {
        int descriptor = -1;
        int flags = 0;
        std::string path;  ///< absolute
        struct ::stat status{};
        bool is_emptied = false;  ///< as by a `>` of this very command
    };

    /// The path that a file in staging had. Any other path stays, as does one that the node does not know.
    std::string former_path(const std::string& path) const;
    std::string replace(const file& old) const;

    local_node node_;
    std::vector<file> files_;
};

}  // namespace program
