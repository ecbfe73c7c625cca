// Prints a command or an answer for a report, through its serialize(). The user's type needs no operator<<.
#pragma once

#include <sim/user_machine/type_names.hpp>
#include <sim/user_machine/value_comparison.hpp>

#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/derived.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

namespace lockstep::sim {

/// A cereal archive that writes text such as put{"a", 5, nullopt}.
class field_printer : public cereal::OutputArchive<field_printer, cereal::AllowEmptyClassElision> {
public:
    static constexpr std::size_t text_max = 200;

    explicit field_printer(std::uint32_t version) : OutputArchive(this), version_(version) {}
    std::uint32_t version() const noexcept { return version_; }

    template <class T>
    static std::string text_of(const T& value, std::uint32_t version = 1) {
        field_printer ar(version);
        return ar(value).text();
    }

    // These hide cereal's operators, which would show how a value is encoded.
    template <class... T>
    field_printer& operator()(const T&... values) {
        (print(values), ...);
        return *this;
    }
    field_printer& operator&(const auto& value) { return (*this)(value); }
    field_printer& operator<<(const auto& value) { return (*this)(value); }

    void add(std::string_view field) {
        if (text_.size() > text_max) return;
        if (!text_.empty() && text_.back() != '{') text_ += ", ";
        text_ += field;
    }
    void add_quoted(byte_view bytes) {
        constexpr std::string_view digits = "0123456789abcdef";
        std::string quoted = "\"";
        for (std::size_t i = 0; i < bytes.size() && i < text_max; ++i) {
            const auto c = std::to_integer<unsigned char>(bytes[i]);
            if (c >= ' ' && c <= '~' && c != '"' && c != '\\') quoted += static_cast<char>(c);
            else quoted += {'\\', 'x', digits[c / 16U], digits[c % 16U]};
        }
        add(quoted + "\"");
    }
    void close() { text_ += '}'; }
    std::string text() const { return text_.size() > text_max ? text_.substr(0, text_max) + "..." : text_; }

private:
    void print(const derived_member&) {}
    template <class T>
    void print([[maybe_unused]] const T& value) {
        using detail::is_a;
        if constexpr (std::is_enum_v<T>) add(detail::enumerator_name(value));
        else if constexpr (std::same_as<T, std::string>) add_quoted(std::as_bytes(std::span(value)));
        else if constexpr (std::same_as<T, std::monostate>) add("monostate");
        else if constexpr (is_a<T, std::optional>) value ? print(*value) : add("nullopt");
        else if constexpr (is_a<T, std::variant>) std::visit([this](const auto& held) { this->print(held); }, value);
        else if constexpr (is_a<T, std::chrono::time_point>) print(value.time_since_epoch());
        else if constexpr (is_a<T, std::chrono::duration>) add(text_of(value.count()) + unit_of<typename T::period>());
        else if constexpr (detail::owning_pointer<T>) value ? print_serialized(value) : add("nullptr");
        else print_serialized(value);
    }
    template <class T>
    void print_serialized([[maybe_unused]] const T& value) {
        using detail::is_a;
        if constexpr (cereal::traits::is_output_serializable<T, field_printer>::value || std::is_empty_v<T> ||
                      is_a<T, cereal::base_class> || is_a<T, cereal::virtual_base_class> ||
                      is_a<T, cereal::DeferredData>)
            OutputArchive::operator()(value);
        else add("?");
    }
    template <class Period>
    static const char* unit_of() {
        if (std::same_as<Period, std::nano>) return "ns";
        if (std::same_as<Period, std::micro>) return "us";
        if (std::same_as<Period, std::milli>) return "ms";
        if (std::same_as<Period, std::ratio<1>>) return "s";
        if (std::same_as<Period, std::ratio<60>>) return "min";
        return std::same_as<Period, std::ratio<3600>> ? "h" : "";
    }

    std::uint32_t version_;
    std::string text_;
};

template <class T>
inline constexpr bool is_in_braces = std::is_class_v<T>;
template <>
inline constexpr bool is_in_braces<shared_bytes> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::NameValuePair<T>> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::SizeTag<T>> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::BinaryData<T>> = false;

/// Omits the names `command` and `answer`, which a report says anyway.
template <class T>
void prologue(field_printer& ar, const T&) {
    if constexpr (is_in_braces<T>) {
        const std::string& name = detail::type_name<T>();
        ar.add(detail::is_of_a_library<T>() || name == "command" || name == "answer" ? "{" : name + "{");
    }
}
template <class T>
void epilogue(field_printer& ar, const T&) {
    if constexpr (is_in_braces<T>) ar.close();
}

template <archives::number T>
void save(field_printer& ar, const T& value) {
    if constexpr (std::same_as<T, bool>) ar.add(value ? "true" : "false");
    else if constexpr (requires { std::to_string(value); }) ar.add(std::to_string(value));
    else ar.add(std::to_string(static_cast<long double>(value)));
}
template <class T>
void save(field_printer&, const cereal::SizeTag<T>&) {}
template <class T>
void serialize(field_printer& ar, cereal::NameValuePair<T>& named) {
    ar(named.value);
}
template <class T>
void save(field_printer& ar, const cereal::BinaryData<T>& block) {
    using item = archives::item_of<T>;
    const std::span items(static_cast<const item*>(block.data), block.size / sizeof(item));
    if constexpr (sizeof(item) == 1) ar.add_quoted(std::as_bytes(items));
    else
        for (const item& one : items) ar(one);
}
inline void save(field_printer& ar, const shared_bytes& bytes) { ar.add_quoted(bytes.view()); }

/// The fields of `value`. A type that only Lockstep's own archives can write is printed as its bytes.
template <class T>
std::string fields_of(const T& value, std::uint32_t version) {
    if constexpr (cereal::traits::is_output_serializable<T, field_printer>::value) {
        try {
            return field_printer::text_of(value, version);
        } catch (const cereal::Exception&) {  // NOLINT(bugprone-empty-catch): a polymorphic type
        }
    }
    byte_sink bytes;
    archives::write_value(bytes, value, version);
    field_printer ar(version);
    ar.add_quoted(bytes.held());
    return ar.text();
}

}  // namespace lockstep::sim

template <>
struct cereal::traits::detail::get_input_from_output<lockstep::sim::field_printer> {
    using type = lockstep::archives::reader;
};
