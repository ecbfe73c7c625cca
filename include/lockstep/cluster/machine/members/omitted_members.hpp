// Finds the members that serialize() leaves out, in a state, a command or an answer and in all structs within it.
#pragma once

#include <lockstep/cluster/machine/members/struct_verdict.hpp>

#include <concepts>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace lockstep::detail {

/// By the address of each type's `type_key`.
using struct_verdicts = std::map<const void*, struct_verdict>;
template <class T>
inline char type_key = 0;

template <class T>
concept has_save = cereal::traits::has_member_save<T, archives::writer>::value ||
                   cereal::traits::has_member_versioned_save<T, archives::writer>::value ||
                   cereal::traits::has_non_member_save<T, archives::writer>::value ||
                   cereal::traits::has_non_member_versioned_save<T, archives::writer>::value;

/// Walks either a type, and judges each struct that it may hold, or a value, and looks for a member that it would lose.
class member_walk {
public:
    /// Both return the first member that they find, or null. It is a part of `verdicts`.
    template <class T>
    static const omitted_member* judge(struct_verdicts& verdicts, std::uint32_t version) {
        member_walk walk(verdicts, &verdicts, version);
        walk.visit_type<T>();
        return walk.found_;
    }
    template <class T>
    static const omitted_member* find_loss(const struct_verdicts& verdicts, const T& value, std::uint32_t version) {
        member_walk walk(verdicts, nullptr, version);
        walk.visit(std::addressof(value));
        return walk.found_;
    }

    /// A walk of a type does not use `value`.
    template <class T>
    void visit([[maybe_unused]] const T* value) {
        if constexpr (!std::is_class_v<T> && !std::is_array_v<T>) return;
        else if constexpr (range_of_items<T> && !serializes_itself<T>) visit_items(value);
        else if constexpr (standard_type<T>) visit_standard(value);
        else if constexpr (can_judge<T>()) visit_struct(value);
    }

private:
    member_walk(const struct_verdicts& known, struct_verdicts* judged, std::uint32_t version)
        : known_(known), judged_(judged), version_(version) {}

    bool walks_type() const noexcept { return judged_ != nullptr; }

    template <class T>
    void visit_type() {
        visit<std::remove_cvref_t<T>>(nullptr);
    }

    template <class T>
    void visit_items([[maybe_unused]] const T* items) {
        using item = std::ranges::range_value_t<const T>;
        if constexpr (!number_or_enum<item>) {
            if (walks_type()) return visit_type<item>();
            for (const auto& each : *items) visit(std::addressof(each));
        }
    }

    template <class T>
    void visit_standard([[maybe_unused]] const T* value) {
        if constexpr (standard_variant<T> || standard_tuple<T>) {
            const auto visit_parts = [this](const auto&... parts) { (this->visit(std::addressof(parts)), ...); };
            if (walks_type()) visit_arguments(value);
            else if constexpr (standard_variant<T>) std::visit(visit_parts, *value);
            else std::apply(visit_parts, *value);
        } else if constexpr (requires { typename T::container_type; }) {
            struct opened : T {
                using T::c;
            };
            if (walks_type()) visit_type<typename T::container_type>();
            else visit(std::addressof(value->*&opened::c));
        } else {
            if constexpr (requires { std::addressof(**value), static_cast<bool>(*value); }) visit_held(value);
            if constexpr (requires { typename T::error_type; }) {
                if (walks_type()) visit_type<typename T::error_type>();
                else if (!*value) visit(std::addressof(value->error()));
            }
        }
    }
    template <template <class...> class Template, class... Arguments>
    void visit_arguments(const Template<Arguments...>*) {
        (visit_type<Arguments>(), ...);
    }
    void visit_arguments(const void*) {}

    /// Behind a pointer to a polymorphic type, another serialize() may run.
    template <class T>
    void visit_held([[maybe_unused]] const T* holder) {
        using held = std::remove_cvref_t<decltype(**holder)>;
        if constexpr (!std::is_polymorphic_v<held>) {
            if (walks_type()) return visit_type<held>();
            if (!*holder) return;
            const bool is_shared = requires { typename T::weak_type; };  // such pointers may form a cycle
            if (!is_shared || entered_.insert(std::addressof(**holder)).second) visit(std::addressof(**holder));
        }
    }

