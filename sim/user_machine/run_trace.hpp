// Records a run of the user's code as the text of a trace file.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/trace/recorder.hpp>
#include <sim/trace/trace_file.hpp>

#include <cstdint>
#include <functional>
#include <sstream>
#include <string>
#include <utility>

namespace lockstep::sim::detail {

/// The trace has no scenario, since lockstep-sim could not run it. For `commit` and `command`, see trace_head.
inline std::string trace_of(std::uint64_t seed, const std::function<failure(const run_hooks&)>& run,
                            std::string commit = "your test",
                            std::string command = "pass report.scenario to the test") {
    constexpr std::size_t events_max = 50'000;  // the last ones are kept
    trace_log log(events_max);
    trace_recorder recorder(traced_kinds::usual(), [&log](const trace_event& e) { log.add(e); });
    run_hooks hooks;
    hooks.trace = &recorder;
    const failure outcome = run(hooks);
    std::ostringstream out;
    log.write(out, {std::move(commit), seed, std::move(command), {}, outcome}, recorder.lanes());
    return out.str();
}

}  // namespace lockstep::sim::detail
