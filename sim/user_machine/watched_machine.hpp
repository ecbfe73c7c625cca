// Stands between a simulated node and the user's machine, and shows the checkers all that the node does to it. Checks
// that every node applies the same commands, at the same log indexes and times.
//
// A command begins with its number, so that equal commands can be told apart. A snapshot begins with the number of
// commands in it. The user's code sees neither.
#pragma once

#include <sim/user_machine/call_promises.hpp>
#include <sim/user_machine/same_machine.hpp>

#include <lockstep/base/byte_reader.hpp>

#include <array>
#include <cstdint>
#include <string>
#include <utility>

namespace lockstep::sim {

/// The command as a client gives it to a node.
inline machine_command numbered(machine_command command, std::uint64_t number) {
    byte_buffer bytes;
    append_le(bytes, number);
    append_bytes(bytes, command.bytes.view());
    command.bytes = shared_bytes(std::move(bytes));
    return command;
}

class watched_machine : public any_machine {
public:
    watched_machine(world& w, same_machine& same, call_promises& promises, node_id node, const machine_kind& kind)
        : watched_machine(w, same, promises, node,
                          {"node " + std::to_string(node.value), same.is_older(kind), nullptr, kind.make()}) {}

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t, byte_sink& answer) override {
        answer.set_unifies_nans(false);  // as for the reference machine
        const auto number = byte_reader(command.view()).number<std::uint64_t>();
        if (is_first()) {
            promises_.applying(node_, number);
            same_.commit(at, number, promises_.command(number));
        }
        follow(at, command, answer);
    }
    void on_time(const apply_context& at) override {
        if (is_first()) same_.commit_timer(at);
        byte_sink no_answer;
        follow(at, {}, no_answer);
    }
    std::optional<cluster_time> next_due() const override { return copy_.machine->next_due(); }
    std::uint64_t digest() const override { return copy_.machine->digest(); }

    frozen_machine freeze() const override {
        frozen_machine frozen;
        same_.save(copy_.name, [&] { frozen = copy_.machine->freeze(); });
        return [&same = same_, name = copy_.name, count = std::uint64_t{copy_.commands},
                write = std::move(frozen)](byte_sink& to, std::uint32_t version) {
            to.write(bytes_le(count));
            same.save(name, [&] { write(to, version); });
        };
    }
    /// For a hash of the state. A node does without one if that throws.
    void save(byte_sink& to, std::uint32_t version) const override {
        to.write(bytes_le(std::uint64_t{copy_.commands}));
        copy_.machine->save(to, version);
    }
    void load(byte_source& from, std::uint32_t version) override {
        std::array<std::byte, sizeof(std::uint64_t)> head{};
        from.read(head);
        const auto count = byte_reader(head).number<std::uint64_t>();
        if (count > same_.history().size())
            return world_.fail(exit_class::correctness, copy_.name + " loads a snapshot that no node has saved");
        copy_.commands = static_cast<std::size_t>(count);
        same_.load(copy_, from, version);
    }

    /// A reader gets a machine_copy.
    const void* get() const noexcept override { return &copy_; }

protected:
    watched_machine(world& w, same_machine& same, call_promises& promises, node_id node, machine_copy copy)
        : world_(w), same_(same), promises_(promises), node_(node), copy_(std::move(copy)) {}

    machine_copy& copy() noexcept { return copy_; }
    const machine_copy& copy() const noexcept { return copy_; }

private:
    /// Whether no other node has got further.
    bool is_first() const noexcept { return copy_.commands == same_.history().size(); }

    /// `command` is empty for on_time().
    void follow(const apply_context& at, const shared_bytes& command, byte_sink& answer) {
        if (world_.failed()) return;
        const history_step& step = same_.history()[copy_.commands];
        const shared_bytes wanted = step.is_timer ? shared_bytes() : numbered(step.command.encoded, step.number).bytes;
        const std::string index = std::to_string(at.index.value);
        world_.judged(checker_id::watched_machine);
        if (step.at.index != at.index || wanted != command)
            world_.fail(exit_class::correctness, copy_.name +
                                                     " applies another command than other nodes: that of index " +
                                                     index + " instead of " + std::to_string(step.at.index.value));
        else if (step.at.now != at.now)
            world_.fail(exit_class::correctness, copy_.name + " has another time than other nodes at index " + index);
        else same_.apply(copy_, answer);
    }

    world& world_;
    same_machine& same_;
    call_promises& promises_;
    node_id node_;
    machine_copy copy_;
};

}  // namespace lockstep::sim
