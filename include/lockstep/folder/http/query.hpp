// The query of a request whose values are bytes, such as "path=a%20b&at=17". API: docs/http_api.md.
#pragma once

#include <lockstep/admin/url_text.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// A parameter with an empty value counts as left out.
class query {
public:
    static constexpr const char* wrong_path =
        R"(path must be relative to the replicated directory, outside .lockstep, and without "." and "..")";

    /// Returns what is wrong with the text, or nothing. A parameter named "path" is checked as a path of the tree.
    std::string read(std::string_view text, std::span<const std::string_view> allowed) {
        while (!text.empty()) {
            const std::string_view parameter = text.substr(0, text.find('&'));
            text.remove_prefix(std::min(parameter.size() + 1, text.size()));
            if (parameter.empty()) continue;
            const std::string name(parameter.substr(0, parameter.find('=')));
            if (!std::ranges::contains(allowed, name)) return "this request has no parameter " + name;
            auto value = percent_decoded(parameter.substr(std::min(name.size() + 1, parameter.size())));
            if (!value) return name + " has a % without two hexadecimal digits";
            if (!values_.emplace(name, std::move(*value)).second) return name + " is given twice";
        }
        return folder::is_tree_path(path()) ? "" : wrong_path;
    }

    std::string text(std::string_view name) const {
        const auto found = values_.find(name);
        return found == values_.end() ? std::string() : found->second;
    }
    /// Empty for the whole directory.
    std::string path() const {
        std::string given = text("path");
        if (given.size() > 1 && given.ends_with('/')) given.pop_back();
        return given;
    }
    /// Returns nothing if the value is not a number.
    std::optional<std::uint64_t> number(std::string_view name, std::uint64_t if_left_out) const {
        const std::string given = text(name);
        return given.empty() ? if_left_out : parse_number<std::uint64_t>(given);
    }

private:
    std::map<std::string, std::string, std::less<>> values_;
};

}  // namespace lockstep::detail
