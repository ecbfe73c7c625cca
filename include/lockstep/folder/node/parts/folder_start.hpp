// The steps of a folder_node before its member starts: it learns its id, and opens its state directory and its tree.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/node/state/node_start.hpp>
#include <lockstep/folder/node/parts/folder_rendezvous.hpp>
#include <lockstep/folder/node/parts/joining_files.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>

#include <optional>
#include <utility>

namespace lockstep::detail {

/// Call identify(), open_state() and open_tree(), in this order. Each calls its handler or refuses the member's start.
/// `Tree` is a replicated_tree. Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P, class Tree>
class folder_start {
    using state_type = state_directory<typename P::file_system>;

public:
    folder_start(member<P>& part, Tree& tree, typename P::runtime& rt, typename P::file_system& fs,
                 typename P::byte_streams& streams, const node_options& options)
        : member_(part), tree_(tree), rt_(rt), fs_(fs), streams_(streams), options_(options) {}
    void stop() {
        rendezvous_.stop();
        first_steps_.stop();
        alive_.end();
    }

    /// Begins the member's start, whose result goes to `started`. Calls `done` with a state_request once the member has
    /// its id.
    template <class Done>
    void identify(unique_function<void(start_result)> started, Done done) {
        rendezvous_.start(std::move(started), [this, done] {
            auto check = [&fs = fs_, options = options_] { return state_locks(fs, options).check(); };
            first_steps_.identify(options_.join, std::move(check), done);
        });
    }

    /// Calls `done` with a state_directory::opened. Precondition: the options have the id of the request.
    template <class Done>
    void open_state(const state_request& request, Done done) {
        first_steps_.open([&fs = fs_, options = options_, request] { return state_type::open(fs, options, request); },
                          std::move(done));
    }

    /// Loads the snapshot and opens the log. Completes `with` for member::start(), and passes it to `ready`.
    void open_tree(typename state_type::opened& opened, member_start with, unique_function<void(member_start)> ready) {
        ready_ = std::move(ready);
        with.has_files = true;
        const bool may_join = with.identity.session == 0 && !with.files.is_keyed();
        if (may_join && !opened.state->is_taking()) unless_founder_ = check_joining_files(fs_, options_);
        with.note.find_journal_end = [journal = opened.state->journal()] {
            return journal_end{journal->salt(), journal->durable_records()};
        };
        if (!options_.found_anew_unasked) first_steps_.ask_before_leaving(with, inquiry::thorough);
        tree_.open(opened.snapshot, opened.writer(),
                   [this, with = std::move(with)]() mutable { recall_commits(std::move(with)); });
    }

    /// Call when the cluster is known, since only then does a node without keys learn whether it is a founder. Returns
    /// true, and stops the node, if it must not join with its files.
    bool refuses_files() {
        if (!unless_founder_.code || member_.members().is_founder()) return false;
        rt_.post(alive_.guard([this] { member_.life().fail_with(unless_founder_); }));
        return true;
    }

    void fill(node_status& s) const { rendezvous_.fill(s); }

private:
    void recall_commits(member_start with) {
        const bool is_raised = with.files.members && with.files.members->value.log_format >= shapes_log_format;
        if (!with.identity.founding || (!is_raised && options_.spare_max == all_spares)) return ready_(std::move(with));
        const cluster_id cluster = with.identity.founding->cluster;
        tree_.recall(cluster, [this, start = std::move(with)](log_position last) mutable {
            start.committed = last;
            ready_(std::move(start));
        });
    }

    member<P>& member_;
    Tree& tree_;
    typename P::runtime& rt_;
    typename P::file_system& fs_;
    typename P::byte_streams& streams_;
    const node_options& options_;
    node_start<P> first_steps_{member_, rt_, fs_, streams_};
    folder_rendezvous<P> rendezvous_{member_, rt_, fs_, streams_, options_};
    unique_function<void(member_start)> ready_;
    start_result unless_founder_;
    lifetime alive_;
};

}  // namespace lockstep::detail
