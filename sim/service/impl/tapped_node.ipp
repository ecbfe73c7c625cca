#pragma once

#include <sim/service/tapped_node.hpp>

#include <sim/user_machine/machine_program.hpp>

#include <lockstep/cluster/embed/real_cluster.hpp>

#include <utility>

namespace lockstep::sim::detail {

/// Hides those functions of the node that the taps must see.
class node_with_taps : public machine_node<sim_policies<program_observer>> {
public:
    node_with_taps(node_system& s, const cluster_options& options, const tunables& tuned, const machine_kind& kind,
                   const node_taps& taps, program_observer& reports)
        : machine_node(options, kind, s.runtime, s.file_system, s.streams, reports, machine_tuning_of(tuned.node)),
          taps_(taps) {
        on_applied = taps.applied;
        on_installed = taps.installed;
    }

    void start(unique_function<void(start_result)> done) {
        machine_node::start([this, tell = std::move(done)](const start_result& r) {
            tell(r);
            taps_.started(r);
        });
    }
    std::uint64_t apply(machine_command command, duration timeout, answer_handler done) {
        auto tapped = [tap = taps_.command(command), tell = std::move(done)](error_code error, machine_answer answer) {
            error = tap(error, answer);
            tell(error, error ? machine_answer() : std::move(answer));
        };
        return machine_node::apply(std::move(command), timeout, std::move(tapped));
    }
    std::uint64_t read(read_kind kind, machine_reader reader, duration timeout, read_handler done,
                       lockstep::detail::wait_terms terms) {
        auto tapped = [tap = taps_.wait(name_of(kind, terms)), tell = std::move(done)](error_code error) {
            tap(error, "done");
            tell(error);
        };
        return machine_node::read(kind, std::move(reader), timeout, std::move(tapped), std::move(terms));
    }
    std::uint64_t lead(term_handler done) {
        return machine_node::lead([tap = taps_.wait("async_lead"), tell = std::move(done)](error_code error, term t) {
            tap(error, "term " + std::to_string(t.value));
            tell(error, t);
        });
    }
    std::uint64_t deposed(term mine, term_handler done) {
        auto tapped = [tap = taps_.wait("async_deposed"), tell = std::move(done)](error_code error, term t) {
            tap(error, "done");
            tell(error, t);
        };
        return machine_node::deposed(mine, std::move(tapped));
    }
    std::uint64_t events(std::uint64_t cursor, events_handler done) {
        auto tap = taps_.wait("async_events(cursor " + std::to_string(cursor) + ")");
        auto tapped = [ended = std::move(tap), tell = std::move(done)](error_code error, cluster_events news) {
            ended(error, "done");
            tell(error, std::move(news));
        };
        return machine_node::events(cursor, std::move(tapped));
    }
    std::uint64_t snapshot(snapshot_handler done) {
        auto tapped = [tap = taps_.wait("async_snapshot"), tell = std::move(done)](error_code error, log_index at) {
            tap(error, "done");
            tell(error, at);
        };
        return machine_node::snapshot(std::move(tapped));
    }
    std::uint64_t change_members(const member_change& change, duration timeout,
                                 unique_function<void(change_result)> done) {
        if (change.kind == member_change::what::transfer)
            return machine_node::change_members(change, timeout, std::move(done));
        done({change_result::what::refused, "the members of a simulated service are fixed"});
        return 0;
    }

private:
    static std::string name_of(read_kind kind, const lockstep::detail::wait_terms& terms) {
        if (terms.follows) return "async_follow(cursor " + std::to_string(terms.follows->cursor) + ")";
        if (kind == read_kind::until_true) return "async_wait";
        return kind == read_kind::local ? "async_read_local" : "async_read";
    }

    node_taps taps_;
};

struct tapped_parts {
    template <class... Arguments>
    explicit tapped_parts(const report_handler& reports, Arguments&... for_node)
        : observer{reports}, node(for_node..., observer) {}

    program_observer observer;
    node_with_taps node;
};

class real_tapped_node final : public embed::real_cluster<tapped_parts, tapped_node> {
public:
    using real_cluster::real_cluster;
    const raft::core* core() const override { return parts().node.core(); }
};

LOCKSTEP_DECL std::unique_ptr<tapped_node> make_tapped_node(node_system& system, const cluster_options& options,
                                                            const tunables& tuned, const machine_kind& kind,
                                                            const node_taps& taps, const report_handler& reports) {
    return std::make_unique<real_tapped_node>("founders", reports, system, options, tuned, kind, taps);
}

}  // namespace lockstep::sim::detail
