// A folder_node behind virtual calls, as `shared_folder` uses it.
#pragma once

#include <lockstep/embed/call.hpp>
#include <lockstep/embed/hosted_node.hpp>
#include <lockstep/node/folder_changes.hpp>
#include <lockstep/node/options.hpp>
#include <lockstep/node/status.hpp>

#include <cstddef>
#include <cstdint>

namespace lockstep::embed {

class hosted_folder : public hosted_node {
public:
    static constexpr std::size_t barriers_max = 1024;  ///< pending at a time
    static constexpr std::size_t readers_max = 1024;   ///< pending calls of changes()

    virtual node_status status() = 0;
    virtual void barrier(duration timeout, call_ptr<barrier_result> passed) = 0;
    virtual void changes(std::uint64_t cursor, call_ptr<folder_changes> reader) = 0;
};

/// Defined in make_folder.hpp.
template <class Policies>
made_node make_folder(asio_runtime& rt, report_handler reports, const node_options& options);

}  // namespace lockstep::embed
