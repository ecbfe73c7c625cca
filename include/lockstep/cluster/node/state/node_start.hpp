// The first steps of every kind of node: it enrols if it has no id, and then opens its state directory on a lane.
#pragma once

#include <lockstep/cluster/member/former_members.hpp>
#include <lockstep/cluster/node/state/enrolment.hpp>
#include <lockstep/cluster/node/state/identity_store.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Each step calls its handler or refuses the member's start. Runs on the event loop. All objects passed by reference
/// must outlive it.
template <member_policies P>
class node_start {
public:
    node_start(member<P>& part, typename P::runtime& rt, typename P::file_system& fs, typename P::byte_streams& streams)
        : member_(part), rt_(rt), fs_(fs), streams_(streams), enrolment_(part, rt, fs, streams) {}
    void stop() {
        alive_.end();
        enrolment_.stop();
        if (former_members_) former_members_->stop();
    }

    /// Calls `done` with a state_request once the member has its id. enrolment::begin() describes the arguments.
    template <class Done>
    void identify(const std::string& join, std::function<start_result()> check, Done done) {
        if (member_.id() != no_node && join.empty()) return done(request(/*enrolled=*/false));
        enrolment_.begin(join, std::move(check), [this, done] { done(request(/*enrolled=*/true)); });
    }

    /// Runs `job` outside the event loop, and calls `done` with the opened_state that it returns.
    template <class Job, class Done>
    void open(Job job, Done done) {
        offload(rt_, lane::files, std::move(job), alive_.guard([this, done](auto opened) {
            if (opened.failure.code) return member_.life().refuse_start(std::move(opened.failure));
            if (const report& r = opened.copied; !r.text.empty()) member_.observe(r.severity, r.text, r.kind);
            done(std::move(opened));
        }));
    }

    /// Lets `found_anew` ask the former members, before the step that `with.may_leave` already has.
    void ask_before_leaving(member_start& with, inquiry kind) {
        prepare_leaving_ = std::move(with.may_leave);
        with.may_leave = [this, kind](const former_cluster& former, unique_function<void(start_result)> answer) {
            may_leave_ = std::move(answer);
            former_members_.emplace(member_.options(), former, kind, rt_, streams_)
                .ask([this, former](start_result why) {
                    if (why.code || !prepare_leaving_) end_asking(std::move(why));
                    else prepare_leaving_(former, [this](start_result outcome) { end_asking(std::move(outcome)); });
                });
        };
    }

private:
    void end_asking(start_result outcome) {
        if (former_members_) former_members_->stop();
        std::exchange(may_leave_, {})(std::move(outcome));
    }

    /// Blocking.
    static bool was_learner(typename P::file_system& fs, const std::string& state, node_id self) {
        auto directory = fs.open_directory(state);
        member_files files;
        if (!directory || read_member_files(fs, *directory, state, files).code) return false;
        return files.members && lists_learner(files.members->value, self);
    }

    state_request request(bool enrolled) {
        const std::uint64_t run = rt_.random();  // a separate statement fixes the order of the random() calls
        const disk_id fresh = disk_id::from(run, rt_.random());
        // A start with wrong members, without its log or without its port must change nothing.
        auto check = [&fs = fs_, options = member_.options(), listed = member_.members().listed(),
                      port = member_.try_listen()](const node_identity& stored) -> start_result {
            if (auto why = check_identity<typename P::byte_streams>(options, listed, stored); why.code) return why;
            if (founds_anew(stored, options.found_anew)) return port;  // a snapshot may be enough
            if (auto why = check_log<typename P::log_storage>(fs, options.directory, stored); why.code) return why;
            const bool needs_no_port = is_absent_address(port.code) && was_learner(fs, options.directory, stored.node);
            return needs_no_port ? start_result{} : port;
        };
        return {member_.id(), fresh, enrolled, std::move(check), run};
    }

    member<P>& member_;
    typename P::runtime& rt_;
    typename P::file_system& fs_;
    typename P::byte_streams& streams_;
    enrolment<P> enrolment_;
    std::optional<former_members<P>> former_members_;
    decltype(member_start::may_leave) prepare_leaving_;
    unique_function<void(start_result)> may_leave_;
    lifetime alive_;
};

}  // namespace lockstep
