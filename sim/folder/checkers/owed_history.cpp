#include <sim/folder/checkers/owed_history.hpp>

#include <sim/folder/checkers/history_faults.hpp>

#include <algorithm>
#include <chrono>

namespace lockstep::sim {
namespace {

/// The list of edits is kept for this long, even if old versions expire earlier.
constexpr duration records_age_min = std::chrono::hours(1);

/// An upper bound, with the list of chunks.
std::uint64_t stored_bytes(const folder::entry& file, const content::chunking& cuts) {
    constexpr std::uint64_t bytes_per_chunk = 128;
    return file.size + (file.manifest.empty() ? 1 : file.size / cuts.min + 3) * bytes_per_chunk;
}

}  // namespace

owed_history::owed_history(const world& w, const tunables& tuned, const fault_log& faults)
    : world_(w), tuned_(tuned), faults_(faults) {}
owed_history::~owed_history() = default;

void owed_history::watch(machine& m) {
    machines_[m.id()] = &m;
    nodes_[m.id()] = std::make_unique<history_faults>(world_, m, faults_);
}

void owed_history::applied(node_id node, log_index index, const folder::tree& tree, log_index log_base) {
    if (past_.add(index, tree))
        for (const auto& [id, each] : nodes_) each->committed(index);
    nodes_.at(node)->applied(index, log_base);
}

void owed_history::started(node_id node) { nodes_.at(node)->started(); }

void owed_history::after_event(world&) {
    for (const auto& [id, each] : nodes_) each->after_event();
    if (tuned_.history_bytes_max == 0) return;
    for (const auto& [id, m] : machines_) {
        const std::int64_t minute = duration(m->clock().wall_ns()) / std::chrono::minutes(1);
        first_minute_ = std::min(first_minute_, minute);
        last_minute_ = std::max(last_minute_, minute);
    }
}

bool owed_history::owes_tree(node_id node, log_index index) const {
    constexpr std::uint64_t bytes_dropped_at_once = 4096;
    const history_faults& own = *nodes_.at(node);
    if (!own.recorded().contains(index)) return false;
    if (own.age_of(index) >= std::max(tuned_.node.history.age, records_age_min)) return false;
    const std::uint64_t limit = tuned_.history_bytes_max;
    return limit == 0 || past_.record_bytes_after(index) + bytes_dropped_at_once <= limit / 2;
}

bool owed_history::owes_content(node_id node, log_index index, const folder::entry& file) const {
    const history_faults& own = *nodes_.at(node);
    const log_index ended = past_.end_of(file);
    if (!owes_tree(node, index) || own.lacked_room_for(file.content_version, ended)) return false;
    if (ended == committed_past::not_yet) return true;
    if (own.age_of(ended) >= tuned_.node.history.age || !fits_limit(index)) return false;
    // A purge takes a content from all files that had it.
    const auto is_equal = [&](const committed_past::version& v) { return v.file.hash == file.hash; };
    return std::ranges::none_of(past_.files(), [&](const auto& other) {
        return std::ranges::any_of(other.second.versions, is_equal) && may_be_purged(node, index, other.first);
    });
}

bool owed_history::owes_version(node_id node, log_index index) const {
    if (!owes_tree(node, index)) return false;
    bool is_owed = false;
    past_.tree_at(index).for_each([&](const folder::entry& e) {
        if (e.content_version == index && e.size != 0 && owes_content(node, index, e)) is_owed = true;
    });
    return is_owed;
}

/// A node does not know the order of the edits in a gap, or the names of a file that was removed there.
bool owed_history::may_be_purged(node_id node, log_index index, entry_id file) const {
    const std::set<log_index>& recorded = nodes_.at(node)->recorded();
    return std::ranges::any_of(past_.purges(), [&](const folder::purge& purge) {
        if (purge.index <= index) return false;
        const auto next = recorded.lower_bound(purge.index);
        const log_index known = next == recorded.end() ? past_.newest() : *next;
        // A concurrent edit may have brought the file back since.
        const auto is_removed_in_gap = [&](const committed_past::version& v) {
            return v.ended <= known && !recorded.contains(v.ended) && !past_.tree_at(v.ended).find(file);
        };
        return std::ranges::any_of(past_.files().at(file).versions, is_removed_in_gap) ||
               past_.named_by(purge, known).contains(file);
    });
}

/// Whether the limit holds the records, the versions that ended after `index`, and all that may rank above these.
/// Those are the last version of a removed file, and one version of each file for each full minute.
bool owed_history::fits_limit(log_index index) const {
    if (tuned_.history_bytes_max == 0) return true;
    const auto minutes = static_cast<std::uint64_t>(last_minute_ - first_minute_ + 1);
    std::uint64_t bytes = past_.record_bytes_after({});
    for (const auto& [id, file] : past_.files()) {
        std::uint64_t older = 0, largest = 0;
        for (const committed_past::version& v : file.versions) {
            if (v.ended == committed_past::not_yet) continue;
            const std::uint64_t size = stored_bytes(v.file, tuned_.node.cuts);
            (v.ended > index ? bytes : older) += size;
            largest = std::max(largest, size);
        }
        bytes += std::min(older, largest * (file.removed() == committed_past::not_yet ? minutes : minutes + 1));
    }
    return bytes <= tuned_.history_bytes_max;
}

}  // namespace lockstep::sim
