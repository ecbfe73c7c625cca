// The clock of a lock's holder. Unlike the runtime's clock, it goes on while the machine is suspended.
#pragma once

#include <lockstep/base/time.hpp>

#include <ctime>

namespace lockstep::os {

inline time_point boot_time() noexcept {
    std::timespec now{};
#ifdef CLOCK_BOOTTIME
    ::clock_gettime(CLOCK_BOOTTIME, &now);
#else
    ::clock_gettime(CLOCK_MONOTONIC, &now);
#endif
    return time_point(std::chrono::seconds(now.tv_sec) + duration(now.tv_nsec));
}

}  // namespace lockstep::os
