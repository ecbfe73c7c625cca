// Answers folder_node::why(): asks the mirror how a path stands, the history for its last edit, and the other nodes how
// far their disks are.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/node/path_explanation.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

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
        auto go_on = [this, q, &tree = condition.tree](path_standing standing) {
            if (standing.is_nowhere || standing.state == path_state::removed)
                note_if_outside(tree.part(), tree.committed(), q->answer.path, standing);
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

    /// The mirror knows only the part.
    static void note_if_outside(const folder::tree_part& part, const folder::tree& whole, const std::string& path,
                                path_standing& standing) {
        const folder::entry* const e = whole.find(whole.resolve(path).value_or(root_entry));
        if (part.shows(path, e ? e->type : folder::entry_type::directory)) return;
        const bool is_left_over = !standing.is_nowhere;
        standing = {path_state::outside, "it is not in the part of the directory that this reader holds"};
        if (is_left_over) standing.reason += ". It stays here while it holds unreplicated files";
        else if (!e) standing.reason += ", and the cluster does not have it";
        else if (part.leads_to_top(path)) standing.reason += ", because it is no directory. Links are not followed";
    }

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
        if (state == path_state::ignored || state == path_state::skipped || state == path_state::unknown ||
            state == path_state::outside)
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
