// A machine of an open cluster, and a user who keeps writing on it.
#pragma once

#include <tests/program/machine.hpp>

#include <atomic>
#include <thread>

namespace program_test {

struct open_machine : machine {
    open_machine(const scratch& s, int number)
        : machine(s, "node" + std::to_string(number)), id(std::to_string(number)) {}

    std::string as_peer() const { return id + "=" + listen; }
    void start_with(const std::vector<const open_machine*>& peers) {
        arguments options{"--id", id, "--listen", listen, "--admin", admin};
        for (const open_machine* peer : peers) options.insert(options.end(), {"--peer", peer->as_peer()});
        start(options);
    }
    bool has_state(const std::string& state) const {
        return within(seconds(60), [&] { return mentions(ask({"status", "--json"}), "\"state\":\"" + state + "\""); });
    }

    std::string id;
    std::string admin = free_address();
};

/// Writes one new file after the other, until it is destroyed.
class file_writer {
public:
    file_writer(const machine& on, std::size_t& written)
        : thread_([this, &on, &written] {
              for (; !ends_; pause(milliseconds(100))) on.write("file" + std::to_string(++written), "text");
          }) {}
    ~file_writer() {
        ends_ = true;
        thread_.join();
    }

private:
    std::atomic<bool> ends_ = false;
    std::thread thread_;
};

}  // namespace program_test
