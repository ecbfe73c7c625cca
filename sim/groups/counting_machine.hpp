// The state machine of every simulated group. It keeps the numbers of its commands, and answers with their positions.
// With time, some commands set a timer, which adds a number of its own.
#pragma once

#include <sim/groups/member_watch.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim {

class counting_machine : public any_machine {
public:
    using state = std::vector<std::uint64_t>;

    static shared_bytes command(std::uint64_t number, std::size_t padding_bytes) {
        byte_buffer bytes;
        append_le(bytes, number);
        bytes.resize(bytes.size() + padding_bytes, static_cast<std::byte>(number));
        return shared_bytes(std::move(bytes));
    }
    /// Decodes a command or an answer.
    static std::uint64_t number_in(byte_view bytes) { return byte_reader(bytes).number<std::uint64_t>(); }

    /// `watch` must outlive the machine.
    counting_machine(const member_watch& watch, bool has_time) : watch_(watch), has_time_(has_time) {}

    void apply(const apply_context& at, const shared_bytes& bytes, std::uint32_t, byte_sink& answer) final {
        watch_.pass(throw_site::apply);
        const std::uint64_t number = number_in(bytes.view());
        const bool sets_timer = has_time_ && number % commands_per_timer == 0;
        if (sets_timer) timers_.push_back({number, at.now + timer_delay});
        answer.write(bytes_le(std::uint64_t{numbers_.size()}));
        add(number, sets_timer);
    }
    std::uint64_t digest() const final { return 0; }
    const void* get() const noexcept final { return &numbers_; }

    std::optional<cluster_time> next_due() const final {
        return timers_.empty() ? std::nullopt : std::optional(timers_.front().due);
    }
    void on_time(const apply_context& at) final {
        for (; !timers_.empty() && timers_.front().due <= at.now; timers_.pop_front())
            add(counted_commands::timer_of(timers_.front().command), /*sets_timer=*/false);
    }

    frozen_machine freeze() const final {
        watch_.pass(throw_site::snapshot);
        return [numbers = numbers_, timers = timers_](byte_sink& to, std::uint32_t) {
            to.write(bytes_le(std::uint64_t{numbers.size()}));
            for (const std::uint64_t number : numbers) to.write(bytes_le(number));
            to.write(bytes_le(std::uint64_t{timers.size()}));
            for (const timer& t : timers)
                to.write(bytes_le(t.command, static_cast<std::uint64_t>(t.due.time_since_epoch().count())));
        };
    }
    void load(byte_source& from, std::uint32_t) final {
        for (std::uint64_t left = read_number(from); left > 0; --left) numbers_.push_back(read_number(from));
        for (std::uint64_t left = read_number(from); left > 0; --left) {
            const std::uint64_t number = read_number(from);
            timers_.push_back({number, cluster_time(duration(read_number(from)))});
        }
        watch_.group.commands().loaded(numbers_);
    }

private:
    static constexpr std::uint64_t commands_per_timer = 8;
    static constexpr duration timer_delay = std::chrono::milliseconds(300);

    struct timer {
        std::uint64_t command = 0;
        cluster_time due;
    };

    static std::uint64_t read_number(byte_source& from) {
        std::array<std::byte, sizeof(std::uint64_t)> bytes{};
        from.read(bytes);
        return number_in(bytes);
    }
    void add(std::uint64_t number, bool sets_timer) {
        watch_.group.commands().applied(number, numbers_.size(), sets_timer);
        numbers_.push_back(number);
    }

    const member_watch& watch_;
    bool has_time_;
    state numbers_;
    std::deque<timer> timers_;
};

}  // namespace lockstep::sim
