// Prints a command or an answer for a report, through its serialize(). The user's type needs no operator<<.
#pragma once

#include <lockstep/machine/archives.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

namespace lockstep::sim {

/// A cereal archive that writes text such as {"a", "b", 5}.
class field_printer : public cereal::OutputArchive<field_printer, cereal::AllowEmptyClassElision> {
public:
    static constexpr std::size_t text_max = 200;

    explicit field_printer(std::uint32_t version) : OutputArchive(this), version_(version) {}
    std::uint32_t version() const noexcept { return version_; }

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
    std::uint32_t version_;
    std::string text_;
};

template <class T>
inline constexpr bool is_in_braces = std::is_class_v<T>;
template <>
inline constexpr bool is_in_braces<std::string> = false;
template <>
inline constexpr bool is_in_braces<shared_bytes> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::NameValuePair<T>> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::SizeTag<T>> = false;
template <class T>
inline constexpr bool is_in_braces<cereal::BinaryData<T>> = false;

template <class T>
void prologue(field_printer& ar, const T&) {
    if constexpr (is_in_braces<T>) ar.add("{");
}
template <class T>
void epilogue(field_printer& ar, const T&) {
    if constexpr (is_in_braces<T>) ar.close();
}

template <archives::number T>
void save(field_printer& ar, const T& value) {
    if constexpr (std::is_same_v<T, bool>) ar.add(value ? "true" : "false");
    else ar.add(std::to_string(value));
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
            field_printer ar(version);
            ar(value);
            return ar.text();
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
