#include "removal_run.hpp"

#include "history_client.hpp"

#include <algorithm>
#include <set>

namespace program {
namespace {

/// Each removed path, with its present path. A path whose entry was only replaced by another is not removed.
std::map<std::string, std::string> removals_in(const lockstep::history::record& record,
                                               const lockstep::history::path_names& names) {
    constexpr auto removal = lockstep::history::change::kind::removed;
    std::set<std::string_view> taken;
    for (const lockstep::history::change& change : record.changes)
        if (change.what != removal) taken.insert(change.path);
    std::map<std::string, std::string> paths;
    for (const lockstep::history::change& change : record.changes)
        if (change.what == removal && !taken.contains(change.path))
            if (auto present = names.present_path(change.path)) paths.emplace(change.path, std::move(*present));
    return paths;
}

}  // namespace

void removal_run::add(const lockstep::history::record& record) {
    if (is_before_run(record)) is_complete_ = true;
    if (is_complete_) return;
    names_.go_before(record);
    const std::uint64_t earliest = record.gap_from ? record.gap_from->value + 1 : record.index.value;
    if (within_ && earliest > within_->last) return;
    auto paths = removals_in(record, names_);
    if (record.gap_from) {
        is_before_gap_ = is_before_gap_ || !first_;
        // A node's own edits are in no gap.
        is_in_gap_ = !paths.empty() && (!first_ || first_->node != self_);
        is_complete_ = first_ || is_in_gap_;
        return;
    }
    for (const lockstep::history::change& change : record.changes) note_edit(change, record.index.value);
    if (paths.empty() || (first_ && first_->node != record.node)) return;
    first_ = lockstep::history::record{record.index, record.time_ms, record.node};
    for (const auto& [path, present] : paths) edited_at_.emplace(path, 0);
    present_.merge(paths);
}

bool removal_run::is_before_run(const lockstep::history::record& record) const {
    if (within_) return record.index.value < within_->first;
    return first_ && first_->time_ms - record.time_ms > pause_max_ms;
}

void removal_run::note_edit(const lockstep::history::change& change, std::uint64_t index) {
    if (change.what == lockstep::history::change::kind::removed) return;
    const auto note = [index](const std::string&, std::uint64_t& edited) { edited = std::max(edited, index); };
    if (const auto found = edited_at_.find(change.path); found != edited_at_.end()) note(found->first, found->second);
    if (change.what == lockstep::history::change::kind::moved) for_each_below(edited_at_, change.path, note);
}

std::map<std::string, std::uint64_t> removal_run::removed() const {
    std::map<std::string, std::uint64_t> paths = edited_at_;
    if (!first_) return paths;
    for (auto& [path, index] : paths) index = std::max(index, first_->index.value - 1);
    return paths;
}

}  // namespace program
