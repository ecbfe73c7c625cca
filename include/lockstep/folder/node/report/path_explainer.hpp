// Answers folder_node::why(): asks the mirror how a path stands, the history for its last edit, and the other nodes how
// far their disks are.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/node/path_explanation.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Node` is a folder_node. Runs on the event loop.
template <class Node, class Runtime>
class path_explainer {
public:
    /// How long an answer waits for reachable nodes that seem to lack the path. Their last report may be a second old.
    static constexpr duration peer_pause = std::chrono::milliseconds(20);
    static constexpr int peer_pauses_max = 25;

    path_explainer(Node& node, Runtime& rt) : node_(node), rt_(rt) {}
    void stop() noexcept { alive_.end(); }

    /// `Condition` is a node_condition.
    template <class Condition>
    void explain(std::string path, const Condition& condition, unique_function<void(path_explanation)> done) {
        const auto q = std::make_shared<question>();
        q->answer.path = std::move(path);
        q->done = std::move(done);
        node_.ask_peers();
        auto go_on = [this, q](path_standing standing) {
            q->standing = std::move(standing);
            find_last(q, history::record_query{}.before);
        };
        if (condition.mirror()) return condition.mirror()->standing_of(q->answer.path, alive_.guard(go_on));
        rt_.post(alive_.guard([go_on, waits = condition.waiting_for()] {
            go_on({.reason = waits.empty() ? "this node is still starting" : "this node waits for " + waits});
        }));
    }

private:
    struct question {
        path_standing standing;
        path_explanation answer;
        unique_function<void(path_explanation)> done;
    };
    using shared_question = std::shared_ptr<question>;

    void find_last(const shared_question& q, log_index before) {
        auto take = [this, q](history::record_page page) {
            // A gap is listed even if it has no change of the path.
            if (!page.records.empty() && !page.records.front().changes.empty())
                q->answer.last = std::move(page.records.front());
            else if (!page.is_last && page.refused == history::refusal::none) return find_last(q, page.next);
            take_standing(*q);
            find_behind(q, peer_pauses_max);
        };
        node_.history().records({.path = q->answer.path, .before = before, .limit = 1}, alive_.guard(std::move(take)));
    }

    static void take_standing(question& q) {
        path_explanation& answer = q.answer;
        answer.state = q.standing.state;
        answer.reason = q.standing.reason;
        answer.rule = q.standing.rule;
        if (!q.standing.is_nowhere || !answer.last) return;
        for (const history::change& change : answer.last->changes) {
            const bool is_removal = change.what == history::change::kind::removed && change.path == answer.path;
            const bool is_move = change.what == history::change::kind::moved && change.old_path == answer.path;
            if (!is_removal && !is_move) continue;
            answer.state = path_state::removed;
            answer.reason = is_move ? "it was moved to " + change.path : "it was removed";
            answer.rule.reset();
        }
    }

    void find_behind(const shared_question& q, int pauses_left) {
        path_explanation& answer = q->answer;
        const path_state state = answer.state;
        if (state == path_state::ignored || state == path_state::skipped || state == path_state::unknown)
            return q->done(std::move(answer));
        const log_index newest = std::max(q->standing.version, answer.last ? answer.last->index : log_index{});
        const node_status status = node_.status();
        const auto may_answer = [&](const peer_status& peer) {
            return peer.synced < newest && peer.connected && peer.why_unreachable.empty();
        };
        if (pauses_left > 0 && state != path_state::sending && std::ranges::any_of(status.peers, may_answer)) {
            rt_.schedule(rt_.now() + peer_pause,
                         alive_.guard([this, q, pauses_left] { find_behind(q, pauses_left - 1); }));
            return;
        }
        for (const peer_status& peer : status.peers)
            if (state == path_state::sending || peer.synced < newest) answer.behind.push_back(peer.id);
        if (state == path_state::arriving || state == path_state::unwritable || state == path_state::held)
            answer.behind.push_back(status.id);
        std::ranges::sort(answer.behind);
        q->done(std::move(answer));
    }

    Node& node_;
    Runtime& rt_;
    lifetime alive_;
};

}  // namespace lockstep
