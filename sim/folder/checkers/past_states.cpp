#include <sim/folder/checkers/past_states.hpp>

#include <lockstep/base/sha256.hpp>

#include <algorithm>
#include <vector>

namespace lockstep::sim {
namespace {

constexpr std::uint64_t requests_at_once = 4;

}  // namespace

struct past_states::reading {
    node_id node;
    history::reader& reader;
    log_index index;
    std::uint64_t failed_calls = 0;  ///< of the machine, before the request
    folder::entry file{};
    bool was_owed = true;  ///< at each step so far
    history::content_pieces next{};
    byte_buffer bytes{};
};

/// Many purges keep a history far below its limits. The tree must remember all, since other checkers read them there.
void past_states::start() {
    purges_left_ = random_.one_in(2) ? 1 : folder::purges_max - 1;
    goes_on_ = true;
    come_again();
}

void past_states::come_again() {
    constexpr duration pause_max = std::chrono::milliseconds(600);
    world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, 0, [this] {
        if (!goes_on_) return;
        const node_id node(random_.between(1, nodes_));
        if (history::reader* const reader = find_(node))
            for (std::uint64_t i = 0; i < requests_at_once; ++i) ask(node, *reader);
        come_again();
    });
}

void past_states::ask(node_id node, history::reader& reader) {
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

void past_states::compare(const reading& r, const folder::tree& tree) {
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

void past_states::open_any(const shared_reading& r, const folder::tree& tree) {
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

void past_states::erase(const reading& r, const std::string& path) {
    if (!random_.one_in(3) || purges_left_ == 0) return r.reader.trim([] {});
    --purges_left_;
    purge(r.node, path);
}

void past_states::read_on(const shared_reading& r) {
    r->next([this, r](const std::optional<shared_bytes>& piece) {
        if (!piece && is_owed(*r)) wrong(*r, "breaks off the content of " + r->file.where.name);
        if (!piece) return;
        r->bytes.append_range(piece->view());
        if (!piece->empty()) return read_on(r);
        if (sha256(byte_view(r->bytes)) != r->file.hash) wrong(*r, "has other bytes for " + r->file.where.name);
    });
}

// Excuse: "A request for an old version can fail if a call of the disk fails meanwhile"
bool past_states::is_undisturbed(const reading& r) const {
    return owed_.machine_of(r.node).counts().failed_calls == r.failed_calls;
}

bool past_states::is_owed(const reading& r) const {
    return r.was_owed && is_undisturbed(r) && owed_.owes_content(r.node, r.index, r.file) &&
           (!must_serve || must_serve(r.node, r.file));
}

void past_states::wrong(const reading& r, const std::string& what) {
    world_.fail(exit_class::correctness,
                "the history of " + node_name(r.node) + " " + what + " at index " + std::to_string(r.index.value));
}

}  // namespace lockstep::sim
