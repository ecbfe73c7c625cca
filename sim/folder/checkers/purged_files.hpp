// Searches all state files for the bytes of purged versions: on each node that a purge reports as done, and on every
// node once the faults are over.
// Source: docs/operating/history.md, "Purge a secret".
#pragma once

#include <sim/folder/checkers/owed_history.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

/// All arguments must outlive it.
class purged_files final : public checker {
public:
    purged_files(world& w, const owed_history& owed, const edit_history& edits, const fault_log& faults)
        : world_(w), owed_(owed), edits_(edits), faults_(faults) {}

    /// Call for each command that any node applies.
    void applied(log_index index, const folder::command& command) { logged_[index] = command.hash; }

    /// Call when a user asks for a purge. The returned function takes the answer, and the members that the answering
    /// node knows.
    std::function<void(const history::purge_result&, const std::set<node_id>&)> asked(std::string path) {
        return [this, path = std::move(path), after = owed_.past().newest(),
                began = world_.now()](const history::purge_result& answer, const std::set<node_id>& members) {
            if (!answer.refusal.empty() || !answer.waiting_for.empty()) return;
            const auto purges = owed_.past().purges();
            const auto purge = std::ranges::find_if(purges, [&](auto& p) { return p.index > after && p.path == path; });
            if (purge == purges.end()) return world_.fail(exit_class::correctness, "a purge ends without a commit");
            for (const node_id node : members) {
                // Excuse: "A power failure can bring purged files back, until the node has deleted them again."
                if (faults_.troubles(node, began, {fault_kind::crash})) continue;
                // Excuse: "A purge names the nodes, disks and open files that it cannot reach"
                if (std::ranges::contains(answer.absent, node)) continue;
                const auto is_named = [&](std::string_view file) {
                    if (answer.left.contains(node)) return may_be_named(file);
                    return !answer.holders.empty() && file.contains("/staging/");
                };
                suspects_.append_range(search(node, *purge, is_named));
            }
        };
    }

    /// Empty once no disk of the node has a purged version. `keeps_files`: its status has files that may be open.
    std::string remains_on(node_id node, bool keeps_files = false) {
        // Excuse: "A purge names the nodes, disks and open files that it cannot reach"
        const auto is_out_of_reach = [&](std::string_view file) {
            return file.starts_with("(removed)") || (keeps_files && file.contains("/staging/new-"));
        };
        for (const folder::purge& purge : owed_.past().purges()) {
            if (purge.index <= cleared_[node]) continue;
            const auto found = search(node, purge, is_out_of_reach);
            if (!found.empty()) return in_words(found.front());
            cleared_[node] = purge.index;
        }
        return {};
    }

    void at_end(world&) override {
        for (const remnant& found : suspects_)
            if (!is_used_elsewhere(found)) world_.fail(exit_class::correctness, "a finished " + in_words(found));
    }

private:
    using files_by_path = std::multimap<std::string, std::string_view>;

    /// Shorter contents may occur by chance. Longer samples may be cut into two chunks.
    static constexpr std::size_t sample_bytes_min = 14, sample_bytes_max = 32;

    static void list_files(const disk_inode& inode, const std::string& path, files_by_path& files) {
        if (inode.type == file_type::regular) files.emplace(path, as_text(inode.content));
        for (const auto& [name, below] : inode.entries) list_files(*below, path + "/" + name, files);
    }

    /// Whether the answer to a purge may name the place of this file. The log and the packs are always within reach.
    static bool may_be_named(std::string_view path) {
        return path.contains("/.lockstep/staging/") || path.contains("/.lockstep/contents/");
    }

    /// Bytes of a purged version in a state file.
    struct remnant {
        node_id node;
        folder::purge purge;
        std::string bytes;
        std::string file;
    };
    using path_test = std::function<bool(std::string_view)>;

