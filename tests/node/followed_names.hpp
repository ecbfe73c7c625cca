// The names of a directory, as a reader knows them from its changes.
#pragma once

#include <lockstep/folder/node/folder_changes.hpp>

#include <set>
#include <string>

namespace node_test {

struct followed_names {
    std::set<std::string> names;

    /// Returns why a file system would refuse the change, or an empty string.
    std::string apply(const lockstep::folder_change& change) {
        using kind = lockstep::folder_change::kind;
        const std::string& path = change.path;
        const auto slash = path.rfind('/');
        if (slash != path.npos && !names.contains(path.substr(0, slash))) return path + " has no directory";
        if (!below(path).empty()) return path + " is not empty";
        if (change.what == kind::removed) return names.erase(path) != 0 ? "" : path + " is removed twice";
        if (change.what == kind::moved) {
            if (names.erase(change.from) == 0) return change.from + " is moved, but does not exist";
            if (path.starts_with(change.from + "/")) return change.from + " is moved into itself";
            for (const std::string& name : below(change.from)) {
                names.erase(name);
                names.insert(path + name.substr(change.from.size()));
            }
        }
        names.insert(path);
        return {};
    }

    std::set<std::string> below(const std::string& path) const {
        return {names.lower_bound(path + '/'), names.lower_bound(path + static_cast<char>('/' + 1))};
    }
};

/// For example "moved a b".
inline std::string text_of(const lockstep::folder_change& change) {
    static constexpr const char* kinds[] = {"written ", "moved ", "removed "};
    return kinds[static_cast<int>(change.what)] + (change.from.empty() ? "" : change.from + " ") + change.path;
}

}  // namespace node_test
