// Compares two states field by field, without serialize(). It lists every field that differs, so that a cache hides no
// lost field. It also lists the fields that it cannot see into. Any type compiles.
#pragma once

#include <sim/user_machine/feed_holders.hpp>
#include <sim/user_machine/field_printer.hpp>
#include <sim/user_machine/value_comparison.hpp>

#include <lockstep/base/random.hpp>

#include <iterator>
#include <map>
#include <queue>
#include <set>
#include <stack>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim::detail {

/// A field is named like "field 2 of job".
struct field_findings {
    std::map<std::string, std::string> differing;  ///< with an example, which may be empty
    std::set<std::string> hidden;
};

/// It points into its own state, so it differs between equal states.
template <class T>
concept refers_elsewhere = std::is_pointer_v<T> || is_a<T, std::weak_ptr> || is_a<T, std::reference_wrapper> ||
                           requires { typename T::iterator_category; };
template <class T>
concept set_or_map = std::same_as<typename T::value_type, typename T::key_type> ||
                     std::same_as<typename T::value_type::second_type, typename T::mapped_type>;
template <class T>
concept hashed_items = is_hashed<T> && set_or_map<T> && std::ranges::forward_range<const T> &&
                       requires(const T& items, const typename T::key_type& key) { items.equal_range(key); };
template <class T>
concept adapts_container = is_a<T, std::queue> || is_a<T, std::stack> || is_a<T, std::priority_queue>;

class state_comparison {
public:
    template <class T>
    static void run(const T& got, const T& wanted, field_findings& found) {
        state_comparison(found, {type_name<T>(), 0}, scope::all).compare(got, wanted);
    }
    /// Compares only the feeds, which no operator== of their owners excuses. Empty if they are equal.
    template <class T>
    static std::string difference_in_feeds(const T& got, const T& wanted) {
        field_findings found;
        state_comparison(found, {type_name<T>(), 0}, scope::feeds).compare(got, wanted);
        if (found.differing.empty()) return {};
        const auto& [name, example] = *found.differing.begin();
        return "a feed differs, in " + name + (example.empty() ? "" : ": " + example);
    }

private:
    static constexpr std::size_t pointers_max = 1024;  ///< pointers may form a cycle

    enum class scope : std::uint8_t { all, feeds };

    struct field {
        std::string_view owner;
        std::size_t number = 0;  ///< from 1; 0 for the whole state

        std::string name() const {
            return (number == 0 ? "" : "field " + std::to_string(number) + " of ") + std::string(owner);
        }
    };

    state_comparison(field_findings& found, field at, scope wanted) : found_(found), at_(at), scope_(wanted) {}

