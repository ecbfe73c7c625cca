// The paths to scan next, each at most once and in order. Some scans are delayed. Each scan has a barrier generation: a
// barrier waits for the scans up to its own generation. The caller passes in the time.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/scan/scan_line.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// The pause between full scans of a tree with this many entries. In a large tree it grows with the work of a scan, so
/// that a node at rest uses the same share of a processor.
inline duration full_scan_pause(duration interval, std::size_t entries) {
    constexpr double entries_per_interval = 20'000;
    constexpr duration grown_max = std::chrono::days(365);
    const auto grown = interval * (static_cast<double>(entries) / entries_per_interval);
    return std::max(interval, grown < grown_max ? std::chrono::floor<duration>(grown) : grown_max);
}

class scan_queue {
    struct item {
        scan_target target;
        std::uint64_t generation = 0;
        std::uint64_t place = 0;  ///< in order_; 0 if it is not there
    };
    struct delayed_item {
        item what;  ///< `what.target.grace_over` stays false until turn() computes it
        time_point when;
        time_point grace_over;  ///< when a missing file starts to count as removed; `never` if not requested
    };
    using key = detail::scan_line::key;

public:
    /// The barrier generation of background scans. It is so high that no barrier waits for them.
    static constexpr std::uint64_t background = std::uint64_t{1} << 63;

    /// Requests a scan. Requests for the same path are merged into one scan that does everything they ask for.
    void add(scan_target target, std::uint64_t generation) {
        key k{target.path, target.inside};
        auto [at, fresh] = ready_.try_emplace(k);
        item& waiting = at->second;
        if (fresh) {
            waiting = {std::move(target), generation};
            ++ready_generations_[generation];
            if (generation == background) background_.push_back(std::move(k));
            else waiting.place = order_.push_back(std::move(k));
        } else {
            if (waiting.generation == background && generation != background)
                waiting.place = order_.push_back(std::move(k));
            merge(waiting.target, target);
            if (generation < waiting.generation) {
                leave(waiting.generation);
                ++ready_generations_[generation];
                waiting.generation = generation;
            }
        }
        if (hurried_ && waiting.generation <= *hurried_) hurry(waiting.target);
    }

    /// Like add(), for a path that has just changed. Restarts the grace period, the wait before a missing file counts
    /// as removed. An editor's save may remove the name for a moment, and two saves must not look like one long
    /// absence.
    void add_changed(scan_target target, std::uint64_t generation) {
        const key k{target.path, target.inside};
        if (auto waits = delayed_.find(k); waits != delayed_.end()) {
            waits->second.grace_over = never;
            if (waits->second.what.target.written == open_file::wait) {
                target.deep |= waits->second.what.target.deep;
                generation = std::min(generation, waits->second.what.generation);
                forget_delayed(waits);
            }
        }
        if (auto ready = ready_.find(k); ready != ready_.end()) ready->second.target.grace_over = false;
        add(std::move(target), generation);
    }

    /// Requests a scan at `when`. If a delayed scan of the path exists, the two merge and run at the earlier time. That
    /// never shortens a grace period: if the merged scan runs before the period ends, a second scan follows at its end.
    void add_at(time_point when, scan_target target, std::uint64_t generation) {
        if (delayed_.size() >= crowd_min && when != never) when = std::chrono::ceil<crowd_step>(when);
        key k{target.path, target.inside};
        const time_point grace_over = std::exchange(target.grace_over, false) ? when : never;
        auto [at, fresh] = delayed_.try_emplace(k);
        if (fresh) {
            at->second = {{std::move(target), generation}, when, grace_over};
        } else {
            item& waiting = at->second.what;
            merge(waiting.target, target);
            at->second.grace_over = std::min(at->second.grace_over, grace_over);
            due_.erase({at->second.when, k});
            delayed_generations_.erase({waiting.generation, k});
            waiting.generation = std::min(waiting.generation, generation);
            at->second.when = std::min(at->second.when, when);
        }
        const std::uint64_t oldest = at->second.what.generation;
        if (hurried_ && oldest <= *hurried_ && may_hurry(k)) hurrying_.push_back(k);
        delayed_generations_.emplace(oldest, k);
        due_.emplace(at->second.when, std::move(k));
    }

