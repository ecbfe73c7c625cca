// One run of `lockstep verify`. Lists the committed files below a path, and checks each. Then returns to those that did
// not pass, until they are repaired or waiting has become useless.
#pragma once

#include <lockstep/folder/spares/damaged_files.hpp>
#include <lockstep/folder/spares/verification.hpp>

#include <deque>

namespace lockstep::spares {

class verify_run final : public verification {
public:
    verify_run(context& shared, damaged_files& damaged, entry_id top)
        : context_(shared), damaged_(damaged), unlisted_{top} {}

    void next(unique_function<void(verify_progress)> done) override {
        if (node_alive_.expired()) return;
        asker_ = std::move(done);
        answer_at_ = context_.now() + progress_every;
        context_.node.turn_soon();
    }

    void turn() {
        for (std::size_t steps = 0; asker_ && !is_working_; ++steps) {
            if (steps == steps_at_once) return context_.node.turn_soon();
            if (!unlisted_.empty()) list_next();
            else if (is_over() || answer_at_ <= context_.now()) answer();
            else if (check_) read_on();
            else if (!unread_.empty()) take_unread();
            else if (waiting_.front().again_at <= context_.now()) take_waiting();
            else return;
        }
    }

private:
    using kind = verify_finding::kind;

    static constexpr std::size_t steps_at_once = 1024;
    static constexpr duration progress_every = std::chrono::milliseconds(200);
    static constexpr duration retry_after = std::chrono::milliseconds(200);
    /// How long a file may wait for a person or for an absent node.
    static constexpr duration stuck_max = std::chrono::seconds(10);
    /// Without a known obstacle, files wait this long, and a second more for each `bytes_a_second_min` that they have.
    static constexpr duration patience_min = std::chrono::seconds(60);
    static constexpr std::uint64_t bytes_a_second_min = 256 << 10;

    struct item {
        entry_id id{};
        sync::known_record failed{};  ///< another check with this record would fail again
        error_code why{};             ///< of the last check
        bool was_damaged = false;
        time_point again_at{};
        time_point stuck_since = never;
    };

    bool is_over() const { return !check_ && unread_.empty() && waiting_.empty(); }

    void list_next() {
        const entry_id id = unlisted_.back();
        unlisted_.pop_back();
        if (tree_.is_directory(id)) {
            const std::vector<entry_id> children = tree_.children(id);
            unlisted_.insert(unlisted_.end(), children.rbegin(), children.rend());
        } else if (tree_.find(id)->type == folder::entry_type::file) {
            unread_.push_back(id);
            ++progress_.files_total;
            progress_.bytes_total += listed_size(id);
        }
    }
    std::uint64_t listed_size(entry_id id) const { return tree_.find(id)->size; }

    void answer() {
        verify_progress now = progress_;
        progress_.findings.clear();
        if (check_) now.bytes_done += std::min(check_->bytes_read(), listed_size(file_.id));
        now.waiting = waiting_.size();
        now.is_last = is_over();
        std::exchange(asker_, {})(std::move(now));
    }

    void take_unread() {
        file_ = {unread_.front()};
        unread_.pop_front();
        examine();
    }
    void take_waiting() {
        const std::chrono::seconds transfers((progress_.bytes_total - progress_.bytes_done) / bytes_a_second_min);
        if (give_up_at_ == never) give_up_at_ = context_.now() + patience_min + transfers;
        file_ = std::move(waiting_.front());
        waiting_.pop_front();
        examine();
    }

    void examine() {
        const folder::entry* const wanted = context_.node.committed().find(file_.id);
        if (!wanted) return finish(kind::edited, "it was removed meanwhile");
        if (wanted->hash != tree_.find(file_.id)->hash) return finish(kind::edited, "it was edited meanwhile");
        const sync::known_record here = context_.mirror.local().find(file_.id);
        const auto local_path = context_.mirror.local().path_of(file_.id);
        const bool is_here = here && local_path && here->hash == wanted->hash && here->size == wanted->size &&
                             here->held == sync::hold::none;
        const bool is_damaged = damaged_.contains(file_.id);
        file_.was_damaged = file_.was_damaged || is_damaged;
        // The rename of a directory changes no record of its files.
        const bool may_pass = here != file_.failed || file_.why == errc::not_found;
        if (is_here && !is_damaged && may_pass)
            check_ = std::make_shared<file_check>(place{area::directory, {}, *local_path}, *here);
        else ask_mirror();
    }

