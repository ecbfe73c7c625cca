// Lets a test of file permissions run as root too.
#pragma once

#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <unistd.h>

#include <cstdlib>

namespace sync_test {

/// Drops root privileges while it lives, so that permissions apply. The unprivileged user owns all files of the world.
class unprivileged {
public:
    explicit unprivileged(world& w) {
        if (::geteuid() != 0) return;
        const auto base = w[1].root.parent_path();
        (void)::chown(base.c_str(), nobody, nobody);
        for (const auto& item : native::recursive_directory_iterator(base))
            (void)::lchown(item.path().c_str(), nobody, nobody);
        dropped_ = ::setegid(nobody) == 0 && ::seteuid(nobody) == 0;
        REQUIRE(dropped_);
    }
    unprivileged(const unprivileged&) = delete;
    unprivileged& operator=(const unprivileged&) = delete;
    ~unprivileged() {
        if (dropped_ && (::seteuid(0) != 0 || ::setegid(0) != 0)) std::abort();
    }

private:
    static constexpr unsigned nobody = 65534;
    bool dropped_ = false;
};

}  // namespace sync_test
