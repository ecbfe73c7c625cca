// Writes updates of a node's identity file, or of another small file of its state, one at a time and in order. Retries
// while the disk is full. Runs on the event loop.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <chrono>
#include <deque>
#include <functional>
#include <utility>

namespace lockstep {

template <runtime Runtime, class Value = node_identity>
class identity_writes {
public:
    /// Replaces the file and fsyncs it. Blocking.
    using writer = std::function<result<>(const Value&)>;

    /// `waits` is called when writes begin to wait because the disk is full.
    identity_writes(Runtime& rt, unique_function<void()> waits) : rt_(rt), waits_(std::move(waits)) {}

    void start(writer write) { write_ = std::move(write); }
    /// Stops writing. No `done` callback is called afterwards.
    void stop() {
        alive_.end();
        write_ = {};  // releases the writer's reference to the open state directory
    }

    bool empty() const noexcept { return queue_.empty(); }
    /// The value of the last write in the queue. Precondition: not empty().
    const Value& newest() const { return queue_.back().value; }
    /// Whether the writes wait because the disk is full.
    bool is_waiting() const noexcept { return is_waiting_; }
    /// Queues a write, and calls `done` with its result. The error is never no_space: such a write is retried.
    void add(Value value, unique_function<void(result<>)> done) {
        queue_.push_back({std::move(value), std::move(done)});
        if (queue_.size() == 1) write_next();
    }

private:
    struct item {
        Value value;
        unique_function<void(result<>)> done;
    };
    static constexpr duration pause = std::chrono::seconds(1);

    void write_next() {
        offload(
            rt_, lane::files, [write = write_, value = queue_.front().value] { return write(value); },
            alive_.guard([this](const result<>& written) { ended(written); }));
    }

    void ended(const result<>& written) {
        if (!written && written.error() == errc::no_space) {
            if (!std::exchange(is_waiting_, true)) waits_();
            rt_.schedule(rt_.now() + pause, alive_.guard([this] { write_next(); }));
            return;
        }
        is_waiting_ = false;
        item last = std::move(queue_.front());
        queue_.pop_front();
        if (written && !queue_.empty()) write_next();
        last.done(written);
    }

    Runtime& rt_;
    unique_function<void()> waits_;
    writer write_;
    std::deque<item> queue_;
    bool is_waiting_ = false;
    lifetime alive_;
};

}  // namespace lockstep
