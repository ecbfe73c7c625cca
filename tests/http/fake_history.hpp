// A history whose tree, contents and records the test writes.
#pragma once

#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace http_test {

using namespace lockstep;

struct fake_history final : history::reader {
    static constexpr std::size_t piece_bytes = 100'000;

    struct follower {
        log_index after;
        unique_function<void(history::record_page)> done;
    };

    void add(const std::string& path, folder::entry_type type, const std::string& content = {}) {
        const auto [parent, name] = folder::split_last(path);
        folder::entry e;
        e.id = folder::made_entry(log_index(tree.size() + 1), 0);
        e.where = {tree.resolve(parent).value(), std::string(name)};
        e.type = type;
        e.mode = 0640;
        e.size = content.size();
        if (type != folder::entry_type::directory) e.hash = sha256(as_bytes(content));
        tree.put(e);
        contents[e.hash] = content;
    }

    history::extent range() const override { return extent; }

    /// Gives at most two records a page.
    void records(history::record_query query, unique_function<void(history::record_page)> done) override {
        history::record_page page{.refused = refused};
        for (auto at = log.rbegin(); at != log.rend() && page.is_last; ++at) {
            if (at->index >= query.before) continue;
            page.records.push_back(*at);
            page.next = at->index;
            page.is_last = page.records.size() < std::min<std::size_t>(query.limit, 2);
        }
        later(std::move(done), std::move(page));
    }

    unique_function<void()> follow(log_index after, std::string, duration,
                                   unique_function<void(history::record_page)> done) override {
        followers[++follows] = {after, std::move(done)};
        return [this, number = follows] { followers.erase(number); };
    }

    void tree_at(history::moment at, unique_function<void(history::past_tree)> done) override {
        asked = at;
        later(std::move(done), history::past_tree{refused, at.index.value_or(extent.newest), tree});
    }

    void open(const folder::entry& file, unique_function<void(history::past_content)> done) override {
        if (!contents.contains(file.hash))
            return later(std::move(done), history::past_content{history::refusal::not_kept, {}});
        auto next = [this, hash = file.hash,
                     at = std::size_t{0}](unique_function<void(std::optional<shared_bytes>)> take) mutable {
            std::optional<shared_bytes> piece;
            if (contents.contains(hash)) piece = shared_bytes::copy_of(contents[hash].substr(at, piece_bytes));
            at += piece ? piece->size() : 0;
            ++pieces;
            later(std::move(take), std::move(piece));
        };
        later(std::move(done), history::past_content{history::refusal::none, std::move(next)});
    }

    void trim(unique_function<void()> done) override { later(std::move(done)); }

    void purge(std::string path, duration, unique_function<void(history::purge_result)> done) override {
        purged.push_back(std::move(path));
        later(std::move(done), purge_ends);
    }

    template <class Done, class... Result>
    void later(Done done, Result... result) {
        boost::asio::post(
            *context, [call = std::move(done), ... given = std::move(result)]() mutable { call(std::move(given)...); });
    }

    boost::asio::io_context* context = nullptr;
    history::extent extent{.oldest = log_index(3), .newest = log_index(9)};
    history::refusal refused = history::refusal::none;
    folder::tree tree;
    std::map<content_hash, std::string> contents;
    std::vector<history::record> log;
    history::purge_result purge_ends;

    history::moment asked;
    std::size_t pieces = 0;
    int follows = 0;
    std::map<int, follower> followers;
    std::vector<std::string> purged;
};

}  // namespace http_test
