// A node on the real operating system. Only real_node.cpp includes and compiles its templates.
#pragma once

#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/history/reader.hpp>
#include <lockstep/member/start_result.hpp>
#include <lockstep/node/options.hpp>
#include <lockstep/node/path_explanation.hpp>
#include <lockstep/node/status.hpp>
#include <lockstep/os/asio_runtime.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace program {

/// Runs on the loop of `rt`, which must outlive it. After start(), call rt.stop() before destroying it: background jobs
/// of `rt` use its members.
class real_node {
public:
    real_node(lockstep::asio_runtime& rt, lockstep::node_options options,
              std::function<void(const lockstep::report&)> observe);
    ~real_node();
    real_node(const real_node&) = delete;
    real_node& operator=(const real_node&) = delete;

    /// Reports each applied entry of the log, at level debug. Call it before start().
    void report_entries();
    void start(lockstep::unique_function<void(lockstep::start_result)> started);
    void stop();
    std::uint64_t barrier(lockstep::duration timeout, lockstep::unique_function<void(lockstep::barrier_result)> done,
                          lockstep::barrier_scope scope = lockstep::barrier_scope::reachable_nodes);
    void give_up_barrier(std::uint64_t number);
    std::size_t decide_removals(const std::string& path, lockstep::removal_choice choice);
    lockstep::invite_result invite(lockstep::node_id replaces);
    void change_members(const lockstep::member_change& change, lockstep::duration timeout,
                        lockstep::unique_function<void(lockstep::change_result)> done);
    void hand_over(lockstep::unique_function<void()> done);
    lockstep::history::reader& history();
    void why(std::string path, lockstep::unique_function<void(lockstep::path_explanation)> done);
    void ask_peers();
    lockstep::node_status status() const;
    lockstep::error_code failure() const;

private:
    struct parts;
    std::unique_ptr<parts> parts_;
};

}  // namespace program
