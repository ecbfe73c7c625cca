// Writes the text of a type_layout, and reads it. Grammar: docs/internals/formats/machines.md.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

inline constexpr std::size_t layout_bytes_max = 16 << 10;  ///< a longer layout is cut, and its rest is not compared

namespace detail {

class layout_writer {
public:
    static constexpr std::string_view unknown = "?", cut = "...", no_fields = "nothing";

    /// Adds `count` fields, and joins them with equal ones before them.
    void add(std::string_view field, std::uint64_t count = 1) {
        if (is_cut_ || count == 0) return;
        if (field == run_of_) text_.resize(run_begin_);
        else run_count_ = 0;
        run_begin_ = text_.size();
        run_count_ += count;
        append(separator() + (run_count_ > 1 ? std::to_string(run_count_) + "*" : "") + std::string(field));
        run_of_ = field;
    }
    void open(std::string_view name) { append(separator() + std::string(name) + "("); }
    void next_alternative() { append("|"); }
    void close() {
        constexpr std::string_view characters = "list(int8";
        if (is_cut_ || !text_.ends_with(characters)) return append(")");
        text_.resize(text_.size() - characters.size());
        append("string");
    }

    bool is_cut() const noexcept { return is_cut_; }
    std::string take() { return text_.empty() ? std::string(no_fields) : std::move(text_); }

private:
    std::string separator() const { return text_.empty() || text_.ends_with('(') || text_.ends_with('|') ? "" : " "; }
    void append(std::string_view piece) {
        if (is_cut_) return;
        run_of_.clear();
        is_cut_ = text_.size() + piece.size() + cut.size() + 1 > layout_bytes_max;
        if (is_cut_) text_ += separator() + std::string(cut);
        else text_ += piece;
    }

    std::string text_;
    std::string run_of_;  ///< the field with which the text ends
    std::size_t run_begin_ = 0;
    std::uint64_t run_count_ = 0;
    bool is_cut_ = false;
};

/// Refers to the text that it was read from.
struct layout_field {
    std::string_view name;    ///< empty for the item of an array, whose fields count as those of its owner
    std::string_view text{};  ///< without the count
    std::uint64_t count = 1;
    std::vector<std::vector<layout_field>> inside{};  ///< the fields of each alternative, or of the one item
};

/// Reads up to the end of a group or an alternative. Each group that is open at a cut ends with an unknown field.
inline std::vector<layout_field> read_layout(std::string_view& rest) {
    const auto skip = [&rest](char mark) {
        const bool is_there = rest.starts_with(mark);
        if (is_there) rest.remove_prefix(1);
        return is_there;
    };
    const layout_field unknown{layout_writer::unknown, layout_writer::unknown};
    std::vector<layout_field> fields;
    for (; !rest.empty() && !rest.starts_with(')') && !rest.starts_with('|'); skip(' ')) {
        if (rest == layout_writer::cut) {
            fields.push_back(unknown);
            break;
        }
        layout_field field;
        const char* const digits_end = std::from_chars(rest.data(), rest.data() + rest.size(), field.count).ptr;
        rest.remove_prefix(static_cast<std::size_t>(digits_end - rest.data()));
        skip('*');
        const std::string_view start = rest;
        field.name = rest.substr(0, rest.find_first_of(" (|)"));
        rest.remove_prefix(field.name.size());
        for (bool has_more = skip('('); has_more; has_more = skip('|')) field.inside.push_back(read_layout(rest));
        if (!field.inside.empty() && !skip(')')) field.inside.push_back({unknown});
        field.text = start.substr(0, start.size() - rest.size());
        if (field.name == "string") field = {"list", field.text, field.count, {{{"int8", "int8"}}}};
        const bool is_empty = field.name.empty() ? field.inside.empty() || field.inside[0].empty()
                                                 : field.name == layout_writer::no_fields;
        if (!is_empty && field.count != 0) fields.push_back(std::move(field));
    }
    return fields;
}

}  // namespace detail
}  // namespace lockstep
