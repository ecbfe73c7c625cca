// The purges that were asked of this node: proposes each, and waits until the reachable nodes have carried it out. Runs
// on the event loop.
#pragma once

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/history/recorder.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::history {

class purge_calls {
public:
    static constexpr std::size_t holders_max = 100;

    /// What the node must send for one purge.
    struct messages {
        std::optional<shared_bytes> proposal{};
        log_index index{};          ///< of the committed purge
        std::set<node_id> asked{};  ///< the peers to ask about `index`; their answers go to purged()
    };

    purge_calls(host& node, recorder& records) : host_(node), records_(records) {}
    void close() { alive_.end(); }

    void add(std::string path, duration timeout, unique_function<void(purge_result)> done) {
        const bool is_valid = path.empty() || folder::valid_path(path);
        if (auto why = is_valid ? host_.why_no_purge() : "that is no path in the directory"; !why.empty())
            return answer(std::move(done), {.refusal = std::move(why)});
        const entry_id request{{host_.self(), 1}, host_.random()};
        calls_.push_back({{{}, request, std::move(path)}, deadline_after(host_.now(), timeout), std::move(done)});
        host_.turn_soon();
    }

    /// `node`, which may be this one, has carried out the purges up to `index`. `left` is as in purge_result.
    void purged(node_id node, log_index index, const std::string& left) {
        for (call& c : calls_) {
            find_index(c);
            if (c.what.index == log_index{}) continue;
            c.patient_until[node] = host_.now() + patience;
            if (index < c.what.index) continue;
            c.finished.try_emplace(node, left);
            host_.turn_soon();
        }
    }

    bool empty() const noexcept { return calls_.empty(); }

    /// Ends the calls that are over, and returns the next messages that are due. In each turn, call it with the same
    /// `now` until it returns nothing. `reachable` includes this node.
    [[nodiscard]] std::optional<messages> advance(time_point now, const std::set<node_id>& reachable) {
        for (auto at = calls_.begin(); at != calls_.end();) {
            call& c = *at;
            find_index(c);
            const std::set<node_id> awaited = awaited_by(c, reachable);
            if (awaited.empty() || now >= c.deadline) {
                end(std::move(c), awaited);
                at = calls_.erase(at);
            } else if (now >= c.send_at) {
                c.send_at = now + (c.what.index == log_index{} ? propose_again_after : ask_again_after);
                return messages_for(c.what, awaited);
            } else {
                ++at;
            }
        }
        return std::nullopt;
    }

private:
    static constexpr duration propose_again_after = std::chrono::seconds(1);
    static constexpr duration ask_again_after = std::chrono::milliseconds(100);
    /// How long a connected peer may be silent. A busy one misses an election timeout, and followers seldom talk.
    static constexpr duration patience = std::chrono::seconds(10);

    struct call {
        folder::purge what;  ///< without an index until it is committed
        time_point deadline;
        unique_function<void(purge_result)> done;
        time_point send_at{};
        std::map<node_id, time_point> patient_until{};
        std::map<node_id, std::string> finished{};  ///< with what each node has left
    };

    void answer(unique_function<void(purge_result)> done, purge_result result) {
        host_.post(alive_.guard([then = std::move(done), r = std::move(result)] { then(r); }));
    }

    void find_index(call& c) const {
        if (c.what.index != log_index{}) return;
        for (const folder::purge& p : host_.committed().purges()) {
            if (p.request != c.what.request) continue;
            c.what.index = p.index;
            c.send_at = {};
            for (const node_id peer : host_.peers()) c.patient_until[peer] = host_.now() + patience;
        }
    }

    std::set<node_id> awaited_by(const call& c, const std::set<node_id>& reachable) const {
        std::set<node_id> awaited = reachable;
        for (const auto& [peer, until] : c.patient_until)
            if (host_.now() < std::min(until, c.deadline) && host_.is_connected(peer)) awaited.insert(peer);
        std::erase_if(awaited, [&](node_id node) { return c.finished.contains(node); });
        return awaited;
    }

    purge_result result_of(const call& c, const std::set<node_id>& awaited) const {
        if (c.what.index == log_index{}) return {.waiting_for = "a majority of the nodes"};
        purge_result result{.waiting_for = awaited.empty() ? std::string() : nodes_text(awaited), .left = c.finished};
        std::erase_if(result.left, [](const auto& node) { return node.second.empty(); });
        for (const node_id peer : host_.peers())
            if (!c.finished.contains(peer) && !awaited.contains(peer)) result.absent.push_back(peer);
        return result;
    }

    messages messages_for(const folder::purge& what, std::set<node_id> awaited) const {
        awaited.erase(host_.self());
        if (what.index != log_index{}) return {.index = what.index, .asked = std::move(awaited)};
        folder::command command;
        command.session = what.request.session;
        command.what = folder::operation::purge;
        command.entry = what.request;
        command.path = what.path;
        return {.proposal = encode_command(command)};
    }

    /// The answer to a complete purge names the files that still have its contents.
    void end(call c, const std::set<node_id>& awaited) {
        purge_result result = result_of(c, awaited);
        if (!awaited.empty() || !records_.is_open()) return answer(std::move(c.done), std::move(result));
        const auto found = std::make_shared<purged_contents>(std::vector{c.what});
        records_.fill(found, [this, found, result, path = c.what.path, done = std::move(c.done)](bool) mutable {
            auto job = [found, path, tree = host_.committed(), kept = host_.kept_files()](archive&) {
                return holders_in(tree, kept, path, *found);
            };
            records_.run(std::move(job), [result, then = std::move(done)](std::vector<std::string> holders) mutable {
                result.holders = std::move(holders);
                then(std::move(result));
            });
        });
    }

    static std::vector<std::string> holders_in(const folder::tree& tree, const std::vector<kept_file>& kept,
                                               const std::string& path, const purged_contents& found) {
        std::vector<std::string> holders;
        for (const kept_file& file : kept)
            if (found.covers(file.hash) && holders.size() < holders_max) holders.push_back(file.path);
        const auto top = tree.resolve(path);
        tree.for_each([&](const folder::entry& e) {
            if (e.size == 0 || holders.size() == holders_max) return;
            if (found.covers(e.hash) || (top && (e.id == *top || tree.is_ancestor(*top, e.id))))
                holders.push_back(*tree.path_of(e.id));
        });
        std::ranges::sort(holders);
        return holders;
    }

    host& host_;
    recorder& records_;
    std::list<call> calls_;
    lifetime alive_;
};

}  // namespace lockstep::history
