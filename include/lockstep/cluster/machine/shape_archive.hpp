// The cereal archive that finds the shape of a command, and the layout of any type. Both hold only what decides how the
// bytes are read. So names, default values, the nesting of structs and the choice of a container do not count.
#pragma once

#include <lockstep/base/random.hpp>
#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/command_shape.hpp>
#include <lockstep/cluster/machine/derived.hpp>
#include <lockstep/cluster/machine/layout_notes.hpp>
#include <lockstep/cluster/machine/type_layout.hpp>

#include <algorithm>
#include <array>
#include <concepts>
#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace lockstep::archives {

template <class T>
concept container = std::ranges::range<const T> && requires {
    typename T::allocator_type;
    typename T::value_type;
};

template <class T>
inline constexpr bool fixed_array = std::is_bounded_array_v<T>;
template <class T, std::size_t Count>
inline constexpr bool fixed_array<std::array<T, Count>> = true;

/// Puts a value on the heap, whatever its own operator new does. A state may be larger than the stack.
template <class T>
struct boxed {
    T value = T();
    byte_view bytes() const noexcept { return std::as_bytes(std::span(this, 1)); }
};

template <class T>
concept loads_apart =
    std::is_class_v<T> && std::default_initializable<T> &&
    (cereal::traits::has_member_load<T, reader>::value || cereal::traits::has_non_member_load<T, reader>::value ||
     cereal::traits::has_minimal_input_serialization<T, reader>::value);

/// Walks types, with one default item in each container and with all alternatives of each variant. Or walks a value.
class shape_archive : public cereal::OutputArchive<shape_archive, cereal::AllowEmptyClassElision> {
public:
    /// All of these throw what serialize() throws.
    template <class T>
    static command_shape shape_of(std::uint32_t version) {
        shape_archive ar(version, nullptr);
        ar.add_part<T>(0);
        return std::move(ar.parts_);
    }
    /// The shape that release 0.6 tells for the same command. It did not look into flat containers.
    template <class T>
    static command_shape former_shape_of(std::uint32_t version) {
        shape_archive ar(version, nullptr);
        ar.enters_flat_ = false;
        ar.add_part<T>(0);
        return std::move(ar.parts_);
    }
    template <class T>
    static type_layout layout_of(std::uint32_t version) {
        shape_archive ar(version, nullptr);
        ar.finds_layout_ = true;
        // A node can save its first state, so the walk need not make load() run on values that no state has.
        ar.add_type<T>(/*can_be_saved=*/requires { typename T::command; });
        return ar.layout_.take();
    }
    /// Whether the value in `bytes` uses only alternatives that `known` has.
    template <class T>
    static bool keeps_to(const command_shape& known, const shared_bytes& bytes, std::uint32_t version) {
        shape_archive ar(version, &known);
        ar.add_part<T>(0);
        auto value = T();
        read_value(bytes, value, version);
        ar.walks_value_ = true;
        ar(value);
        return !ar.uses_unknown_;
    }

    std::uint32_t version() const noexcept { return version_; }

    // These hide cereal's operators, so that visit() sees each field first.
    template <class... Fields>
    shape_archive& operator()(const Fields&... fields) {
        if constexpr (!(std::same_as<Fields, derived_member> && ...)) layout_.begin_call();  // a mark is no change
        (visit(fields), ...);
        return *this;
    }
    shape_archive& operator&(const auto& field) { return (*this)(field); }
    shape_archive& operator<<(const auto& field) { return (*this)(field); }

    /// The sign does not count, since that of `char` depends on the processor.
    template <class Number>
    void add_number() {
        add(token_of<Number>);
        layout_.add_numbers<Number>(1);
    }
    void add_length(std::uint64_t count) {
        add(list);
        layout_.add_condition(count);
        layout_.add_numbers<std::uint64_t>(1);
    }
    template <class Number>
    void add_block(std::uint64_t count) {
        if (finds_layout_) return layout_.add_numbers<Number>(count);
        const bool has_length = last_ == list;
        for (std::uint64_t left = has_length ? 1 : count; left > 0; --left) add(token_of<Number>);
        if (has_length) add(end);
    }
    /// cereal writes it only before the first object of its class, so it has no fixed place in a layout.
    void add_class_version(std::uint32_t version) {
        add(token_of<std::uint32_t>);
        if (version != 0) layout_.add_condition(version);
    }

