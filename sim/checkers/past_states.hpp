// Reads the history of random nodes at random times. A node's tree at an index must equal the committed tree of that
// index, or be refused. An old content must have its hash, or be refused. Unless an option limits the history, a node
// may refuse only:
// - entries that it has never applied, or that were committed before the end of a fault of its own disk or clock;
// - a thin version that no reachable node has;
// - a version from before a purge. In some runs, this checker purges and trims.
// Source: docs/operating/history.md.
#pragma once

#include <sim/scenario.hpp>
#include <sim/world.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/history/reader.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class past_states {
public:
    struct settings {
        std::uint64_t nodes = 0;
        bool erases = false;     ///< whether to purge and to trim
        bool keeps_all = false;  ///< no option limits the history
    };
    static settings settings_of(const scenario& s) {
        const tunables& t = s.tuned;
        const bool is_limited = t.history_bytes_max != 0 || t.node.history.age < std::chrono::hours(1);
        return {s.nodes, t.erases, !is_limited};
    }

    /// Returns null if no node runs on that machine.
    using find_reader = std::function<history::reader*(node_id)>;

    past_states(world& w, settings how, find_reader find)
        : world_(w), how_(how), find_(std::move(find)), random_(w.fork("past states")) {}

    /// Optional. Tells whether a node can get a version that it has seen.
    std::function<bool(node_id, const folder::entry&)> must_serve;
    /// Optional. Tells whether a fault may have cost a node the record of an entry committed at that time.
    std::function<bool(node_id, time_point)> may_forget;
    /// Optional. Called when a node reports the end of a purge, with a former content of that path.
    /// `warned`: the result says that this node may still have it.
    std::function<void(node_id, const content_hash&, bool warned)> on_purged;

    /// Whether the node's history has to keep the tree of this index.
    bool must_remember(node_id node, log_index index) const {
        return how_.keeps_all && seen_.contains(node) && seen_.at(node).contains(index) && !is_excused(node, index);
    }
    /// The same for the content that a file of that tree got at `version`.
    bool must_keep(node_id node, log_index index, log_index version) const {
        return must_remember(node, index) && version >= purged_before_ && !is_excused(node, version);
    }
    void purge_applied(log_index index) { purged_before_ = std::max(purged_before_, index); }

    /// Call with the committed tree after each entry that a node applies.
    void applied(node_id node, log_index index, const folder::tree& tree) {
        trees_.try_emplace(index, tree);
        times_.try_emplace(index, world_.now());
        seen_[node].insert(index);
    }
    /// Call with the index at which a node's log begins. The records up to there survive a crash.
    void saved(node_id node, log_index index) { durable_[node] = std::max(durable_[node], index); }
    /// Call when a node's process starts.
    void started(node_id node) {
        auto& seen = seen_[node];
        seen.erase(seen.upper_bound(durable_[node]), seen.end());
    }

    void start() {
        goes_on_ = true;
        come_again();
    }
    void stop() noexcept { goes_on_ = false; }

    /// Precondition: some node has applied `index`, unless it is later than all. It then gives the newest tree.
    const folder::tree& committed_at(log_index index) const {
        return index > trees_.rbegin()->first ? trees_.rbegin()->second : trees_.at(index);
    }

    std::uint64_t trees() const noexcept { return trees_checked_; }
    std::uint64_t contents() const noexcept { return contents_checked_; }

