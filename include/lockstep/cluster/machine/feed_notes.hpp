// What the feeds inside a state machine tell their node. The node cannot find them in the user's struct, so they write
// to the notes that it has opened on the thread that runs the user's code.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Tells the feeds of a process apart. An address would not do: its reuse differs between two runs of a simulation.
class feed_identity {
public:
    feed_identity() = default;
    feed_identity(const feed_identity&) noexcept {}
    feed_identity(feed_identity&&) = default;
    feed_identity& operator=(const feed_identity&) noexcept { return *this; }  // NOLINT(*-self-assignment, cert-*)
    feed_identity& operator=(feed_identity&&) = default;
    ~feed_identity() = default;

    std::uint64_t number() const noexcept { return number_; }

private:
    static inline std::atomic<std::uint64_t> next_ = 1;
    std::uint64_t number_ = next_.fetch_add(1, std::memory_order_relaxed);
};

/// A cluster that is founded anew may lack events that followers have seen, so its cursors begin far above those of the
/// former cluster. While this object exists, the feeds that this thread uses have at least the cursor `first`.
class cursor_floor {
public:
    enum class use : std::uint8_t { applying, reading };

    cursor_floor(std::uint64_t first, use purpose) noexcept
        : outer_value_(std::exchange(value_, first)), outer_use_(std::exchange(use_, purpose)) {}
    cursor_floor(const cursor_floor&) = delete;
    cursor_floor& operator=(const cursor_floor&) = delete;
    ~cursor_floor() {
        value_ = outer_value_;
        use_ = outer_use_;
    }

    static std::uint64_t value() noexcept { return value_; }
    static bool is_of_reader() noexcept { return use_ == use::reading; }

private:
    static inline thread_local std::uint64_t value_ = 0;
    static inline thread_local use use_ = use::applying;
    std::uint64_t outer_value_;
    use outer_use_;
};

class feed_notes {
public:
    static constexpr std::size_t replaced_counts_max = 64;

    /// While it exists, the feeds that this thread uses write to `notes`.
    class scope {
    public:
        explicit scope(feed_notes& notes) noexcept : outer_(std::exchange(open_, &notes)) {}
        scope(const scope&) = delete;
        scope& operator=(const scope&) = delete;
        ~scope() { open_ = outer_; }

    private:
        feed_notes* outer_;
    };

    // --- for a feed ---

    static void note_push(const feed_identity& feed, std::uint64_t cursor) {
        sum_of_cursors_ += cursor;
        if (open_ && (open_->pushed.empty() || open_->pushed.back() != feed.number()))
            open_->pushed.push_back(feed.number());
    }
    static void note_keep(std::uint64_t before, std::uint64_t now) {
        if (open_ && before != now && open_->replaced_counts.size() < replaced_counts_max)
            open_->replaced_counts.try_emplace(before, now);
    }
    /// A snapshot has replaced the count that the program gave to the constructor.
    static void note_other_count(std::uint64_t constructed, std::optional<std::uint64_t> saved) {
        if (!open_ || open_->replaced_counts.contains(constructed) || !open_->warning.empty()) return;
        const std::string wanted = std::to_string(constructed);
        open_->warning = "this program constructs a feed with a count of " + wanted + ", but the snapshot's " +
                         (saved ? "count of " + std::to_string(*saved) + " applies" : "feed is off") +
                         ", so nodes may keep different events. Call keep(" + wanted +
                         ") in a command to change it on all nodes";
    }

    // --- for the simulator ---

    /// The sum of the cursors that the pushes of `step` reach. It is equal for equal state machines, and needs no
    /// access to their private fields.
    static std::uint64_t cursors_reached_by(const auto& step) {
        const std::uint64_t before = sum_of_cursors_;
        step();
        return sum_of_cursors_ - before;
    }

    // --- for the node ---

    std::vector<std::uint64_t> pushed;  ///< the identities of the feeds that have new events, perhaps repeated
    /// Each count that a command has replaced through keep(), and its first successor. Snapshots store them, because
    /// only they tell such a command from an edit of the program.
    std::map<std::uint64_t, std::uint64_t> replaced_counts;
    std::string warning;  ///< about the snapshot that was loaded

private:
    static inline thread_local feed_notes* open_ = nullptr;
    static inline thread_local std::uint64_t sum_of_cursors_ = 0;
};

}  // namespace lockstep::detail
