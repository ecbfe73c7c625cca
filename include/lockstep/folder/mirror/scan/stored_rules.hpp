// What a node stores about ignore rules for its next start. Format: docs/internals/formats/commands.md. Pure.
#pragma once

#include <lockstep/folder/mirror/local/renamed_paths.hpp>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sync {

struct stored_rules {
    std::vector<shared_rules> in_force{};
    std::vector<shared_rules> lost{};
    renamed_paths renamed{};
};

inline std::string encode_rules(const stored_rules& stored) {
    std::string bytes;
    const auto add = [&](std::initializer_list<std::string_view> fields) {
        for (const std::string_view field : fields) bytes.append(field).push_back('\0');
    };
    for (const shared_rules& rules : stored.in_force) add({rules->text()});
    for (const shared_rules& rules : stored.lost) add({"", "lost", rules->text()});
    for (const auto& [id, paths] : stored.renamed.moving)
        for (const std::string& path : paths)
            add({"", "moving", std::to_string(id.session.node.value), std::to_string(id.session.number),
                 std::to_string(id.sequence), path});
    for (const auto& [path, former] : stored.renamed.withheld) add({"", "withheld", path, former});
    return bytes;
}

/// Stops at an item of an unknown kind.
inline stored_rules decode_rules(std::string_view bytes) {
    const auto field = [&] {
        std::string text(bytes.substr(0, bytes.find('\0')));
        bytes.remove_prefix(std::min(bytes.size(), text.size() + 1));
        return text;
    };
    const auto number = [&] {
        const std::string text = field();
        std::uint64_t value = 0;
        std::from_chars(text.data(), text.data() + text.size(), value);
        return value;
    };
    stored_rules stored;
    while (!bytes.empty()) {
        if (const std::string text = field(); !text.empty()) {
            stored.in_force.push_back(rules_of(text));
        } else if (const std::string kind = field(); kind == "lost") {
            stored.lost.push_back(rules_of(field()));
        } else if (kind == "moving") {
            const entry_id id{{node_id(number()), number()}, number()};
            stored.renamed.moving[id].insert(field());
        } else if (kind == "withheld") {
            const std::string path = field();
            stored.renamed.withheld[path] = field();
        } else {
            break;
        }
    }
    return stored;
}

}  // namespace lockstep::sync
