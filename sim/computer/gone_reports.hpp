// Decides what a simulated node hears of the end of its peers' processes: the transport's reports, false ones, or none.
#pragma once

#include <sim/computer/sim_runtime.hpp>

#include <lockstep/concepts/transport.hpp>

#include <memory>
#include <utility>

namespace lockstep::sim {

/// Call before the transport gets `callbacks`. A false report follows a broken connection, as behind a proxy that
/// restarts. Lifetime: `rt` must outlive the transport.
inline void arrange_gone_reports(transport_callbacks& callbacks, sim_runtime& rt) {
    const policy_options& options = rt.policies();
    if (!options.reports_gone) callbacks.gone = {};
    if (!callbacks.gone || options.false_gone_one_in == 0) return;
    const auto tell_gone = std::make_shared<unique_function<void(node_id)>>(std::move(callbacks.gone));
    callbacks.gone = [tell_gone](node_id peer) { (*tell_gone)(peer); };
    callbacks.disconnected = [&rt, tell_gone, tell = std::move(callbacks.disconnected)](node_id peer) {
        if (tell) tell(peer);
        if (rt.random() % rt.policies().false_gone_one_in == 0) (*tell_gone)(peer);
    };
}

}  // namespace lockstep::sim
