// The last step of a node's start before the consensus core: replays the entries that earlier runs have applied, and
// refuses the start if this program applies them differently. So such a program serves nothing, and writes nothing.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/outcomes/replay_check.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/member/start/member_recovery.hpp>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class checked_replay {
public:
    using ready_handler = unique_function<void(const member_start&)>;

    checked_replay(Member& member, applied_machine<Member, Runtime>& machine) : member_(member), machine_(machine) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_log<Member>);
    }
    void stop() noexcept {
        alive_.end();
        with_ = {};  // it keeps the directory locked
    }

    /// Call once the machine has its stored state, and the log is open. Entries after `last_kept` are left alone.
    void begin(member_start with, std::shared_ptr<outcome_files<FileSystem>> files, log_index last_kept,
               ready_handler ready) {
        with_ = std::move(with);
        last_kept_ = last_kept;
        ready_ = std::move(ready);
        // What a node has recorded before it was outvoted is the wrong past. With a snapshot, its start is refused.
        if (with_.verdict.outvoted && with_.verdict.remedy.empty() && with_.snapshot.index != log_index{})
            return go_on();
        auto job = [from = std::move(files), is_wrong = with_.verdict.outvoted.has_value(), first = machine_.applied(),
                    log = member_.log().opened()](machine_state&) -> result<recorded_outcomes> {
            outcome_format::reader all = outcome_reader_for(log, first);
            LOCKSTEP_TRY(is_wrong ? from->discard() : from->read(all));
            return all.finish();
        };
        machine_.run(std::move(job), [this](result<recorded_outcomes> recorded) {
            const std::string& directory = member_.options().directory;
            if (!recorded)
                return member_.life().refuse_start(
                    {recorded.error(), directory + ": " + recorded.error().message(), start_option::directory});
            if (machine_.is_lost() || !with_.identity.founding) return go_on();
            check_ = std::make_shared<replay_check>(std::move(*recorded), directory);
            replay_after(machine_.applied().index);
        });
    }

private:
    static constexpr std::size_t piece_bytes = 4 << 20;

    log_index end() const { return std::min(check_->end().index, last_kept_); }
    void go_on() { ready_(std::exchange(with_, {})); }

    void replay_after(log_index reached) {
        if (reached >= end()) return finish(reached);
        auto take = [this](std::vector<log_record> records, const storage_error& error) {
            if (!records.empty()) return replay(std::move(records));
            member_.life().refuse_start(
                detail::unreadable_state(error.code ? error.code : make_error_code(errc::corrupt),
                                         "the Raft log cannot be read: " + storage_error_text(error)));
        };
        member_.log_storage().read(reached + 1, end(), piece_bytes, alive_.guard(std::move(take)));
    }

    void replay(std::vector<log_record> piece) {
        const log_index last = piece.back().index;
        const founding_record& founding = *with_.identity.founding;
        auto job = [check = check_, records = std::move(piece), origin = origin_of(founding), founders = founding.ids(),
                    stop = machine_.stopping()](machine_state& state) mutable -> storage_error {
            state.set_origin(origin);
            state.found(founders);
            for (log_record& record : records) {
                if (*stop) break;
                if (storage_error failure = check->apply(state, to_entry(std::move(record))); failure.code)
                    return failure;
            }
            return {};
        };
        machine_.run(std::move(job), [this, last](const storage_error& failure) {
            if (failure.code) member_.life().refuse_start({failure.code, failure.detail});
            else replay_after(last);
        });
    }

    void finish(log_index reached) {
        const log_position last = check_->end();
        struct checked {
            storage_error failure;
            installed_state state;
        };
        auto job = [check = std::move(check_)](machine_state& state) {
            return checked{check->finish(state), detail::installed_state_of(state)};
        };
        machine_.run(std::move(job), [this, reached, last](checked found) {
            auto& [failure, state] = found;
            if (failure.code) return member_.life().refuse_start({failure.code, failure.detail});
            if (reached > machine_.applied().index) {
                machine_.replayed(reached, std::move(state));
                if (reached == last.index && reached > with_.committed.index) with_.committed = last;
            }
            go_on();
        });
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    member_start with_;
    log_index last_kept_;
    ready_handler ready_;
    std::shared_ptr<replay_check> check_;
    lifetime alive_;
};

}  // namespace lockstep
