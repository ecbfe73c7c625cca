// Finds optional members of a machine that have the right name, but a wrong signature. They stay ignored: using one
// would make a rebuilt node differ from the running ones, and refusing one would break a program that compiles today.
#pragma once

#include <concepts>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

namespace lockstep::detail {

template <class Pointer>
concept points_to_function =
    std::is_member_function_pointer_v<Pointer> || std::is_function_v<std::remove_pointer_t<Pointer>>;

// clang-format off
template <class M>
concept has_digest = requires(const M& m) { m.digest(); };
template <class M>
concept names_digest = requires(M& m) { m.digest(); } || points_to_function<decltype(&M::digest)>;

template <class M>
concept has_version_of = requires(const typename M::command& c) { M::version_of(c); };
template <class M>
concept names_version_of =
    points_to_function<decltype(&M::version_of)> ||
    requires(M& m, typename M::command& c) { m.version_of(c); } ||
    requires(M& m, std::variant_alternative_t<0, typename M::command>& c) { m.version_of(c); };

/// A field that may change is data of the user.
template <class M>
concept has_version_in_each_object =
    std::is_member_object_pointer_v<decltype(&M::version)> && std::is_const_v<decltype(M::version)>;

template <class M>
concept names_timers = points_to_function<decltype(&M::on_time)> && points_to_function<decltype(&M::next_due)>;
// clang-format on

/// One warning for each such member.
template <class M>
std::vector<std::string> ignored_members_of(bool uses_timers) {
    std::vector<std::string> warnings;
    if (names_digest<M> && !has_digest<M>)
        warnings.emplace_back("the machine's `digest` is ignored: it must be `std::uint64_t digest() const`. Raise "
                              "`version` when you correct it, or corrected nodes differ from the running ones");
    if (names_version_of<M> && !has_version_of<M>)
        warnings.emplace_back("the machine's `version_of` is ignored, so old nodes may get new commands: it must be "
                              "`static std::uint32_t version_of(const command&)`");
    if (has_version_in_each_object<M>)
        warnings.emplace_back("the machine's `version` is ignored: it must be `static constexpr`");
    if (names_timers<M> && !uses_timers)
        warnings.emplace_back(
            "the machine's `next_due` and `on_time` are ignored: they must be "
            "`std::optional<cluster_time> next_due() const` and `void on_time(const apply_context&)`. "
            "Raise `version` when you correct them");
    return warnings;
}

}  // namespace lockstep::detail
