// Implements hosted_cluster for a machine_node, whatever runtime that has.
#pragma once

#include <lockstep/cluster/embed/hosted_cluster.hpp>
#include <lockstep/cluster/embed/hosting.hpp>

#include <cstdint>
#include <utility>

namespace lockstep::embed {

/// `Interface` is hosted_cluster, or derives from it.
template <class Parts, class Interface = hosted_cluster>
class real_cluster : public hosting<Interface, Parts> {
    using hosting<Interface, Parts>::node;

public:
    using hosting<Interface, Parts>::hosting;

    void apply(machine_command command, duration timeout, call_ptr<machine_answer> pending) override {
        let_cancel(*pending, node().apply(std::move(command), timeout, [pending](error_code error, machine_answer a) {
            pending->complete(error, std::move(a));
        }));
    }
    void read(read_kind kind, machine_reader reader, duration timeout, call_ptr<> pending,
              lockstep::detail::wait_terms terms) override {
        let_cancel(*pending, node().read(
                                 kind, std::move(reader), timeout,
                                 [pending](error_code error) { pending->complete(error); }, std::move(terms)));
    }
    void snapshot(call_ptr<log_index> pending) override {
        let_cancel(*pending,
                   node().snapshot([pending](error_code error, log_index at) { pending->complete(error, at); }));
    }
    void events(std::uint64_t cursor, call_ptr<cluster_events> pending) override {
        let_cancel(*pending, node().events(cursor, [pending](error_code error, cluster_events news) {
            pending->complete(error, std::move(news));
        }));
    }
    void lead(call_ptr<term> pending) override {
        let_cancel(*pending, node().lead([pending](error_code error, term mine) { pending->complete(error, mine); }));
    }
    void deposed(term mine, call_ptr<> pending) override {
        let_cancel(*pending, node().deposed(mine, [pending](error_code error, term) { pending->complete(error); }));
    }
    cluster_status status() override { return node().status(); }
    cluster_metrics metrics() override { return node().metrics(); }
    lockstep::detail::cluster_overview overview() override { return node().overview(); }
    void stop() override {
        this->server.reset();
        node().stop();
    }
    void listen_to_events(unique_function<void()> listener) override { node().listen_to_events(std::move(listener)); }
    void abandon_calls() override { node().abandon_calls(); }

private:
    void let_cancel(call& pending, std::uint64_t ticket) {
        pending.on_cancel = [this, ticket, &pending] { node().give_up(ticket, pending.cancelled_with); };
        pending.ends_itself = true;
        pending.has_effect = [this, ticket] { return node().has_effect(ticket); };
    }
};

}  // namespace lockstep::embed
