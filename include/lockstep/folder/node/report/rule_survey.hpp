// Finds the committed paths at which ignore rules do not do what their author expects: paths that match a rule, and
// that stay replicated, and files of rules in subdirectories. It walks the whole tree once for each version of the rules,
// in slices, and afterwards only what has changed. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/node/report/shell_operand.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

class rule_survey {
public:
    static constexpr std::size_t named_per_rule_max = 5;
    static constexpr std::size_t warnings_max = 20;
    /// A slice compares about this many names with a rule, which takes a few milliseconds.
    static constexpr std::size_t matches_per_slice = 40'000;

    /// Call about once a second, and then work() until is_done(). `rules` may be null.
    void follow(const folder::tree& committed, const sync::shared_rules& rules) {
        if (!seen_ || rules != rules_) return begin_anew(committed, rules);
        if (!is_done()) return;
        forget_ended(committed);
        if (++calls_ > committed.size() / entries_per_call && lacks_paths_) return begin_anew(committed, rules);
        diff(*seen_, committed, [this](entry_id id, const folder::entry* old, const folder::entry* now) {
            if (now && (!old || old->where != now->where || old->type != now->type))
                changed_.push_back({id, /*is_deep=*/old != nullptr});
        });
        seen_ = committed;
    }

    bool is_done() const noexcept { return open_.empty() && changed_.empty(); }

    void work() {
        const std::size_t cost = 8 + (rules_ ? rules_->size() : 0);
        for (std::size_t spent = 0; spent < matches_per_slice && !is_done(); spent += cost) {
            if (open_.empty()) {
                spent += cost * look_at_change();
            } else {
                const item next = open_.back();
                open_.pop_back();
                if (passes(next.id, next.depth)) open_children(next.id);
            }
        }
    }

    std::vector<std::string> warnings(const folder::tree& committed) const {
        std::vector<std::string> texts;
        for (const auto& [line, group] : found_) {
            const std::size_t before = texts.size();
            for (const entry_id id : group.named)
                if (texts.size() < warnings_max && line_of(committed, id) == line)
                    texts.push_back(warning_of(*committed.path_of(id), committed.is_directory(id), line));
            if (group.has_more && texts.size() != before)
                texts.back() += line == nested_file ? ". There are more such files"
                                                    : ". `lockstep untrack . --all --dry-run` lists more such paths";
        }
        return texts;
    }

private:
    /// In the place of a rule's line, for a `.lockstepignore` in a subdirectory.
    static constexpr std::size_t nested_file = 0;

    /// Two walks with the same rules are this far apart, so that they use the same share of a processor in any tree.
    static constexpr std::size_t entries_per_call = 10'000;

    struct item {
        entry_id id;
        std::size_t depth = 0;  ///< the number of directories above it
    };
    struct change {
        entry_id id;
        bool is_deep = false;  ///< it has moved, so the paths below it have changed too
    };
    struct findings {
        std::set<entry_id> named;
        bool has_more = false;
    };

    void begin_anew(const folder::tree& committed, const sync::shared_rules& rules) {
        *this = {};
        seen_ = committed;
        rules_ = rules;
        open_children(root_entry);
    }

    void forget_ended(const folder::tree& committed) {
        for (auto at = found_.begin(); at != found_.end();) {
            std::erase_if(at->second.named, [&](entry_id id) { return line_of(committed, id) != at->first; });
            const bool has_ended = at->second.named.empty();
            if (has_ended && (at->second.has_more || has_more_rules_)) lacks_paths_ = true;
            at = has_ended ? found_.erase(at) : std::next(at);
        }
    }

    /// Precondition: `names_` is the path of the directory.
    void open_children(entry_id directory) {
        if (!seen_->is_directory(directory)) return;
        seen_->for_each_child(directory, [this](const folder::entry& e) { open_.push_back({e.id, names_.size()}); });
    }

    /// Returns the number of names in its path.
    std::size_t look_at_change() {
        const change next = changed_.back();
        changed_.pop_back();
        std::vector<entry_id> upwards;
        for (entry_id id = next.id; id != root_entry; id = seen_->find(id)->where.parent) upwards.push_back(id);
        for (std::size_t depth = 0; depth < upwards.size(); ++depth)
            if (!passes(upwards[upwards.size() - 1 - depth], depth)) return upwards.size();
        if (next.is_deep) open_children(next.id);
        return upwards.size();
    }

    /// Returns false, and notes the entry, if it deserves a warning. Precondition: `names_` begins with the path of its
    /// directory.
    bool passes(entry_id id, std::size_t depth) {
        const folder::entry& e = *seen_->find(id);
        names_.resize(depth);
        names_.emplace_back(e.where.name);
        const bool is_directory = e.type == folder::entry_type::directory;
        const folder::ignore_rule* const rule = rules_ ? rules_->find_last(names_, is_directory) : nullptr;
        if (!rule && !is_nested_file(e)) return true;
        const std::size_t line = rule ? rule->line : nested_file;
        if (found_.size() == warnings_max && !found_.contains(line)) {
            has_more_rules_ = true;
            return false;
        }
        findings& group = found_[line];
        if (group.named.size() < named_per_rule_max) group.named.insert(id);
        else if (!group.named.contains(id)) group.has_more = true;
        return false;
    }

    static bool is_nested_file(const folder::entry& e) {
        return e.where.name == folder::ignore_file_name && e.where.parent != root_entry;
    }

    /// The key in `found_` that the entry deserves now, if any.
    std::optional<std::size_t> line_of(const folder::tree& committed, entry_id id) const {
        const auto path = committed.path_of(id);
        if (!path) return std::nullopt;
        const folder::ignore_rule* const rule = rules_ ? rules_->find(*path, committed.is_directory(id)) : nullptr;
        if (rule) return rule->line;
        return is_nested_file(*committed.find(id)) ? std::optional(nested_file) : std::nullopt;
    }

    std::string warning_of(const std::string& path, bool is_directory, std::size_t line) const {
        const std::string file(folder::ignore_file_name);
        if (line == nested_file)
            return path + " has no effect, because only the " + file + " at the top counts. Move its rules there";
        return path + " is still replicated, because it is older than `" + rules_->find(path, is_directory)->pattern +
               "` in line " + std::to_string(line) + " of " + file +
               (is_directory ? ". Other nodes get the edits of its old files, but no new ones" : "") +
               ". To keep it on this node alone, run `lockstep untrack " + shell_operand(path) + "`";
    }

    std::optional<folder::tree> seen_;
    sync::shared_rules rules_;
    std::vector<item> open_;
    std::vector<change> changed_;
    std::vector<std::string_view> names_;    ///< the path of the latest entry, in `seen_`
    std::map<std::size_t, findings> found_;  ///< by the line of the rule
    bool has_more_rules_ = false;
    bool lacks_paths_ = false;  ///< a user has dealt with the named paths, and only a walk finds the others
    std::size_t calls_ = 0;     ///< of follow(), since the last walk
};

}  // namespace lockstep::detail
