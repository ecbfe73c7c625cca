// The fixtures that the conformance suites create for each of their tests. The head of each suite says what it needs.
// They use the real disk, and an event loop in virtual time.
#pragma once

#include <examples/policies/in_process_transport.hpp>
#include <examples/policies/one_file_log.hpp>
#include <examples/policies/round_robin_watcher.hpp>

#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

class fixture {
public:
    bool drive(auto done, lockstep::duration most = std::chrono::minutes(1)) { return loop_.run_until(done, most); }

protected:
    using runtime = lockstep::testing::manual_runtime;

    runtime loop_;
    lockstep::os::posix_file_system disk_;
};

class transport_fixture : public fixture {
public:
    using transport = in_process_transport<runtime>;

    std::unique_ptr<transport> make(lockstep::node_id) { return std::make_unique<transport>(loop_); }
    static std::string address(lockstep::node_id node) { return "node" + std::to_string(node.value); }
};

class log_fixture : public fixture {
public:
    using storage = one_file_log<runtime, lockstep::os::posix_file_system>;

    explicit log_fixture(const std::filesystem::path& directory) : directory_(directory) {
        std::filesystem::create_directories(directory);
        std::filesystem::remove(directory / "log");
        reopen();
    }
    storage& log() { return *log_; }
    void reopen() { log_ = std::make_unique<storage>(loop_, disk_, directory_); }

private:
    std::string directory_;
    std::unique_ptr<storage> log_;
};

class watcher_fixture : public fixture {
public:
    /// Empties `directory`.
    explicit watcher_fixture(const std::filesystem::path& directory) : directory_(directory) {
        std::filesystem::remove_all(directory);
        std::filesystem::create_directories(directory / "d");
        lockstep::watcher_callbacks callbacks;
        callbacks.hints = [this](const auto& more) { hints_.append_range(more); };
        watcher_.start(root(), std::move(callbacks)).value();
        watcher_.add("", root());
        watcher_.add("d", disk_.open_directory(directory_ + "/d").value());
    }
    auto& watch() { return watcher_; }
    auto& fs() { return disk_; }
    lockstep::os::posix_file_system::directory root() { return disk_.open_directory(directory_).value(); }
    const std::vector<lockstep::hint>& hints() const { return hints_; }

private:
    std::string directory_;
    std::vector<lockstep::hint> hints_;
    round_robin_watcher<runtime> watcher_{loop_};
};
