// What the options `cluster`, `secret` and `reader_secret` add to a folder_node.
//
//   key stored ─► probes ─┬─► admitted: members stored ─┬─► the enrolment ─► the member answers probes
//                         └─► the key may found ────────┘
//
// A node counts as empty until it has stored members or an identity. So after a crash it probes again, with its key.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/cluster/node/state/enrolment_files.hpp>
#include <lockstep/folder/node/parts/joining_files.hpp>
#include <lockstep/folder/node/parts/rendezvous_options.hpp>
#include <lockstep/folder/node/parts/server_options.hpp>
#include <lockstep/folder/node/state/state_locks.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/rendezvous/address_finder.hpp>
#include <lockstep/folder/rendezvous/admission.hpp>
#include <lockstep/folder/rendezvous/newcomer.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P>
class folder_rendezvous {
    using runtime_type = typename P::runtime;
    using streams_type = typename P::byte_streams;
    using files_type = enrolment_files<typename P::file_system>;

public:
    folder_rendezvous(member<P>& part, runtime_type& rt, typename P::file_system& fs, streams_type& streams,
                      const node_options& options)
        : member_(part), rt_(rt), fs_(fs), streams_(streams), options_(options) {}

    /// Begins the member's start, whose result goes to `started`. Calls `enrol` once the state directory says which
    /// node this is, or at once without the option `cluster`. Otherwise it refuses the start.
    void start(unique_function<void(start_result)> started, unique_function<void()> enrol) {
        // Without keys, clang would warn that a named capture of `this` is unused.
        member_.begin_start([&, tell = std::move(started)](start_result outcome) {
            if constexpr (member<P>::can_have_keys)
                if (!outcome.code) serve();
            tell(std::move(outcome));
        });
        const std::string wrong = check_rendezvous_options(options_, &member<P>::is_address);
        start_result refusal =
            wrong.empty() ? detail::check_server_options(fs_, options_) : start_result{errc::invalid_argument, wrong};
        if (!refusal.code) refusal = detail::check_first_start(fs_, options_);
        if (refusal.code) return rt_.post(alive_.guard([this, refusal] { member_.life().refuse_start(refusal); }));
        if constexpr (member<P>::can_have_keys)
            if (!own_.names.empty() && options_.found_anew.empty()) return examine(std::move(enrol));
        enrol();
    }
    void stop() {
        alive_.end();
        newcomer_.reset();
        finder_.reset();
        files_.reset();
    }

    void fill(node_status& s) const {
        if (!newcomer_) return;
        s.set_state(node_state::waiting);
        s.waiting_for = newcomer_->waiting_for();
    }

private:
    void examine(unique_function<void()> enrol) {
        enrol_ = std::move(enrol);
        files_ = std::make_shared<files_type>(fs_, state_path(options_));
        auto open = [&fs = fs_, options = options_, key = streams_.new_key(),
                     port = member_.try_listen()](files_type& files) -> start_result {
            if (auto why = state_locks(fs, options).check(); why.code) return why;
            if (auto why = files.read(); why.code || !is_empty(files)) return why;
            if (auto why = check_unused(fs, options); why.code) return why;
            if (port.code) return port;
            if (!files.held().key) return files.create(key, options.take ? key_purpose::taking : key_purpose::joining);
            return options.take ? files.set_purpose(key_purpose::taking) : start_result{};
        };
        work(std::move(open), [this] { is_empty(*files_) ? meet() : finish(); });
    }

    static bool is_empty(const files_type& files) { return !files.identity() && !files.held().members; }

    /// A forgotten mount of the state directory must not replace a member. Blocking.
    static start_result check_unused(typename P::file_system& fs, const node_options& options) {
        auto control = fs.open_directory(options.directory + "/" + std::string(sync::control_directory));
        if (!control || !fs.status_at(*control, sync::marker_name)) return {};
        return {errc::wrong_cluster, options.directory +
                                         " belongs to a cluster, but its node's state is missing from " +
                                         state_path(options) + ". Mount or restore it. If it is lost, remove " +
                                         options.directory + "/.lockstep"};
    }

