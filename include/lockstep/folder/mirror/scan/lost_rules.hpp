// The rules of this node whose `.lockstepignore` has lost a conflict. Nobody has taken them back, so they still count
// here. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/ignore_view.hpp>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

class lost_rules {
public:
    /// Further versions are appended to the newest.
    static constexpr std::size_t versions_max = 8;

    void add(const shared_rules& rules) {
        const auto is_equal = [&](const shared_rules& known) { return known->text() == rules->text(); };
        if (!rules || std::ranges::any_of(all_, is_equal)) return;
        if (all_.size() < versions_max) all_.push_back(rules);
        else all_.back() = rules_of(all_.back()->text() + "\n" + rules->text());
    }
    void clear() noexcept { all_.clear(); }

    /// Drops the rules that the cluster's file has, too. A person can take them back there. Returns whether any went.
    bool drop_those_in(const folder::ignore_rules& shared) {
        const std::vector<shared_rules> before = std::exchange(all_, {});
        for (const shared_rules& rules : before) add(rest_of(rules, shared.patterns()));
        return all_ != before;
    }

    const std::vector<shared_rules>& all() const noexcept { return all_; }

    /// One for each version.
    std::vector<std::string> warnings() const {
        std::vector<std::string> texts;
        for (const shared_rules& rules : all_) {
            const std::vector<std::string> patterns = rules->patterns();
            const auto first = std::ranges::find_if_not(patterns, is_exception);
            if (first == patterns.end()) continue;
            texts.push_back(std::string(folder::ignore_file_name) +
                            ": this node's version has lost a conflict. Its rules, such as `" + *first +
                            "`, still count here: add them to the end of the file");
        }
        return texts;
    }

private:
    static bool is_exception(const std::string& pattern) { return pattern.starts_with('!'); }

    /// Null if only exceptions remain.
    static shared_rules rest_of(const shared_rules& rules, const std::vector<std::string>& shared) {
        std::vector<std::string> own = rules->patterns();
        std::set<std::string> adopted;
        for (const std::string& pattern : shared) {
            if (!is_exception(pattern)) adopted.insert(pattern);
            else if (std::ranges::find(own, pattern) == own.end()) adopted.clear();  // it may weaken any earlier rule
        }
        const auto dropped = std::erase_if(own, [&](const std::string& pattern) { return adopted.contains(pattern); });
        if (std::ranges::all_of(own, is_exception)) return nullptr;
        if (dropped == 0) return rules;
        std::string text;
        for (const std::string& pattern : own) text += pattern + "\n";
        return rules_of(std::move(text));
    }

    std::vector<shared_rules> all_;
};

}  // namespace lockstep::sync