    template <class T, class Error>
    void visit_expected(const std::expected<T, Error>& outcome) {
        const void* const tag = &type_tag<std::expected<T, Error>>;
        add(choice);
        layout_.open("one_of");
        if constexpr (std::is_void_v<T>) visit_alternative<std::monostate>(tag, 0, nullptr);
        else visit_alternative(tag, 0, outcome.has_value() ? std::addressof(*outcome) : nullptr);
        visit_alternative(tag, 1, outcome.has_value() ? nullptr : std::addressof(outcome.error()));
        layout_.close();
    }

private:
    using token = std::uint64_t;
    static constexpr token floating = 32, list = 64, maybe = 65, shared = 66, choice = 67, recursion = 68, end = 69;
    template <class Number>
    static constexpr token token_of = sizeof(Number) + (std::is_floating_point_v<Number> ? floating : 0);
    template <class T>
    static inline char type_tag = 0;  ///< its address names `T`

    shape_archive(std::uint32_t version, const command_shape* known)
        : OutputArchive(this), version_(version), known_(known) {}

    bool enter(const void* what) {
        if (std::ranges::contains(entered_, what)) return false;
        entered_.push_back(what);
        return true;
    }
    void add(token next) {
        hash_ = mix64(hash_ ^ next);
        last_ = next;
    }
    template <class T>
    void add_type([[maybe_unused]] bool can_be_saved = false) {
        if constexpr (std::default_initializable<T> && !std::is_array_v<T>) {
            if (finds_layout_ && layout_.is_cut()) return;
            if (!enter(&type_tag<T>)) {
                add(recursion);
                return layout_.add_unknown();
            }
            const auto made = std::make_unique<boxed<T>>();
            const bool outer = std::exchange(can_be_saved_, can_be_saved);
            const auto outer_object = layout_.enter_object(made->bytes());
            visit(made->value);
            layout_.leave_object(outer_object);
            can_be_saved_ = outer;
            entered_.pop_back();
        } else {
            layout_.add_unknown();
        }
    }
    template <class... Items>
    void add_group(token kind, std::string_view name) {
        add(kind);
        last_ = 0;
        layout_.open(name);
        (add_type<std::remove_const_t<Items>>(), ...);
        layout_.close();
        add(end);
    }
    void add_polymorphic() {
        layout_.open("polymorphic");
        layout_.add_unknown();
        layout_.close();
    }
    template <class T>
    void add_part(std::uint64_t place) {
        if (parts_.size() == shape_parts_max) return;
        std::uint64_t& fields = parts_[place];
        const std::uint64_t outer = std::exchange(hash_, place);
        add_type<T>();
        fields = std::exchange(hash_, outer);
    }

    /// A type that only `writer` can write is left out of a shape, and is unknown in a layout.
    template <class T>
    void visit(const T& value) {
        if constexpr (std::integral<T> || std::is_enum_v<T>) layout_.note_value(value);
        if constexpr (fixed_array<T>)
            if (finds_layout_) return visit_array(std::span(value));
        if constexpr (flat_container<T>)
            if (enters_flat_) return visit_items(value);
        if constexpr (requires {
                          typename T::value_type;
                          value.cshift(0);
                      })  // a valarray
            if (finds_layout_) return add_group<typename T::value_type>(list, "list");
        if constexpr (number<T>) add_number<T>();
        else if constexpr (std::is_pointer_v<T>) layout_.add_unknown();  // `writer` has the compile error for it
        else if constexpr (container<T>) visit_items(value);
        else if constexpr (std::is_base_of_v<cereal::traits::detail::BaseCastBase, T>) visit(*value.base_ptr);
        else if constexpr (cereal::traits::is_output_serializable<T, shape_archive>::value) visit_fields(value);
        else if constexpr (!std::is_empty_v<T> || cereal::traits::is_output_serializable<T, writer>::value)
            layout_.add_unknown();
    }
    template <class T, std::size_t Count>
    void visit_array(std::span<const T, Count> items) {
        if constexpr (number<T>) {
            layout_.add_numbers<T>(Count);
        } else if constexpr (Count != 0) {
            layout_.open(std::to_string(Count) + "*");
            visit(items.front());
            layout_.close();
        }
    }
    template <class T>
    void visit_fields(const T& value) {
        const auto outer = layout_.enter_type<T>();
        run_save(value);
        layout_.leave_type(outer);
    }
    /// A save() need not cope with a default value, which may hold a null pointer. It must cope with a loaded one.
    template <class T>
    void run_save(const T& value) {
        if constexpr (loads_apart<T>) {
            if (!walks_value_ && !can_be_saved_) {
                const auto loaded = std::make_unique<boxed<T>>();
                if (!load_zeros(loaded->value)) return layout_.add_unknown();
                const auto outer_object = layout_.enter_object(loaded->bytes());
                OutputArchive::operator()(std::as_const(loaded->value));
                return layout_.leave_object(outer_object);
            }
        }
        OutputArchive::operator()(value);
    }
    bool load_zeros(auto& value) const {
        constexpr std::size_t piece_bytes = 4096, bytes_max = 32 << 20;
        byte_source zeros(bytes_max, [] { return shared_bytes(byte_buffer(piece_bytes)); });
        try {
            reader(zeros, version_)(value);
            return true;
        } catch (...) {
            return false;
        }
    }
    void visit(const shared_bytes&) { add_group<char>(list, "list"); }
    template <class T>
    void visit(const std::optional<T>& held) {
        visit_held(maybe, "maybe", held ? std::addressof(*held) : nullptr);
    }
    template <class T, class Deleter>
    void visit(const std::unique_ptr<T, Deleter>& held) {
        if constexpr (std::is_polymorphic_v<T>) add_polymorphic();
        else visit_held(maybe, "pointer", held.get());
    }
    template <class T>
    void visit(const std::shared_ptr<T>& held) {
        if (walks_value_ && !enter(held.get())) return;
        if constexpr (std::is_polymorphic_v<T>) add_polymorphic();
        else visit_held(shared, "shared", held.get());
    }
    template <class... Alternatives>
    void visit(const std::variant<Alternatives...>& chosen) {
        add(choice);
        layout_.open("one_of");
        visit_alternatives(chosen, std::index_sequence_for<Alternatives...>{});
        layout_.close();
    }

