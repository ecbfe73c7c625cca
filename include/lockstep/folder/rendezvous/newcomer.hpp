// A node that has a key and no cluster. It answers probes with "empty", and sends its own until a member has admitted
// it, or until it is the one to found the cluster. It never gives up.
#pragma once

#include <lockstep/cluster/member/changes/member_changes.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/rendezvous/prober.hpp>
#include <lockstep/transport/door.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::rendezvous {

/// Runs on the event loop. All objects passed by reference must outlive it. Destroying it drops the callbacks.
template <class Runtime, class Streams>
class newcomer {
public:
    /// Gets a committed configuration that lists the key, or nothing if the node is to found the cluster. It must
    /// destroy the newcomer, which is not empty any more.
    using handler = unique_function<void(std::optional<raft::configuration_at>)>;

    /// `key` is the one that the streams have.
    newcomer(Runtime& rt, Streams& streams, const settings& own, const public_key& key,
             unique_function<void(const report&)> observe)
        : rt_(rt), own_(own), key_(key), observe_(std::move(observe)), prober_(rt, streams, own), timer_(rt),
          door_(rt, streams, [this](const public_key& from, const shared_bytes& bytes, const auto& send) {
              send(encode(answer(from, bytes)));
          }) {}

    /// Fails if it cannot listen. A reader does not listen.
    result<> begin(const std::string& listen, handler done) {
        if (!own_.is_reader) LOCKSTEP_TRY(door_.listen(listen));
        done_ = std::move(done);
        look();
        return {};
    }

    /// The node may found a cluster, but not join one. If it finds one, it calls `refused`, which must destroy it.
    void instead_of_joining(unique_function<void()> refused) { refused_ = std::move(refused); }

    const std::string& waiting_for() const noexcept { return waits_for_; }

private:
    probe_answer answer(const public_key& from, const shared_bytes& bytes) const {
        return answer_to(decode_query(bytes.view()).value_or(probe_query{}), {from, key_}, own_, standing::empty);
    }

    void look() {
        prober_.look(key_, [this](const sightings& round) { act(decide(round, own_, key_)); });
    }

    void act(decision next) {
        switch (next.kind) {
            case decision::what::wait: return wait_for(next.waits_for, next.needs_person);
            case decision::what::found: return std::exchange(done_, {})(std::nullopt);
            case decision::what::join: break;
        }
        if (refused_) return std::exchange(refused_, {})();
        // The members are asked in turn, since one may be cut off from its leader.
        const sighting& chosen = next.members[turn_++ % next.members.size()];
        next.request.highest = chosen.answer.highest;
        prober_.ask({chosen.name}, key_, next.request, [this](const sightings& round) { asked(round.front()); });
    }

    void asked(const sighting& seen) {
        if (const std::string why = why_no_member(seen); !why.empty()) return wait_for(seen.name + " (" + why + ")");
        const auto outcome = decode_member_message<join_answer>(shared_bytes::copy_of(seen.answer.outcome));
        if (outcome && outcome->verdict == join_verdict::waiting)
            return wait_for("its admission: the cluster waits for " + outcome->text);
        if (outcome && outcome->verdict == join_verdict::refused)
            return wait_for("its admission, which the cluster refuses: " + outcome->text, /*needs_person=*/true);
        if (!outcome || owner_of(outcome->committed.value, key_) == no_node)
            return wait_for(seen.name + " (its answer is invalid)", /*needs_person=*/true);
        std::exchange(done_, {})(outcome->committed);
    }

    void wait_for(const std::string& what, bool needs_person = false) {
        timer_.set(rt_.now() + probe_interval, [this] { look(); });
        if (std::exchange(waits_for_, what) == what) return;
        observe_(report{needs_person ? report::level::warning : report::level::info, "this node waits for " + what});
    }

    Runtime& rt_;
    const settings& own_;
    public_key key_;
    unique_function<void(const report&)> observe_;
    handler done_;
    unique_function<void()> refused_;
    std::string waits_for_ = "the listed nodes to answer";
    std::uint64_t turn_ = rt_.random();  ///< random, so that a fleet of readers asks all members
    prober<Runtime, Streams> prober_;
    framing::timer<Runtime> timer_;
    framing::door<Runtime, Streams> door_;
};

}  // namespace lockstep::rendezvous
