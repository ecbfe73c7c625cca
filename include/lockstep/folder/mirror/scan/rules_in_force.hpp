// Decides which ignore rules count. New rules count at once. The rules before them count too, for `overlap`: editors
// empty or remove a file for a moment while they save it. While the file cannot be used, no rule ends. If there are no
// earlier rules then, the node is blind: unknown rules count, and end like any others. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/ignore_view.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

class rules_in_force {
public:
    static constexpr duration overlap = std::chrono::seconds(2);
    /// If the file changes more often within `overlap`, the versions in between do not count on.
    static constexpr std::size_t former_max = 8;

    /// Call first, with the last result of of_this_disk() in an earlier run.
    void restore(const std::vector<shared_rules>& stored) {
        for (const shared_rules& rules : stored) keep({.rules = rules});
    }

    /// Call with the committed rules, if this disk lacks them. They count until arrived() is called.
    void await(shared_rules committed) { keep({.rules = std::move(committed), .is_awaited = true}); }
    /// Like await(), if the committed rules cannot be read.
    void await_unknown() {
        std::erase_if(former_, is_unknown);
        former_.insert(former_.begin(), former_rules{.rules = nullptr, .is_awaited = true});
    }
    /// Call before read(), once the disk has the committed version of the file.
    void arrived() {
        for (former_rules& kept : former_) kept.is_awaited = false;
    }

    /// Call with the file as a scan has found it. Barriers from `generation` on wait until the earlier rules have ended.
    /// `was_blind` is from the view of that scan.
    void read(rule_file now_read, bool was_blind, time_point now, std::uint64_t generation) {
        if (now_read.rules != file_.rules) keep({.rules = file_.rules});
        if (was_blind && !is_blind()) former_.insert(former_.begin(), former_rules{.rules = nullptr});
        file_ = std::move(now_read);
        const auto is_current = [this](const former_rules& f) {
            return f.rules && f.rules->text() == file_.rules->text();
        };
        if (file_.rules) std::erase_if(former_, is_current);
        for (former_rules& kept : former_) {
            if (!file_.error.empty() && (kept.rules || of_this_disk().empty())) {
                kept.until = never;
            } else if (kept.until == never && !kept.is_awaited) {
                kept.until = now + overlap;
                kept.generation = generation;
            }
        }
    }

    /// Ends the former rules whose time is over. If there are any, the caller must scan everything, with the barrier
    /// generation that is returned.
    std::optional<std::uint64_t> expire(time_point now) {
        const auto generation = oldest_ending_by(now);
        if (!generation) return std::nullopt;
        std::erase_if(former_, [now](const former_rules& kept) { return kept.until <= now; });
        return generation;
    }
    time_point next_due() const {
        time_point due = never;
        for (const former_rules& kept : former_) due = std::min(due, kept.until);
        return due;
    }
    /// The oldest barrier generation that waits for former rules to end.
    std::optional<std::uint64_t> oldest_generation() const {
        // A blind node withholds edits. Barriers fail if its file is unusable, or wait for the committed one.
        const bool awaits_sight = is_blind() && former_.front().is_awaited && file_.error.empty();
        return awaits_sight ? std::optional<std::uint64_t>(0) : oldest_ending_by(never);
    }

    ignore_view view() const {
        ignore_view all{.file = file_, .is_blind = is_blind()};
        for (const former_rules& kept : former_)
            if (kept.rules) (kept.is_awaited ? all.awaited : all.former).push_back(kept.rules);
        return all;
    }
    bool has_rules() const noexcept { return file_.rules || !former_.empty(); }
    /// Whether only the rules of a usable file count.
    bool is_steady() const noexcept { return former_.empty() && file_.error.empty(); }
    bool is_blind() const noexcept { return !former_.empty() && is_unknown(former_.front()); }
    /// Why the file cannot be used, or empty.
    const std::string& error() const noexcept { return file_.error; }
    const std::vector<std::string>& doubts() const noexcept { return file_.doubts; }

    /// The rules that count and that this disk has had, oldest first.
    std::vector<shared_rules> of_this_disk() const {
        std::vector<shared_rules> all = view().former;
        if (file_.rules) all.push_back(file_.rules);
        return all;
    }

private:
    struct former_rules {
        shared_rules rules;  ///< null for unknown rules, which come first
        bool is_awaited = false;
        time_point until = never;  ///< `never` until a scan has found a usable file
        std::uint64_t generation = 0;
    };

    static bool is_unknown(const former_rules& kept) noexcept { return !kept.rules; }

    void keep(former_rules kept) {
        if (!kept.rules) return;
        if (former_.size() >= former_max) former_.pop_back();  // the newest may be the last good rules
        former_.push_back(std::move(kept));
    }

    std::optional<std::uint64_t> oldest_ending_by(time_point time) const {
        std::optional<std::uint64_t> oldest;
        for (const former_rules& kept : former_)
            if (kept.until != never && kept.until <= time)
                oldest = std::min(oldest.value_or(kept.generation), kept.generation);
        return oldest;
    }

    rule_file file_;
    std::vector<former_rules> former_;
};

}  // namespace lockstep::sync
