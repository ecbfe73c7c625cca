// The state machine of every simulated group. It keeps the numbers of its commands, and answers with their positions.
#pragma once

#include <sim/groups/member_watch.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/machine/any_machine.hpp>

#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::sim {

class counting_machine final : public any_machine {
public:
    using state = std::vector<std::uint64_t>;

    /// `watch` must outlive the machines.
    static machine_kind kind(const member_watch& watch) {
        return {[&watch] { return std::make_unique<counting_machine>(watch); }};
    }
    static shared_bytes command(std::uint64_t number, std::size_t padding_bytes) {
        byte_buffer bytes;
        append_le(bytes, number);
        bytes.resize(bytes.size() + padding_bytes, static_cast<std::byte>(number));
        return shared_bytes(std::move(bytes));
    }
    /// Decodes a command or an answer.
    static std::uint64_t number_in(byte_view bytes) { return byte_reader(bytes).number<std::uint64_t>(); }

    explicit counting_machine(const member_watch& watch) : watch_(watch) {}

    void apply(const apply_context&, const shared_bytes& bytes, std::uint32_t, byte_sink& answer) override {
        watch_.pass(throw_site::apply);
        const std::uint64_t position = numbers_.size();
        numbers_.push_back(number_in(bytes.view()));
        watch_.group.commands().applied(numbers_.back(), position);
        answer.write(bytes_le(position));
    }
    std::uint64_t digest() const override { return 0; }
    const void* get() const noexcept override { return &numbers_; }

    frozen_machine freeze() const override {
        return [numbers = numbers_](byte_sink& to, std::uint32_t) {
            to.write(bytes_le(std::uint64_t{numbers.size()}));
            for (const std::uint64_t number : numbers) to.write(bytes_le(number));
        };
    }
    void load(byte_source& from, std::uint32_t) override {
        for (std::uint64_t left = read_number(from); left > 0; --left) numbers_.push_back(read_number(from));
        watch_.group.commands().loaded(numbers_);
    }

private:
    static std::uint64_t read_number(byte_source& from) {
        std::array<std::byte, sizeof(std::uint64_t)> bytes{};
        from.read(bytes);
        return number_in(bytes);
    }

    const member_watch& watch_;
    state numbers_;
};

}  // namespace lockstep::sim
