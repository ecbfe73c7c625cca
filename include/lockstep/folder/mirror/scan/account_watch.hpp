// Asks again for the accounts that scans could not name, and has their paths scanned once there is an answer.
//
//   no answer yet    A file that needs the name waits, unless the node matches numbers. A directory and a move go with
//                    the bare number, since other paths depend on them.
//   "no such number" The edit goes with the bare number. That is also what an outage of sssd looks like.
//
// A bare number carries the id of its sender. That node finds it in the committed tree, and sends the name as soon as it
// has one.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/barrier/edit_flushes.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/scan/rename_evidence.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class account_watch {
public:
    /// `asked` is called whenever a round of look-ups has ended.
    account_watch(Context& context, std::function<void()> asked) : context_(context), asked_(std::move(asked)) {}

    /// Call with each finding. Returns true if it must wait. Its path is scanned again later.
    bool withholds(const sync::finding& found, std::uint64_t generation) {
        if (found.metadata.unanswered.empty() || found.metadata.yields) return false;
        if (context_.rights.metadata.owners != owner_matching::names) return false;
        const sync::known_record known = local_.find(found.entry);
        const bool keeps_accounts = known && known->type == sync::entry_type_of(found.disk.type) &&
                                    known->seen->only(account_parts) == found.metadata.seen->only(account_parts);
        if (keeps_accounts) return false;
        for (const sync::bare_account& account : found.metadata.unanswered)
            if (awaited_.try_emplace(account, false).second) ask_soon();
        next_generation_ = older_generation(next_generation_, generation);
        if (!can_wait(found, known)) return false;
        sometimes(probe::file_waited_for_account);
        sync::finding waiting;
        waiting.what = kind::withheld;
        waiting.why_withheld = sync::skip_reason::awaits_account;
        waiting.path = found.path;
        waiting.entry = found.entry;
        context_.tracker.find(waiting, generation);
        return true;
    }

    /// A name travels as a change of the owner or the ACL, which would undo another node's change. So the node must have
    /// caught up just now, and the cluster must still have what it was sent.
    bool may_send_late_names(const sync::finding& found, const sync::local_record& known) {
        if (found.what == kind::moved || found.metadata.yields) return false;
        if (!sync::has_late_names(self(), known, *found.metadata.named)) return false;
        const folder::entry* const e = context_.committed.find(known.id);
        if (!e || (context_.rights.metadata.outdated(known.metadata, e->metadata) & account_parts) != 0) return false;
        if (context_.now() >= current_until_) return false;
        if (context_.now() + current_for / 2 >= current_until_ && !std::exchange(renews_, true))
            context_.rt.post(alive_.guard([this] { catch_up([this](bool) { renews_ = false; }); }));
        sometimes(probe::name_sent_late);
        return true;
    }

    /// Call with each committed entry that has changed.
    void note_owed(const folder::entry& e) {
        if (!context_.rights.metadata.has_owners()) return;
        for (const sync::bare_account& account : sync::owed_by(self(), *e.metadata))
            if (owed_.insert(account).second) ask_soon();
    }

    /// A barrier waits for a fresh round, so that it covers the accounts that were made before it.
    void barrier_begins() {
        if (awaited_.empty() && owed_.empty()) return;
        next_generation_ = older_generation(next_generation_, context_.generation);
        due_ = context_.now();
    }

    /// Call between two scans.
    void turn() {
        if (!context_.rights.metadata.has_owners()) return;
        if (!std::exchange(has_read_tree_, true)) read_tree();
        if (next_due() <= context_.now()) ask();
    }

    time_point next_due() const { return is_asking_ ? never : due_; }
    std::optional<std::uint64_t> oldest_generation() const { return older_generation(generation_, next_generation_); }

    std::string explain(sync::skip_reason why) const {
        if (why != sync::skip_reason::awaits_account || awaited_.empty()) return sync::explain(why);
        constexpr std::size_t named_max = 4;
        std::string text = "it waits for the directory service, which has not answered for ";
        std::size_t named = 0;
        for (const auto& [account, has_failed] : awaited_) {
            if (named == named_max) return text + " and others";
            text += (named++ == 0 ? "" : ", ") + account.text();
        }
        return text;
    }

    void add_waiting(left_out& edits) const {
        if (!has_failed()) return;
        const std::string why = explain(sync::skip_reason::awaits_account);
        for_each_waiting([&](const std::string& path) { edits.add(path, barrier_failure::unreadable, why); });
    }

    void fill(mirror_status& status) const {
        std::uint64_t& count = has_failed() ? status.unreadable : status.hints;
        for_each_waiting([&](const std::string&) { ++count; });
    }

