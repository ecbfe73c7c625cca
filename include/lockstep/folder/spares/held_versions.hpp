// Which large contents of the tree a node has had, by their versions. Format: docs/internals/formats/messages.md. Pure.
#pragma once

#include <lockstep/base/ids.hpp>

#include <charconv>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::spares {

/// One index would not do. A disk that spares have filled lacks an old version, and could then never drop newer spares.
struct held_versions {
    static constexpr std::size_t lacking_max = 1024;

    log_index up_to;
    std::set<log_index> lacking{};  ///< the exceptions

    bool has(log_index version) const { return version <= up_to && !lacking.contains(version); }
    log_index complete_up_to() const { return lacking.empty() ? up_to : *lacking.begin() - 1; }
    friend bool operator==(const held_versions&, const held_versions&) = default;

    std::string lacking_text() const {
        std::string text;
        for (const log_index version : lacking) text += std::to_string(version.value) + " ";
        return text;
    }

    /// A malformed text gives a node that has nothing.
    static held_versions parse(log_index index, std::string_view text) {
        held_versions held{index};
        while (!text.empty()) {
            log_index version;
            const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), version.value);
            text.remove_prefix(static_cast<std::size_t>(end - text.data()));
            if (version == log_index{} || version > index || !text.starts_with(' ') ||
                held.lacking.size() == lacking_max)
                return {};
            text.remove_prefix(1);
            held.lacking.insert(version);
        }
        return held;
    }
};

}  // namespace lockstep::spares
