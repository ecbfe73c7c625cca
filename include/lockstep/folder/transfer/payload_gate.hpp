// Holds incoming Raft appends and proposals until the chunks that they reference are durable on this node. To the
// consensus core, the delay looks like a slow network. Appends of one leader stay in order; other messages never wait.
// An entry that is already committed may pass without its data: see chunk_fetcher::excuse().
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/transfer/named_manifest.hpp>
#include <lockstep/raft/message.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Exchange` is a content_exchange, which must outlive the gate. Runs on the event loop.
template <class Exchange>
class payload_gate {
public:
    /// The size limit for queued appends. Further appends are dropped, as if the network had lost them.
    static constexpr std::size_t waiting_bytes_max = 64 << 20;

    /// `let_through` delivers a message to the consensus core, once the message need not wait for chunks.
    /// Only a reader may have a `part`: it gets nothing but committed entries, so no majority counts on its chunks.
    payload_gate(Exchange& exchange, unique_function<void(raft::message)> let_through, folder::tree_part part = {})
        : exchange_(exchange), let_through_(std::move(let_through)), part_(std::move(part)) {}

    void pass(raft::message m) {
        if (auto* forwarded = std::get_if<raft::forwarded_proposal>(&m.body))
            return pass_proposal(m, forwarded->commands);
        if (std::holds_alternative<raft::append_reply>(m.body)) forget_before(m.term);  // this node is the new leader
        const auto* append = std::get_if<raft::append_request>(&m.body);
        if (!append) return let_through_(std::move(m));
        forget_before(m.term);
        if (append->commit > highest_commit_) {
            highest_commit_ = append->commit;
            fruitless_terms_ = 0;
        }
        const log_position committed{append->commit, m.term};
        if (std::exchange(excused_for_, committed) != committed)
            for (const auto& [from, queued] : queues_)
                for (const auto& w : queued)
                    if (w->message.term >= m.term) excuse(*w, append->commit);
        auto missing = missing_of(*append);
        if (exchange_.is_disk_full()) {
            let_committed_pass(append->commit);
            std::erase_if(missing, [&](const missing_content& wanted) { return wanted.index <= append->commit; });
        }
        auto& queue = queues_[m.from];
        if (missing.empty() && queue.empty()) return let_through_(std::move(m));
        // Drop an empty append. It only probes where this node's log ends, and the replies to the queued appends will
        // tell the leader that.
        if (append->entries.empty()) return;
        const std::size_t bytes = bytes_of(*append);
        if (bytes_ + bytes > waiting_bytes_max && !queue.empty()) return;
        sometimes(probe::append_waited_for_content);
        auto waiting = std::make_shared<waiting_message>();
        waiting->bytes = bytes;
        waiting->missing = std::move(missing);
        const node_id from = m.from;
        waiting->message = std::move(m);
        bytes_ += bytes;
        queue.push_back(waiting);
        for (missing_content& wanted : waiting->missing) {
            auto arrived = [this, from, &wanted, w = std::weak_ptr(waiting)] {
                if (const auto still = w.lock()) {
                    wanted.here = true;
                    release(from);
                }
            };
            wanted.wish = blocks_all_leaders(wanted.index)
                              ? exchange_.ensure_unless_gone(wanted.manifest, from, arrived)
                              : exchange_.ensure(wanted.manifest, from, arrived);
        }
        excuse(*waiting, committed.index);
        release(from);
    }

    /// Call while the disk is full. Lets committed log entries through without their chunks. Waiting could deadlock,
    /// because the file removals that would free space may come later in the log. This is safe because a majority
    /// already stores each committed entry.
    void let_committed_pass(log_index commit) { stop_waiting(commit, probe::content_passed_for_want_of_room); }

    /// Call after installing a snapshot at `index`. Queued log entries up to that index will not be applied, so they
    /// stop waiting for their chunks.
    void covered(log_index index) { stop_waiting(index, probe::waiting_content_covered); }

    /// Adds the manifests that queued appends reference, so that garbage collection keeps their chunks.
    void add_roots(std::vector<content_hash>& manifests) const {
        for (const auto& [from, queue] : queues_)
            for (const auto& w : queue)
                for (const auto& e : std::get<raft::append_request>(w->message.body).entries)
                    if (auto manifest = manifest_named_by(e.data, part_)) manifests.push_back(sha256(manifest->view()));
    }

    /// The paths of the first contents that appends wait for, by the hashes of their manifests.
    std::map<content_hash, std::string> awaited_paths(std::size_t count_max) const {
        std::map<content_hash, std::string> paths;
        for (const auto& [from, queue] : queues_)
            for (const auto& w : queue)
                for (const missing_content& wanted : w->missing) {
                    if (paths.size() == count_max) return paths;
                    if (wanted.here) continue;
                    const auto& entries = std::get<raft::append_request>(w->message.body).entries;
                    const auto entry = std::ranges::find(entries, wanted.index, &raft::entry::index);
                    if (const auto command = decode_command(entry->data))
                        paths.emplace(sha256(wanted.manifest.view()), command->path);
                }
        return paths;
    }

    std::size_t waiting_bytes() const noexcept { return bytes_; }
    std::size_t waiting() const noexcept {
        std::size_t count = 0;
        for (const auto& [from, queue] : queues_) count += queue.size();
        return count;
    }