    /// Makes the delayed scans ready that are due. Scans up to barrier generation `up_to` are "hurried": they become
    /// ready at once, because a barrier waits for them. Each path is hurried at most `hurries_max` times. Otherwise a
    /// scan that requests itself again, for example until a command commits, would spin.
    /// Complexity: linear in the scans that become ready, and in all ready ones if `up_to` changed.
    void turn(time_point now, std::optional<std::uint64_t> up_to) {
        std::set<std::pair<time_point, key>> moving;
        for (auto at = due_.begin(); at != due_.end() && at->first <= now; ++at, ++walked_) moving.insert(*at);
        if (up_to != hurried_) {
            hurries_.clear();
            hurrying_.clear();
            if (up_to)
                for (auto at = delayed_generations_.begin(); at != delayed_generations_.end() && at->first <= *up_to;
                     ++at)
                    hurrying_.push_back(at->second);
        }
        for (const key& k : std::exchange(hurrying_, {})) {
            ++walked_;
            if (const auto at = delayed_.find(k); at != delayed_.end() && may_hurry(k)) {
                moving.emplace(at->second.when, k);
                ++hurries_[k];
            }
        }
        for (const auto& [when, k] : moving) {
            const auto waiting = delayed_.find(k);
            item what{std::move(waiting->second.what.target), waiting->second.what.generation};
            const time_point grace_over = waiting->second.grace_over;
            forget_delayed(waiting);
            what.target.grace_over = grace_over <= now;
            if (up_to && what.generation <= *up_to) {
                hurry(what.target);
            } else if (!what.target.grace_over && grace_over != never) {
                scan_target then = what.target;
                then.grace_over = true;
                add_at(grace_over, std::move(then), what.generation);
            }
            add(std::move(what.target), what.generation);
        }
        if (up_to == hurried_) return;
        hurried_ = up_to;
        if (!up_to) return;
        for (auto& [k, waiting] : ready_) {
            ++walked_;
            if (waiting.generation <= *up_to) hurry(waiting.target);
        }
    }

    /// Schedules a full scan for `interval` after the end of the previous one. A full scan compares names and stat
    /// results. It also reads open files, since writes through mmap cause no event. Only one full scan runs at a time,
    /// and all other scans go first.
    void schedule_full_scan(time_point now, duration interval) {
        while (!background_.empty() && !is_background(background_.front())) background_.pop_front();
        if (interval <= duration{} || !background_.empty() || delayed_.contains(key{"", true})) return;
        add_at(now + interval, {.path = "", .inside = true, .deep = true, .written = open_file::between_writes},
               background);
    }

    /// Whether a scan at or below `directory` is queued because something changed there. Repeated scans of open files
    /// and background scans do not count.
    bool has_changes_in(const std::string& directory) const {
        if (is_below_deep_scan(directory)) return true;
        const auto is_change = [&](const auto& waiting, auto counts) {
            for (auto at = waiting.lower_bound(key{directory, false}); at != waiting.end(); ++at) {
                if (lies_in(at->first.first, directory)) {
                    if (counts(at->second)) return true;
                } else if (!at->first.first.starts_with(directory)) {
                    return false;
                }
            }
            return false;
        };
        return is_change(ready_, [](const item& i) { return i.generation != background && i.target.changing == 0; }) ||
               is_change(delayed_, [](const delayed_item& i) { return i.grace_over != never; });
    }

    /// Whether a recursive scan or many scans are ready at or below `directory`. Ignores background scans, and those
    /// for which `counts(target)` is false.
    template <class F>
    bool has_much_in(const std::string& directory, F counts) const {
        constexpr std::size_t many = 16;
        std::size_t scans = 0;
        for (auto at = ready_.lower_bound(key{directory, false}); at != ready_.end(); ++at) {
            const auto& [target, generation, place] = at->second;
            if (!target.path.starts_with(directory)) break;
            if (generation == background || !lies_in(target.path, directory) || !counts(target)) continue;
            if (target.deep || ++scans == many) return true;
        }
        return false;
    }

