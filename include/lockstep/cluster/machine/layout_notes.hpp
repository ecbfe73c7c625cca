// Turns what shape_archive sees into a layout. The walk sees only one value of each type, and serialize() may loop or
// branch on it. So the layout also notes the values that can have decided which fields follow.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/cluster/machine/layout_text.hpp>

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

namespace lockstep::archives {

template <class T>
concept has_time_unit = requires { T::period::den; } &&
                        (requires(const T& t) { t.count(); } || requires(const T& t) { t.time_since_epoch(); });

class layout_notes : public lockstep::detail::layout_writer {
public:
    /// What holds within one serialize().
    struct type_scope {
        std::uint64_t condition = 0;  ///< sums up the values that it has written and may test; 0 if all are 0
        std::string unit{};
        bool is_enum = false;
    };
    struct object_scope {
        byte_view object;
        std::uint64_t condition;
    };

    template <class T>
    type_scope enter_type() {
        type_scope inner{.unit = scope_.unit, .is_enum = std::is_enum_v<T>};
        if constexpr (has_time_unit<T>)
            inner.unit = std::to_string(T::period::num) + "/" + std::to_string(T::period::den);
        return std::exchange(scope_, std::move(inner));
    }
    void leave_type(const type_scope& outer) {
        const std::uint64_t inner = std::exchange(scope_, outer).condition;
        if (inner != 0) note_condition(inner);
    }
    /// A number outside of `object` is one that serialize() has computed.
    object_scope enter_object(byte_view object) {
        return {std::exchange(object_, object), std::exchange(scope_.condition, 0)};
    }
    void leave_object(const object_scope& outer) {
        object_ = outer.object;
        scope_.condition = outer.condition;
    }

    /// The fields of one call of the archive cannot depend on each other, but those of the next call can.
    void begin_call() {
        if (scope_.condition != 0) add_condition(std::exchange(scope_.condition, 0));
    }
    template <class T>
    void note_value(const T& value) {
        if (!scope_.unit.empty()) return;
        const void* const address = &value;
        const bool is_computed = std::less<const void*>()(address, object_.data()) ||
                                 !std::less<const void*>()(address, object_.data() + object_.size());
        constexpr bool is_flag = std::same_as<T, bool>;
        const auto number = static_cast<std::uint64_t>(value);  // NOLINT(bugprone-signed-char-misuse)
        // Such a number may begin a hand-written optional or container, which a standard one can replace.
        if (is_computed && (is_flag || (std::is_unsigned_v<T> && sizeof(T) == 8))) add_condition(number);
        else if (number != 0 && (is_computed || is_flag || std::is_enum_v<T>)) note_condition(number);
    }
    void add_condition(std::uint64_t value) { add("given<" + std::to_string(value) + ">"); }
    void add_unknown() { add(unknown); }

    template <class Number>
    void add_numbers(std::uint64_t count) {
        const std::string name = name_of<Number>();
        add(scope_.unit.empty() ? name : "duration<" + scope_.unit + ">(" + name + ")", count);
    }

private:
    void note_condition(std::uint64_t value) { scope_.condition = (scope_.condition * 31) + value; }

    /// The compiler chooses the sign of a character, and that of many enumerations.
    template <class Number>
    std::string name_of() const {
        if constexpr (std::same_as<Number, bool>) return "bool";
        const std::string bits = std::to_string(8 * sizeof(Number));
        if constexpr (std::is_floating_point_v<Number>) return "f" + bits;
        if (scope_.is_enum || std::is_enum_v<Number> || std::same_as<Number, char> || std::same_as<Number, wchar_t>)
            return "int" + bits;
        return (std::is_signed_v<Number> ? "i" : "u") + bits;
    }

    type_scope scope_;
    byte_view object_;
};

}  // namespace lockstep::archives
