// Applies the budget: drops the spares of old contents, and makes those that the newest contents lack. A survey of all
// contents chooses the work, which runs for one content at a time. The choice is not stored.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/budget.hpp>
#include <lockstep/folder/spares/file_check.hpp>
#include <lockstep/folder/spares/progress_note.hpp>
#include <lockstep/folder/spares/reads.hpp>
#include <lockstep/folder/spares/spare_rules.hpp>

namespace lockstep::spares {

class spare_keeper {
public:
    spare_keeper(context& shared, progress_note& progress) : context_(shared), progress_(progress) {}

    /// The budget in force.
    std::uint64_t budget() const {
        if (!context_.is_active || context_.now() < keeps_all_until_) return all_spares;
        const raft::configuration& c = context_.node.newest_members();
        const bool is_sole = c.count(member_kind::data, c.members) < 2;
        if (is_sole) return all_spares;
        return context_.limits.budget.value_or(default_budget(context_.node.free_bytes(), totals_.spare_bytes));
    }
    /// The size of the contents of the tree that compete for the budget.
    std::uint64_t offered() const noexcept { return offered_; }

    /// Call when a content enters the tree.
    void arrived(std::uint64_t size) {
        if (size <= budget()) offered_ += size;
        postpone_refill();
    }
    void postpone_refill() { refill_at_ = context_.now() + context_.limits.refill_after; }

    /// Ignores the budget for a while. Returns whether all contents have their spares.
    bool keep_all() {
        keeps_all_until_ = context_.now() + std::chrono::seconds(30);
        return std::ranges::all_of(known_.by_age(),
                                   [this](const auto& age) { return known_.find(age.second)->is_packed; });
    }

    /// Calls `done` once no work is left that can be done now.
    void hurry(unique_function<void()> done) {
        hurried_.push_back(std::move(done));
        hurried_at_ = context_.now();
        progress_.ask_again_now();
        failed_.clear();
        survey_.reset();
        survey_at_ = {};
        known_.fresh.has_changed = true;
    }

    spares::status status() const {
        const std::uint64_t most = budget();
        return {totals_.spare_bytes, most == all_spares ? std::nullopt : std::optional(most), totals_.thin_files,
                totals_.thin_bytes, totals_.lacks_room};
    }
    std::uint64_t unpacked_bytes() const noexcept { return totals_.unpacked_bytes; }

    void turn() {
        packer_.turn();
        const time_point now = context_.now();
        const std::uint64_t most = budget();
        const bool has_other_budget = std::max(most, totals_.budget) - std::min(most, totals_.budget) > most / 64;
        const bool is_due = known_.fresh.has_changed || has_other_budget || totals_.look_again_at <= now;
        if (!survey_ && is_due && survey_at_ <= now) {
            known_.fresh.has_changed = false;
            std::erase_if(failed_, [now](const auto& f) { return f.second.again_at <= now; });
            survey_ = survey{newest_that_fit(most), now};
            survey_->sums.budget = most;
        }
        if (survey_) survey_on();
        while (!is_working_ && !work_.empty()) {
            const job next = work_.front();
            work_.pop_front();
            begin(next);
        }
        const bool is_idle = !survey_ && !is_working_ && !known_.fresh.has_changed && !totals_.waits;
        const bool has_waited = !is_working_ && now - hurried_at_ >= hurry_patience;
        if (is_idle || has_waited || now - hurried_at_ >= hurry_max)
            for (const auto& done : std::exchange(hurried_, {})) done();
    }

private:
    static constexpr std::size_t surveyed_at_once = 1024;
    static constexpr std::size_t jobs_max = 1024;  ///< of each kind, for one survey
    static constexpr duration survey_pause_min = std::chrono::milliseconds(20);
    static constexpr duration retry_after = std::chrono::seconds(5);
    static constexpr duration hurry_patience = std::chrono::seconds(2);  ///< for the answers of peers
    static constexpr duration hurry_max = std::chrono::seconds(30);
    /// For this long after the node has read or built a file, its timestamps vouch for its bytes.
    static constexpr duration fresh_for = std::chrono::minutes(10);
    static constexpr duration trusted_within = std::chrono::seconds(5);  ///< unless the file stays open for writing

