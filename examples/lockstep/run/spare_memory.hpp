// Returns free memory to the system after a burst of work. glibc would keep it for the life of the process.
#pragma once

#include <lockstep/os/asio_runtime.hpp>

namespace program {

/// Runs on the loop of `rt`, which must outlive it.
class spare_memory {
public:
    explicit spare_memory(lockstep::asio_runtime& rt);
    ~spare_memory();
    spare_memory(const spare_memory&) = delete;
    spare_memory& operator=(const spare_memory&) = delete;

private:
    void check();

    lockstep::asio_runtime& rt_;
    lockstep::timer_id timer_ = 0;
    // The processor time of the process:
    lockstep::duration at_last_check_{};
    lockstep::duration at_last_return_{};
};

}  // namespace program
