// Asks other members whether they hold some chunks between them. Fetches none. Runs on the event loop.
#pragma once

#include <lockstep/folder/history/host.hpp>

#include <algorithm>
#include <list>

namespace lockstep::history {

struct search_result {
    node_id holder{};               ///< has some of the chunks; `no_node` unless all were found
    std::vector<node_id> silent{};  ///< the members that did not answer about a missing chunk
};

class chunk_search {
public:
    /// The time for the answers to one query. It includes the start of a sleeping disk.
    static constexpr duration patience = std::chrono::seconds(15);

    explicit chunk_search(host& node) : host_(node) {}

    /// `reads` is as in holdings_query. Precondition: there is a chunk.
    void find(std::vector<content_hash> chunks, bool reads, unique_function<void(search_result)> done) {
        searches_.push_back({std::move(chunks), reads, std::move(done)});
        host_.turn_soon();
    }

    void handle(node_id from, const holdings_answer& answer) {
        for (search& s : searches_) {
            if (s.query.id != answer.id || s.unanswered.erase(from) == 0) continue;
            for (const content_hash& chunk : answer.held)
                if (std::erase(s.query.chunks, chunk) != 0) s.holder = from;
            if (s.asks_holder) s.ask_at = {};
            host_.turn_soon();
        }
    }

    void turn() {
        for (auto at = searches_.begin(); at != searches_.end();) {
            const auto each = at++;
            std::optional<search_result> found = go_on(*each);
            if (!found) continue;
            host_.post([done = std::move(each->done), ended = std::move(*found)] { done(ended); });
            searches_.erase(each);
        }
    }

private:
    static constexpr duration ask_again_after = std::chrono::seconds(1);

    struct search {
        std::vector<content_hash> chunks;
        bool reads = false;
        unique_function<void(search_result)> done;
        std::size_t next = 0;    ///< the first chunk of the next query
        holdings_query query{};  ///< without the chunks that were found
        std::set<node_id> unanswered{};
        node_id holder{};
        bool asks_holder = false;  ///< the others have not got this query yet
        time_point ask_at{};
        time_point deadline{};
    };

    std::optional<search_result> go_on(search& s) {
        if (s.query.chunks.empty()) {
            if (s.next == s.chunks.size()) return search_result{s.holder};
            begin_query(s);
        }
        const auto is_connected = [this](node_id peer) { return host_.is_connected(peer); };
        if (s.deadline <= host_.now() || std::ranges::none_of(s.unanswered, is_connected))
            return search_result{no_node, {s.unanswered.begin(), s.unanswered.end()}};
        if (s.ask_at > host_.now()) return std::nullopt;
        s.ask_at = host_.now() + ask_again_after;
        s.asks_holder = false;
        for (const node_id peer : s.unanswered) host_.ask_holdings(peer, s.query);
        return std::nullopt;
    }

    /// The last holder is asked alone at first, so that only one member reads a large file.
    void begin_query(search& s) {
        s.query = {host_.random(), s.reads, {}};
        while (s.next < s.chunks.size() && s.query.chunks.size() < holdings_query::chunks_max)
            s.query.chunks.push_back(s.chunks[s.next++]);
        s.unanswered = host_.data_peers();
        s.deadline = host_.now() + patience;
        s.asks_holder = s.holder != no_node;
        s.ask_at = s.asks_holder ? host_.now() + ask_again_after : time_point{};
        if (s.asks_holder) host_.ask_holdings(s.holder, s.query);
    }

    host& host_;
    std::list<search> searches_;
};

}  // namespace lockstep::history
