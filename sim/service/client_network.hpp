// Carries the requests of the user's clients to the nodes, and the replies back. It loses and delays some of them while
// the faults last. Partitions do not affect it, so a client also reaches a node that is cut off from the others.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/service/remote_link.hpp>
#include <sim/service/service_program.hpp>
#include <sim/service/service_steps.hpp>

#include <lockstep/steady_timer.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

class client_network final : public remote_link {
public:
    static constexpr duration latency_min = std::chrono::microseconds(100);
    static constexpr duration latency_max = std::chrono::milliseconds(2);
    static constexpr duration lateness_max = std::chrono::seconds(15);

    client_network(world& w, const scenario& plan, service_steps& steps)
        : world_(w), plan_(plan), steps_(steps), random_(w.fork("messages of clients")) {}

    std::vector<node_id> nodes() const override { return founders_of(plan_); }

    boost::asio::awaitable<error_code> call(node_id client, node_id node, duration limit, request work) override {
        if (node == no_node || node.value > plan_.nodes)
            throw std::invalid_argument("it calls node " + std::to_string(node.value) + ", which does not exist");
        const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
        const auto x = std::make_shared<exchange>(executor, client, node, limit, std::move(work));
        send_request(x);
        const auto [cancelled] = co_await x->deadline.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable));
        const error_code error = x->result.value_or(cancelled ? cancelled : make_error_code(errc::outcome_unknown));
        end_call(*x, error);
        co_return error;
    }

    /// From now on requests wait for the node, as in the backlog of a socket.
    void node_starts(node_id node) { servers_[node] = {}; }
    /// `code` must stay valid until node_ended().
    void node_listens(node_id node, service_code& code) {
        server& s = servers_.at(node);
        s.code = &code;
        for (const auto& [number, x] : s.open) serve(code, x);
    }
    void node_ended(node_id node) {
        const auto ended = servers_.extract(node);
        if (!ended) return;
        for (const auto& [number, x] : ended.mapped().open) break_connection(x, "the node has crashed");
    }

private:
    /// One request and its reply.
    struct exchange {
        exchange(const boost::asio::any_io_executor& of_client, node_id from, node_id to, duration time, request f)
            : client(from), node(to), limit(time), work(std::move(f)), deadline(of_client, time) {}

        node_id client, node;
        duration limit;
        request work;
        steady_timer deadline;             ///< the client waits for it, and a result cancels it
        std::uint64_t number = 0;          ///< of its step
        std::optional<error_code> result;  ///< once it has reached the client
        std::string trouble;               ///< why the client has no reply yet
    };
    using exchange_ptr = std::shared_ptr<exchange>;

    /// A node whose process runs.
    struct server {
        service_code* code = nullptr;  ///< null while the node starts
        std::map<std::uint64_t, exchange_ptr> open;
    };

    static std::string name_of_call(node_id node) { return "call(" + name_of_process(node) + ")"; }

    void send_request(const exchange_ptr& x) {
        x->number = steps_.begin_call(x->client, [node = x->node] { return name_of_call(node); });
        transmit(*x, "the request", [this, x] { receive_request(x); });
    }

    void receive_request(const exchange_ptr& x) {
        const auto found = servers_.find(x->node);
        if (found == servers_.end()) return break_connection(x, "the node is down");
        x->trouble = "the node has not answered";
        found->second.open.try_emplace(x->number, x);
        if (found->second.code) serve(*found->second.code, x);
    }

    void serve(service_code& code, const exchange_ptr& x) {
        const auto send_reply = [this, x](const std::exception_ptr& thrown) {
            const error_code error = code_of(thrown);
            servers_.at(x->node).open.erase(x->number);
            transmit(*x, "the reply", [x, error] {
                x->trouble.clear();
                wake_client(*x, error);
            });
        };
        boost::asio::co_spawn(
            code.loop->get_executor(), [x, handle = code.handle.get()] { return x->work(handle); }, send_reply);
    }

    /// A client learns at once of a process that has ended, but not of a computer that has lost its power.
    void break_connection(const exchange_ptr& x, const char* why) {
        x->trouble = why;
        if (random_.one_in(2)) return;
        world_.after(draw(random_, latency_min, latency_max), trace_kind::network, nullptr, x->number,
                     [x] { wake_client(*x, errc::outcome_unknown); });
    }

    /// A late message may arrive after the time limit, and so after the client's next requests.
    void transmit(exchange& x, const std::string& message, task arrive) {
        const bool is_hit =
            world_.now().time_since_epoch() < plan_.faulty && random_.one_in(plan_.tuned.lost_answers_one_in);
        if (is_hit && random_.one_in(2)) {
            x.trouble = message + " was lost";
            return;
        }
        const duration longest = is_hit ? 2 * std::clamp(x.limit, latency_max, lateness_max / 2) : latency_max;
        x.trouble = message + " is late";
        world_.after(draw(random_, latency_min, longest), trace_kind::network, nullptr, x.number, std::move(arrive));
    }

    static void wake_client(exchange& x, error_code result) {
        x.result = result;
        x.deadline.cancel();
    }

    void end_call(const exchange& x, error_code error) {
        const std::string why = error == errc::outcome_unknown && !x.trouble.empty() ? ": " + x.trouble : "";
        const auto text = [node = x.node, error, why] {
            return name_of_call(node) + " -> " + (error ? text_of_error(error) + why : "done");
        };
        steps_.end_call(x.number, {error ? service_step::what::failed_call : service_step::what::call, x.client, text});
    }

    /// Rethrows an exception that has no error code.
    static error_code code_of(const std::exception_ptr& thrown) {
        if (!thrown) return {};
        try {
            std::rethrow_exception(thrown);
        } catch (const boost::system::system_error& e) {
            if (!e.code()) throw;
            return e.code();
        } catch (const std::system_error& e) {
            if (!e.code()) throw;
            return e.code();
        }
    }

    world& world_;
    const scenario& plan_;
    service_steps& steps_;
    random_generator random_;
    std::map<node_id, server> servers_;
};

}  // namespace lockstep::sim::detail