    /// Whether a scan of the name at `path` is queued, with or without a delay.
    bool contains(const std::string& path) const { return is_ready(path) || delayed_.contains(key{path, false}); }
    /// Like contains(), also for the listing of a directory. Ignores background scans.
    bool has_scan(const std::string& path, bool inside) const {
        const key k{path, inside};
        const auto later = delayed_.find(k);
        return (ready_.contains(k) && !is_background(k)) ||
               (later != delayed_.end() && later->second.what.generation != background);
    }
    /// Whether a scan of the name at `path` is queued without a delay.
    bool is_ready(const std::string& path) const { return ready_.contains(key{path, false}); }
    /// Whether a scan of the name or its children is ready, or a delayed one waits for a rename or for its parent.
    bool awaits(const std::string& path) const {
        if (is_ready(path) || ready_.contains(key{path, true})) return true;
        const auto later = delayed_.find(key{path, false});
        return later != delayed_.end() && (later->second.grace_over != never || later->second.what.target.deep);
    }
    bool idle() const noexcept { return ready_.empty(); }
    /// The number of queued scans, not counting the next periodic full scan.
    std::size_t size() const {
        const auto pass = delayed_.find(key{"", true});
        const bool to_come = pass != delayed_.end() && pass->second.what.generation == background;
        return ready_.size() + delayed_.size() - (to_come ? 1 : 0);
    }
    time_point next_due() const { return due_.empty() ? never : due_.begin()->first; }

    /// Passes over the files outside `path` that wait for another read because they changed during the last one, since
    /// that may go on for ever. Complexity: linear in their number.
    std::optional<std::uint64_t> oldest_generation(const std::string& path = {}) const {
        std::optional<std::uint64_t> oldest;
        if (!ready_generations_.empty()) oldest = ready_generations_.begin()->first;
        for (const auto& [delayed, k] : delayed_generations_)
            if (folder::overlaps(k.first, path) || delayed_.at(k).what.target.changing == 0)
                return std::min(oldest.value_or(delayed), delayed);
        return oldest;
    }

    /// Number of scans that turn() has visited so far. For tests of its complexity.
    std::uint64_t walked() const noexcept { return walked_; }

    struct batch {
        std::vector<scan_target> targets;
        std::uint64_t generation = 0;            ///< the oldest barrier generation among the targets
        std::vector<std::uint64_t> generations;  ///< of each target
    };
    /// A scan reads a limited number of names, and hands its other targets back. So a batch has few whole directories.
    /// Further ones go to the end of the queue, where they delay no edit.
    static constexpr std::size_t deep_listings_max = 16;
    batch take(std::size_t targets_max) {
        taken_places_.clear();
        return order_.empty() ? take_from(background_, targets_max, /*in_background=*/true)
                              : take_from(order_, targets_max, /*in_background=*/false);
    }
    /// Like take(), from the top-level directories in which the fewest scans wait. A scan for which
    /// `may_overtake(target)` is false keeps its place, and so do the later ones in its directory.
    template <class F>
    batch take_overtaking(std::size_t targets_max, F may_overtake) {
        const auto may_go = [&](const key& k) {
            // A change of the top-level directory itself, such as its mode, comes before those in it.
            const key top{detail::scan_line::top_of(k), false};
            return (top.first.empty() || !ready_.contains(top) || is_background(top)) &&
                   may_overtake(ready_.at(k).target);
        };
        batch out;
        taken_places_.clear();
        for (const key& k : order_.take_overtaking(targets_max, may_go)) move_to(out, k);
        return out;
    }
    /// Call after add() for a name of the latest batch whose turn was in vain. Its scan gets its former place back.
    /// Otherwise later edits would overtake it, such as the files that follow the chmod of their directory.
    void restore_place(const std::string& path) {
        const auto former = taken_places_.extract(path);
        const auto at = ready_.find(key{path, false});
        if (!former || at == ready_.end() || at->second.place == 0) return;
        order_.move(at->second.place, former.mapped());
        at->second.place = former.mapped();
    }

private:
    /// Among this many delayed scans, times are rounded up to a step. Otherwise each path would get a job of its own.
    static constexpr std::size_t crowd_min = 64;
    using crowd_step = std::chrono::duration<std::int64_t, std::centi>;

