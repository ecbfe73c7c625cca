// Reads a content that may be stored once. Each chunk comes from the packs, from a file or from another member, and none
// is stored. All chunks are located first, so that a reader gets the whole content or nothing. Runs on the event loop.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/history/chunk_search.hpp>
#include <lockstep/folder/history/purge_check.hpp>

#include <list>
#include <memory>

namespace lockstep::history {

class thin_contents {
public:
    /// A user may have just changed a thin file. Up to this size, a content is read once ahead to rule that out.
    static constexpr std::uint64_t read_ahead_bytes_max = 1 << 30;

    /// Where the data of a content must be found.
    enum class sources : std::uint8_t { any, peers };

    thin_contents(host& node, recorder& records) : host_(node), search_(node), purges_(node, records) {}
    void close() { alive_.end(); }

    void open(const folder::entry& file, sources from, unique_function<void(past_content)> done) {
        locate(
            std::make_shared<reading>(reading{file, from, std::move(done), {{file.manifest, usual_manifest_bytes}}}));
    }
    void handle(node_id from, const holdings_answer& answer) { search_.handle(from, answer); }

    void turn() {
        search_.turn();
        if (fetches_.empty()) return;
        const bool is_cut_off =
            std::ranges::none_of(host_.data_peers(), [this](node_id n) { return host_.is_connected(n); });
        const duration patience = is_cut_off ? chunk_search::patience : fetch_patience;
        while (!fetches_.empty() && host_.now() - fetches_.front().began >= patience) {
            host_.cancel_gather(fetches_.front().ticket);
            host_.post(alive_.guard([done = std::move(fetches_.front().done)] { done(std::nullopt); }));
            fetches_.pop_front();
        }
    }

private:
    using chunk_refs = std::vector<content::chunk_ref>;
    using piece_handler = unique_function<void(std::optional<shared_bytes>)>;

    static constexpr std::size_t piece_bytes = 1 << 20;
    static constexpr std::uint32_t usual_manifest_bytes = 1024;  ///< only paces the query
    static constexpr duration fetch_patience = std::chrono::minutes(5);

    enum class level : std::uint8_t { manifest, list, data };
    struct reading {
        folder::entry file;
        sources from;
        unique_function<void(past_content)> opened;
        chunk_refs chunks;  ///< of the present level
        level at = level::manifest;
        std::size_t next = 0;                 ///< the first chunk that is not located yet; later: not read yet
        std::vector<content_hash> lacking{};  ///< on this node
        node_id holder{};

        bool reads_ahead() const noexcept { return file.size <= read_ahead_bytes_max; }
    };
    using shared_reading = std::shared_ptr<reading>;

    struct fetch {
        time_point began;
        host::all_chunks_handler done;
        std::uint64_t ticket = 0;
    };

    /// The handler may own the stream that will own the reading.
    static void answer(reading& r, past_content content) { std::exchange(r.opened, {})(std::move(content)); }

    void locate(const shared_reading& r) {
        if (r->at == level::data && r->from == sources::peers)
            while (r->next < r->chunks.size()) r->lacking.push_back(r->chunks[r->next++].hash);
        if (r->next == r->chunks.size()) return r->lacking.empty() ? descend(r) : ask_peers(r);
        holdings_query own{0, r->reads_ahead(), {}};
        while (r->next < r->chunks.size() && own.chunks.size() < holdings_query::chunks_max)
            own.chunks.push_back(r->chunks[r->next++].hash);
        own.chunks.erase(std::unique(own.chunks.begin(), own.chunks.end()), own.chunks.end());
        host_.find_holdings(own, alive_.guard([this, r, asked = own.chunks](const holdings_answer& here) {
            for (const content_hash& chunk : asked)
                if (!std::ranges::contains(here.held, chunk)) r->lacking.push_back(chunk);
            locate(r);
        }));
    }

    void ask_peers(const shared_reading& r) {
        purges_.check(r->file, [this, r](refusal refused) {
            if (refused != refusal::none) return answer(*r, {refused});
            search_.find(std::exchange(r->lacking, {}), r->reads_ahead(), alive_.guard([this, r](search_result found) {
                if (found.holder == no_node) return answer(*r, {refusal::not_kept, {}, std::move(found.silent)});
                r->holder = found.holder;
                descend(r);
            }));
        });
    }

    /// Goes on once all chunks of a level are located.
    void descend(const shared_reading& r) {
        r->next = 0;
        if (r->at == level::data)
            return answer(
                *r, {refusal::none, alive_.guard([this, r](piece_handler done) { read_on(*r, std::move(done)); })});
        gather(std::exchange(r->chunks, {}), r->holder,
               [this, r](const std::optional<std::vector<shared_bytes>>& read) {
                   if (read && take_lists(*r, *read)) locate(r);
                   else answer(*r, {refusal::not_kept});
               });
    }

    static result<> take_lists(reading& r, const std::vector<shared_bytes>& lists) {
        if (r.at == level::manifest) {
            auto top = content::decode_manifest(lists.front().view());
            if (!top) return top.error();
            r.at = top->level == 1 ? level::data : level::list;
            r.chunks = std::move(top->refs);
            return {};
        }
        r.at = level::data;
        for (const shared_bytes& piece : lists) {
            const auto refs = content::decode_piece(piece.view());
            if (!refs) return refs.error();
            r.chunks.append_range(*refs);
        }
        return {};
    }

    void read_on(reading& r, piece_handler done) {
        chunk_refs some;
        for (std::size_t bytes = 0; r.next < r.chunks.size() && bytes < piece_bytes; ++r.next) {
            some.push_back(r.chunks[r.next]);
            bytes += some.back().bytes;
        }
        gather(std::move(some), r.holder,
               [then = std::move(done)](const std::optional<std::vector<shared_bytes>>& read) {
                   if (!read) return then(std::nullopt);
                   byte_buffer piece;
                   for (const shared_bytes& chunk : *read) append_bytes(piece, chunk.view());
                   then(shared_bytes(std::move(piece)));
               });
    }

    /// Unlike the host, gives up after a while.
    void gather(chunk_refs chunks, node_id source, host::all_chunks_handler done) {
        const auto at = fetches_.insert(fetches_.end(), fetch{host_.now(), std::move(done)});
        at->ticket = host_.gather(
            std::move(chunks), source, alive_.guard([this, at](std::optional<std::vector<shared_bytes>> read) {
                host_.post(alive_.guard([then = std::move(at->done), bytes = std::move(read)] { then(bytes); }));
                fetches_.erase(at);
            }));
    }

    host& host_;
    chunk_search search_;
    purge_check purges_;
    std::list<fetch> fetches_;  ///< the oldest comes first
    lifetime alive_;
};

}  // namespace lockstep::history
