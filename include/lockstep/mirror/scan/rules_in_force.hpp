// Decides which ignore rules count. New rules count at once. The rules before them count too, for `overlap`: editors
// empty or remove a file for a moment while they save it. While the file cannot be used, no rule ends. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/mirror/local/ignore_view.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

class rules_in_force {
public:
    static constexpr duration overlap = std::chrono::seconds(2);
    /// If the file changes more often within `overlap`, the versions in between do not count on.
    static constexpr std::size_t former_max = 8;

    /// Call first, with the last result of take_to_store() in an earlier run.
    void restore(std::string stored) {
        stored_ = std::move(stored);
        for (std::string_view rest = stored_; !rest.empty();) {
            const std::string_view text = rest.substr(0, rest.find('\0'));
            rest.remove_prefix(std::min(rest.size(), text.size() + 1));
            keep({.rules = rules_of(std::string(text))});
        }
    }

    /// Call with the committed rules, if this disk lacks them at a start. They count until arrived() is called.
    void await(shared_rules committed) { keep({.rules = std::move(committed), .is_awaited = true}); }
    bool awaits() const { return std::ranges::any_of(former_, &former_rules::is_awaited); }
    /// Call before read(), once the disk has the committed version of the file.
    void arrived() {
        for (former_rules& kept : former_) kept.is_awaited = false;
    }

    /// Call with the file as a scan has found it. Barriers from `generation` on wait until the earlier rules have ended.
    void read(rule_file now_read, time_point now, std::uint64_t generation) {
        if (now_read.rules != file_.rules) {
            keep({.rules = file_.rules});
            may_have_changed_ = true;
        }
        file_ = std::move(now_read);
        const auto is_current = [this](const former_rules& f) { return f.rules->text() == file_.rules->text(); };
        if (file_.rules && std::erase_if(former_, is_current) != 0) may_have_changed_ = true;
        for (former_rules& kept : former_) {
            if (!file_.error.empty()) {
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
        may_have_changed_ = true;
        return generation;
    }
    time_point next_due() const {
        time_point due = never;
        for (const former_rules& kept : former_) due = std::min(due, kept.until);
        return due;
    }
    /// The oldest barrier generation that waits for former rules to end.
    std::optional<std::uint64_t> oldest_generation() const { return oldest_ending_by(never); }

    ignore_view view() const {
        ignore_view all{.file = file_};
        for (const former_rules& kept : former_) all.former.push_back(kept.rules);
        return all;
    }
    bool has_rules() const noexcept { return file_.rules || !former_.empty(); }
    /// Why the file cannot be used, or empty.
    const std::string& error() const noexcept { return file_.error; }
    const std::vector<std::string>& doubts() const noexcept { return file_.doubts; }

    /// The texts of all rules that count, each followed by NUL, if they differ from the stored ones.
    std::optional<std::string> take_to_store() {
        if (!std::exchange(may_have_changed_, false)) return std::nullopt;
        std::string all;
        for (const former_rules& kept : former_) all += kept.rules->text() + '\0';
        if (file_.rules) all += file_.rules->text() + '\0';
        if (all == stored_) return std::nullopt;
        stored_ = all;
        return all;
    }

private:
    struct former_rules {
        shared_rules rules;
        bool is_awaited = false;
        time_point until = never;  ///< `never` until a scan has found a usable file
        std::uint64_t generation = 0;
    };

    void keep(former_rules kept) {
        if (!kept.rules) return;
        if (former_.size() == former_max) former_.pop_back();  // the newest may be the last good rules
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
    std::string stored_;
    bool may_have_changed_ = false;
};

}  // namespace lockstep::sync
