// Reads the history of random nodes at random times. A node's tree at an index must equal the committed tree of that
// index, and an old content must have its hash. A node may refuse or break off only if it does not owe the answer, or if
// a call of its disk fails meanwhile. In some runs, this checker purges and trims.
// Source: docs/operating/history.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/owed_history.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/history/reader.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class past_states {
public:
    /// Returns null if no node runs on that machine.
    using find_reader = std::function<history::reader*(node_id)>;

    past_states(world& w, std::uint64_t nodes, const owed_history& owed, find_reader find)
        : world_(w), nodes_(nodes), owed_(owed), find_(std::move(find)), random_(w.fork("past states")) {}

    /// Optional. Tells whether a node can get the chunks of a version.
    std::function<bool(node_id, const folder::entry&)> must_serve;
    /// Asks a node to purge a path. Without it, nothing is purged or trimmed.
    std::function<void(node_id, const std::string&)> purge;

    /// Many purges keep a history far below its limits. The tree must remember all, since other checkers read them there.
    void start() {
        purges_left_ = random_.one_in(2) ? 1 : folder::purges_max - 1;
        goes_on_ = true;
        come_again();
    }

    void stop() noexcept { goes_on_ = false; }

private:
    static constexpr std::uint64_t requests_at_once = 4;

    struct reading {
        node_id node;
        history::reader& reader;
        log_index index;
        std::uint64_t failed_calls = 0;  ///< of the machine, before the request
        folder::entry file{};
        bool was_owed = true;  ///< at each step so far
        history::content_pieces next{};
        byte_buffer bytes{};
    };
    using shared_reading = std::shared_ptr<reading>;

    void come_again() {
        constexpr duration pause_max = std::chrono::milliseconds(600);
        world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, 0, [this] {
            if (!goes_on_) return;
            const node_id node(random_.between(1, nodes_));
            if (history::reader* const reader = find_(node))
                for (std::uint64_t i = 0; i < requests_at_once; ++i) ask(node, *reader);
            come_again();
        });
    }

    void ask(node_id node, history::reader& reader) {
        const history::extent range = reader.range();
        if (range.newest == log_index{}) return;
        const std::uint64_t first = random_.one_in(4) ? 1 : std::max<std::uint64_t>(range.oldest.value, 1);
        const log_index index(random_.between(first, range.newest.value));
        const auto r =
            std::make_shared<reading>(reading{node, reader, index, owed_.machine_of(node).counts().failed_calls});
        reader.tree_at({index}, [this, r](const history::past_tree& past) {
            if (past.refused == history::refusal::none) {
                compare(*r, past.tree);
                if (!world_.failed()) open_any(r, past.tree);
            } else if (owed_.owes_tree(r->node, r->index) && is_undisturbed(*r)) {
                wrong(*r, "refuses its tree");
            }
        });
    }

    void compare(const reading& r, const folder::tree& tree) {
        world_.judged(checker_id::past_states);
        const committed_past& past = owed_.past();
        const auto after_purges = [&](folder::entry e) {
            // After a start, even the newest tree comes from the records, until the node has applied its log.
            const bool may_be_purged = e.type == folder::entry_type::directory
                                           ? !past.purges().empty() && e.content_version < past.purges().back().index
                                           : owed_.may_be_purged(r.node, e.content_version, e.id);
            if (may_be_purged) e.metadata = e.metadata->only(~xattrs_part);
            return e;
        };
        diff(past.tree_at(r.index), tree, [&](entry_id, const folder::entry* committed, const folder::entry* told) {
            if (committed && told && *told == after_purges(*committed)) return;
            wrong(r, "differs from the committed tree in " + (committed ? committed : told)->where.name);
        });
    }

    void open_any(const shared_reading& r, const folder::tree& tree) {
        std::vector<folder::entry> files;
        tree.for_each([&](const folder::entry& e) {
            if (e.type != folder::entry_type::directory) files.push_back(e);
        });
        if (files.empty()) return;
        r->file = files[random_.below(files.size())];
        const bool is_former = owed_.past().end_of(r->file) != committed_past::not_yet;
        const bool may_be_content_file = is_former && !r->file.manifest.empty();
        if (purge && goes_on_ && random_.one_in(requests_at_once * (may_be_content_file ? 4 : 8)))
            erase(*r, *tree.path_of(r->file.id));
        r->was_owed = is_owed(*r);
        r->reader.open(r->file, [this, r, is_former](history::past_content content) {
            r->was_owed = is_owed(*r);
            if (r->was_owed && is_former) world_.judged(checker_id::past_states_kept);
            r->next = std::move(content.next);
            if (content.refused == history::refusal::none) read_on(r);
            else if (r->was_owed) wrong(*r, "lacks the content of " + r->file.where.name);
        });
    }

    void erase(const reading& r, const std::string& path) {
        if (!random_.one_in(3) || purges_left_ == 0) return r.reader.trim([] {});
        --purges_left_;
        purge(r.node, path);
    }

    void read_on(const shared_reading& r) {
        r->next([this, r](const std::optional<shared_bytes>& piece) {
            if (!piece && is_owed(*r)) wrong(*r, "breaks off the content of " + r->file.where.name);
            if (!piece) return;
            r->bytes.append_range(piece->view());
            if (!piece->empty()) return read_on(r);
            if (sha256(byte_view(r->bytes)) != r->file.hash) wrong(*r, "has other bytes for " + r->file.where.name);
        });
    }

    // Excuse: "A request for an old version can fail if a call of the disk fails meanwhile"
    bool is_undisturbed(const reading& r) const {
        return owed_.machine_of(r.node).counts().failed_calls == r.failed_calls;
    }

    bool is_owed(const reading& r) const {
        return r.was_owed && is_undisturbed(r) && owed_.owes_content(r.node, r.index, r.file) &&
               (!must_serve || must_serve(r.node, r.file));
    }

    void wrong(const reading& r, const std::string& what) {
        world_.fail(exit_class::correctness,
                    "the history of " + node_name(r.node) + " " + what + " at index " + std::to_string(r.index.value));
    }

    world& world_;
    std::uint64_t nodes_;
    const owed_history& owed_;
    find_reader find_;
    random_generator random_;
    bool goes_on_ = false;
    std::uint64_t purges_left_ = 0;
};

}  // namespace lockstep::sim
