// The rules of a `.lockstepignore`, in the syntax of gitignore. See docs/operating/ignore.md. Pure, and on bytes.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/folder/tree/glob.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::folder {

/// The file with the rules, at the top of the replicated directory. No rule ignores it.
inline constexpr std::string_view ignore_file_name = ".lockstepignore";
inline constexpr std::size_t ignore_file_bytes_max = 64 << 10;

struct ignore_rule {
    std::size_t line = 0;   ///< counted from 1
    std::string pattern{};  ///< as written, without the spaces at its end
    friend bool operator==(const ignore_rule&, const ignore_rule&) = default;
};

struct decoded_rules {
    std::string text{};   ///< without a byte order mark, and without NUL
    std::string error{};  ///< why the file cannot be used, and what to do; or empty
};

/// Turns the bytes of the file into text. UTF-16 with a byte order mark becomes UTF-8. Other bytes stay as they are.
LOCKSTEP_DECL decoded_rules decode_ignore_file(std::string_view bytes);

/// Thread safety: immutable.
class ignore_rules {
public:
    /// Every text is valid. As in git, a malformed pattern matches nothing.
    LOCKSTEP_DECL explicit ignore_rules(std::string text);

    const std::string& text() const noexcept { return text_; }
    bool empty() const noexcept { return rules_.empty(); }
    std::size_t size() const noexcept { return rules_.size(); }
    /// The valid rules as they were written, in their order.
    std::vector<std::string> patterns() const {
        std::vector<std::string> all;
        all.reserve(rules_.size());
        for (const rule& r : rules_) all.push_back(r.source.pattern);
        return all;
    }

    /// The rule that ignores `path`, or the topmost ignored directory above it. Null if the path is not ignored.
    LOCKSTEP_DECL const ignore_rule* find(std::string_view path, bool is_directory) const;
    /// Like find(), for a walk that has found no rule for the directories above. `names` are those of the path.
    const ignore_rule* find_last(std::span<const std::string_view> names, bool is_directory) const {
        if (names.size() == 1 && names.front() == ignore_file_name) return nullptr;
        const rule* const match = last_match(names, is_directory);
        return match && !match->is_negated ? &match->source : nullptr;
    }

private:
    struct rule {
        ignore_rule source;
        glob pattern;
        bool is_negated = false;
        bool is_for_directories = false;
        bool is_anchored = false;  ///< matches the whole path, and not the last name at any depth
    };

    LOCKSTEP_DECL void add(std::string_view line, std::size_t number);
    LOCKSTEP_DECL const rule* last_match(std::span<const std::string_view> names, bool is_directory) const;

    std::string text_;
    std::vector<rule> rules_;
};

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/ignore_rules.ipp>
#endif