    void meet() {
        newcomer_.emplace(rt_, streams_, own_, streams_.set_key(*files_->held().key),
                          [this](const report& r) { member_.observe(r.severity, r.text); });
        // The node learns only from the others whether it founds or joins. It must not even ask if it may not join.
        const bool takes = files_->held().purpose == key_purpose::taking;
        if (start_result why = takes ? start_result{} : detail::check_joining_files(fs_, options_); why.code)
            newcomer_->instead_of_joining([this, why] { refuse(why); });
        const result<> up = newcomer_->begin(options_.listen, [this](const auto& members) { met(members); });
        if (up) return turn_while_waiting();
        member_.life().refuse_start(
            {up.error(), "cannot listen on " + options_.listen + ": " + up.error().message(), start_option::listen});
    }

    /// The member's own turns begin with its start. Without turns, no barrier would time out.
    void turn_while_waiting() {
        if (!newcomer_) return;
        member_.turn_soon();
        rt_.schedule(rt_.now() + options_.formation_interval, alive_.guard([this] { turn_while_waiting(); }));
    }

    /// Leaves no state behind. Precondition: the node has not asked for its admission.
    void refuse(start_result why) {
        newcomer_.reset();
        work([](files_type& files) { return files.undo(); },
             [this, refusal = std::move(why)] { member_.life().refuse_start(refusal); });
    }

    void met(const std::optional<raft::configuration_at>& members) {
        if (start_result why = members ? start_result{} : detail::check_founding_files(fs_, options_); why.code)
            return refuse(std::move(why));
        newcomer_.reset();
        member_.observe(report::level::info, members ? "the cluster has admitted this node"
                                                     : "all listed nodes are empty: this one founds the cluster");
        work([members](files_type& files) { return members ? files.store(*members) : files.let_key_found(); },
             [this] { finish(); });
    }

    void finish() {
        files_.reset();  // releases the lock, which the enrolment takes next
        std::exchange(enrol_, {})();
    }

    void serve() {
        if ((own_.secret.empty() && own_.reader_secret.empty()) || !member_.records().files().is_keyed()) return;
        member_.changes().on_probe(
            [this](const public_key& key, const shared_bytes& bytes, unique_function<void(shared_bytes)> send) {
                rendezvous::answer_probe(member_, own_, key, bytes, std::move(send));
            });
        if (!own_.names.empty() && !member_.life().stopped()) finder_.emplace(member_, rt_, streams_, own_).watch();
    }

    /// Runs `job` outside the event loop, and then `done` unless the job refuses the start.
    void work(std::function<start_result(files_type&)> job, unique_function<void()> done) {
        offload(rt_, lane::files, files_type::job_on(files_, std::move(job)),
                alive_.guard([this, done = std::move(done)](start_result why) {
                    if (why.code) member_.life().refuse_start(std::move(why));
                    else done();
                }));
    }

    member<P>& member_;
    runtime_type& rt_;
    typename P::file_system& fs_;
    streams_type& streams_;
    const node_options& options_;
    const rendezvous::settings own_{.names = rendezvous::full_names(options_.cluster, options_.listen),
                                    .secret = options_.secret,
                                    .reader_secret = options_.reader_secret,
                                    .advertise = member_.links().own_address(),
                                    .is_reader = options_.reader,
                                    .may_found = options_.may_found};
    std::shared_ptr<files_type> files_;  ///< the event loop reads it only between jobs
    unique_function<void()> enrol_;
    std::optional<rendezvous::newcomer<runtime_type, streams_type>> newcomer_;
    std::optional<rendezvous::address_finder<member<P>, runtime_type, streams_type>> finder_;
    lifetime alive_;
};

}  // namespace lockstep
