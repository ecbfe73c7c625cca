// The cereal archives for the user's states, commands and answers. They work with the headers in cereal/types/.
// Numbers are little-endian, and lengths have 64 bits. A length is checked against the input before memory is
// allocated. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/cluster/machine/byte_pipes.hpp>
#include <lockstep/cluster/machine/missing_header.hpp>
#include <lockstep/cluster/machine/newer_types.hpp>
#include <lockstep/cluster/machine/value_roles.hpp>

#include <cereal/cereal.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <concepts>
#include <cstdint>
#include <deque>
#include <flat_map>
#include <forward_list>
#include <limits>
#include <list>
#include <map>
#include <memory>
#include <queue>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace lockstep::archives {

template <class T>
concept number = std::is_arithmetic_v<T> && !std::same_as<std::remove_cv_t<T>, long double>;

/// An answer is hashed, so its bytes must be the same on all nodes. An answer_writer only checks that, at compile time.
enum class purpose : std::uint8_t { any, answer };

template <purpose For>
class basic_writer : public cereal::OutputArchive<basic_writer<For>, cereal::AllowEmptyClassElision> {
public:
    basic_writer(byte_sink& to, std::uint32_t version)
        : cereal::OutputArchive<basic_writer, cereal::AllowEmptyClassElision>(this), to_(to), version_(version) {}

    /// For a command, its version. For a state or an answer, the version of the machine that writes it.
    std::uint32_t version() const noexcept { return version_; }

    template <class... T>
    basic_writer& operator()(T&&... values) {
        (put(std::forward<T>(values)), ...);
        return *this;
    }
    basic_writer& operator&(auto&& value) { return (*this)(std::forward<decltype(value)>(value)); }
    basic_writer& operator<<(auto&& value) { return (*this)(std::forward<decltype(value)>(value)); }

    /// Null unless the bytes are only hashed.
    state_hasher* hasher() const noexcept { return to_.hasher(); }

    template <class T>
    void write(std::span<const T> items) {
        if constexpr (std::same_as<T, float> || std::same_as<T, double>)
            if (to_.unifies_nans()) return write_unified(items);
        if constexpr (std::endian::native == std::endian::little || sizeof(T) == 1) to_.write(std::as_bytes(items));
        else
            for (const T& item : items) {
                auto bytes = std::bit_cast<std::array<std::byte, sizeof(T)>>(item);
                std::ranges::reverse(bytes);
                to_.write(bytes);
            }
    }
    void write_length(std::uint64_t count) {
        write(std::span<const std::uint64_t>(&count, 1));
        end_min_ = std::max(end_min_, to_.size() + count);
    }
    /// A reader refuses a length that exceeds the bytes left. Items without fields have no bytes, so they need padding.
    void finish() {
        for (const std::byte zero{}; !hasher() && to_.size() < end_min_;) to_.write({&zero, 1});
    }

    void note_class_version() noexcept { has_class_version_ = true; }
    bool has_class_version() const noexcept { return has_class_version_; }

private:
    template <class T>
    void put(T&& value) {
        constexpr value_role role = lockstep::detail::role_of<std::remove_cvref_t<T>, basic_writer>();
        if (hasher()) hasher()->enter(role, std::addressof(value), sizeof value);
        using type = lockstep::detail::serialized_type_t<T>;
        if constexpr (lockstep::detail::lacks_serializer<type, basic_writer>) lockstep::detail::refuse_field<type>();
        else basic_writer::OutputArchive::operator()(std::forward<T>(value));
        if (hasher()) hasher()->leave();
    }

    /// Tests the bits, since -ffast-math removes std::isnan().
    template <class T>
    void write_unified(std::span<const T> items) {
        using bits = std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>;
        constexpr bits unsigned_part = ~bits{0} >> 1, quiet = bits{1} << (std::numeric_limits<T>::digits - 2);
        constexpr bits infinity = unsigned_part & ~(2 * quiet - 1);
        for (const T& item : items) {
            const auto raw = std::bit_cast<bits>(item);
            const bits unified = (raw & unsigned_part) > infinity ? infinity | quiet : raw;
            write(std::span(&unified, 1));
        }
    }

    byte_sink& to_;
    std::uint32_t version_;
    std::uint64_t end_min_ = 0;
    bool has_class_version_ = false;
};

using writer = basic_writer<purpose::any>;
using answer_writer = basic_writer<purpose::answer>;

/// Throws unfitting_bytes.
class reader : public cereal::InputArchive<reader, cereal::AllowEmptyClassElision> {
public:
    reader(byte_source& from, std::uint32_t version) : InputArchive(this), from_(from), version_(version) {}

    /// The version() of the archive that wrote these bytes.
    std::uint32_t version() const noexcept { return version_; }

