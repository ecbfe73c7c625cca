// What a node stores about ignore rules for its next start. Format: docs/internals/formats/commands.md. Pure.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/mirror/local/withheld_paths.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sync {

struct stored_rules {
    std::vector<shared_rules> in_force{};
    bool is_last_in_file = true;  ///< the file had the last of `in_force` when it was last read
    withheld_paths withheld{};
};

/// The kinds of item for ended rules, by ended_rules::stage.
inline constexpr std::array<std::string_view, 3> ended_kinds{"replaced", "unlisted", "listed"};

inline std::string encode_rules(const stored_rules& stored) {
    std::string bytes;
    const auto add = [&](std::initializer_list<std::string_view> fields) {
        for (const std::string_view field : fields) bytes.append(field).push_back('\0');
    };
    for (const shared_rules& rules : stored.in_force) add({rules->text()});
    if (!stored.in_force.empty() && !stored.is_last_in_file) add({"", "emptied"});
    for (const ended_rules::version& ended : stored.withheld.ended.all())
        add({"", ended_kinds[static_cast<std::size_t>(ended.at)], ended.before->text(), text_of(ended.after)});
    for (const auto& [id, paths] : stored.withheld.moving)
        for (const std::string& path : paths)
            add({"", "moving", std::to_string(id.session.node.value), std::to_string(id.session.number),
                 std::to_string(id.sequence), path});
    for (const std::string& path : stored.withheld.listed) add({"", "path", path});
    for (const std::string& path : stored.withheld.released) add({"", "released", path});
    return bytes;
}

/// Stops at an item of an unknown kind.
inline stored_rules decode_rules(std::string_view bytes) {
    const auto field = [&] {
        std::string text(bytes.substr(0, bytes.find('\0')));
        bytes.remove_prefix(std::min(bytes.size(), text.size() + 1));
        return text;
    };
    const auto number = [&] { return parse_number<std::uint64_t>(field()).value_or(0); };
    stored_rules stored;
    while (!bytes.empty()) {
        if (const std::string text = field(); !text.empty()) {
            stored.in_force.push_back(rules_of(text));
            continue;
        }
        const std::string kind = field();
        if (const auto at = std::ranges::find(ended_kinds, kind); at != ended_kinds.end()) {
            const auto stage = static_cast<ended_rules::stage>(at - ended_kinds.begin());
            stored.withheld.ended.add({stage, rules_of(field()), rules_of(field())});
        } else if (kind == "emptied") {
            stored.is_last_in_file = false;
        } else if (kind == "moving") {
            const entry_id id{{node_id(number()), number()}, number()};
            stored.withheld.moving[id].insert(field());
        } else if (kind == "path") {
            stored.withheld.listed.insert(field());
        } else if (kind == "released") {
            stored.withheld.released.insert(field());
        } else if (kind == "lost") {  // this kind and the next are from version 0.6
            stored.withheld.ended.add({.before = rules_of(field())});
        } else if (kind == "withheld") {
            stored.withheld.listed.insert(field());
            field();
        } else {
            break;
        }
    }
    return stored;
}

}  // namespace lockstep::sync
