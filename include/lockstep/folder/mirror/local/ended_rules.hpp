// The versions of `.lockstepignore` that an edit from elsewhere has replaced on this disk. They tell scans which paths
// to withhold (withheld_paths.hpp). Does no I/O.
#pragma once

#include <lockstep/folder/tree/ignore_rules.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

using shared_rules = std::shared_ptr<const folder::ignore_rules>;

/// Null if the text has no rules.
inline shared_rules rules_of(std::string text) {
    auto rules = std::make_shared<const folder::ignore_rules>(std::move(text));
    return rules->empty() ? nullptr : rules;
}

inline std::string_view text_of(const shared_rules& rules) noexcept {
    return rules ? std::string_view(rules->text()) : std::string_view();
}

class ended_rules {
public:
    /// Beyond this, a listed version is dropped, or else the two oldest become one.
    static constexpr std::size_t versions_max = 16;

    enum class stage : std::uint8_t {
        replaced,  ///< no scan has read the next version yet
        unlisted,  ///< scans are still looking for the paths that it has ignored
        listed,    ///< those paths are all known
    };
    struct version {
        stage at = stage::replaced;
        shared_rules before{};  ///< never null
        shared_rules after{};   ///< the next version; null if that has no rules, or is not known

        /// What `after` still ignores is not withheld, so that a later edit on this node can send it.
        bool has_lost(std::string_view path, bool is_directory) const {
            return before->find(path, is_directory) && !(after && after->find(path, is_directory));
        }
    };

    void add(version ended) {
        if (!ended.before) return;
        std::erase_if(all_, [&](const version& known) { return known.before->text() == ended.before->text(); });
        if (all_.size() == versions_max) make_room();
        all_.push_back(std::move(ended));
    }

    /// Call with the first usable rules that a scan has read since add().
    void replaced_by(const shared_rules& next) {
        std::erase_if(all_, [&](const version& v) { return v.at == stage::replaced && only_adds(*v.before, next); });
        for (version& v : all_)
            if (v.at == stage::replaced) v = {stage::unlisted, v.before, next};
    }
    void advance(stage from, stage to) {
        for (version& v : all_)
            if (v.at == from) v.at = to;
    }

    bool has(stage at) const { return std::ranges::contains(all_, at, &version::at); }
    const std::vector<version>& all() const noexcept { return all_; }

private:
    static bool is_exception(const std::string& pattern) { return pattern.starts_with('!'); }

    /// Whether `after` is `before` with further rules at its end. That is the usual edit, and it ends no match.
    static bool only_adds(const folder::ignore_rules& before, const shared_rules& after) {
        if (!after) return false;
        const std::vector<std::string> old = before.patterns(), now = after->patterns();
        const auto [in_old, in_now] = std::ranges::mismatch(old, now);
        return in_old == old.end() && std::none_of(in_now, now.end(), is_exception);
    }

    void make_room() {
        if (const auto listed = std::ranges::find(all_, stage::listed, &version::at); listed != all_.end()) {
            all_.erase(listed);
            return;
        }
        // Without their exceptions, the rules of two versions match all that either has matched.
        std::set<std::string> patterns;
        for (const shared_rules& rules : {all_[0].before, all_[1].before})
            for (std::string& pattern : rules->patterns())
                if (!is_exception(pattern)) patterns.insert(std::move(pattern));
        std::string text;
        for (const std::string& pattern : patterns) text += pattern + "\n";
        all_.erase(all_.begin());
        all_.front() = {stage::unlisted, std::make_shared<const folder::ignore_rules>(std::move(text))};
    }

    std::vector<version> all_;  ///< oldest first
};

}  // namespace lockstep::sync
