// Keeps a founder that has lost its state from founding a second cluster. The guard runs before the node writes anything.
//
// One of several founders hears of its cluster from the others. A node that founds alone knows nobody to ask. But the
// members that came later keep dialling its address, so it listens there first.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/transport/member_listener.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// What a node must heed if its state directory is empty.
struct founding_rules {
    std::string directory{};
    std::string listen{};
    bool is_keyed = false;
    bool is_forbidden = false;
    duration wait{};
};

/// `Options` are cluster_options or node_options. `has_peers`: another option than `founders` names further founders.
template <class Options>
founding_rules founding_rules_of(const Options& o, std::string state_directory, bool has_peers = false) {
    const bool is_listed = o.founders.empty() || std::ranges::contains(o.founders, o.id, &peer_address::node);
    if (!is_listed || !o.join.empty() || !o.found_anew.empty()) return {};
    const bool listens_alone = o.founders.size() <= 1 && !has_peers && !o.listen.empty();
    return {.directory = std::move(state_directory),
            .listen = o.listen,
            .is_keyed = o.id == no_node,
            .is_forbidden = !o.may_found,
            .wait = listens_alone ? o.founding_wait : duration::zero()};
}

/// Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P>
class founding_guard {
public:
    founding_guard(typename P::runtime& rt, typename P::file_system& fs, typename P::byte_streams& streams)
        : rt_(rt), fs_(fs), streams_(streams) {}

    /// Calls `done` once, perhaps inside this call. After an error, the node must not start.
    void check(founding_rules rules, unique_function<void(start_result)> done) {
        if (!rules.is_forbidden && rules.wait <= duration::zero()) return done({});
        rules_ = std::move(rules);
        done_ = std::move(done);
        auto job = [&fs = fs_, path = rules_.directory] { return look_for_state(fs, path); };
        offload(rt_, lane::files, std::move(job), alive_.guard([this](error_code error) {
            if (error == errc::io_error || lockstep::detail::is_shortage(error))
                finish({error, rules_.directory + ": " + error.message(), start_option::directory});
            else if (error != errc::not_found) finish({});  // the start meets a lasting error again, and explains it
            else if (rules_.is_forbidden) finish(refusal("may_found is false"));
            else listen();
        }));
    }
    /// No callback follows.
    void stop() {
        alive_.end();
        listener_.reset();
    }

private:
    /// Returns not_found only if the directory is certain to hold no state. Blocking.
    static error_code look_for_state(typename P::file_system& fs, const std::string& path) {
        auto state = fs.open_directory(path);
        if (!state) return state.error();
        for (const std::string_view name : {identity_file_name, members_file_name, rescued_directory_name})
            if (const error_code error = fs.status_at(*state, name).error(); error != errc::not_found) return error;
        return errc::not_found;
    }

    void listen() {
        if constexpr (secure_streams<typename P::byte_streams>)
            if (rules_.is_keyed) streams_.set_key(streams_.new_key());  // the enrolment replaces it
        auto& listener = listener_.emplace(streams_);
        if (const auto up = listener.listen(rules_.listen); !up)
            return finish(
                {up.error(), "cannot listen on " + rules_.listen + ": " + up.error().message(), start_option::listen});
        rt_.schedule(deadline_after(rt_.now(), rules_.wait), alive_.guard([this, &listener] {
            finish(listener.has_met_member() ? refusal("a member of a cluster dials " + rules_.listen)
                                             : start_result{});
        }));
    }

    start_result refusal(const std::string& reason) const {
        const std::string remedy = rules_.is_keyed ? "set `join` to an invitation from async_invite(id) of a member"
                                                   : "give it a new id, and call async_replace_member() on a member";
        return {errc::wrong_cluster, rules_.directory + " holds no state, and " + reason +
                                         ": this node founds no cluster. If it has lost its state, " + remedy};
    }

    void finish(start_result outcome) {
        listener_.reset();
        std::exchange(done_, {})(std::move(outcome));
    }

    typename P::runtime& rt_;
    typename P::file_system& fs_;
    typename P::byte_streams& streams_;
    founding_rules rules_;
    unique_function<void(start_result)> done_;
    std::optional<framing::member_listener<typename P::byte_streams>> listener_;
    lifetime alive_;
};

}  // namespace lockstep