    template <class T>
    static consteval bool can_judge() {
        namespace traits = cereal::traits;
        if constexpr (std::is_empty_v<T> || !std::default_initializable<T>) return false;
        else if constexpr (!traits::is_output_serializable<T, archives::writer>::value ||
                           !traits::is_input_serializable<T, archives::reader>::value)
            return false;
        else if constexpr (traits::has_minimal_output_serialization<T, archives::writer>::value) return false;
        else if constexpr (has_save<T> && !has_public_fields<T>) return false;
        else return traits::is_output_serializable<T, member_probe<T, member_walk>>::value;
    }

    template <class T>
    void visit_struct(const T* value) {
        using probe = member_probe<T, member_walk>;
        if (walks_type()) {
            const auto [entry, is_new] = judged_->try_emplace(&type_key<T>);
            if (!is_new) return;
            try {
                const struct_verdict& verdict = entry->second = judge_struct(judged_as<T>(), version_);
                if (!found_ && !verdict.omitted.empty()) found_ = &verdict.omitted.front();
                if (verdict.judges_nested) probe::run(*std::make_unique<T>(), version_, nullptr, this);
            } catch (...) {
                // The user's code refuses a value or a version, which proves nothing.
            }
        } else if (const auto entry = known_.find(&type_key<T>); entry != known_.end()) {
            if (!entry->second.omitted.empty()) compare_with_defaults(entry->second, members_in(*value));
            if (entry->second.judges_nested) probe::run(*value, version_, nullptr, this);
        }
    }
    void compare_with_defaults(const struct_verdict& verdict, const std::vector<struct_member>& members) {
        for (const omitted_member& omitted : verdict.omitted) {
            const struct_member& m = members[omitted.place];
            if (!found_ && m.hash(m.address) != omitted.hash_of_default) found_ = &omitted;
        }
    }

    template <class T>
    static judged_struct judged_as() {
        return {type_name<T>(),
                sizeof(T),
                calls_in<T>,
                has_save<T> || asks_for_direction<T>,
                [] { return std::shared_ptr<void>(new T(), +[](void* made) { delete static_cast<T*>(made); }); },
                [](const void* value) { return members_in(*static_cast<const T*>(value)); },
                [](const void* value, std::uint32_t version, probe_notes& notes) {
                    member_probe<T, member_walk>::run(*static_cast<const T*>(value), version, &notes, nullptr);
                },
                [](byte_sink& to, const void* value, std::uint32_t version) {
                    archives::write_value(to, *static_cast<const T*>(value), version);
                },
                [](byte_source& from, void* value, std::uint32_t version) {
                    archives::read_value(from, *static_cast<T*>(value), version);
                }};
    }

    const struct_verdicts& known_;
    struct_verdicts* judged_;  ///< null in a walk of a value
    std::uint32_t version_;
    const omitted_member* found_ = nullptr;
    std::set<const void*> entered_;
};

/// What serialize() leaves out of a `T`. Its functions return a message for the user, or nothing. The message lives as
/// long as this object. Any thread may call them.
template <class T>
class omitted_members {
public:
    /// `role` is "machine", "command" or "answer".
    omitted_members(const std::string& role, std::uint32_t version)
        : version_(version), first_(member_walk::judge<T>(verdicts_, version)) {
        for (auto& [type, verdict] : verdicts_)
            for (omitted_member& omitted : verdict.omitted)
                omitted.text = "serialize() leaves out a field of the " + role +
                               ", which would be lost: " + omitted.text +
                               ". Pass it to the archive, under a new `version` if the cluster has data, or pass "
                               "lockstep::derived() of it if it need not be stored";
    }
    omitted_members(const omitted_members&) = delete;
    omitted_members& operator=(const omitted_members&) = delete;

    std::string_view first() const { return first_ ? first_->text : std::string_view(); }
    /// Names a member that is left out, and that does not have its default value in `value`.
    std::string_view lost_in(const T& value) const {
        const omitted_member* const lost = first_ ? member_walk::find_loss(verdicts_, value, version_) : nullptr;
        return lost ? lost->text : std::string_view();
    }

private:
    struct_verdicts verdicts_;
    std::uint32_t version_;
    const omitted_member* first_;
};

}  // namespace lockstep::detail
