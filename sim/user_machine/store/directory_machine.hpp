// Lets a machine on disk pass for one in memory: it owns a real directory, and its snapshot is a checkpoint. So the
// reference machine and the runs without a cluster need not know the difference.
#pragma once

#include <sim/user_machine/machine_subject.hpp>
#include <sim/user_machine/store/real_directory.hpp>

#include <cstdint>
#include <memory>
#include <utility>

namespace lockstep::sim {

/// Begins a checkpoint of the last commit. The result finishes it, and returns its files. `machine` must outlive that.
inline unique_function<byte_buffer()> begin_checkpoint(const any_machine& machine) {
    auto to = std::make_unique<real_directory>();
    checkpoint_rest made = machine.checkpoint(to->path());
    return [directory = std::move(to), rest = std::move(made)]() mutable {
        if (const checkpoint_rest finish = std::move(rest)) finish(stop_flag(false));
        return directory->pack();
    };
}

class directory_machine final : public any_machine {
public:
    explicit directory_machine(decltype(machine_kind::open) open) : open_(std::move(open)) { open_with({}); }

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
               byte_sink& answer) override {
        machine_->apply(at, command, version, answer);
    }
    std::uint64_t digest() const override { return machine_->digest(); }
    const void* get() const noexcept override { return machine_->get(); }
    std::optional<cluster_time> next_due() const override { return machine_->next_due(); }
    void on_time(const apply_context& at) override { machine_->on_time(at); }
    void commit(const shared_bytes& bookmark, bool durable) override { machine_->commit(bookmark, durable); }

    frozen_machine freeze() const override {
        machine_->commit(shared_bytes::copy_of("a bookmark"), /*durable=*/true);
        return [files = begin_checkpoint(*machine_)()](byte_sink& to, std::uint32_t) { to.write(files); };
    }
    void load(byte_source& from, std::uint32_t) override {
        byte_buffer files(static_cast<std::size_t>(from.left()));
        from.read(files);
        open_with(files);
    }

private:
    void open_with(byte_view files) {
        auto directory = std::make_unique<real_directory>(files);
        machine_ = open_(directory->path());
        directory_ = std::move(directory);
    }

    decltype(machine_kind::open) open_;
    std::unique_ptr<real_directory> directory_;
    std::unique_ptr<any_machine> machine_;
};

/// Gives the subject's machines on disk a `make`.
inline machine_subject with_directories(machine_subject subject) {
    const auto adapt = [](machine_kind& kind) {
        if (kind.open) kind.make = [open = kind.open] { return std::make_unique<directory_machine>(open); };
    };
    adapt(subject.kind);
    if (subject.older) adapt(*subject.older);
    return subject;
}

}  // namespace lockstep::sim
