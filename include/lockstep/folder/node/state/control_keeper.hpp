// Checks `.lockstep` regularly, and has it repaired (control_repair.hpp). A repair waits until two checks in a row agree.
// So it does not disturb a running `rm -r`, and it knows whether that command empties the whole directory.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/node/state/control_repair.hpp>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

template <class Directory>
struct control_keeper_callbacks {
    /// These entries vanished together with the marker. Called before the marker lets scans run again.
    unique_function<void(const std::vector<entry_id>&)> emptied;
    unique_function<void(const Directory& marks, bool lacked_marker)> repaired;
};

/// Runs on the event loop of `rt`.
template <runtime Runtime, file_system FileSystem>
class control_keeper {
    using directory = typename FileSystem::directory;

public:
    using callbacks_type = control_keeper_callbacks<directory>;

    control_keeper(Runtime& rt, duration interval, callbacks_type callbacks)
        : rt_(rt), interval_(interval), callbacks_(std::move(callbacks)) {}

    void begin(control_repair<FileSystem> work) {
        work_ = std::make_shared<control_repair<FileSystem>>(std::move(work));
        check_at_ = rt_.now();
    }
    void stop() { alive_.end(); }
    /// Whether a job may be replacing the state directory's handle of `.lockstep`.
    bool is_repairing() const noexcept { return is_repairing_; }

    bool has_found_damage() const noexcept { return damage_.has_value(); }

    /// `local` is null until recovery has finished.
    void turn(time_point now, const sync::local_tree* local) {
        if (check_at_ > now) return;
        check_at_ = never;
        offload(
            rt_, lane::files,
            [work = work_, known = local ? *local : sync::local_tree()] { return work->examine(known); },
            alive_.guard([this, now, surveyed = local != nullptr](std::optional<control_damage> damage) {
                const auto before = std::exchange(damage_, std::move(damage));
                const bool is_steady = before && damage_ && before->lacks_marker == damage_->lacks_marker &&
                                       before->survey.present <= damage_->survey.present;
                if (is_steady) repair(surveyed);
                else check_at_ = (damage_ ? rt_.now() : now) + interval_;
            }));
    }

private:
    void repair(bool surveyed) {
        const control_damage damage = *std::exchange(damage_, std::nullopt);
        const bool is_emptied = !damage.survey.emptied.empty();
        if (is_emptied) callbacks_.emptied(damage.survey.emptied);
        is_repairing_ = true;
        offload(
            rt_, lane::files,
            [work = work_, lacks_marker = damage.lacks_marker, may_be_emptied = is_emptied || !surveyed] {
                return work->repair(lacks_marker, may_be_emptied);
            },
            alive_.guard([this, lacked_marker = damage.lacks_marker](const result<std::shared_ptr<directory>>& marks) {
                is_repairing_ = false;
                check_at_ = rt_.now() + interval_;
                if (marks) callbacks_.repaired(**marks, lacked_marker);
            }));
    }

    Runtime& rt_;
    const duration interval_;
    callbacks_type callbacks_;
    std::shared_ptr<control_repair<FileSystem>> work_;  ///< used only by jobs on the files lane
    std::optional<control_damage> damage_;              ///< the result of the last check
    time_point check_at_ = never;                       ///< `never` while a job runs
    bool is_repairing_ = false;
    lifetime alive_;
};

}  // namespace lockstep