private:
    static constexpr duration pause_max = std::chrono::milliseconds(600);
    static constexpr duration purge_timeout = std::chrono::seconds(5);

    bool is_excused(node_id node, log_index index) const { return may_forget && may_forget(node, times_.at(index)); }

    void come_again() {
        world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, 0, [this] {
            if (!goes_on_) return;
            const node_id node(random_.between(1, how_.nodes));
            if (history::reader* const reader = find_(node)) ask(node, *reader);
            come_again();
        });
    }

    void ask(node_id node, history::reader& reader) {
        const history::extent range = reader.range();
        if (range.newest == log_index{}) return;
        const log_index index(random_.between(random_.one_in(4) ? 1 : std::max<std::uint64_t>(range.oldest.value, 1),
                                              range.newest.value));
        reader.tree_at({index}, [this, node, &reader, index](const history::past_tree& past) {
            if (past.refused == history::refusal::none) check(node, reader, index, past.tree);
            else if (must_remember(node, index)) wrong(node, "refuses its tree", index);
        });
    }

    static folder::entry without_xattrs(folder::entry e) {
        e.metadata = e.metadata->only(~xattrs_part);
        return e;
    }

    void check(node_id node, history::reader& reader, log_index index, const folder::tree& tree) {
        world_.judged(checker_id::past_states);
        ++trees_checked_;
        diff(trees_.at(index), tree, [&](entry_id, const folder::entry* committed, const folder::entry* told) {
            if (committed && told && index < purged_before_ && *told == without_xattrs(*committed)) return;
            wrong(node, "differs from the committed tree in " + (committed ? committed : told)->where.name, index);
        });
        std::vector<folder::entry> files;
        tree.for_each([&](const folder::entry& e) {
            if (e.type != folder::entry_type::directory) files.push_back(e);
        });
        if (files.empty()) return;
        const folder::entry file = files[random_.below(files.size())];
        const bool may_be_content_file = !file.manifest.empty() && is_former(file);
        if (how_.erases && goes_on_ && random_.one_in(may_be_content_file ? 5 : 12))
            erase(node, reader, file, *tree.path_of(file.id));
        const bool was_within_reach = is_within_reach(node, file);
        reader.open(file, [this, node, index, file, was_within_reach](history::past_content content) {
            const bool is_owed =
                must_keep(node, index, file.content_version) && was_within_reach && is_within_reach(node, file);
            if (is_owed && is_former(file)) world_.judged(checker_id::past_states_kept);
            if (content.refused == history::refusal::none)
                read_on(std::make_shared<reading>(reading{node, index, file, std::move(content.next)}));
            else if (is_owed) wrong(node, "lacks the content of " + file.where.name, index);
        });
    }

    bool is_within_reach(node_id node, const folder::entry& file) const {
        return how_.keeps_all && (!must_serve || must_serve(node, file));
    }

    bool is_former(const folder::entry& file) const {
        const folder::entry* const now = trees_.rbegin()->second.find(file.id);
        return !now || now->hash != file.hash;
    }

    void erase(node_id node, history::reader& reader, const folder::entry& file, std::string path) {
        if (random_.one_in(2)) return reader.trim([] {});
        reader.purge(std::move(path), purge_timeout,
                     [this, node, was_former = is_former(file), hash = file.hash](const history::purge_result& r) {
                         if (on_purged && was_former && r.refusal.empty() && r.waiting_for.empty())
                             on_purged(node, hash, r.left.contains(node));
                     });
    }

    struct reading {
        node_id node;
        log_index index;
        folder::entry file;
        history::content_pieces next;
        byte_buffer bytes{};
    };

    void read_on(const std::shared_ptr<reading>& r) {
        r->next([this, r](const std::optional<shared_bytes>& piece) {
            if (!piece) return;
            r->bytes.insert(r->bytes.end(), piece->view().begin(), piece->view().end());
            if (!piece->empty()) return read_on(r);
            ++contents_checked_;
            if (sha256(byte_view(r->bytes)) != r->file.hash)
                wrong(r->node, "has other bytes for " + r->file.where.name, r->index);
        });
    }

    void wrong(node_id node, const std::string& what, log_index index) {
        world_.fail(exit_class::correctness, "the history of node " + std::to_string(node.value) + " " + what +
                                                 " at index " + std::to_string(index.value));
    }

    world& world_;
    settings how_;
    find_reader find_;
    random_generator random_;
    std::map<log_index, folder::tree> trees_;
    std::map<log_index, time_point> times_;  ///< when each entry was first applied
    log_index purged_before_;
    std::map<node_id, std::set<log_index>> seen_;
    std::map<node_id, log_index> durable_;
    bool goes_on_ = false;
    std::uint64_t trees_checked_ = 0;
    std::uint64_t contents_checked_ = 0;
};

}  // namespace lockstep::sim