    void check_invariants() const {
        std::size_t bytes = 0;
        for (const auto& [from, queue] : queues_)
            for (const auto& message : queue) bytes += message->bytes;
        LOCKSTEP_ASSERT(bytes == bytes_);
    }

private:
    static constexpr std::size_t fruitless_terms_max = 2;

    struct missing_content {
        log_index index;  ///< index of the log entry that references the content
        term of_term;
        shared_bytes manifest;
        typename Exchange::id wish = {};
        bool here = false;
    };
    struct waiting_message {
        raft::message message;
        std::size_t bytes = 0;
        std::vector<missing_content> missing;
    };

    /// The command's manifest, unless its content is known to be complete.
    std::optional<shared_bytes> missing_of(const shared_bytes& command) const {
        auto manifest = manifest_named_by(command, part_);
        if (manifest && exchange_.complete(*manifest)) return std::nullopt;
        return manifest;
    }
    std::vector<missing_content> missing_of(const raft::append_request& append) const {
        std::vector<missing_content> missing;
        for (const auto& e : append.entries) {
            if (e.kind != raft::entry_kind::command) continue;
            if (auto manifest = missing_of(e.data)) missing.push_back({e.index, e.term, std::move(*manifest)});
        }
        return missing;
    }

    /// The log need not wait for the bytes of a committed entry, since a majority had them without this node. They may
    /// take long, and users can destroy those of a thin file.
    void excuse(const waiting_message& w, log_index commit) {
        for (const missing_content& wanted : w.missing)
            if (wanted.index <= commit && !wanted.here) exchange_.excuse(wanted.wish, {wanted.index, wanted.of_term});
    }

    /// A leader yields if the data of an undecided entry is gone (blocked_leader.hpp). But perhaps only nodes with that
    /// entry can lead. It must then pass, as if users had destroyed the data just after the commit.
    bool blocks_all_leaders(log_index index) const noexcept {
        return index > highest_commit_ && fruitless_terms_ >= fruitless_terms_max;
    }

    /// Splits a forwarded proposal at the first command whose chunks are missing, since a session's commands must be
    /// applied in order. The rest follows as soon as that content is complete. Waiting for a resend could take for
    /// ever, because each collection and each edit of a thin file can make complete() false again.
    void pass_proposal(raft::message& m, std::vector<shared_bytes>& commands) {
        const auto must_wait = [this](const shared_bytes& command) { return missing_of(command).has_value(); };
        const auto first = std::ranges::find_if(commands, must_wait);
        if (first == commands.end()) return let_through_(std::move(m));
        sometimes(probe::proposal_without_its_content);
        const node_id from = m.from;
        const shared_bytes awaited = *missing_of(*first);
        for (const shared_bytes& command : std::span(first, commands.end()))
            if (const auto manifest = missing_of(command)) exchange_.hint(*manifest, from);

        raft::message rest = m;
        rest.body = raft::forwarded_proposal{{first, commands.end()}};
        commands.erase(first, commands.end());
        if (!commands.empty()) let_through_(std::move(m));
        exchange_.hint(awaited, from, alive_.guard([this, rest = std::move(rest)] { pass(rest); }));
    }

    /// Lets the log entries up to `last` pass without their chunks.
    void stop_waiting(log_index last, probe cause) {
        for (auto& [from, queue] : queues_) {
            for (const auto& w : queue)
                for (missing_content& wanted : w->missing)
                    if (wanted.index <= last && !std::exchange(wanted.here, true)) {
                        sometimes(cause);
                        exchange_.cancel(wanted.wish);
                    }
            release(from);
        }
    }

    /// Drops queued appends of earlier terms. The new leader sends the entries of its own log.
    void forget_before(term now) {
        const std::size_t waited = bytes_;
        for (auto& [from, queue] : queues_)
            while (!queue.empty() && queue.front()->message.term < now) {
                sometimes(probe::waiting_append_dropped_by_term);
                for (const missing_content& wanted : queue.front()->missing)
                    if (!wanted.here) exchange_.cancel(wanted.wish);
                pop(queue);
            }
        if (bytes_ != waited) ++fruitless_terms_;
    }

    void release(node_id from) {
        auto& queue = queues_[from];
        const auto is_here = [](const missing_content& wanted) { return wanted.here; };
        while (!queue.empty() && std::ranges::all_of(queue.front()->missing, is_here)) {
            raft::message m = std::move(queue.front()->message);
            pop(queue);
            let_through_(std::move(m));
        }
    }

    void pop(std::deque<std::shared_ptr<waiting_message>>& queue) {
        bytes_ -= queue.front()->bytes;
        queue.pop_front();
    }

    static std::size_t bytes_of(const raft::append_request& append) {
        std::size_t bytes = sizeof(raft::message);
        for (const auto& e : append.entries) bytes += sizeof(e) + e.data.size();
        return bytes;
    }

    Exchange& exchange_;
    unique_function<void(raft::message)> let_through_;
    const folder::tree_part part_;
    std::map<node_id, std::deque<std::shared_ptr<waiting_message>>> queues_;
    std::size_t bytes_ = 0;
    log_index highest_commit_;
    std::size_t fruitless_terms_ = 0;  ///< terms that have ended with waiting appends since the last commit
    log_position excused_for_;         ///< the commit index and the term of the last append
    lifetime alive_;
};

}  // namespace lockstep
