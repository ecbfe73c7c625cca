// A computer outside the cluster that runs one of the user's clients. It never crashes, and its clock is exact.
#pragma once

#include <sim/service/process_loop.hpp>

#include <memory>
#include <utility>

namespace lockstep::sim::detail {

struct client_computer {
    client_computer(world& w, node_id id)
        : who(std::make_shared<incarnation>(incarnation{id, 1})), clock(w), runtime(w, clock, who),
          loop(std::make_shared<process_loop>(w, who, runtime)) {}

    life who;
    node_clock clock;
    sim_runtime runtime;
    std::shared_ptr<process_loop> loop;
};

/// Owns the client's coroutines, and may outlive the computer. Destroy it only once the process has died.
struct client_code {
    client_code(std::shared_ptr<process_loop> its_loop, std::shared_ptr<void> its_remote)
        : loop(std::move(its_loop)), remote(std::move(its_remote)) {}
    client_code(const client_code&) = delete;
    client_code& operator=(const client_code&) = delete;
    ~client_code() { loop->close(); }

    std::shared_ptr<process_loop> loop;
    std::shared_ptr<void> remote;  ///< the user's `remote`
};

}  // namespace lockstep::sim::detail
