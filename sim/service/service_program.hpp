// The two parts of a simulated process: its node, and the user's code. After a crash, the machine destroys the node,
// then the runtime with its tasks, and last the user's code. By then, every handler is back in the process_loop.
#pragma once

#include <sim/service/simulated_host.hpp>

#include <memory>

namespace lockstep::sim::detail {

struct service_code {
    service_code() = default;
    service_code(const service_code&) = delete;
    service_code& operator=(const service_code&) = delete;
    ~service_code() {
        host->close();  // the calls of the user's destructors then fail at once
        loop->close();
    }

    std::shared_ptr<process_loop> loop;
    std::shared_ptr<simulated_host> host;
    std::shared_ptr<void> handle;  ///< the user's `cluster`
};

struct service_program {
    explicit service_program(service_code& of) : code(of) {}
    service_program(const service_program&) = delete;
    service_program& operator=(const service_program&) = delete;
    ~service_program() { code.host->kill_node(); }

    const raft::core* core() const { return code.host->core(); }

    service_code& code;
};

}  // namespace lockstep::sim::detail
