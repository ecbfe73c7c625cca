// A world with one disk, for tests of checkers that read files in the disk's top directory.
#pragma once

#include <tests/catch.hpp>

#include <sim/disk/sim_disk.hpp>

#include <string>
#include <string_view>

namespace lockstep::sim {

struct one_disk {
    /// Creates or replaces a file, durably.
    void write(std::string_view name, std::string_view text) {
        const auto top = disk.open_directory(sim_disk::user, "/").value();
        const auto file = disk.open_file(sim_disk::user, top, name, open_mode::create_or_open, 0644).value();
        REQUIRE(disk.resize(file, 0));
        REQUIRE(disk.write_at(file, 0, as_bytes(text)));
        REQUIRE(disk.sync(file, true));
        REQUIRE(disk.sync_directory(top));
        disk.close(file);
        disk.close(top);
    }
    /// The name of the checker that has failed, or an empty string.
    std::string failed_checker() const { return w.failed() ? w.failed()->checker : std::string(); }

    world w{1};
    sim_disk disk{w, 1};
};

}  // namespace lockstep::sim