    void read_on() {
        is_working_ = true;
        check_piece(context_, check_, alive_.guard([this](error_code why) {
            is_working_ = false;
            if (why || check_->has_passed()) checked(std::exchange(check_, nullptr)->record(), why);
        }));
    }

    void checked(const sync::local_record& record, error_code why) {
        damaged_.checked(record, why);
        if (!why) return file_.was_damaged ? finish(kind::repaired, {}) : count();
        file_.was_damaged = file_.was_damaged || damaged_.contains(file_.id);
        file_.failed = damaged_.contains(file_.id) ? std::nullopt : std::optional(record);
        file_.why = why;
        ask_mirror();
    }

    void ask_mirror() {
        is_working_ = true;
        context_.mirror.standing_of(path(), context_.later(alive_.guard([this](const path_standing& standing) {
            is_working_ = false;
            wait_or_finish(standing);
        })));
    }

    void wait_or_finish(const path_standing& standing) {
        const bool is_damaged = damaged_.contains(file_.id);
        const bool may_be_damaged = file_.was_damaged || is_damaged || shows_damage(file_.why) || awaits_verdict();
        if (standing.state == path_state::sending && !may_be_damaged) return finish(kind::edited, standing.reason);
        const time_point now = context_.now();
        const std::string obstacle = obstacle_for(standing);
        file_.stuck_since = obstacle.empty() ? never : std::min(file_.stuck_since, now);
        file_.again_at = now + retry_after;
        if (now < give_up_at_ && now - stuck_max < file_.stuck_since) return waiting_.push_back(file_);
        if (is_damaged) return finish(kind::damaged, obstacle.empty() ? "its repair is still under way" : obstacle);
        if (standing.state == path_state::in_sync && (file_.why == errc::busy || file_.why == errc::would_block))
            return finish(kind::edited, "a program has changed it, or has it open for writing");
        finish(kind::unverified, obstacle.empty() ? "the node is still reading or writing it" : obstacle);
    }

    /// Whether the bytes differ, and no scan has told yet whether that is damage or an edit.
    bool awaits_verdict() const {
        const sync::known_record here = context_.mirror.local().find(file_.id);
        return file_.why == errc::would_block && here && sync::writes_leave_trace(*here) &&
               here->hash == tree_.find(file_.id)->hash;
    }

    /// Why the file will not pass by itself. Empty if no reason is known.
    std::string obstacle_for(const path_standing& standing) const {
        using enum path_state;
        if (std::string remedy = damaged_.remedy(file_.id); !remedy.empty()) return remedy;
        if (standing.state != in_sync && standing.state != sending && standing.state != arriving)
            return standing.reason;
        if (standing.state == in_sync && file_.why && file_.why != errc::corrupt) return file_.why.message();
        if (const std::string why = context_.mirror.waiting_for(); !why.empty()) return "the node waits for " + why;
        const known_content* const c = context_.known.find(tree_.find(file_.id)->manifest);
        const bool needs_peer = context_.is_active && c && !c->is_packed;
        return needs_peer && !reaches_peer() ? "this node has no spare, and reaches no other node with files" : "";
    }
    bool reaches_peer() const {
        return std::ranges::any_of(context_.node.newest_members().members, [&node = context_.node](const auto& m) {
            return m.first != node.self() && m.second.kind == member_kind::data && node.is_connected(m.first);
        });
    }

    std::string path() const {
        const auto now = context_.node.committed().path_of(file_.id);
        return now ? *now : tree_.path_of(file_.id).value_or("");
    }
    void finish(kind what, std::string why) {
        progress_.findings.push_back({what, path(), std::move(why)});
        count();
    }
    void count() {
        ++progress_.files_done;
        progress_.bytes_done += listed_size(file_.id);
    }

    context& context_;
    std::weak_ptr<const int> node_alive_ = context_.alive.watch();
    damaged_files& damaged_;
    const folder::tree tree_ = context_.node.committed();  ///< when the run began
    std::vector<entry_id> unlisted_;
    std::deque<entry_id> unread_;
    std::deque<item> waiting_;
    item file_;                          ///< the file that is being examined
    std::shared_ptr<file_check> check_;  ///< set while it is being read
    verify_progress progress_;
    unique_function<void(verify_progress)> asker_;
    time_point answer_at_{};
    time_point give_up_at_ = never;
    bool is_working_ = false;
    lifetime alive_;
};

}  // namespace lockstep::spares