    template <class T>
    void compare([[maybe_unused]] const T& a, [[maybe_unused]] const T& b) {
        if (scope_ == scope::feeds && !holds_feed<T>) return;
        if constexpr (refers_elsewhere<T> || std::is_empty_v<T>) return;
        else if constexpr (is_feed<T>) compare_feeds(a, b);
        else if constexpr (std::same_as<T, random_generator>) compare_plain(T(a)(), T(b)());
        else if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T> || std::same_as<T, std::string>)
            compare_plain(a, b);
        else if constexpr (ordered_items<T>) compare_in_order(a, b);
        else if constexpr (is_flat_map<T>) compare_flat_maps(a, b);
        else if constexpr (is_a<T, std::expected>) compare_outcomes(a, b);
        else if constexpr (hashed_items<T>) compare_by_key(a, b);
        else if constexpr (adapts_container<T>) compare(container_of(a), container_of(b));
        else if constexpr (is_a<T, std::optional> || owning_pointer<T>) compare_targets(a, b);
        else if constexpr (is_a<T, std::pair> || is_a<T, std::tuple>)
            compare_elements(a, b, std::make_index_sequence<std::tuple_size_v<T>>());
        else if constexpr (is_a<T, std::variant>)
            compare_alternatives(a, b, std::make_index_sequence<std::variant_size_v<T>>());
        else if constexpr (has_visible_fields<T>) compare_structs(a, b);
        else if constexpr (!equality<>::compiles<T>()) found_.hidden.insert(at_.name());
        else if (!(a == b)) differs({});
    }

    template <class T>
    void compare_plain(const T& a, const T& b) {
        if constexpr (std::floating_point<T>)
            if (std::isnan(a) && std::isnan(b)) return;
        if (a != b) differs(field_printer::text_of(a) + " instead of " + field_printer::text_of(b));
    }
    template <class Event>
    void compare_feeds(const feed<Event>& a, const feed<Event>& b) {
        if (a.is_on() != b.is_on()) return differs(a.is_on() ? "on instead of off" : "off instead of on");
        if (a.cursor() != b.cursor())
            return differs("cursor " + std::to_string(a.cursor()) + " instead of " + std::to_string(b.cursor()));
        const scope outer = std::exchange(scope_, scope::all);
        compare_in_order(events_in(a), events_in(b));
        scope_ = outer;
    }
    template <class T>
    bool have_equal_sizes(const T& a, const T& b) {
        const auto got = std::ranges::distance(a), wanted = std::ranges::distance(b);
        if (got != wanted) differs("size " + std::to_string(got) + " instead of " + std::to_string(wanted));
        return got == wanted;
    }
    template <class T>
    void compare_in_order(const T& a, const T& b) {
        using item = std::ranges::range_value_t<const T>;
        if constexpr (std::same_as<item, T>) {
            found_.hidden.insert(at_.name());  // a JSON value is its own only item
        } else if (have_equal_sizes(a, b)) {
            for (auto x = std::ranges::begin(a), y = std::ranges::begin(b); x != std::ranges::end(a); ++x, ++y)
                compare<item>(*x, *y);
        }
    }
    template <class T>
    void compare_by_key(const T& a, const T& b) {
        using key = typename T::key_type;
        if (!have_equal_sizes(a, b) || refers_elsewhere<key> || owning_pointer<key>) return;
        for (const auto& item : a) {
            const auto [first, end] = b.equal_range(key_of<key>(item));
            const auto is_equal = [&](const auto& other) { return apart([&] { compare(item, other); }).empty(); };
            if (first == end) differs("other keys");
            else if (std::none_of(std::next(first), end, is_equal)) compare(item, *first);
        }
    }
    template <class T>
    void compare_flat_maps(const T& a, const T& b) {
        compare(a.keys(), b.keys());
        compare(a.values(), b.values());
    }
    template <class T>
    void compare_outcomes(const T& a, const T& b) {
        if (a.has_value() != b.has_value())
            return differs(a ? "a value instead of an error" : "an error instead of a value");
        if (!a.has_value()) compare(a.error(), b.error());
        else if constexpr (!std::is_void_v<typename T::value_type>) compare(*a, *b);
    }
    template <class T>
    void compare_targets(const T& a, const T& b) {
        if (!a != !b) differs(a ? "a value instead of none" : "no value instead of one");
        if (!a || !b) return;
        if (owning_pointer<T>) ++pointers_;
        if (!owning_pointer<T> || pointers_ <= pointers_max) compare(*a, *b);
    }
    template <class T, std::size_t... Index>
    void compare_elements(const T& a, const T& b, std::index_sequence<Index...>) {
        (compare(std::get<Index>(a), std::get<Index>(b)), ...);
    }
    template <class T, std::size_t... Index>
    void compare_alternatives(const T& a, const T& b, std::index_sequence<Index...>) {
        if (a.index() != b.index()) return differs("another alternative");
        ((a.index() == Index ? compare(std::get<Index>(a), std::get<Index>(b)) : void()), ...);
    }

    /// A struct's own operator== may ignore a field, such as a cache.
    template <class T>
    void compare_structs(const T& a, const T& b) {
        auto differing = apart([&] { compare_fields(a, b); });
        if constexpr (equality<>::compiles<T>())
            if (!differing.empty() && scope_ == scope::all && a == b) return;
        found_.differing.merge(differing);
    }
    template <class T>
    void compare_fields(const T& a, const T& b) {
        const field outer = std::exchange(at_, {type_name<T>(), 0});
        visit_fields(a, [&](const auto&... of_a) {
            visit_fields(b, [&](const auto&... of_b) { (compare_next_field(of_a, of_b), ...); });
        });
        at_ = outer;
    }
    template <class T>
    void compare_next_field(const T& a, const T& b) {
        ++at_.number;
        compare(a, b);
    }

    /// Returns the differences that `comparison` finds, and does not record them.
    std::map<std::string, std::string> apart(auto comparison) {
        auto earlier = std::exchange(found_.differing, {});
        comparison();
        return std::exchange(found_.differing, std::move(earlier));
    }
    void differs(std::string example) { found_.differing.try_emplace(at_.name(), std::move(example)); }

    template <class Key, class Item>
    static const Key& key_of(const Item& item) {
        if constexpr (std::same_as<Key, Item>) return item;  // NOLINT(bugprone-return-const-ref-from-parameter)
        else return item.first;
    }
    template <class Adaptor>
    static const typename Adaptor::container_type& container_of(const Adaptor& items) {
        struct opened : Adaptor {
            using Adaptor::c;
        };
        return items.*&opened::c;
    }

    field_findings& found_;
    field at_;
    scope scope_;
    std::size_t pointers_ = 0;
};

}  // namespace lockstep::sim::detail
