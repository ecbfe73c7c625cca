// Measures how far a node is with the files that others have sent: in a first copy, after an absence, or behind a slow
// link. Only the leader knows the size of the entries that have not arrived, so a node that is behind asks it.
// Does no I/O.
#pragma once

#include <lockstep/cluster/codec/folder_messages.hpp>
#include <lockstep/folder/node/report/content_ledger.hpp>
#include <lockstep/folder/node/report/work_meter.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/folder/tree/tree_part.hpp>
#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep::detail {

class download_progress {
public:
    /// Call with the last index of the log at the start, and the size of the files in the snapshot. Those need not arrive.
    void start(log_index log_end, std::uint64_t tree_bytes = 0) {
        log_end_ = log_end;
        taken_before_ = tree_bytes;
    }
    /// Call for each applied command, with the size of its file. `is_chunked`: the command only names the content.
    void applied(log_index index, std::uint64_t bytes, bool is_chunked = false) {
        ledger_.add(index, bytes);
        (index > log_end_ ? taken_ : taken_before_) += bytes;
        if (index <= log_end_ && !is_chunked) logged_before_ += bytes;
    }
    void log_cut(log_index base) { ledger_.forget_up_to(base); }

    /// Call before update() with the snapshot that is being fetched. Its tree is empty until it has arrived.
    void fetches(log_index at, const folder::tree& coming, const folder::tree& committed,
                 const folder::tree_part& part = {}) {
        if (coming.size() == 0) snapshot_ = {};
        if (coming.size() == 0 || snapshot_.at == at) return;
        snapshot_ = {at};
        diff(committed, coming, [&](entry_id, const folder::entry* old, const folder::entry* now) {
            if (now && (!old || old->hash != now->hash) && part.shows(coming, *now)) snapshot_.bytes += now->size;
        });
    }
    void installed() {
        taken_ += std::exchange(snapshot_, {}).bytes;
        ledger_ = {};
    }

    /// Call about once a second. `writes` is false until the node has begun to write its directory. Returns a question
    /// for the leader if the node is behind.
    std::optional<backlog_query> update(const node_status& s, bool writes, time_point now) {
        measure(s, writes, now);
        const auto leader = std::ranges::find(s.peers, s.leader, &peer_status::id);
        const bool is_behind =
            leader != s.peers.end() && (!writes || leader->synced > s.applied || goal_at_ > s.applied);
        unanswered_ = is_behind ? std::min(unanswered_ + 1, unanswered_max) : 0;
        if (!is_behind) return std::nullopt;
        return backlog_query{.at = std::max({s.applied, log_end_, snapshot_.at}),
                             .taken_bytes = taken_ + snapshot_.bytes,
                             .tree_bytes = s.tree_bytes};
    }

    /// On the leader.
    backlog_answer answer(const backlog_query& question, log_index applied, std::uint64_t tree_bytes) const {
        std::uint64_t ahead = ledger_.bytes_after(question.at);
        // Of older edits, only the growth of the directory is known.
        if (!ledger_.reaches(question.at)) ahead = std::max(ahead, excess(tree_bytes, question.tree_bytes));
        return {applied, question.taken_bytes + ahead};
    }
    void answered(const backlog_answer& told) {
        goal_ = told.goal_bytes;
        goal_at_ = told.applied;
        unanswered_ = 0;
    }

    void fill(node_status& s) const {
        // The last reading may be a second old.
        if (s.works() && s.to_write == 0 && s.fetching == 0 && goal_at_ <= s.applied) return;
        auto work = meter_.status(work_kind::receiving);
        if (!work) return;
        if (unanswered_ == unanswered_max) {
            work->bytes.reset();
            work->left_ms.reset();
        }
        s.progress.push_back(*work);
    }

private:
    /// After so many questions in a row, the size counts as unknown.
    static constexpr unsigned unanswered_max = 3;
    /// A message of entries counts only once it is complete, which takes long on a slow link.
    static constexpr std::uint64_t append_bytes = raft::options{}.append_bytes_max;

    struct coming_snapshot {
        log_index at{};
        std::uint64_t bytes = 0;  ///< of the files that differ from the committed tree
    };

    static bool is_joining(const node_status& s) {
        const auto self = std::ranges::find(s.members.list, s.id, &member_status::id);
        return self == s.members.list.end() ? !s.members.list.empty() : self->joining;
    }

    /// A first copy is one piece of work across restarts, so what earlier runs have received counts as done.
    void measure(const node_status& s, bool writes, time_point now) {
        if (!stored_before_) stored_before_ = excess(s.chunk_bytes, s.bytes_received);
        if (writes && !written_before_) written_before_ = excess(taken_before_, s.to_write_bytes);
        work_reading reading = reading_of(s, writes);
        if (is_joining(s)) {
            is_first_copy_ = true;
            if (reading.left == 0) return;  // the leader has not told the size yet
        }
        if (is_first_copy_) {
            // The entries of large files may have passed without their contents, so not all that was taken is here.
            reading.received += std::max(*stored_before_ + logged_before_, written_before_.value_or(0));
            if (writes) reading.finished += static_cast<std::int64_t>(taken_before_);
            else reading.left += taken_before_;
        }
        meter_.read(reading, now);
    }

    work_reading reading_of(const node_status& s, bool writes) const {
        std::uint64_t unwritten = writes ? s.to_write_bytes : taken_;
        for (const transfer_status& one : s.transfers)
            if (one.kind == transfer_kind::writing) unwritten = excess(unwritten, one.done);
        const bool has_goal = goal_at_ > s.applied && s.leader != s.id;
        const std::uint64_t in_log = has_goal ? excess(goal_, taken_ + snapshot_.bytes) : 0;
        // This node's own edits come back in the log too.
        const std::uint64_t unapplied = excess(in_log, s.proposed_bytes) + snapshot_.bytes;
        const bool awaits_log = s.fetching == 0 && snapshot_.bytes == 0;
        // Large files are fetched before their entries are applied, or even committed. So `fetching` overlaps the rest.
        return {.left = std::max(unapplied + unwritten, s.fetching),
                .finished = static_cast<std::int64_t>(taken_) - static_cast<std::int64_t>(unwritten),
                .received = s.bytes_received,
                .awaited = awaits_log ? unapplied : s.fetching,
                .arriving = awaits_log ? append_bytes : 0};
    }

    content_ledger ledger_;
    work_meter meter_;
    coming_snapshot snapshot_;
    log_index log_end_;
    std::uint64_t taken_ = 0;  ///< bytes of the files that have joined the committed tree since the start
    std::uint64_t goal_ = 0;   ///< what `taken_` will be at the index `goal_at_`, according to the leader
    log_index goal_at_;
    unsigned unanswered_ = 0;
    bool is_first_copy_ = false;                   ///< this run has begun with a first copy
    std::uint64_t taken_before_ = 0;               ///< like `taken_`, for the snapshot and the log of earlier runs
    std::optional<std::uint64_t> stored_before_;   ///< the size of the chunk store at the start
    std::optional<std::uint64_t> written_before_;  ///< the part of `taken_before_` that was in the directory
    std::uint64_t logged_before_ = 0;              ///< the part that is in the log itself
};

}  // namespace lockstep::detail