    template <class... T>
    reader& operator()(T&&... values) {
        (operator&(std::forward<T>(values)), ...);
        return *this;
    }
    template <class T>
    reader& operator&(T&& value) {
        using type = lockstep::detail::serialized_type_t<T>;
        if constexpr (lockstep::detail::lacks_serializer<type, reader>) lockstep::detail::refuse_field<type>();
        else InputArchive::operator()(std::forward<T>(value));
        return *this;
    }
    template <class T>
    reader& operator>>(T&& value) {
        return operator&(std::forward<T>(value));
    }

    template <class T>
    void read(std::span<T> items) {
        from_.read(std::as_writable_bytes(items));
        if constexpr (std::endian::native != std::endian::little)
            for (T& item : items) std::ranges::reverse(std::as_writable_bytes(std::span(&item, 1)));
        if constexpr (std::same_as<T, bool>)
            for (const std::byte stored : std::as_bytes(items))
                if (stored > std::byte{1}) throw unfitting_bytes("serialize() reads a bool where none was written");
    }
    std::size_t read_length(std::size_t bytes_each = 1) {
        std::uint64_t count = 0;
        read(std::span(&count, 1));
        from_.expect(count, bytes_each);
        left_min_ = std::min(left_min_, from_.left() - count);
        return static_cast<std::size_t>(count);
    }
    void finish() const {
        const bool is_padding = left_min_ == 0;
        if (from_.left() != 0 && !is_padding) throw unfitting_bytes("serialize() reads fewer bytes than were written");
    }

private:
    byte_source& from_;
    std::uint32_t version_;
    std::uint64_t left_min_ = ~std::uint64_t{0};
};

// --- what cereal asks of an archive ----------------------------------------------------------------------------------

template <purpose For, number T>
void save(basic_writer<For>& ar, const T& value) {
    ar.write(std::span<const T>(&value, 1));
}
template <number T>
void load(reader& ar, T& value) {
    ar.read(std::span(&value, 1));
}

template <purpose For, class T>
void save(basic_writer<For>& ar, const cereal::SizeTag<T>& tag) {
    ar.write_length(tag.size);
}
template <class T>
void load(reader& ar, cereal::SizeTag<T>& tag) {
    tag.size = ar.read_length();
}

template <purpose For, class T>
void serialize(basic_writer<For>& ar, cereal::NameValuePair<T>& named) {
    if constexpr (std::same_as<T, const std::uint32_t&>)
        if (named.value != 0 && std::string_view(named.name) == "cereal_class_version") ar.note_class_version();
    if constexpr (std::same_as<std::remove_cvref_t<T>, std::uint32_t>)
        if (ar.hasher() && ar.hasher()->skips(named.name)) return;
    ar(named.value);
}
template <class T>
void serialize(reader& ar, cereal::NameValuePair<T>& named) {
    ar(named.value);
}

/// The numbers in a cereal::BinaryData<T>, or std::byte if it holds something else.
template <class T, class Item = std::remove_cv_t<std::remove_all_extents_t<std::remove_pointer_t<std::decay_t<T>>>>>
using item_of = std::conditional_t<number<Item>, Item, std::byte>;

template <purpose For, class T>
void save(basic_writer<For>& ar, const cereal::BinaryData<T>& block) {
    ar.write(std::span(static_cast<const item_of<T>*>(block.data), block.size / sizeof(item_of<T>)));
}
template <class T>
void load(reader& ar, cereal::BinaryData<T>& block) {
    ar.read(std::span(static_cast<item_of<T>*>(block.data), block.size / sizeof(item_of<T>)));
}

template <class T>
    requires requires { typename T::hasher; }
void prologue(answer_writer&, const T&) {
    static_assert(sizeof(T) == 0, "an answer must not hold an unordered container: its order differs between nodes");
}

// --- sequences -------------------------------------------------------------------------------------------------------
// cereal's own functions create all items before they read the first. These create each item as they read it.
// An item must not move afterwards: cereal::defer and cereal::virtual_base_class keep its address.

template <class Sequence>
void load_sequence(reader& ar, Sequence& items) {
    using item = typename Sequence::value_type;
    items.clear();
    if constexpr (number<item> && std::ranges::contiguous_range<Sequence>) {
        items.resize(ar.read_length(sizeof(item)));
        ar.read(std::span(items));
    } else {
        const std::size_t count = ar.read_length();
        if constexpr (requires { items.reserve(count); }) items.reserve(count);
        for (std::size_t left = count; left > 0; --left) ar(items.emplace_back());
    }
}

template <class T, class Allocator>
    requires(!std::same_as<T, bool>)
