// Gives a node without a configured id its id, before its state directory is opened. The id comes from the identity
// file, or from an inviter, or is 1 for the founder of a new cluster.
//
//   key stored ─► join request ─► members stored ─► the node starts, and writes its identity
//
// After a crash at any point the next start goes on: an inviter answers a listed key again, and stored members give the
// id of the key.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/changes/grant.hpp>
#include <lockstep/cluster/member/changes/invitations.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/cluster/node/state/enrolment_files.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/secure_streams.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <member_policies P>
class enrolment {
    using files_type = enrolment_files<typename P::file_system>;

public:
    enrolment(member<P>& part, typename P::runtime& rt, typename P::file_system& fs, typename P::byte_streams& streams)
        : member_(part), rt_(rt), fs_(fs), streams_(streams) {}

    /// Sets the member's id and calls `enrolled`, or refuses the member's start. `join` is an invitation, or empty.
    /// `check` makes the node's own checks before anything is written. It runs outside the event loop.
    void begin(const std::string& join, std::function<start_result()> check, unique_function<void()> enrolled) {
        enrolled_ = std::move(enrolled);
        files_ = std::make_shared<files_type>(fs_, member_.options().directory);
        join_ = join;
        work(
            [check = std::move(check)](files_type& files) {
                start_result checked = check();
                return checked.code ? checked : files.read();
            },
            [this] { examine(); });
    }
    void stop() {
        alive_.end();
        files_.reset();
    }

private:
    static constexpr node_id founder{1};

    void examine() {
        if (member_.id() != no_node)
            return refuse(errc::invalid_argument, "a node that joins gets its id from the cluster");
        invitation_ = parse_invitation(join_);
        if (!join_.empty() && !invitation_)
            return refuse(errc::invalid_argument,
                          "expected HOST:PORT/ and 52 letters and digits, as the inviter printed them");
        if (auto why = check_options(); why.code) return member_.life().refuse_start(std::move(why));
        if (files_->identity() && !invitation_) return finish(files_->identity()->node);
        if constexpr (member<P>::can_have_keys) {
            if (files_->identity()) return files_->is_copy() ? examine_copy() : examine_established();
            if (files_->held().key) return enrol_again();
            // The probes have stored a key. A new one would found a cluster without asking anybody.
            if (member_.options().has_names)
                return member_.life().refuse_start(
                    {errc::not_found, member_.options().directory + " vanished during the start"});
            if (auto why = member_.try_listen(); why.code) return member_.life().refuse_start(std::move(why));
            const key_purpose purpose = invitation_ ? purpose_of_join() : key_purpose::founding;
            work([key = streams_.new_key(), purpose](files_type& files) { return files.create(key, purpose); },
                 [this] { enrol(); });
        } else {
            member_.life().refuse_start(
                {errc::unsupported, "a node needs an id, unless its policies have secure streams"});
        }
    }

    start_result check_options() const {
        const member_options& options = member_.options();
        // The inviter would list this node's key, and hand it the members of the cluster that it has left.
        if (invitation_ && !options.found_anew.empty())
            return {errc::invalid_argument, "a node that founds a cluster anew takes no invitation",
                    start_option::found_anew};
        if (files_->identity() || invitation_) return {};
        if (options.reader && !files_->held().members) return no_reader_failure(options.directory);
        if (!options.found_anew.empty()) return check_new_state<typename P::byte_streams>(options);
        if (options.founders.empty()) return {};
        return {errc::invalid_argument, "a new node with a list of founders needs an id", start_option::peers};
    }

    /// Only the inviter knows whether the invitation is for a learner, which needs none.
    bool may_lack_address() const { return !member_.options().reader && member_.links().own_address().empty(); }

    void refuse_for_address() {
        const option_names& names = member_.options().names;
        refuse(errc::invalid_argument, "this node needs an address that the others can reach. Give " + names.listen +
                                           ", and also " + names.advertise +
                                           " if it listens on all addresses. Only a node that is invited as a learner "
                                           "needs none");
    }

    key_purpose purpose_of_join() const { return member_.options().take ? key_purpose::taking : key_purpose::joining; }

    /// An earlier attempt has left a key. If either attempt has the option `take`, the node takes.
    void enrol_again() {
        if (!member_.options().take) return enrol();
        work([](files_type& files) { return files.set_purpose(key_purpose::taking); }, [this] { enrol(); });
    }

    void enrol() {
        key_ = streams_.set_key(*files_->held().key);
        if (const auto& members = files_->held().members) return finish_as_listed(members->value);
        if (!invitation_ && is_for_joining(files_->held().purpose))
            return refuse(errc::invalid_argument, "this node has begun to join a cluster: start it with an invitation "
                                                  "again. To found a cluster instead, remove " +
                                                      member_.options().directory);
        if (!invitation_) return finish(founder);
        if (auto why = member_.try_listen(); why.code) return member_.life().refuse_start(std::move(why));
        ask([this](const result<join_answer>& answer) {
            if (answer && answer->verdict == join_verdict::admitted)
                return store(answer->committed, [this] { finish_as_listed(files_->held().members->value); });
            // A key that the leader may yet list must stay, because the invitation admits no other.
            const bool may_be_listed =
                answer ? answer->verdict == join_verdict::waiting
                       : answer.error() == errc::timed_out || answer.error() == errc::connection_lost ||
                             answer.error() == errc::end_of_stream || answer.error() == errc::corrupt;
            const error_code verdict = may_be_listed ? errc::timed_out : errc::permission_denied;
            auto fail = [this, answer, verdict] {
                if (answer && answer->text == addressless_newcomer_text && may_lack_address()) refuse_for_address();
                else refuse(answer ? verdict : answer.error(), explain(answer));
            };
            if (may_be_listed) return fail();
            work([](files_type& files) { return files.undo(); }, std::move(fail));
        });
    }

