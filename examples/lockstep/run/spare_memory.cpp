#include "spare_memory.hpp"

#include <chrono>
#include <ctime>
#include <utility>

#include <malloc.h>

namespace program {
namespace {

using namespace std::chrono_literals;

constexpr lockstep::duration check_every = 2s;
/// The process is at rest if it has used less processor time than this since the last check.
constexpr lockstep::duration at_rest_max = 200ms;
/// After less work than this, there is little to return.
constexpr lockstep::duration work_min = 500ms;

lockstep::duration processor_time() {
    timespec used{};
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

void return_free_pages() {
#ifdef __GLIBC__
    ::malloc_trim(0);
#endif
}

}  // namespace

spare_memory::spare_memory(lockstep::asio_runtime& rt) : rt_(rt) { check(); }

spare_memory::~spare_memory() { rt_.cancel(timer_); }

void spare_memory::check() {
    const lockstep::duration used = processor_time();
    const bool is_at_rest = used - std::exchange(at_last_check_, used) < at_rest_max;
    if (is_at_rest && used - at_last_return_ >= work_min) {
        at_last_return_ = used;
        rt_.offload(lockstep::lane::reads, return_free_pages, [] {});
    }
    timer_ = rt_.schedule(lockstep::next_multiple(rt_.now(), check_every), [this] { check(); });
}

}  // namespace program