    template <class T>
    void visit_items(const T& items) {
        if constexpr (has_mapped_type<T>) {
            if (!walks_value_) return add_group<typename T::key_type, typename T::mapped_type>(list, "list");
            for (const auto& [key, value] : items) (*this)(key, value);
        } else {
            if (!walks_value_) return add_group<typename T::value_type>(list, "list");
            if constexpr (!number<typename T::value_type>)
                for (const auto& item : items) visit(item);
        }
    }
    template <class T>
    void visit_held(token kind, std::string_view name, const T* held) {
        if (!walks_value_) add_group<T>(kind, name);
        else if (held) visit(*held);
    }
    template <class Variant, std::size_t... I>
    void visit_alternatives(const Variant& chosen, std::index_sequence<I...>) {
        (visit_alternative(&type_tag<Variant>, I, std::get_if<I>(&chosen)), ...);
    }
    template <class T>
    void visit_alternative(const void* variant, std::size_t index, const T* held) {
        if (finds_layout_) {
            if (index != 0) layout_.next_alternative();
            add_type<T>();
        } else if (!walks_value_) {
            const std::uint64_t place = mix64(~hash_ + index);
            // The variants inside an unknown alternative may be known from other places.
            if (known_ && !known_->contains(place)) unknown_.push_back({variant, index});
            else add_part<T>(place);
        } else if (held) {
            uses_unknown_ |= std::ranges::contains(unknown_, std::pair(variant, index));
            visit(*held);
        }
    }

    std::uint32_t version_;
    const command_shape* known_;
    command_shape parts_;
    std::uint64_t hash_ = 0;
    token last_ = 0;
    std::deque<const void*> entered_;                          ///< the enclosing types, or the shared objects so far
    std::deque<std::pair<const void*, std::size_t>> unknown_;  ///< variants and their alternatives that `known_` lacks
    bool walks_value_ = false;
    bool uses_unknown_ = false;
    layout_notes layout_;  ///< is complete only if `finds_layout_`
    bool finds_layout_ = false;
    bool enters_flat_ = true;
    bool can_be_saved_ = false;  ///< the value that is walked, as it is
};

/// Throws what serialize() throws. A shared_bytes is written as it is, so its layout is that of its content.
template <class T>
type_layout layout_of([[maybe_unused]] std::uint32_t version) {
    if constexpr (std::same_as<T, shared_bytes>) return type_layout(layout_notes::unknown);
    else return shape_archive::layout_of<T>(version);
}

// --- what cereal asks of an archive ----------------------------------------------------------------------------------

template <number T>
void save(shape_archive& ar, const T&) {
    ar.add_number<T>();
}
template <class T>
void save(shape_archive& ar, const cereal::SizeTag<T>& tag) {
    ar.add_length(tag.size);
}
template <class T>
void save(shape_archive& ar, const cereal::BinaryData<T>& block) {
    ar.add_block<item_of<T>>(block.size / sizeof(item_of<T>));
}
template <class T, class Error>
void save_expected(shape_archive& ar, const std::expected<T, Error>& outcome) {
    ar.visit_expected(outcome);
}
template <class T>
void serialize(shape_archive& ar, cereal::NameValuePair<T>& named) {
    if constexpr (std::same_as<T, const std::uint32_t&>)
        if (std::string_view(named.name) == "cereal_class_version") return ar.add_class_version(named.value);
    ar(named.value);
}

}  // namespace lockstep::archives

template <>
struct cereal::traits::detail::get_input_from_output<lockstep::archives::shape_archive> {
    using type = lockstep::archives::reader;
};
