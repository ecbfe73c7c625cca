// The cereal archive that notes what the serialize() of one struct passes, and whether that function has code which the
// run has not reached.
#pragma once

#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/derived.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <type_traits>
#include <utility>

namespace lockstep::detail {

// A member may be written under any condition, so no number of trial runs proves that it is never written. But the
// compiler instantiates every call of the archive, whether it runs or not. Each call has a closure type of its own, and
// so its own `call_in`, whose initializer counts it. Closure types are local to a translation unit, and so is the count.
template <class Owner>
static std::size_t calls_in = 0;
template <class Owner, class Call>
static const std::size_t call_in = ++calls_in<Owner>;

/// In the same way, serialize() reveals that it reads `is_loading` or `is_saving`.
template <class Owner>
inline bool asks_for_direction = false;
template <class Owner>
inline const bool notes_direction = asks_for_direction<Owner> = true;
template <class Owner, bool Value>
struct noted_direction : std::bool_constant<Value> {
    static constexpr const bool* note() { return &notes_direction<Owner>; }
    static_assert((note(), true));
};

/// The memory that serialize() has passed to the archive.
class passed_memory {
public:
    void add(const void* address, std::size_t size) { pieces_.insert(piece_of(address, size)); }

    bool overlaps(const void* address, std::size_t size) const {
        const piece other = piece_of(address, size);
        return std::ranges::any_of(pieces_, [&](piece p) { return p.first < other.second && other.first < p.second; });
    }
    bool is_within(const void* address, std::size_t size) const {
        const piece other = piece_of(address, size);
        return std::ranges::all_of(pieces_,
                                   [&](piece p) { return other.first <= p.first && p.second <= other.second; });
    }
    /// As after `ar(order, order.note)`.
    bool has_nested_pieces() const {
        return std::ranges::adjacent_find(pieces_, [](piece a, piece b) { return b.first < a.second; }) !=
               pieces_.end();
    }

private:
    using piece = std::pair<std::uintptr_t, std::uintptr_t>;
    static piece piece_of(const void* address, std::size_t size) {
        const auto begin = reinterpret_cast<std::uintptr_t>(address);
        return {begin, begin + size};
    }

    std::set<piece> pieces_;
};

struct probe_notes {
    passed_memory passed;
    std::set<const void*> calls;  ///< the `call_in` of each one that has run
};

/// An archive that runs the serialize() of one `Owner`. It does not serialize the arguments of `ar(...)`, but records
/// them in `notes` and gives them to `walk->visit()`. Either may be null.
template <class Owner, class Walk>
class member_probe : public cereal::OutputArchive<member_probe<Owner, Walk>, cereal::AllowEmptyClassElision> {
public:
    using is_loading = noted_direction<Owner, false>;
    using is_saving = noted_direction<Owner, true>;

    /// Throws what serialize() throws.
    static void run(const Owner& value, std::uint32_t version, probe_notes* notes, Walk* walk) {
        member_probe(version, notes, walk).member_probe::OutputArchive::operator()(value);
    }

    std::uint32_t version() const noexcept { return version_; }

    template <class... Fields, auto Call = [] {}>
    member_probe& operator()(const Fields&... fields) {
        return call(&call_in<Owner, decltype(Call)>, fields...);
    }
    template <class Field, auto Call = [] {}>
    member_probe& operator&(const Field & field) {
        return call(&call_in<Owner, decltype(Call)>, field);
    }
    template <class Field, auto Call = [] {}>
    member_probe& operator<<(const Field & field) {
        return call(&call_in<Owner, decltype(Call)>, field);
    }

private:
    member_probe(std::uint32_t version, probe_notes* notes, Walk* walk)
        : member_probe::OutputArchive(this), version_(version), notes_(notes), walk_(walk) {}

    member_probe& call(const void* which, const auto&... fields) {
        if (notes_) notes_->calls.insert(which);
        [[maybe_unused]] const bool in_order[] = {true, (pass(fields), true)...};  // a fold has a limited length
        return *this;
    }

    template <class T>
    void pass(const T& field) {
        if constexpr (std::is_base_of_v<cereal::traits::detail::BaseCastBase, T>) {
            pass(*field.base_ptr);
        } else if constexpr (std::is_base_of_v<cereal::detail::NameValuePairCore, T> ||
                             std::is_base_of_v<cereal::detail::DeferredDataCore, T>) {
            pass(field.value);
        } else {
            // An empty member may share its address with another one.
            if constexpr (!std::is_empty_v<T>) note(std::addressof(field), sizeof(T));
            if (walk_) walk_->visit(std::addressof(field));
        }
    }
    template <class T>
    void pass(const cereal::BinaryData<T>& block) {
        note(block.data, static_cast<std::size_t>(block.size));
    }
    void pass(const derived_member& marked) { note(marked.address, marked.size); }

    void note(const void* address, std::size_t size) {
        if (notes_) notes_->passed.add(address, size);
    }

    std::uint32_t version_;
    probe_notes* notes_;
    Walk* walk_;
};

/// cereal itself passes only a class version.
template <class Owner, class Walk, class T>
void serialize(member_probe<Owner, Walk>&, cereal::NameValuePair<T>&) {}

}  // namespace lockstep::detail

template <class Owner, class Walk>
struct cereal::traits::detail::get_input_from_output<lockstep::detail::member_probe<Owner, Walk>> {
    using type = lockstep::archives::reader;
};
