// Watches the calls of a simulated service. It turns them into steps, adds the commands to the trace's hash, and loses
// some answers.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/service/service_steps.hpp>
#include <sim/service/service_subject.hpp>

#include <lockstep/cluster/machine/calls.hpp>

#include <boost/asio/error.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sim::detail {

/// A call is one step. That stands at the time of the call, until the call ends.
class service_calls {
    using what = service_step::what;

public:
    service_calls(world& w, const scenario& plan, const service_subject& subject, service_steps& steps)
        : world_(w), plan_(plan), subject_(subject), steps_(steps), random_(w.fork("lost answers")) {}

    // See node_taps.

    unique_function<error_code(error_code, const machine_answer&)> begin(node_id node, const machine_command& c) {
        ++count_;
        const std::uint64_t hash = checksum(c.bytes.view());
        world_.trace(trace_kind::user, node, hash);
        const std::uint64_t open = steps_.begin_call(node, [this, c] { return text_of(c); }, hash);
        return [this, node, c, hash, open](error_code error, const machine_answer& answer) {
            if (!error && loses_answer()) error = errc::outcome_unknown;
            const auto text = [this, c, error, answer] {
                return text_of(c) + " -> " + (error ? text_of_error(error) : text_of(c, answer));
            };
            steps_.end_call(open, {error ? what::failed_call : what::call, node, text, hash});
            return error;
        };
    }

    unique_function<void(error_code, const std::string&)> begin(node_id node, const std::string& name) {
        ++count_;
        const std::uint64_t open = steps_.begin_call(node, [name] { return name; });
        return [this, node, name, open](error_code error, const std::string& value) {
            const auto text = [name, error, value] { return name + " -> " + (error ? text_of_error(error) : value); };
            steps_.end_call(open, {kind_of_end(name, error), node, text});
        };
    }

    std::uint64_t count() const noexcept { return count_; }

private:
    bool loses_answer() {
        return world_.now().time_since_epoch() < plan_.faulty && random_.one_in(plan_.tuned.lost_answers_one_in);
    }

    static what kind_of_end(std::string_view name, error_code error) {
        if (error) return error == boost::asio::error::operation_aborted ? what::call : what::failed_call;
        return name == "async_lead" ? what::leadership : what::call;
    }

    std::string text_of(const machine_command& c) const {
        using kind = machine_command::what;
        if (c.kind == kind::open_session) return "async_open_session";
        const std::string fields = subject_.command_text(c.bytes, c.version);
        if (c.kind == kind::plain) return "async_apply(" + fields + ")";
        if (c.kind == kind::in_term)
            return "async_apply(" + fields + ", in_term(" + std::to_string(c.term.value) + "))";
        return "async_apply_once({" + std::to_string(c.request.client.value) + ", " + std::to_string(c.request.number) +
               "}, " + fields + ")";
    }
    std::string text_of(const machine_command& c, const machine_answer& answer) const {
        if (c.kind == machine_command::what::open_session) return std::to_string(answer.index.value);
        return subject_.answer_text(answer.bytes, answer.version);
    }

    world& world_;
    const scenario& plan_;
    const service_subject& subject_;
    service_steps& steps_;
    random_generator random_;
    std::uint64_t count_ = 0;
};

}  // namespace lockstep::sim::detail