private:
    using kind = sync::finding::kind;
    using answers = std::map<sync::bare_account, error_code>;

    static constexpr metadata_parts account_parts = owner_part | acls_part;
    /// The pause between two rounds doubles from the first value up to one of the others.
    static constexpr duration pause_min = std::chrono::milliseconds(100);
    static constexpr duration awaited_pause_max = std::chrono::seconds(1);
    static constexpr duration owed_pause_max = std::chrono::seconds(8);
    /// Numbers may stay without names for good, as on the volumes of containers. They take turns.
    static constexpr std::size_t owed_per_round_max = 256;
    static constexpr duration current_for = std::chrono::seconds(1);

    /// After `mv a b`, the removal of `a` would not wait for `b`. And only a stat result leads scans back to a file.
    bool can_wait(const sync::finding& found, const sync::known_record& known) const {
        if (found.disk.type == file_type::directory || found.what == kind::moved) return false;
        if (known && (known->type == folder::entry_type::directory || sync::same_state(known->disk, found.disk)))
            return false;
        const sync::known_record other = local_.find_inode(found.disk, sync::parent_entry(local_, found.path));
        return !other || other->id == found.entry;
    }

    bool has_failed() const {
        return std::ranges::any_of(awaited_, [](const auto& one) { return one.second; });
    }

    template <class Visit>
    void for_each_waiting(Visit visit) const {
        if (awaited_.empty()) return;
        for (const auto& [path, why] : context_.tracker.skipped())
            if (why == sync::skip_reason::awaits_account) visit(path);
    }

    node_id self() const { return context_.rights.metadata.self; }

    void read_tree() {
        context_.committed.for_each([this](const folder::entry& e) { note_owed(e); });
        if (!owed_.empty()) barrier_begins();
    }

    void ask_soon() {
        pause_ = pause_min;
        due_ = std::min(due_, context_.now() + pause_);
    }

    answers next_questions() {
        answers questions;
        for (std::size_t left = std::min(owed_.size(), owed_per_round_max); left > 0; --left) {
            const auto next = owed_.upper_bound(last_owed_);
            last_owed_ = next == owed_.end() ? *owed_.begin() : *next;
            questions.try_emplace(last_owed_);
        }
        for (const auto& [account, has_failed] : awaited_) questions.try_emplace(account);
        return questions;
    }

    void ask() {
        is_asking_ = true;
        due_ = never;
        generation_ = std::exchange(next_generation_, std::nullopt);
        auto job = [&fs = context_.fs, all = next_questions()]() mutable {
            std::ignore = fs;  // unused if it has no accounts
            if constexpr (stores_metadata<typename Context::file_system_type>)
                for (auto& [account, error] : all)
                    error = sync::detail::look_up(fs, account.kind, {account.number}).error();
            return std::move(all);
        };
        offload(context_.rt, lane::scan, std::move(job), alive_.guard([this](const answers& all) { answered(all); }));
    }

    void answered(const answers& all) {
        generation_ = older_generation(generation_, next_generation_);
        take_awaited(all);
        sync::bare_accounts named;
        for (const auto& [account, error] : all)
            if (!error && owed_.contains(account)) named.insert(account);
        if (named.empty()) return end_round();
        catch_up([this, named](bool is_current) {
            if (is_current) scan_paths_of(named);
            end_round();
        });
    }

    void take_awaited(const answers& all) {
        const auto is_answer = [](error_code error) { return !error || error == errc::unknown_account; };
        const auto ends_wait = [&](const auto& one) { return is_answer(one.second) && awaited_.contains(one.first); };
        if (std::ranges::any_of(all, ends_wait)) for_each_waiting([this](const std::string& path) { scan(path); });
        for (const auto& [account, error] : all) {
            const auto waits = awaited_.find(account);
            if (waits == awaited_.end()) continue;
            if (is_answer(error)) awaited_.erase(waits);
            else if (error == errc::lookup_pending) next_generation_ = generation_;
            else if (!std::exchange(waits->second, true)) report_failure(account);
        }
    }

    void report_failure(const sync::bare_account& account) {
        context_.node.observe({report::level::warning, "the directory service does not answer for " + account.text() +
                                                           ", so its new files wait on this node"});
    }

    void catch_up(unique_function<void(bool)> done) {
        if (!context_.node.catch_up) {
            current_until_ = never;
            return done(true);
        }
        context_.node.catch_up(alive_.guard([this, done = std::move(done)](bool is_current) {
            if (is_current) current_until_ = context_.now() + current_for;
            done(is_current);
        }));
    }

    /// An account stays owed until no committed entry has its bare number.
    void scan_paths_of(const sync::bare_accounts& named) {
        for (const sync::bare_account& account : named) owed_.erase(account);
        context_.committed.for_each([&](const folder::entry& e) {
            sync::bare_accounts owed = sync::owed_by(self(), *e.metadata);
            const bool has_name = std::ranges::any_of(owed, [&](const auto& one) { return named.contains(one); });
            if (const auto path = has_name ? local_.path_of(e.id) : std::nullopt) scan(*path);
            owed_.merge(owed);
        });
    }

    void scan(const std::string& path) {
        context_.scans.add({.path = path}, *older_generation(generation_, context_.generation));
    }

    void end_round() {
        is_asking_ = false;
        generation_.reset();
        pause_ = std::min(2 * pause_, awaited_.empty() ? owed_pause_max : awaited_pause_max);
        if (!awaited_.empty() || !owed_.empty() || next_generation_) due_ = std::min(due_, context_.now() + pause_);
        asked_();
    }

    Context& context_;
    std::function<void()> asked_;
    const sync::local_tree& local_ = context_.tracker.local();

    std::map<sync::bare_account, bool> awaited_;  ///< without an answer; true once the look-up counts as failed
    sync::bare_accounts owed_;                    ///< sent without a name
    sync::bare_account last_owed_;                ///< the latest that was asked for
    bool has_read_tree_ = false;

    bool is_asking_ = false;
    time_point due_ = never;
    duration pause_ = pause_min;
    std::optional<std::uint64_t> generation_;       ///< barriers from this one on wait for the running round
    std::optional<std::uint64_t> next_generation_;  ///< likewise, for the next round

    time_point current_until_{};  ///< until then, the committed tree counts as the cluster's newest
    bool renews_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
