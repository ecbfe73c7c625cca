// Keeps a temporary mode from being replicated. The node makes a read-only directory writable to work in it, and the
// local record shows that this is no user's chmod. After `mv d e; mkdir d`, a scan may give that record to the new d.
// A late event can also make `mv d e` look like a removal. A scan then finds e as a new directory, which must be
// proposed with the mode that a user gave the old d. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <cstddef>
#include <cstdint>
#include <vector>

namespace lockstep::sync {

class opened_directories {
public:
    /// Call when the directory `old` has left its path.
    void replaced(const local_record& old) {
        const std::uint32_t users_mode = folder::users_mode_of(old);
        const bool is_opened = old.mode != users_mode && old.mode == (users_mode | loosened_bits);
        // Without a birth time, a new directory that reuses the inode number would look like the old one.
        if (!is_opened || old.disk.birth_ns == 0) return;
        if (opened_.size() == remembered_max) opened_.erase(opened_.begin());
        opened_.push_back({old.disk, users_mode});
    }

    /// The permissions to propose for a new directory that shows `mode`. Forgets that directory.
    std::uint32_t take_mode(const file_status& found, std::uint32_t mode) {
        for (const opened& each : opened_)
            if (same_inode(each.disk, found) && each.disk.mode == found.mode) mode = each.users_mode;
        std::erase_if(opened_, [&found](const opened& each) { return same_inode(each.disk, found); });
        return mode;
    }

private:
    static constexpr std::size_t remembered_max = 256;  ///< no scan ever finds a directory that was removed

    struct opened {
        file_status disk;
        std::uint32_t users_mode = 0;
    };
    std::vector<opened> opened_;
};

}  // namespace lockstep::sync