    template <class Order>
    batch take_from(Order& order, std::size_t targets_max, bool in_background) {
        batch out;
        std::size_t deep_listings = 0;
        std::size_t passed = 0;
        for (std::size_t left = order.size(); left > 0 && out.targets.size() + passed < targets_max; --left) {
            key next = order.front();
            order.pop_front();
            if (in_background && !is_background(next)) continue;
            const scan_target& target = ready_.at(next).target;
            if (target.inside && target.deep && ++deep_listings > deep_listings_max) {
                if (in_background) background_.push_back(std::move(next));
                else ready_.at(next).place = order_.push_back(next);
                ++passed;
                continue;
            }
            move_to(out, next);
        }
        return out;
    }
    void move_to(batch& out, const key& k) {
        auto node = ready_.extract(k);
        const std::uint64_t generation = node.mapped().generation;
        leave(generation);
        if (!k.second && node.mapped().place != 0) taken_places_.emplace(k.first, node.mapped().place);
        out.generation = out.targets.empty() ? generation : std::min(out.generation, generation);
        out.generations.push_back(generation);
        out.targets.push_back(std::move(node.mapped().target));
    }

    /// Whether a recursive scan of an ancestor of `directory` is ready. Background scans do not count.
    bool is_below_deep_scan(const std::string& directory) const {
        for (std::string above = directory; !above.empty();) {
            above = split_path(above).parent;
            for (const bool inside : {true, false}) {
                const auto at = ready_.find(key{above, inside});
                if (at != ready_.end() && at->second.generation != background && at->second.target.deep) return true;
            }
        }
        return false;
    }

    bool is_background(const key& k) const {
        const auto at = ready_.find(k);
        return at != ready_.end() && at->second.generation == background;
    }
    static void merge(scan_target& waiting, const scan_target& more) {
        waiting.deep |= more.deep;
        waiting.grace_over |= more.grace_over;
        waiting.removal_seen |= more.removal_seen;
        waiting.moved_here |= more.moved_here;
        waiting.written = std::max(waiting.written, more.written);
        waiting.by_other_name |= more.by_other_name;
        waiting.names_only &= more.names_only;
        waiting.user_removed |= more.user_removed;
        if (more.changing == 0) return;
        // `changing` counts the attempts to read the file since it had the hash `changing_since`. If both requests
        // count from the same hash, keep the larger count. Otherwise keep the count of the newer request.
        const bool same_read = more.changing_since == waiting.changing_since;
        waiting.changing = same_read ? std::max(waiting.changing, more.changing) : more.changing;
        waiting.changing_since = more.changing_since;
    }
    void leave(std::uint64_t generation) {
        const auto at = ready_generations_.find(generation);
        if (--at->second == 0) ready_generations_.erase(at);
    }
    void forget_delayed(std::map<key, delayed_item>::iterator at) {
        due_.erase({at->second.when, at->first});
        delayed_generations_.erase({at->second.what.generation, at->first});
        delayed_.erase(at);
    }
    bool may_hurry(const key& k) const {
        const auto before = hurries_.find(k);
        return before == hurries_.end() || before->second < hurries_max;
    }
    static void hurry(scan_target& target) {
        target.grace_over = true;
        target.written = open_file::take;
    }

    std::map<key, item> ready_;
    detail::scan_line order_;
    std::map<std::string, std::uint64_t> taken_places_;  // the places that the names of the latest batch had in order_
    // Background scans, taken once order_ is empty. If a normal request arrives for one of these paths, the path is
    // added to order_ as well, and take() skips it here.
    std::deque<key> background_;
    std::map<key, delayed_item> delayed_;
    std::set<std::pair<time_point, key>> due_;
    std::set<std::pair<std::uint64_t, key>> delayed_generations_;
    std::map<std::uint64_t, std::size_t> ready_generations_;  // number of ready scans by barrier generation
    // How often a barrier may skip the delay of one path. Must exceed the number of scans needed to confirm a removal.
    static constexpr unsigned hurries_max = 10;
    std::optional<std::uint64_t> hurried_;  // hurry() was applied to all ready scans up to this barrier generation
    std::vector<key> hurrying_;             // delayed scans that the next turn() makes ready early, for a barrier
    // How often the current barrier has skipped the delay of each path.
    std::map<key, unsigned> hurries_;
    std::uint64_t walked_ = 0;
};

}  // namespace lockstep::sync
