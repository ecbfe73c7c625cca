// Finds the mistakes of the user's service: `holds` or `eventually` is false, its code throws, or it leaves the
// simulation. The user's checks see a reference machine, which takes each step when the first node takes it.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/service/process_loop.hpp>
#include <sim/service/service_steps.hpp>
#include <sim/service/service_subject.hpp>
#include <sim/user_machine/relayed_machine.hpp>

#include <lockstep/cluster/machine/machine_state.hpp>

#include <boost/asio/multiple_exceptions.hpp>

#include <exception>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

namespace lockstep::sim::detail {

class service_checks {
public:
    static constexpr const char* name = "service_checks";
    /// The kind of a failure whose run cannot be repeated.
    static constexpr const char* escape = "escape";
    /// The kind of the failure of `eventually`.
    static constexpr const char* stuck = "eventually";

    service_checks(world& w, const service_subject& subject, const void* outside, service_steps& steps)
        : world_(w), subject_(subject), outside_(outside), steps_(steps), reference_(subject.kind.make()) {}

    /// Call before a node applies a command.
    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version) {
        if (!advance_to(at)) return;
        byte_sink sink;
        const bool has_answer = guarded("apply()", [&] { reference_->apply(at, command, version, sink); });
        world_.trace(trace_kind::user, no_node, checksum(sink.held()));
        const auto text = [this, command, version, has_answer, answer = shared_bytes(std::move(sink.held()))] {
            return "apply(" + subject_.command_text(command, version) + ")" +
                   (has_answer ? " -> " + subject_.answer_text(answer, subject_.kind.version) : " throws");
        };
        steps_.add({service_step::what::applied, no_node, text, checksum(command.view())});
        check_holds(no_node);
    }
    /// Call before a node calls on_time().
    void on_time(const apply_context& at) {
        if (!advance_to(at)) return;
        steps_.add(service_step::what::applied, no_node, "on_time()");
        guarded("on_time()", [&] { reference_->on_time(at); });
        check_holds(no_node);
    }

    /// Call after each event, for each running process.
    void look_at(node_id node, process_loop& loop) {
        if (loop.has_seen_thread())
            return world_.fail(exit_class::correctness,
                               "another thread uses " + name_of_process(node) +
                                   " or its executor.\nA simulated service has one thread. Run that work on the "
                                   "node's executor, or replace it by a model in `Outside`.",
                               escape);
        if (!loop.take_progress()) return;
        if (loop.has_real_io())
            return world_.fail(
                exit_class::correctness,
                name_of_process(node) +
                    " uses a real timer, socket, resolver or signal set of Asio.\nUse "
                    "lockstep::steady_timer for a timer, and replace the others by a model in `Outside`.",
                escape);
        if (loop.exception())
            guarded((is_client(node) ? "" : "the service on ") + name_of_process(node),
                    [&] { rethrow_first(loop.exception()); });
        check_holds(node);
    }

    /// Runs the world until `eventually` is true.
    void await_goal(duration limit) {
        judgement last = false;
        const auto is_reached = [&] {
            if (!world_.failed() && std::exchange(has_changed_, false)) last = ask("`eventually`", subject_.eventually);
            return static_cast<bool>(last);
        };
        if (world_.run_until(is_reached, world_.now() + limit)) return;
        if (!world_.failed()) steps_.focus_on(last.reason());
        world_.fail(exit_class::liveness,
                    "`eventually` is still false " + sim::to_text(limit) + " after the faults" + reason_of(last),
                    stuck);
    }

private:
    static std::string reason_of(const judgement& r) { return r.reason().empty() ? "" : ": " + r.reason(); }

    /// If one operand of `&&` throws, Asio cancels the other. It then keeps only the exception of the left one.
    static void rethrow_first(const std::exception_ptr& thrown) {
        try {
            std::rethrow_exception(thrown);
        } catch (const boost::asio::multiple_exceptions& both) {
            const storage_error left = run_guarded([&] { rethrow_first(both.first_exception()); });
            throw std::runtime_error(
                "both sides of && or || have failed, and Asio has dropped the right one's exception. The left one: " +
                left.detail);
        }
    }

    /// Returns false if the reference has taken that step before.
    bool advance_to(const apply_context& at) {
        if (at.index <= applied_ || world_.failed()) return false;
        applied_ = at.index;
        return true;
    }

    /// `node` has run a handler. With no_node, the reference has taken a step.
    void check_holds(node_id node) {
        has_changed_ = true;
        if (world_.failed()) return;
        const judgement verdict = ask("`holds`", subject_.holds);
        if (verdict) return;
        steps_.focus_on(verdict.reason());
        const std::string cause =
            node == no_node ? "a step of the state machine" : "a handler of " + name_of_process(node);
        world_.fail(exit_class::correctness,
                    "`holds` is false at " + in_seconds(world_.now()) + ", after " + cause + reason_of(verdict),
                    "holds");
    }

    judgement ask(const std::string& subject, const service_subject::check& question) {
        judgement verdict = true;
        if (question) guarded(subject, [&] { verdict = question(reference_->get(), outside_); });
        return verdict;
    }

    /// Returns false, and fails the run, if the user's code throws.
    bool guarded(const std::string& subject, const unique_function<void()>& users_code) {
        const storage_error thrown = run_guarded(users_code);
        if (thrown.code)
            world_.fail(exit_class::correctness,
                        subject + " throws at " + in_seconds(world_.now()) + ": " + thrown.detail, "exception");
        return !thrown.code;
    }

    world& world_;
    const service_subject& subject_;
    const void* outside_;
    service_steps& steps_;
    std::unique_ptr<any_machine> reference_;
    log_index applied_{};
    bool has_changed_ = true;  ///< since `eventually` was last asked
};

/// A node's copy of the user's machine, which shows the checks each of its steps.
class checked_machine final : public relayed_machine {
public:
    checked_machine(std::unique_ptr<any_machine> inner, service_checks& checks)
        : relayed_machine(std::move(inner)), checks_(checks) {}

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
               byte_sink& answer) override {
        checks_.apply(at, command, version);
        relayed_machine::apply(at, command, version, answer);
    }
    void on_time(const apply_context& at) override {
        checks_.on_time(at);
        relayed_machine::on_time(at);
    }

private:
    service_checks& checks_;
};

}  // namespace lockstep::sim::detail