    enum class action : std::uint8_t { release, pack, clone };
    struct job {
        action what;
        content_hash manifest;
        log_index version;
    };
    struct totals {
        std::uint64_t budget = 0;
        std::uint64_t spare_bytes = 0;
        std::uint64_t thin_files = 0;
        std::uint64_t thin_bytes = 0;
        std::uint64_t unpacked_bytes = 0;
        time_point look_again_at = never;
        bool lacks_room = false;
        bool waits = false;  ///< a spare beyond the budget cannot go yet
    };
    struct survey {
        newest_that_fit choice;
        time_point began;
        catalog::age next{log_index(~std::uint64_t{0}), {}};  ///< the older contents are still to come
        totals sums{};
        bool exceeds_budget = false;  ///< a thin file will get no spare
        std::deque<job> releases{};   ///< the oldest comes first
        std::deque<job> copies{};     ///< the newest comes first
    };
    struct failure {
        time_point again_at;
        error_code why;
    };

    // --- choosing ---

    void survey_on() {
        survey& s = *survey_;
        auto at = known_.by_age().lower_bound(s.next);
        for (std::size_t count = 0; at != known_.by_age().begin(); ++count) {
            if (count == surveyed_at_once) return context_.node.turn_soon();
            s.next = *--at;
            consider(*known_.find(at->second), s);
        }
        if (s.exceeds_budget && !std::exchange(has_told_, true))
            context_.node.observe({report::level::info, "files beyond the budget for spares are stored once on this "
                                                        "node: their undo and their repair need another node"});
        totals_ = s.sums;
        offered_ = s.choice.offered();
        work_ = std::move(s.releases);
        work_.append_range(s.copies);
        survey_at_ = context_.now() + std::max(survey_pause_min, 10 * (context_.now() - s.began));
        survey_.reset();
    }

    void consider(known_content& c, survey& s) {
        LOCKSTEP_ASSERT(!c.entries.empty() && !(c.is_packed && c.is_released));
        const bool must_keep = s.sums.budget == all_spares || c.closed_files != 0;
        const bool is_cloned = !must_keep && (known_.has_clone(c) || can_clone(c));
        const bool is_wanted = must_keep || (!is_cloned && s.choice.takes(c.size));
        if (is_wanted) c.is_released = false;
        if (context_.is_active) {
            if (!c.is_packed && c.list != 0) note_spread(c);
            if (const auto f = failed_.find(c.manifest); f != failed_.end()) {
                s.sums.lacks_room = s.sums.lacks_room || (must_keep && f->second.why == errc::no_space);
                s.sums.look_again_at = std::min(s.sums.look_again_at, f->second.again_at);
            } else if (is_wanted) {
                plan_spare(c, must_keep, s);
            } else if (is_cloned && !known_.has_clone(c)) {
                if (s.copies.size() < jobs_max) s.copies.push_back({action::clone, c.manifest, c.version});
            } else if (!c.is_released) {
                plan_release(c, s);
            }
        }
        if ((c.is_packed || !context_.is_active) && c.closed_files == 0) s.sums.spare_bytes += c.size;
        if (c.is_released) s.sums.unpacked_bytes += c.size * c.entries.size();
        if (!known_.is_thin(c)) return;
        s.exceeds_budget = s.exceeds_budget || (!is_wanted && !is_cloned);
        s.sums.thin_files += c.entries.size();
        s.sums.thin_bytes += c.size * c.entries.size();
    }

    /// The newest version may be that of a removed copy. A peer that has skipped it by a snapshot does not report it.
    bool is_settled(const known_content& c) const {
        if (!progress_.is_settled(c.version)) return false;
        return std::ranges::all_of(c.entries, [this](entry_id id) {
            const folder::entry* const e = context_.node.committed().find(id);
            return e && progress_.is_settled(e->content_version);
        });
    }

