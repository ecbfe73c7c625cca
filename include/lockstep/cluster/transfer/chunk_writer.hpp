// Makes chunks durable. While the disk is full, writes are queued and retried.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/chunk.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep {

struct chunk_writer_callbacks {
    /// A write to the chunk store failed, and it is unknown which chunks are durable. The node must stop.
    unique_function<void(const storage_error&)> failed;
    unique_function<void(bool)> room;   ///< called with false when the disk is full, and true when it has room again
    unique_function<void()> turn_soon;  ///< call turn() in the next round of the loop
};

/// `Store` is an open storage::chunk_store. Runs on the event loop.
template <runtime Runtime, class Store>
class chunk_writer {
public:
    chunk_writer(Runtime& rt, Store& store, chunk_writer_callbacks callbacks)
        : rt_(rt), store_(store), callbacks_(std::move(callbacks)) {}

    /// Calls `done` once the chunks are durable. While the disk is full, polls `wanted`: if it returns false, the
    /// chunks are dropped and `done` is not called. Callers must limit how many bytes they queue. While the optional
    /// `may_draw` returns true, the write draws on the store's reserve.
    void store(std::vector<content::named_chunk> chunks, unique_function<void()> done, unique_function<bool()> wanted,
               unique_function<bool()> may_draw = {}) {
        // Try small writes even if the disk was full. Freeing space needs such writes: a snapshot must be stored before
        // the log can be compacted and its chunks removed.
        std::size_t bytes = 0;
        for (const auto& chunk : chunks) bytes += chunk.bytes.size();
        stored what{std::move(chunks), std::move(done), std::move(wanted), std::move(may_draw)};
        if (!full_ || bytes <= little_bytes_max || draws(what)) return put(std::move(what));
        without_room_.push_back(std::move(what));
    }

    /// While this is set, the disk counts as full. It is for a content that is too large to be tried.
    void set_lacks_room(bool lacks_room) {
        lacks_room_ = lacks_room;
        if (lacks_room && !full_) wait_for_room(errc::no_space);
    }

    bool is_idle() const noexcept { return being_stored_ == 0 && without_room_.empty(); }
    /// Whether chunks wait for room on the disk.
    bool is_full() const noexcept { return full_; }
    /// The error that last made a write wait: no_space or too_many_open_files.
    error_code why_full() const noexcept { return why_full_; }

    void turn() {
        if (room_again_at_ > rt_.now()) return;
        std::erase_if(without_room_, [](stored& waiting) { return !waiting.wanted(); });
        for (stored& waiting : std::exchange(without_room_, {})) {
            if (draws(waiting)) put(std::move(waiting));
            else without_room_.push_back(std::move(waiting));
        }
        try_for_room();
    }
    /// The time at which turn() must be called next.
    time_point deadline() const noexcept { return room_again_at_; }

private:
    static constexpr std::size_t little_bytes_max = 256 << 10;
    static constexpr duration try_again_after = std::chrono::seconds(1);

    struct stored {
        std::vector<content::named_chunk> chunks;
        unique_function<void()> done;
        unique_function<bool()> wanted;
        unique_function<bool()> may_draw;
    };

    bool draws(stored& what) const { return store_.has_reserve() && what.may_draw && what.may_draw(); }

    void put(stored what) {
        auto waiting = std::make_shared<stored>(std::move(what));
        ++being_stored_;
        auto ended = alive_.guard([this, waiting](const storage_error& error) {
            --being_stored_;
            if (error.code == errc::no_space || error.code == errc::too_many_open_files)
                return no_room_for(std::move(*waiting), error.code);
            if (error.code) return callbacks_.failed(error);
            if (full_) try_for_room();
            waiting->done();
        });
        if (draws(*waiting)) store_.put_drawing(waiting->chunks, std::move(ended));
        else store_.put(waiting->chunks, std::move(ended));
    }

    void no_room_for(stored what, error_code why) {
        without_room_.push_back(std::move(what));
        wait_for_room(why);
    }

    void wait_for_room(error_code why) {
        why_full_ = why;
        room_again_at_ = rt_.now() + try_again_after;
        sometimes(probe::chunk_store_full);
        full_ = true;
        callbacks_.room(false);
        callbacks_.turn_soon();
    }

    /// Retries the queued writes one at a time. If the disk is still full, all of them wait for the next retry.
    void try_for_room() {
        room_again_at_ = never;
        if (without_room_.empty()) {
            if (being_stored_ != 0) return;  // a retry is still in progress, and may fail again
            if (lacks_room_) return wait_for_room(errc::no_space);
            sometimes(probe::chunk_store_has_room_again);
            full_ = false;
            return callbacks_.room(true);
        }
        stored next = std::move(without_room_.front());
        without_room_.pop_front();
        put(std::move(next));
    }

    Runtime& rt_;
    Store& store_;
    chunk_writer_callbacks callbacks_;
    std::deque<stored> without_room_;
    std::size_t being_stored_ = 0;
    bool full_ = false;
    bool lacks_room_ = false;
    error_code why_full_;
    time_point room_again_at_ = never;
    lifetime alive_;
};

}  // namespace lockstep
