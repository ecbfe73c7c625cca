// The user's service as the simulator sees it: behind a few functions, so that the simulated cluster is no template.
#pragma once

#include <sim/service/process.hpp>
#include <sim/service/remote_link.hpp>
#include <sim/user_machine/judgement.hpp>

#include <lockstep/cluster/embed/node_host.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace lockstep::sim::detail {

struct service_subject {
    using printer = std::string (*)(const shared_bytes&, std::uint32_t version);
    using check = std::function<judgement(const void* machine, const void* outside)>;
    /// `handle` is a `cluster` or a `remote`.
    using coroutine = std::function<boost::asio::awaitable<void>(void* handle, void* outside, process&)>;

    machine_kind kind;
    printer command_text = nullptr;
    printer answer_text = nullptr;
    std::shared_ptr<void> (*make_outside)() = nullptr;
    /// Makes the `cluster` that `run` gets.
    std::shared_ptr<void> (*make_handle)(std::shared_ptr<embed::node_host>, boost::asio::any_io_executor) = nullptr;
    coroutine run{};
    check holds{};
    check eventually{};
    /// Makes the `remote` that `client` gets.
    std::shared_ptr<void> (*make_remote)(remote_link&, node_id client) = nullptr;
    coroutine client{};
    std::uint64_t clients = 0;  ///< 0 without `client`
};

}  // namespace lockstep::sim::detail
