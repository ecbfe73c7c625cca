// Copies the contents of small files from the Raft log into the chunk store. This is needed before a compaction, and
// when a peer requests such a content because it has compacted its own log and its stored copy is damaged.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// Calls `f` with the content of a file or symlink if it is inline, that is, small enough to travel in a log entry. The
/// chunk store keeps such a content as a single chunk.
template <class F>
void for_each_inline_content(const folder::entry& e, F f) {
    if (e.type != folder::entry_type::directory && e.size != 0 && e.manifest == content_hash{})
        f(content::chunk_ref{e.hash, static_cast<std::uint32_t>(e.size)});
}

/// `Member` is a lockstep::member, `State` an applied_state and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class State, runtime Runtime, class Exchange>
class log_contents {
public:
    log_contents(Member& member, State& state, Runtime& rt, Exchange& exchange, std::size_t piece_bytes)
        : member_(member), state_(state), rt_(rt), exchange_(exchange), piece_bytes_(piece_bytes) {
        static_assert(detail::offers_log<Member>);
    }
    log_contents(const log_contents&) = delete;
    log_contents& operator=(const log_contents&) = delete;

    using done_handler = unique_function<void(std::set<content_hash> missing)>;

    /// Copies the `wanted` contents from the log entries in [from, to] to the store. Then calls `done` with the hashes
    /// that were not found.
    void keep(std::set<content_hash> wanted, log_index from, log_index to, done_handler done) {
        auto p = std::make_shared<pass>();
        p->wanted = std::move(wanted);
        p->from = from;
        p->to = to;
        p->done = std::move(done);
        resume(std::move(p));
    }

    /// Copies all contents of the log entries up to `to` to the store, for the history. Ends early on a full disk.
    void keep_all(log_index to, unique_function<void()> done) {
        auto p = std::make_shared<pass>();
        p->takes_all = true;
        p->from = member_.log().base_index() + 1;
        p->to = to;
        p->done = [then = std::move(done)](const std::set<content_hash>&) { then(); };
        resume(std::move(p));
    }

    /// Call when a peer requests these chunks. Copies any that exist only in the log to the store, and then calls
    /// `done`. Finding them compares the committed tree with the newest snapshot, which may be slow. To spend at most
    /// 10% of the time on this, each search is followed by a pause of nine times its duration. During the pause `done`
    /// is called at once, and the peer retries.
    void keep_asked_for(const std::vector<content::chunk_ref>& chunks, unique_function<void()> done) {
        std::set<content_hash> asked;
        for (const auto& ref : chunks)
            if (!exchange_.holds(ref.hash)) asked.insert(ref.hash);
        const time_point now = rt_.now();
        if (asked.empty() || exchange_.is_full() || now < search_again_at_) return done();
        search_again_at_ = never;  // only one search runs at a time
        offload(
            rt_, lane::reads,
            [asked = std::move(asked), before = state_.newest_snapshot().tree, after = state_.committed()] {
                return search(asked, before, after);
            },
            alive_.guard([this, began = now, done = std::move(done)](place found) mutable {
                search_again_at_ = rt_.now() + 9 * (rt_.now() - began);
                if (found.wanted.empty()) return done();
                sometimes(probe::asked_for_what_only_the_log_has);
                keep(std::move(found.wanted), found.from, found.to,
                     [done = std::move(done)](const std::set<content_hash>&) mutable { done(); });
            }));
    }

private:
    static constexpr unsigned retries_max = 10;
    static constexpr duration retry_after = std::chrono::milliseconds(100);

    struct place {
        std::set<content_hash> wanted;
        log_index from;
        log_index to;
    };

    /// Finds the requested chunks among the small files that changed between the two trees. Also returns the range of
    /// log entries that carry them.
    static place search(const std::set<content_hash>& asked, const folder::tree& before, const folder::tree& after) {
        place found;
        diff(before, after, [&](entry_id, const folder::entry*, const folder::entry* now) {
            if (!now) return;
            for_each_inline_content(*now, [&](const content::chunk_ref& ref) {
                if (!asked.contains(ref.hash)) return;
                const log_index at = now->content_version;
                found.from = found.wanted.empty() ? at : std::min(found.from, at);
                found.to = std::max(found.to, at);
                found.wanted.insert(ref.hash);
            });
        });
        return found;
    }

    struct pass {  // while a background job runs, only that job may access this state
        /// Extracts the wanted contents from these log entries. Skips a content that does not match its hash.
        std::vector<content::named_chunk> take(const std::vector<raft::entry>& entries) {
            std::vector<content::named_chunk> found;
            for (const auto& e : entries) {
                if (e.kind != raft::entry_kind::command || is_chunked_command(e.data.view())) continue;
                const auto command = decode_command(e.data);
                if (!command || command->content.empty() || !(takes_all || wanted.contains(command->hash))) continue;
                if (sha256(command->content.view()) != command->hash) continue;
                wanted.erase(command->hash);
                found.push_back({command->hash, command->content});
            }
            return found;
        }
        std::set<content_hash> wanted;
        bool takes_all = false;
        unsigned retries = 0;
        log_index from;
        log_index to;
        done_handler done;
    };

    void resume(std::shared_ptr<pass> p) {
        const bool goes_on = p->takes_all ? !exchange_.is_disk_full() : !p->wanted.empty();
        if (!goes_on || p->from > p->to) return p->done(std::move(p->wanted));
        member_.log().read(p->from, p->to, piece_bytes_, alive_.guard([this, p](std::vector<raft::entry> entries) {
            if (entries.empty()) return retry_or_end(p);
            p->from = entries.back().index + 1;
            offload(
                rt_, lane::reads, [p, entries = std::move(entries)] { return p->take(entries); },
                alive_.guard([this, p](std::vector<content::named_chunk> found) { store(p, std::move(found)); }));
        }));
    }

    /// A read can fail for lack of descriptors or memory. The history gets no second chance, since the log is cut next.
    void retry_or_end(const std::shared_ptr<pass>& p) {
        const bool is_logged = p->from > member_.log().base_index() && p->from <= member_.log().last_index();
        if (!p->takes_all || !is_logged || p->retries == retries_max) return p->done(std::move(p->wanted));
        ++p->retries;
        rt_.schedule(rt_.now() + retry_after, alive_.guard([this, p] { resume(p); }));
    }

    void store(const std::shared_ptr<pass>& p, std::vector<content::named_chunk> found) {
        auto stored = alive_.guard([this, p] { resume(p); });
        if (!p->takes_all) return exchange_.store_for_snapshot(std::move(found), std::move(stored));
        exchange_.store(std::move(found), std::move(stored), [this, p] {  // asked only if the write must wait
            if (!exchange_.is_disk_full()) return true;
            rt_.post(alive_.guard([p] { p->done({}); }));
            return false;
        });
    }

    Member& member_;
    State& state_;
    Runtime& rt_;
    Exchange& exchange_;
    std::size_t piece_bytes_;
    time_point search_again_at_{};
    lifetime alive_;
};

}  // namespace lockstep
