// Gives parts to the readers that a run lists in `parts`, and changes them between starts, also to the whole tree.
// Checks that such a reader stores no large content that has never been inside one of its parts. trees_equal compares
// its disk with its part. The rules for paths are stated here anew, so that a mistake in folder::tree_part shows.
// Source: docs/operating/cluster.md, "A reader with a part of the directory".
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/core/world.hpp>

#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class reader_parts final : public checker {
public:
    /// `stores` tells whether a running node has a chunk. `tuned` must outlive this object.
    reader_parts(world& w, const tunables& tuned, std::function<bool(node_id, const content_hash&)> stores)
        : tuned_(tuned), random_(w.fork("parts of readers")), stores_(std::move(stores)) {}

    /// Call before each start. Returns the option `only`.
    std::vector<std::string> start(node_id id) {
        if (!has_parts(tuned_, id)) return {};
        const auto [at, is_first] = readers_.try_emplace(id);
        reader& r = at->second;
        if (is_first || random_.one_in(3)) r.now = !is_first && random_.one_in(5) ? tops() : draw_tops();
        r.ever.insert(r.now);
        return r.now;
    }

    /// The paths of the last start. Empty for the whole tree.
    std::vector<std::string> of(node_id id) const { return readers_.contains(id) ? readers_.at(id).now : tops(); }

    /// Whether a reader with these paths has a file or directory at `path`.
    static bool shows(const std::vector<std::string>& only, const std::string& path, bool is_directory) {
        return only.empty() || std::ranges::any_of(only, [&](const std::string& top) {
                   return (path + "/").starts_with(top + "/") || (is_directory && top.starts_with(path + "/"));
               });
    }

    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (tuned_.parts == 0 || index <= applied_) return;
        applied_ = index;
        if (command.chunked) paths_[sha256(command.content.view())].insert(command.path);
        after.for_each([&](const folder::entry& e) {
            if (!e.manifest.empty()) paths_[e.manifest].insert(*after.path_of(e.id));
        });
    }

    void at_end(world& w) override {
        for (const auto& [id, r] : readers_) {
            for (const auto& [manifest, paths] : paths_) {
                if (r.has_needed(paths)) continue;
                w.judged(checker_id::reader_parts);
                if (stores_(id, manifest))
                    return w.fail(exit_class::correctness,
                                  "reader " + std::to_string(id.value) + " has fetched " + *paths.begin() +
                                      ", which is outside its part",
                                  "a reader fetches outside its part");
            }
        }
    }

private:
    using tops = std::vector<std::string>;

    struct reader {
        tops now;
        std::set<tops> ever;

        bool has_needed(const std::set<std::string>& paths) const {
            const auto has_one = [&](const tops& only) {
                return std::ranges::any_of(paths, [&](const std::string& path) { return shows(only, path, false); });
            };
            return paths.contains(std::string(folder::ignore_file_name)) || std::ranges::any_of(ever, has_one);
        }
    };

    /// From the names that users give, so that their moves cross the border.
    tops draw_tops() {
        const auto name = [this] { return std::string(1, static_cast<char>('a' + random_.below(tuned_.user.names))); };
        tops all(random_.between(1, 4));
        for (std::string& top : all) {
            top = name();
            if (random_.one_in(3)) top += "/" + name();
        }
        return all;
    }

    const tunables& tuned_;
    random_generator random_;
    std::function<bool(node_id, const content_hash&)> stores_;
    std::map<node_id, reader> readers_;
    std::map<content_hash, std::set<std::string>> paths_;  ///< by manifest: each path that the content has had
    log_index applied_;
};

}  // namespace lockstep::sim