    /// The former versions of each file that the node must know under the purged path.
    std::set<content_hash> secrets_of(node_id node, const folder::purge& purge) const {
        const auto is_purged = [&](const auto& path) {
            return path.second < purge.index && folder::is_within(path.first, purge.path);
        };
        const auto is_known = [&](const auto& path) { return is_purged(path) && owed_.has_record(node, path.second); };
        std::set<content_hash> secrets, unseen, elsewhere, others;
        for (const auto& [id, file] : owed_.past().files()) {
            std::set<content_hash>& former = std::ranges::any_of(file.paths, is_known)    ? secrets
                                             : std::ranges::all_of(file.paths, is_purged) ? unseen
                                                                                          : elsewhere;
            for (const committed_past::version& v : file.versions)
                (v.ended > purge.index ? others : former).insert(v.file.hash);
        }
        // Excuse: "A node does not know which names its files had in a gap"
        std::ranges::set_difference(unseen, elsewhere, std::inserter(secrets, secrets.end()));
        for (auto later = logged_.upper_bound(purge.index); later != logged_.end(); ++later)
            others.insert(later->second);
        for (const content_hash& hash : others) secrets.erase(hash);
        return secrets;
    }

    /// Whether a content that the purge does not name has these bytes too, as after an append or a copy.
    bool is_used_elsewhere(const remnant& found) const {
        const std::set<content_hash> secrets = secrets_of(found.node, found.purge);
        for (const auto& [index, hash] : logged_)
            if (!secrets.contains(hash) && as_text(edits_.bytes_of(hash)).contains(found.bytes)) return true;
        // A node may also have read a content that was never committed.
        return std::ranges::any_of(edits_.all_that_stood(), [&](const auto& stood) {
            const std::string_view text = as_text(stood.second);
            const auto begins = [&](const content_hash& hash) {
                return as_text(edits_.bytes_of(hash)).starts_with(text);
            };
            return text.contains(found.bytes) && std::ranges::none_of(secrets, begins);
        });
    }

    std::vector<remnant> search(node_id node, const folder::purge& purge, const path_test& is_exempt) const {
        machine& box = owed_.machine_of(node);
        files_by_path files;
        list_files(*box.disk().root(), {}, files);
        box.disk().for_each_hidden([&](const disk_inode& top) {
            list_files(top, top.top && top.out_of_use ? "(removed)" : "(hidden)", files);
        });
        std::erase_if(files, [&](const auto& file) {
            const std::string& path = file.first;
            // Excuse: "It leaves files that are set aside, and ignore rules that still apply."
            if (path.contains("/aside/") || path.starts_with(box.options().state + "/ignore")) return true;
            return is_exempt(path) || (!folder::is_within(path, box.options().state) && !path.contains("/.lockstep/"));
        });

        std::vector<remnant> all;
        for (const content_hash& hash : secrets_of(node, purge)) {
            remnant found{node, purge, std::string(as_text(edits_.bytes_of(hash)).substr(0, sample_bytes_max)), {}};
            // A power failure can leave zeros in a user's file.
            if (found.bytes.size() < sample_bytes_min || found.bytes.contains('\0')) continue;
            if (is_used_elsewhere(found)) continue;
            world_.judged(checker_id::purged_files);
            const auto holder =
                std::ranges::find_if(files, [&](auto& file) { return file.second.contains(found.bytes); });
            if (holder == files.end()) continue;
            found.file = holder->first;
            all.push_back(std::move(found));
        }
        return all;
    }

    static std::string in_words(const remnant& found) {
        return "purge leaves a version on " + node_name(found.node) + ": " + found.file + " has \"" +
               found.bytes.substr(0, found.bytes.find('\n')) + "\" of " + found.purge.path + ", purged at index " +
               std::to_string(found.purge.index.value);
    }

    world& world_;
    const owed_history& owed_;
    const edit_history& edits_;
    const fault_log& faults_;
    std::map<log_index, content_hash> logged_;
    std::vector<remnant> suspects_;         ///< an edit that was still under way may explain these
    std::map<node_id, log_index> cleared_;  ///< remains_on() has found nothing of the purges up to here
};

}  // namespace lockstep::sim