    /// A copy with an unused invitation is meant to be a new member, and must not run as its original. The question
    /// comes from a new key, since the inviter admits a member's key whatever invitation it shows.
    void examine_copy() {
        key_ = streams_.set_key(streams_.new_key());
        ask([this](const result<join_answer>& answer) {
            if (!answer || answer->verdict != join_verdict::has_cluster) return examine_established();
            refuse_state(member_.options().directory + " is a copy of the state of " +
                         node_text(files_->identity()->node) + ", and cannot join as a new member");
        });
    }

    /// Ids are never used again. So an inviter that lists a member which this node knows to be gone is behind, or
    /// belongs to the cluster that this node has left by `found_anew`.
    static bool succeeds(const raft::configuration_at& told, const raft::configuration_at& stored) {
        const auto is_gone = [&](const auto& listed) { return stored.value.has_removed(listed.first); };
        return told.index > stored.index && std::ranges::none_of(told.value.members, is_gone);
    }

    /// The option `join` may stay in a service file, so an invitation that has ended does not keep a member from starting.
    void examine_established() {
        const auto& members = files_->held().members;
        const auto& key = files_->held().key;
        const auto start = [this] { finish(files_->identity()->node); };
        if (!members && is_for_joining(files_->held().purpose)) return start();  // its log has the members
        if (!members || !key) return refuse_state(explain(join_answer{join_verdict::has_cluster}));
        for (const auto& [node, record] : members->value.members)
            if (hash_of(record.key) == invitation_->inviter) return start();
        if (may_lack_address()) return start();
        key_ = streams_.set_key(*key);
        ask([this, start, stored = *members](const result<join_answer>& answer) {
            if (answer && answer->verdict == join_verdict::has_cluster) return refuse_state(explain(answer));
            if (!answer || answer->verdict != join_verdict::admitted)
                member_.observe(report::level::warning,
                                "this node stays in its cluster, and ignores the invitation: " + explain(answer));
            else if (succeeds(answer->committed, stored)) return store(answer->committed, start);
            start();
        });
    }

    void ask(unique_function<void(result<join_answer>)> answered) {
        const auto from = member_.options().reader ? join_request::sender::reader : join_request::sender::upgraded;
        const join_request request{invitation_->secret, member_.links().own_address(), files_->identity().has_value(),
                                   from};
        member_.ask_to_join(*invitation_, request,
                            alive_.guard([this, answered = std::move(answered)](result<join_answer> answer) {
                                const bool lacks_key = answer && answer->verdict == join_verdict::admitted &&
                                                       owner_of(answer->committed.value, key_) == no_node;
                                if (lacks_key) answer = make_error_code(errc::corrupt);
                                answered(std::move(answer));
                            }));
    }

    std::string explain(const result<join_answer>& answer) const {
        const std::string who = "the node at " + invitation_->address;
        if (answer.error() == errc::wrong_node)
            return "the invitation is wrong: " + who + " has another key. Check that the invitation was copied whole";
        if (!answer) return "no answer from the inviter at " + invitation_->address + ": " + answer.error().message();
        switch (answer->verdict) {
            case join_verdict::used: return "the invitation was used by another node. Ask for a new one";
            case join_verdict::expired: return "the invitation has expired. Ask for a new one";
            case join_verdict::has_cluster: return "this node belongs to another cluster, or was removed from this one";
            case join_verdict::refused: return "the cluster refuses this node: " + answer->text;
            case join_verdict::waiting:
                return "the cluster waits for " + answer->text + ". Try again with the same invitation";
            case join_verdict::unknown:
            case join_verdict::admitted: break;
        }
        return "the invitation is wrong: " + who + " did not give it, or has restarted since. Ask for a new one";
    }

    void store(const raft::configuration_at& members, unique_function<void()> done) {
        work([members](files_type& files) { return files.store(members); }, std::move(done));
    }

    /// Runs `job` outside the event loop, and then `done` unless the job refuses the start.
    void work(std::function<start_result(files_type&)> job, unique_function<void()> done) {
        offload(rt_, lane::files, files_type::job_on(files_, std::move(job)),
                alive_.guard([this, done = std::move(done)](start_result why) {
                    if (why.code) member_.life().refuse_start(std::move(why));
                    else done();
                }));
    }

    void refuse(error_code code, std::string text) {
        member_.life().refuse_start({code, std::move(text), start_option::join});
    }
    void refuse_state(const std::string& why) {
        member_.life().refuse_start(needs_new_state(errc::wrong_cluster, why, start_option::join));
    }

    void finish_as_listed(const raft::configuration& members) {
        const node_id id = owner_of(members, key_);
        if (id != no_node) return finish(id);
        member_.life().refuse_start(needs_new_state(errc::corrupt, "the stored members do not list this node's key"));
    }

    void finish(node_id id) {
        files_.reset();  // releases the lock, which the node takes next
        member_.set_id(id);
        enrolled_();
    }

    member<P>& member_;
    typename P::runtime& rt_;
    typename P::file_system& fs_;
    typename P::byte_streams& streams_;
    std::shared_ptr<files_type> files_;  ///< the event loop reads it only between jobs
    std::string join_;
    std::optional<invitation> invitation_;
    public_key key_;
    unique_function<void()> enrolled_;
    lifetime alive_;
};

}  // namespace lockstep
