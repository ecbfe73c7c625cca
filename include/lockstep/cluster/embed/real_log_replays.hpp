// Implements log_replays: opens a recorded_log on the real disk, replays it, and turns failures into std::system_error.
#pragma once

#include <lockstep/cluster/embed/log_replays.hpp>
#include <lockstep/cluster/node/parts/machine_options.hpp>
#include <lockstep/cluster/node/rewind/dropped_log.hpp>
#include <lockstep/cluster/node/rewind/stored_log.hpp>
#include <lockstep/os/reading_file_system.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

namespace lockstep::detail {

template <class FileSystem>
class real_log_replays final : public log_replays {
public:
    real_log_replays(const std::string& path, machine_kind kind) : kind_(std::move(kind)) {
        if (kind_.open) insist({errc::unsupported, path + ": log_reader cannot replay a machine on disk"});
        const auto place = fs_->open_directory(path);
        if (place) open_directory(*place, path);
        else if (place.error() == errc::not_a_directory) open<dropped_log<FileSystem>>(path);
        else insist({place.error(), path});
    }

    log_index first_index() const noexcept override { return log_->first_index(); }
    log_index last_index() const noexcept override { return log_->last_index(); }

    std::shared_ptr<void> machine_at(log_index index) const override {
        const auto state = std::make_shared<machine_state>(replayed(kind_, index));
        return {state, const_cast<void*>(state->machine())};  // the machine was not created const
    }
    void list(const command_visitor& visit) const override {
        machine_kind listing = kind_;
        listing.make = [&visit] { return std::make_unique<listener>(visit); };
        replayed(std::move(listing), last_index());
    }

private:
    /// Stands in for the user's machine. Which commands reach a machine never depends on its state or its answers.
    class listener final : public any_machine {
    public:
        explicit listener(const command_visitor& visit) : visit_(visit) {}
        void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version, byte_sink&) override {
            visit_(at.index, command, version);
        }
        std::uint64_t digest() const override { return 0; }
        const void* get() const noexcept override { return nullptr; }

    private:
        const command_visitor& visit_;
    };

    static void insist(const storage_error& failure) {
        if (failure.code) throw std::system_error(failure.code, failure.detail);
    }

    void open_directory(const FileSystem::directory& place, const std::string& path) {
        const auto lock = fs_->share_lock(place, "lock");
        if (lock.error() == errc::busy) insist({errc::busy, path + " belongs to a running node, stop it first"});
        if (!lock) insist({lock.error(), path + "/lock"});
        open<stored_log<FileSystem>>(path);
    }
    template <class Log>
    void open(const std::string& path) {
        log_ = std::make_unique<Log>(*fs_, path);
        insist(log_->open(kind_.takes_bytes));
    }

    machine_state replayed(machine_kind kind, log_index to) const {
        machine_state state(std::move(kind), machine_tuning().digest_interval);
        insist(log_->replay(state, to));
        return state;
    }

    machine_kind kind_;
    std::unique_ptr<FileSystem> fs_ = std::make_unique<FileSystem>();  ///< `log_` refers to it
    std::unique_ptr<recorded_log> log_;
};

template <class FileSystem>
std::unique_ptr<log_replays> open_log_replays(const std::string& path, machine_kind kind) {
    return std::make_unique<real_log_replays<FileSystem>>(path, std::move(kind));
}

}  // namespace lockstep::detail
