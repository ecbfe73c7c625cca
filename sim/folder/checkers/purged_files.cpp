#include <sim/folder/checkers/purged_files.hpp>

#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <iterator>
#include <string_view>

namespace lockstep::sim {
namespace {

using files_by_path = std::multimap<std::string, std::string_view>;

/// Shorter contents may occur by chance. Longer samples may be cut into two chunks.
constexpr std::size_t sample_bytes_min = 14, sample_bytes_max = 32;

bool has_text(std::string_view text, std::string_view part) { return text.contains(part); }

void list_files(const disk_inode& inode, const std::string& path, files_by_path& files) {
    if (inode.type == file_type::regular) files.emplace(path, as_text(inode.content));
    for (const auto& [name, below] : inode.entries) list_files(*below, path + "/" + name, files);
}

/// Whether the answer to a purge calls the disk of this file absent. The disk may be back by the time of the answer.
bool names_disk_of(std::string_view answer, std::string_view file) {
    if (has_text(file, "/.lockstep/") && has_text(answer, "it waits for its directory")) return true;
    const std::string_view below_root = file.substr(file.find('/', 1) + 1);
    for (auto end = below_root.find('/'); end != below_root.npos; end = below_root.find('/', end + 1))
        if (has_text(answer, "the disk of " + std::string(below_root.substr(0, end)) + " is absent")) return true;
    return false;
}

}  // namespace

std::function<void(const history::purge_result&, const std::set<node_id>&)> purged_files::asked(std::string path) {
    return [this, path = std::move(path), after = owed_.past().newest(),
            began = world_.now()](const history::purge_result& answer, const std::set<node_id>& members) {
        if (!answer.refusal.empty() || !answer.waiting_for.empty()) return;
        const auto purges = owed_.past().purges();
        const auto purge = std::ranges::find_if(purges, [&](auto& p) { return p.index > after && p.path == path; });
        if (purge == purges.end()) return world_.fail(exit_class::correctness, "a purge ends without a commit");
        for (const node_id node : members) {
            // A restarted node may have got older files back since its answer. It then purges again.
            if (std::ranges::contains(answer.absent, node) || faults_.troubles(node, began, {fault_kind::crash}))
                continue;
            const bool is_named = answer.left.contains(node);
            const exemptions exempt{.hidden_disks = is_named,
                                    .staging = is_named || !answer.holders.empty(),
                                    .answer = is_named ? std::string_view(answer.left.at(node)) : std::string_view()};
            std::ranges::move(search(node, *purge, exempt), std::back_inserter(suspects_));
        }
    };
}

std::string purged_files::remains_on(node_id node, bool keeps_files) {
    for (const folder::purge& purge : owed_.past().purges()) {
        if (purge.index <= cleared_[node]) continue;
        const auto found = search(node, purge, {.former_covers = true, .replaced_files = keeps_files});
        if (!found.empty()) return in_words(found.front());
        cleared_[node] = purge.index;
    }
    return {};
}

void purged_files::at_end(world&) {
    for (const remnant& found : suspects_)
        if (!is_used_elsewhere(found)) world_.fail(exit_class::correctness, "a finished " + in_words(found));
}

/// The former versions of each file that the node must know under the purged path.
std::set<content_hash> purged_files::secrets_of(node_id node, const folder::purge& purge) const {
    const auto is_purged = [&](const auto& path) {
        return path.second < purge.index && folder::is_within(path.first, purge.path);
    };
    const auto is_known = [&](const auto& path) { return is_purged(path) && owed_.owes_tree(node, path.second); };
    std::set<content_hash> secrets, unseen, elsewhere, others;
    for (const auto& [id, file] : owed_.past().files()) {
        std::set<content_hash>& former = std::ranges::any_of(file.paths, is_known)    ? secrets
                                         : std::ranges::all_of(file.paths, is_purged) ? unseen
                                                                                      : elsewhere;
        for (const committed_past::version& v : file.versions)
            (v.ended > purge.index ? others : former).insert(v.file.hash);
    }
    // A node that has not seen the purged file may know its content under another name.
    std::ranges::set_difference(unseen, elsewhere, std::inserter(secrets, secrets.end()));
    for (auto later = logged_.upper_bound(purge.index); later != logged_.end(); ++later) others.insert(later->second);
    for (const content_hash& hash : others) secrets.erase(hash);
    return secrets;
}

/// Whether a content that the purge does not name has these bytes too, as after an append or a copy.
bool purged_files::is_used_elsewhere(const remnant& found) const {
    const std::set<content_hash> secrets = secrets_of(found.node, found.purge);
    for (const auto& [index, hash] : logged_)
        if (!secrets.contains(hash) && has_text(as_text(edits_.bytes_of(hash)), found.bytes)) return true;
    // A node may also have read a content that was never committed.
    return std::ranges::any_of(edits_.all_that_stood(), [&](const auto& stood) {
        const std::string_view text = as_text(stood.second);
        const auto begins = [&](const content_hash& hash) { return as_text(edits_.bytes_of(hash)).starts_with(text); };
        return has_text(text, found.bytes) && std::ranges::none_of(secrets, begins);
    });
}

std::vector<purged_files::remnant> purged_files::search(node_id node, const folder::purge& purge,
                                                        exemptions exempt) const {
    machine& box = owed_.machine_of(node);
    files_by_path files;
    list_files(*box.disk().root(), {}, files);
    box.disk().for_each_hidden([&](const disk_inode& top) {
        const bool was_cover = top.top && top.out_of_use;
        if (!exempt.hidden_disks && !(exempt.former_covers && was_cover)) list_files(top, "(hidden)", files);
    });
    std::erase_if(files, [&](const auto& file) {
        const std::string& path = file.first;
        if (has_text(path, "/aside/") || (exempt.staging && has_text(path, "/staging/"))) return true;
        if (exempt.hidden_disks && has_text(path, ".away/")) return true;
        if (exempt.replaced_files && has_text(path, "/staging/new-")) return true;
        if (path.starts_with(box.options().state + "/ignore")) return true;  // former rules may still count
        if (names_disk_of(exempt.answer, path)) return true;
        return !folder::is_within(path, box.options().state) && !has_text(path, "/.lockstep/");
    });

    std::vector<remnant> all;
    for (const content_hash& hash : secrets_of(node, purge)) {
        remnant found{node, purge, std::string(as_text(edits_.bytes_of(hash)).substr(0, sample_bytes_max)), {}};
        // A power failure can leave zeros in a user's file.
        if (found.bytes.size() < sample_bytes_min || found.bytes.contains('\0')) continue;
        if (is_used_elsewhere(found)) continue;
        world_.judged(checker_id::purged_files);
        const auto holder = std::ranges::find_if(files, [&](auto& file) { return has_text(file.second, found.bytes); });
        if (holder == files.end()) continue;
        found.file = holder->first;
        all.push_back(std::move(found));
    }
    return all;
}

std::string purged_files::in_words(const remnant& found) {
    return "purge leaves a version on node " + std::to_string(found.node.value) + ": " + found.file + " has \"" +
           found.bytes.substr(0, found.bytes.find('\n')) + "\" of " + found.purge.path + ", purged at index " +
           std::to_string(found.purge.index.value);
}

}  // namespace lockstep::sim