void load(reader& ar, std::vector<T, Allocator>& items) {
    load_sequence(ar, items);
}
template <class T, class Allocator>
void load(reader& ar, std::deque<T, Allocator>& items) {
    load_sequence(ar, items);
}
template <class T, class Allocator>
void load(reader& ar, std::list<T, Allocator>& items) {
    load_sequence(ar, items);
}
template <class Char, class Traits, class Allocator>
void load(reader& ar, std::basic_string<Char, Traits, Allocator>& text) {
    load_sequence(ar, text);
}
template <class T, class Allocator>
void load(reader& ar, std::forward_list<T, Allocator>& items) {
    items.clear();
    auto last = items.before_begin();
    for (std::size_t left = ar.read_length(); left > 0; --left) {
        last = items.emplace_after(last);
        ar(*last);
    }
}

// --- containers with equal keys --------------------------------------------------------------------------------------
// cereal's own functions change the order of equal keys. A machine would then answer differently after a load.

template <class Key, class T, class Compare, class Allocator>
void load(reader& ar, std::multimap<Key, T, Compare, Allocator>& items) {
    load_keyed(ar, items);
}
template <class Key, class T, class Compare, class Keys, class Values>
void load(reader& ar, std::flat_multimap<Key, T, Compare, Keys, Values>& items) {
    load_keyed(ar, items);
}
template <class Key, class Compare, class Allocator>
void load(reader& ar, std::multiset<Key, Compare, Allocator>& items) {
    load_keyed(ar, items);
}
template <class Key, class T, class Hash, class Equal, class Allocator>
void load(reader& ar, std::unordered_multimap<Key, T, Hash, Equal, Allocator>& items) {
    load_keyed(ar, items);
}
template <class Key, class Hash, class Equal, class Allocator>
void load(reader& ar, std::unordered_multiset<Key, Hash, Equal, Allocator>& items) {
    load_keyed(ar, items);
}
template <class T, class Container, class Compare>
void load(reader& ar, std::priority_queue<T, Container, Compare>& items) {
    struct opened : std::priority_queue<T, Container, Compare> {
        void read(reader& from) { from(this->comp, this->c); }  // the container is a heap already
    };
    opened loaded;
    loaded.read(ar);
    items.swap(loaded);
}

template <purpose For>
void save(basic_writer<For>& ar, const shared_bytes& bytes) {
    ar.write_length(bytes.size());
    ar.write(bytes.view());
}
inline void load(reader& ar, shared_bytes& bytes) {
    byte_buffer buffer(ar.read_length());
    ar.read(std::span(buffer));
    bytes = shared_bytes(std::move(buffer));
}

// --- whole values ----------------------------------------------------------------------------------------------------

template <class T>
inline std::atomic<bool> has_written_class_version = false;

/// Whether `T` has a CEREAL_CLASS_VERSION above 0. That of a part is known once this process has written such a part.
template <class T>
bool has_class_version() {
    return cereal::detail::Version<T>::version != 0 || has_written_class_version<T>.load(std::memory_order_relaxed);
}

/// A common answer, which costs much less than making an archive.
template <class T>
inline constexpr bool is_plain_integer = std::integral<T> && !std::same_as<T, bool>;

/// A shared_bytes is written as it is, like a command of `replicated`.
template <class T>
void write_value(byte_sink& to, const T& value, std::uint32_t version) {
    if constexpr (std::same_as<T, shared_bytes>) {
        to.write(value.view());
    } else if constexpr (is_plain_integer<T>) {
        to.write(bytes_le(static_cast<std::make_unsigned_t<T>>(value)));
    } else {
        writer ar(to, version);
        ar(value);
        ar.finish();
        if (ar.has_class_version()) has_written_class_version<T>.store(true, std::memory_order_relaxed);
    }
}

/// Never called. Naming it fails to compile if `T` cannot be an answer.
template <class T>
void check_answer(answer_writer& ar, const T& value) {
    ar(value);
}

/// Reads all that is left. Throws unfitting_bytes.
template <class T>
void read_value(byte_source& from, T& value, std::uint32_t version) {
    reader ar(from, version);
    ar(value);
    ar.finish();
}
template <class T>
void read_value(const shared_bytes& bytes, T& value, std::uint32_t version) {
    if constexpr (std::same_as<T, shared_bytes>) {
        value = bytes;
    } else {
        byte_source from(bytes.view());
        read_value(from, value, version);
    }
}

}  // namespace lockstep::archives

CEREAL_REGISTER_ARCHIVE(lockstep::archives::writer)
CEREAL_REGISTER_ARCHIVE(lockstep::archives::reader)
CEREAL_SETUP_ARCHIVE_TRAITS(lockstep::archives::reader, lockstep::archives::writer)

template <>
struct cereal::traits::detail::get_input_from_output<lockstep::archives::answer_writer> {
    using type = lockstep::archives::reader;
};
