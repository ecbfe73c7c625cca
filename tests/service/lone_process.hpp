// A simulated process without a node.
#pragma once

#include <sim/service/process_loop.hpp>

#include <chrono>
#include <memory>

namespace lockstep::tests {

struct lone_process {
    lone_process() = default;
    lone_process(const lone_process&) = delete;
    lone_process& operator=(const lone_process&) = delete;
    ~lone_process() { crash(); }

    boost::asio::any_io_executor get_executor() const { return loop->get_executor(); }
    void run_for(duration time) { w.run_until(w.now() + time); }
    void run() { run_for(std::chrono::minutes(1)); }
    void crash() {
        who->alive = false;
        runtime.reset();
        loop->close();
    }

    sim::world w{1};
    sim::node_clock clock{w};
    sim::life who = std::make_shared<sim::incarnation>(sim::incarnation{node_id(1), 1});
    std::unique_ptr<sim::sim_runtime> runtime = std::make_unique<sim::sim_runtime>(w, clock, who);
    std::shared_ptr<sim::detail::process_loop> loop = std::make_shared<sim::detail::process_loop>(w, who, *runtime);
};

}  // namespace lockstep::tests
