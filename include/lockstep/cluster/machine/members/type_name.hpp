// The names of the user's types, for messages. g++ and clang put them into __PRETTY_FUNCTION__.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::detail {

template <class T>
constexpr const char* signature_with_type() {
    return __PRETTY_FUNCTION__;
}

/// The last template argument in a signature, which ends like "[T = shop::order<2>]".
constexpr std::string_view last_argument(std::string_view signature) {
    signature.remove_suffix(1);
    return signature.substr(signature.rfind("= ") + 2);
}

/// Drops scopes, template arguments and casts.
inline std::string unqualified(std::string_view full) {
    std::string name;
    int depth = 0;
    for (const char c : full) {
        if (c == '<' || c == '(') ++depth;
        else if (c == '>' || c == ')') --depth;
        else if (depth == 0 && c == ':') name.clear();
        else if (depth == 0) name += c;
    }
    return name;
}

/// Empty for an unnamed type.
template <class T>
const std::string& type_name() {
    static const std::string name = unqualified(last_argument(signature_with_type<T>()));
    return name;
}

template <class T>
concept standard_type = last_argument(signature_with_type<T>()).starts_with("std::");

}  // namespace lockstep::detail
