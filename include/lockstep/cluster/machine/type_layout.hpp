// The layout of a serialized type: a short text that says how its bytes are read. A node stores it with them, so that a
// later program notices that it would read them as something else. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/cluster/machine/layout_text.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

/// Empty if the layout is unknown.
using type_layout = std::string;

namespace detail {

/// Goes through fields as they lie in the bytes: it enters the items of arrays, but no other group.
class field_cursor {
public:
    explicit field_cursor(const std::vector<layout_field>& fields) { push(fields); }

    /// Null at the end.
    const layout_field* next() const noexcept { return runs_.empty() ? nullptr : runs_.back().first; }
    /// How often next() is still repeated.
    std::uint64_t count() const noexcept { return runs_.back().second; }
    void skip(std::uint64_t count) {
        runs_.back().second -= count;
        if (runs_.back().second == 0) runs_.pop_back();
    }
    /// Returns false if next() is no item of an array.
    bool enter_item() {
        const layout_field* const item = next();
        if (item == nullptr || !item->name.empty()) return false;
        skip(1);
        push(item->inside[0]);
        return true;
    }

private:
    void push(const std::vector<layout_field>& fields) {
        for (const layout_field& field : fields | std::views::reverse) runs_.emplace_back(&field, field.count);
    }

    std::vector<std::pair<const layout_field*, std::uint64_t>> runs_;  ///< the next one is last
};

class layout_comparison {
public:
    /// `owner` names the place of these fields, such as " of each item of field 1".
    std::string of_fields(const std::vector<layout_field>& stored, const std::vector<layout_field>& own,
                          const std::string& owner) {
        field_cursor was(stored), is(own);
        for (std::uint64_t position = 1; !has_given_up_ && (was.next() || is.next());) {
            const bool is_same = was.next() && is.next() && was.next()->text == is.next()->text &&
                                 !was.next()->text.contains(layout_writer::unknown);
            if (!is_same) {
                if (was.enter_item() || is.enter_item()) continue;
                if (is_unknown(was.next()) || is_unknown(is.next())) break;
                const std::string place = "field " + std::to_string(position) + owner;
                if (std::string found = of_field(was.next(), is.next(), place); !found.empty() || has_given_up_)
                    return found;
            }
            const std::uint64_t count = std::min(was.count(), is.count());
            position += count * positions_in(*was.next());
            was.skip(count);
            is.skip(count);
        }
        return {};
    }

private:
    static bool is_unknown(const layout_field* f) { return f && f->name == layout_writer::unknown; }
    static bool is_condition(const layout_field* f) { return f && f->name.starts_with("given<"); }
    static bool has_unit(const layout_field& f) {
        return f.name.starts_with("duration<") && !f.inside.empty() && f.inside[0].size() == 1;
    }
    static std::uint64_t positions_in(const layout_field& field) {
        if (!field.name.empty()) return is_condition(&field) ? 0 : 1;
        std::uint64_t sum = 0;
        for (const layout_field& part : field.inside[0]) sum += part.count * positions_in(part);
        return sum;
    }
    static bool reads_as(std::string_view stored, std::string_view own) {
        const auto lacks_sign_of = [](std::string_view plain, std::string_view other) {
            return plain.starts_with("int") && (other.starts_with('i') || other.starts_with('u')) &&
                   plain.substr(3) == other.substr(1);
        };
        if (stored == "bool" && own != stored) stored = "int8";
        return stored == own || lacks_sign_of(stored, own) || lacks_sign_of(own, stored);
    }
    static std::string change(const layout_field* was, const layout_field* is, const std::string& place) {
        const auto shown = [](const layout_field* f) {
            constexpr std::size_t bytes_max = 60;
            if (f == nullptr) return std::string("absent");
            return std::string(f->text.substr(0, bytes_max)) + (f->text.size() > bytes_max ? "..." : "");
        };
        return place + " was " + shown(was) + ", and is now " + shown(is);
    }

    std::string of_field(const layout_field* was, const layout_field* is, const std::string& place) {
        // The two walks saw different values, so serialize() may have taken different branches from here on.
        has_given_up_ = is_condition(was) || is_condition(is);
        if (has_given_up_) return {};
        if (was == nullptr || is == nullptr) return change(was, is, place);
        if (has_unit(*was) != has_unit(*is)) {  // a plain number may have had any unit
            const auto number_in = [](const layout_field& f) { return has_unit(f) ? f.inside[0][0].name : f.name; };
            return reads_as(number_in(*was), number_in(*is)) ? "" : change(was, is, place);
        }
        if (!reads_as(was->name, is->name)) return change(was, is, place);
        const std::string found = of_insides(*was, *is, place);
        return has_unit(*was) && !found.empty() ? change(was, is, place) : found;
    }
    std::string of_insides(const layout_field& was, const layout_field& is, const std::string& place) {
        const bool is_choice = was.name == "one_of";
        const std::size_t common = std::min(was.inside.size(), is.inside.size());
        const auto part = [&](std::size_t i) {
            if (is_choice) return "alternative " + std::to_string(i + 1) + " of " + place;
            return (was.name == "list" ? "each item of " : "the value of ") + place;
        };
        for (std::size_t i = 0; i < common; ++i)
            if (std::string found = of_fields(was.inside[i], is.inside[i], " of " + part(i)); !found.empty())
                return found;
        return {};  // an alternative that a program lacks fails when it is read
    }

    bool has_given_up_ = false;
};

}  // namespace detail

/// Says where a program with the layout `own` would misread bytes of the layout `stored`, such as "field 2 of each item
/// of field 1 was i64, and is now f64". Empty if it reads them right, as far as both layouts are known.
inline std::string layout_difference(std::string_view stored, std::string_view own) {
    if (stored.empty() || own.empty() || stored == own) return {};
    return detail::layout_comparison().of_fields(detail::read_layout(stored), detail::read_layout(own), "");
}

}  // namespace lockstep
