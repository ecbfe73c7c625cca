#include "unwritten_changes.hpp"

#include <utility>

namespace program {

changed_paths paths_of(const event_feed::event& one, const std::string& watched) {
    changed_paths paths;
    if (one.record.gap_from) paths.written.insert(watched);
    if (one.is_gap_unwritten) paths.unwritten.insert(watched);
    for (const lockstep::history::change& change : one.record.changes) {
        // A removed directory stays for as long as it holds a socket, and that needs no help.
        const bool may_stay = change.what == lockstep::history::change::kind::removed &&
                              change.type == lockstep::folder::entry_type::directory;
        std::set<std::string>& to = change.on_disk || may_stay ? paths.written : paths.unwritten;
        to.insert(change.path);
        if (!change.old_path.empty()) to.insert(change.old_path);
    }
    return paths;
}

void unwritten_changes::add(std::uint64_t index, std::set<std::string> paths) {
    if (!paths.empty()) paths_.emplace(index, std::move(paths));
}

std::set<std::string> unwritten_changes::take_written() {
    using std::chrono::milliseconds;
    std::set<std::string> written;
    if (empty() || clock::now() < read_at_) return written;
    if (!feed_) feed_.emplace(place_, watched_).resume(written_up_to());
    const auto is_read = [this] { return empty() || feed_->position() >= paths_.rbegin()->first; };
    while (!is_read()) {
        const auto events = feed_->next(milliseconds(10));
        if (events.empty()) break;
        for (const event_feed::event& one : events) check(one, written);
    }
    if (feed_->failure() != 0) {  // the events have expired, so nothing more can be learned
        for (auto& [index, paths] : paths_) written.merge(paths);
        paths_.clear();
    }
    if (is_read()) {
        feed_.reset();
        read_at_ = clock::now() + milliseconds(1000 + std::exchange(events_read_, 0));  // long readings are rare
    }
    return written;
}

void unwritten_changes::check(const event_feed::event& one, std::set<std::string>& written) {
    ++events_read_;
    auto waiting = paths_.extract(one.record.index.value);
    if (!waiting) return;
    std::set<std::string> still = paths_of(one, watched_).unwritten;
    for (const std::string& path : waiting.mapped())
        if (!still.contains(path)) written.insert(path);
    add(waiting.key(), std::move(still));
}

}  // namespace program
