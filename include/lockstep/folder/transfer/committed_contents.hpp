// Reads the contents of small committed files from the memory cache, the Raft log or the chunk store.
#pragma once

#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/content_cache.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/raft/entry.hpp>

#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, `State` an applied_state and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class State, class Exchange>
class committed_contents {
public:
    committed_contents(Member& member, State& state, Exchange& exchange, std::size_t cache_bytes_max)
        : member_(member), state_(state), exchange_(exchange), cache_(cache_bytes_max) {
        static_assert(detail::offers_log<Member>);
    }

    /// Call when a command with this content was applied.
    void put(log_index index, shared_bytes content) { cache_.put(index, std::move(content)); }
    /// Call when the disk holds all changes before `index`.
    void written_before(log_index index) { cache_.drop_before(index); }

    /// Reads the file content that the log entry at `index` carried. `done` gets nullopt if it cannot be read now.
    void read(log_index index, const content::chunk_ref& content,
              unique_function<void(std::optional<shared_bytes>)> done) {
        if (content.bytes == 0) return done(shared_bytes{});
        if (auto found = cache_.find(index)) return done(std::move(found));
        const bool saved = index <= state_.newest_snapshot().at.index && exchange_.has(content.hash);
        if (saved || index <= member_.log().base_index()) return read_stored(content, std::move(done));
        member_.log().read(index, index, 0,
                           [this, content, done = std::move(done)](std::vector<raft::entry> entries) mutable {
                               if (entries.empty()) return read_stored(content, std::move(done));
                               auto command = decode_command(entries.front().data);
                               if (!command) return done(std::nullopt);
                               done(command->content);
                           });
    }

    const content_cache& cache() const noexcept { return cache_; }

private:
    /// Reads a content from the chunk store. If damage removed the chunk, starts fetching it for a later read.
    void read_stored(const content::chunk_ref& content, unique_function<void(std::optional<shared_bytes>)> done) {
        if (!exchange_.has(content.hash) && !exchange_.awaits(content.hash))
            exchange_.ensure(std::vector{content}, no_node, [] {});
        exchange_.read_chunks({content.hash}, [done = std::move(done)](std::vector<std::optional<shared_bytes>> read) {
            done(std::move(read.front()));
        });
    }

    Member& member_;
    State& state_;
    Exchange& exchange_;
    content_cache cache_;
};

}  // namespace lockstep