    void note_spread(known_content& c) {
        if (!progress_.is_recorded(c.version)) return progress_.record_soon(c.version);
        progress_.settle_soon(c.version);
        if (!c.is_spread && is_settled(c)) c.is_spread = true;
    }

    bool can_clone(const known_content& c) const {
        if (std::ranges::none_of(context_.clones, [](const auto& volume) { return volume.second; })) return false;
        const auto file = file_of(c);
        return file && context_.can_clone(file->at.volume);
    }

    std::optional<catalog::user_file> file_of(const known_content& c) const {
        for (catalog::user_file& file : known_.user_files(c.hash))
            if (!catalog::has_failed(c, file.at) && std::ranges::contains(c.entries, file.record.id))
                return std::move(file);
        return std::nullopt;
    }

    void plan_spare(known_content& c, bool must_keep, survey& s) {
        if (c.is_packed && c.extras.empty()) known_.unlist(c);
        if (c.is_packed) return;
        const bool follows_draft = context_.is_very_large(c.size) && offered_ <= s.sums.budget;
        const bool is_urgent = c.closed_files != 0 || context_.now() < keeps_all_until_ ||
                               ((must_keep || follows_draft || !hurried_.empty()) && known_.has_record(c.hash));
        if (!is_urgent && context_.now() < refill_at_)
            s.sums.look_again_at = std::min(s.sums.look_again_at, refill_at_);
        else if (s.copies.size() < jobs_max) s.copies.push_back({action::pack, c.manifest, c.version});
    }

    /// Starts the work that the spare waits for under the budget `most`. Returns whether the spare may go now.
    bool prepare_release(const known_content& c, std::uint64_t most) {
        const detail::spare_stage stage = detail::stage_of({.keeps_all = most == all_spares,
                                                            .mirror_works = context_.mirror.works(),
                                                            .is_in_tree = !c.entries.empty(),
                                                            .has_closed_file = c.closed_files != 0,
                                                            .is_settled = is_settled(c),
                                                            .is_recorded = progress_.is_recorded(c.version),
                                                            .is_in_directory = known_.is_in_directory(c)});
        if (stage != detail::spare_stage::stays) progress_.settle_soon(c.version);
        if (stage == detail::spare_stage::awaits_record) progress_.record_soon(c.version);
        return stage == detail::spare_stage::may_go;
    }

    void plan_release(known_content& c, survey& s) {
        const bool may_go = prepare_release(c, s.sums.budget);
        if (!may_go) {
            s.sums.waits = true;
            if (!context_.mirror.works())
                s.sums.look_again_at = std::min(s.sums.look_again_at, context_.now() + retry_after / 25);
        } else if (c.list != 0 && !c.has_packed_part && !c.is_packed) {
            c.is_released = true;
        } else {
            s.releases.push_front({action::release, c.manifest, c.version});
            if (s.releases.size() > jobs_max) s.releases.pop_back();
        }
    }

    // --- working ---

    /// Null if the job is done, or the tree has changed since the survey.
    known_content* content_of(const job& j) {
        known_content* const c = known_.find(j.manifest);
        if (!c || c->entries.empty() || c->version != j.version) return nullptr;
        const bool is_done = j.what == action::clone  ? known_.has_clone(*c)
                             : j.what == action::pack ? c->is_packed || c->is_released
                                                      : c->is_released;
        return is_done ? nullptr : c;
    }

    void begin(const job& j) {
        LOCKSTEP_ASSERT(!is_working_);
        if (!content_of(j) || failed_.contains(j.manifest)) return;
        is_working_ = true;
        context_.node.list(j.manifest, context_.later([this, j](const std::optional<chunk_list>& chunks) {
            const known_content* const c = content_of(j);
            if (!c || !chunks) return end(j, c ? errc::not_found : error_code());
            if (j.what == action::pack) pack(j, *chunks);
            else check_file(j, *c, *chunks);
        }));
    }

