// The purges that were asked of this node: proposes each, and waits until the reachable nodes have carried it out. Runs
// on the event loop.
#pragma once

#include <lockstep/codec/command.hpp>
#include <lockstep/folder/path.hpp>
#include <lockstep/history/recorder.hpp>
#include <lockstep/member/node_names.hpp>

#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::history {

class purge_calls {
public:
    static constexpr std::size_t holders_max = 100;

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

    /// `node`, which may be this one, has carried out the purges up to `index`.
    void purged(node_id node, log_index index) {
        if (std::exchange(purged_[node], index) != index) host_.turn_soon();
    }

    void turn() {
        std::erase_if(calls_, [this](call& c) { return go_on(c); });
    }

private:
    static constexpr duration propose_again_after = std::chrono::seconds(1);
    static constexpr duration ask_again_after = std::chrono::milliseconds(100);

    struct call {
        folder::purge what;  ///< without an index until it is committed
        time_point deadline;
        unique_function<void(purge_result)> done;
        time_point send_at{};
    };

    void answer(unique_function<void(purge_result)> done, purge_result result) {
        host_.post(alive_.guard([then = std::move(done), r = std::move(result)] { then(r); }));
    }

    /// Returns whether the call has ended.
    bool go_on(call& c) {
        for (const folder::purge& p : host_.committed().purges())
            if (p.request == c.what.request) c.what.index = p.index;
        const bool is_committed = c.what.index != log_index{};
        std::set<node_id> awaited = host_.reachable();
        std::erase_if(awaited, [&](node_id node) { return is_committed && purged_[node] >= c.what.index; });
        if (awaited.empty()) {
            find_holders(std::move(c));
            return true;
        }
        if (host_.now() >= c.deadline) {
            answer(std::move(c.done), {.waiting_for = is_committed ? nodes_text(awaited) : "a majority of the nodes"});
            return true;
        }
        if (host_.now() < c.send_at) return false;
        c.send_at = host_.now() + (is_committed ? ask_again_after : propose_again_after);
        if (!is_committed) propose(c.what);
        else
            for (const node_id node : awaited)
                if (node != host_.self()) host_.ask_purged(node);
        return false;
    }

    /// A member may have restarted with an older release since the call.
    void propose(const folder::purge& what) {
        if (!host_.why_no_purge().empty()) return;
        folder::command command;
        command.session = what.request.session;
        command.what = folder::operation::purge;
        command.entry = what.request;
        command.path = what.path;
        host_.propose(encode_command(command));
    }

    void find_holders(call c) {
        purge_result result;
        for (const node_id peer : host_.peers())
            if (purged_[peer] < c.what.index) result.absent.push_back(peer);
        if (!records_.is_open()) return answer(std::move(c.done), std::move(result));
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
    std::map<node_id, log_index> purged_;
    lifetime alive_;
};

}  // namespace lockstep::history
