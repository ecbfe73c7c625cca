#include "saves.hpp"

#include "arrivals.hpp"
#include "contents.hpp"

#include <atomic>
#include <future>
#include <map>
#include <string>
#include <thread>

namespace bench {
namespace {

constexpr std::chrono::milliseconds save_interval{50};

/// Repeats a step on a thread of its own, until finish() or the destructor.
class repetition {
public:
    explicit repetition(const std::function<void()>& step)
        : thread_(std::async(std::launch::async, [this, step] {
              while (!should_end_) step();
          })) {}
    ~repetition() { should_end_ = true; }

    bool has_failed() const { return thread_.wait_for(clock::duration::zero()) == std::future_status::ready; }
    /// Throws what the step has thrown.
    void finish() {
        should_end_ = true;
        thread_.get();
    }

private:
    std::atomic<bool> should_end_ = false;
    std::future<void> thread_;
};

}  // namespace

samples time_saves(const save_plan& plan) {
    std::map<std::string, lockstep::byte_buffer> contents;
    std::map<std::string, clock::time_point> closed, arrived;
    std::atomic<std::size_t> saved = 0;
    lockstep::random_generator random = fresh_generator();
    arrivals events(plan.copies);
    const auto listen = [&] {
        for (const std::string& name : events.changed_names(save_interval)) arrived[name] = clock::now();
    };

    repetition listening(listen);
    repetition saving([&] {
        const std::string name = std::to_string(saved);
        contents[name] = fresh_bytes(plan.bytes_each, random);
        closed[name] = write_file(plan.source / name, contents[name]);
        ++saved;
        std::this_thread::sleep_for(save_interval);
    });
    while (saved < plan.saves_min && !saving.has_failed()) plan.work();
    saving.finish();
    plan.barrier();
    listening.finish();
    listen();

    samples times;
    for (const auto& [name, bytes] : contents) {
        for (const auto& copy : plan.copies)
            if (!arrived.contains(name) || !file_holds(copy / name, bytes))
                throw failure((copy / name).string() + " did not arrive");
        times.add(microseconds(arrived.at(name) - closed.at(name)));
    }
    return times;
}

}  // namespace bench
