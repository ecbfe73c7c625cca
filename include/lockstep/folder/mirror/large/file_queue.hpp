// Decides which large file is read or built next. Files get the ordinary slots in the order of their arrival. While those
// are taken by much longer files, the shortest waiting file gets an extra slot. Does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace lockstep::sync::detail {

template <class Key>
class file_queue {
public:
    /// One would not do: a file of 1 GB may have taken it beside files of 10 GB.
    static constexpr std::size_t extra_slots_max = 3;

    /// Precondition: the file neither waits nor is started.
    void add(const Key& key, std::uint64_t bytes) {
        const rank place{bytes, ++last_number_};
        ranks_.emplace(key, place);
        by_age_.emplace(place.second, key);
        waiting_.insert(place);
    }
    /// Forgets a waiting file, or frees the slot of a started one. Ignores other files.
    void remove(const Key& key) {
        const auto file = ranks_.extract(key);
        if (!file) return;
        by_age_.erase(file.mapped().second);
        waiting_.erase(file.mapped());
        ordinary_.erase(file.mapped());
        extra_.erase(file.mapped());
    }
    std::size_t started() const noexcept { return ordinary_.size() + extra_.size(); }

    /// Starts a file for which `may_start(key)` is true, and returns it.
    template <class MayStart>
    std::optional<Key> start_next(bool has_ordinary_slot, MayStart may_start) {
        if (waiting_.empty()) return std::nullopt;
        const Key& oldest = by_age_.begin()->second;
        if (has_ordinary_slot && may_start(oldest)) return start(ranks_.at(oldest), ordinary_);
        const rank shortest = *waiting_.begin();
        if (gets_extra_slot(shortest.first) && may_start(by_age_.at(shortest.second))) return start(shortest, extra_);
        return std::nullopt;
    }

private:
    using rank = std::pair<std::uint64_t, std::uint64_t>;  ///< (bytes, number of arrival)

    /// Files of about one size do not share the extra slots, so these stay free for a shorter one.
    bool gets_extra_slot(std::uint64_t bytes) const {
        if (ordinary_.empty() || extra_.size() == extra_slots_max) return false;
        const rank& overtaken = extra_.empty() ? *ordinary_.rbegin() : *extra_.begin();
        return bytes <= overtaken.first / 2;
    }

    Key start(rank file, std::set<rank>& slots) {
        slots.insert(waiting_.extract(file));
        return std::move(by_age_.extract(file.second).mapped());
    }

    std::map<Key, rank> ranks_;
    std::map<std::uint64_t, Key> by_age_;  ///< the waiting files
    std::set<rank> waiting_;
    std::set<rank> ordinary_;
    std::set<rank> extra_;
    std::uint64_t last_number_ = 0;
};

}  // namespace lockstep::sync::detail
