// Reads the files that nobody has read since the boot (local_record::unverified), one at a time and with pauses. No
// barrier, lock or edit waits for it. The journal has the progress, so a restart goes on where the last run ended.
#pragma once

#include <lockstep/folder/spares/damaged_files.hpp>

#include <algorithm>
#include <memory>

namespace lockstep::spares {

class boot_check {
public:
    boot_check(context& shared, damaged_files& damaged) : context_(shared), damaged_(damaged) {}

    /// The bytes that are left to read. Files that scans have read count until the check passes them.
    std::uint64_t bytes_left() const noexcept { return is_over_ ? 0 : bytes_left_; }

    /// Call when further files have become unverified.
    void begin_again() noexcept { must_list_ = true; }

    void turn() {
        if (is_reading_ || !context_.mirror.works()) return;
        if (std::exchange(must_list_, false)) list();
        if (is_over_) return;
        const time_point now = context_.now();
        if (now < rests_until_) return;
        if (works_since_ == never) works_since_ = now;
        if (now - works_since_ >= work_at_once) {
            rests_until_ = now + rest_factor * std::min(now - std::exchange(works_since_, never), work_max);
        } else if (check_ || take_next()) {
            read_on();
        }
    }

private:
    static constexpr duration work_at_once = std::chrono::milliseconds(50);
    static constexpr duration work_max = std::chrono::seconds(1);  ///< a longer read has waited for something else
    static constexpr int rest_factor = 2;                          ///< the check gets a third of the disk's time
    static constexpr unsigned skips_at_once = 1024;

    void list() {
        is_over_ = false;
        check_.reset();
        last_ = root_entry;
        bytes_left_ = 0;
        listed_ = context_.mirror.local();
        listed_->visit_unverified(last_, [this](const sync::local_record& file) {
            bytes_left_ += file.size;
            return true;
        });
    }

    bool take_next() {
        unsigned skipped = 0;
        listed_->visit_unverified(last_, [&](const sync::local_record& listed) {
            last_ = listed.id;
            listed_bytes_ = listed.size;
            const sync::known_record file = context_.mirror.local().find(listed.id);
            if (file && file->unverified) {
                const auto path = context_.mirror.local().last_path_of(file->id);
                check_ = std::make_shared<file_check>(place{area::directory, {}, path.value_or("")}, *file);
            } else {
                bytes_left_ -= listed.size;
            }
            return !check_ && ++skipped < skips_at_once;
        });
        is_over_ = !check_ && skipped < skips_at_once;
        if (is_over_) listed_.reset();
        else if (!check_) context_.node.turn_soon();
        return check_ != nullptr;
    }

    void read_on() {
        is_reading_ = true;
        check_piece(context_, check_, [this](error_code why) {
            is_reading_ = false;
            const bool has_ended = why || check_->has_passed();
            const std::uint64_t left =
                has_ended ? 0 : listed_bytes_ - std::min<std::uint64_t>(listed_bytes_, context_.limits.piece_bytes);
            bytes_left_ -= std::exchange(listed_bytes_, left) - left;
            if (has_ended) ended(std::exchange(check_, nullptr)->record(), why);
        });
    }

    /// The mirror reads each file that has not passed, wherever it is by now, unless it has done so meanwhile.
    void ended(const sync::local_record& file, error_code why) {
        const sync::known_record now = context_.mirror.local().find(file.id);
        if (!now || !now->unverified) return;
        if (!why) context_.mirror.verified(file);
        else if (shows_damage(why)) damaged_.checked(file, why);
        else context_.mirror.distrust(file);
    }

    context& context_;
    damaged_files& damaged_;
    std::optional<sync::local_tree> listed_;  ///< the records when the check began
    entry_id last_ = root_entry;              ///< the check goes by ids
    std::shared_ptr<file_check> check_;       ///< of `last_`, until it has ended
    std::uint64_t listed_bytes_ = 0;          ///< the part of `bytes_left_` that belongs to `check_`
    std::uint64_t bytes_left_ = 0;
    time_point works_since_ = never;
    time_point rests_until_{};
    bool must_list_ = true;
    bool is_reading_ = false;
    bool is_over_ = false;
};

}  // namespace lockstep::spares