    void pack(const job& j, const chunk_list& chunks) {
        const auto is_packed = [this](const content::chunk_ref& chunk) { return context_.node.is_packed(chunk.hash); };
        chunk_list missing = without_runs(chunks);
        std::erase_if(missing, is_packed);
        if (!known_.is_here(*content_of(j)) && context_.are_arriving(missing)) return end(j, errc::busy);
        sometimes(probe::spare_made);
        content_of(j)->has_packed_part = true;
        packer_.pack(std::move(missing), [this, j, chunks, is_packed](error_code why) {
            if (known_content* const c = content_of(j)) c->is_packed = std::ranges::all_of(chunks, is_packed);
            end(j, why);
        });
    }

    /// The file is about to stand in for the packs, so it must have the right bytes.
    void check_file(const job& j, const known_content& c, const chunk_list& chunks) {
        const auto file = file_of(c);
        if (!file) return end(j, errc::not_found);
        const duration age = file->read_at ? context_.now() - *file->read_at : fresh_for;
        if (!file->record.stamps_trusted && age < trusted_within) return end(j, errc::would_block);
        const bool is_fresh =
            file->record.stamps_trusted && !file->record.suspect && !file->record.unverified && age < fresh_for;
        compare(context_, {file->at, file->record.disk, is_fresh ? chunk_list() : chunks},
                [this, j, chunks, file](error_code why) {
                    known_content* const still = content_of(j);
                    if (still) known_.list(*still, chunks);
                    if (shows_damage(why)) context_.failed(j.manifest, file->at);
                    if (why || !still) return end(j, why);
                    if (j.what == action::clone) clone(j, *file);
                    else release(j, *file);
                });
    }

    /// A user may have written the file, and nobody may have synced it yet.
    void release(const job& j, const catalog::user_file& file) {
        if (file.at.in != area::directory) return end(j, errc::not_found);
        context_.run(
            lane::large, [file](files& disk) { return disk.sync(file.at.name, file.record.disk); },
            [this, j](const result<>& synced) {
                end(j, synced.error());
                known_content* const c = content_of(j);
                if (!synced || !c) return;
                const bool may_go = prepare_release(*c, budget());
                if (!may_go) return;
                sometimes(probe::spare_dropped);
                c->is_released = c->is_spread = true;
                c->is_packed = false;
                context_.out.released_bytes += c->size;
            });
    }

    void clone(const job& j, const catalog::user_file& file) {
        sometimes(probe::spare_cloned);
        const std::string name = j.manifest.to_string() + std::string(clone_suffix);
        context_.run(
            lane::files, [file, name](files& disk) { return disk.clone(file.at, file.record.disk, name); },
            [this, j, volume = file.at.volume](const result<place>& made) {
                if (made && !context_.vanishing.contains(*made))
                    known_.add_extra(*made, known_.add(j.manifest), role::clone);
                if (!made && made.error() != errc::busy) context_.tried_clone(volume, made.error());
                end(j, made.error());
            });
    }

    void end(const job& j, error_code why) {
        is_working_ = false;
        const duration pause = why == errc::would_block ? retry_after / 25 : retry_after;
        if (why) failed_[j.manifest] = {context_.now() + pause, why};
        known_.fresh.has_changed = true;
    }

    context& context_;
    catalog& known_ = context_.known;
    progress_note& progress_;
    packer packer_{context_};
    std::optional<survey> survey_;
    totals totals_;  ///< of the last survey
    std::uint64_t offered_ = 0;
    std::deque<job> work_;
    std::map<content_hash, failure> failed_;
    std::vector<unique_function<void()>> hurried_;
    time_point hurried_at_{};
    time_point survey_at_{};
    time_point refill_at_{};
    time_point keeps_all_until_{};
    bool is_working_ = false;
    bool has_told_ = false;
};

}  // namespace lockstep::spares
