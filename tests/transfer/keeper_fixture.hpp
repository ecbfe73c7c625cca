// Adds a log, trees and a directory to a content exchange. Stands in for a member and its applied state.
#pragma once

#include <lockstep/cluster/snapshot/catch_up.hpp>
#include <lockstep/cluster/snapshot/compaction.hpp>
#include <lockstep/cluster/transfer/collection.hpp>
#include <lockstep/folder/snapshot/tree_snapshots.hpp>
#include <lockstep/folder/transfer/tree_roots.hpp>

#include <tests/folder/origin.hpp>
#include <tests/member/idle_member.hpp>
#include <tests/transfer/exchange_fixture.hpp>

#include <filesystem>
#include <fstream>

namespace node_test {

class keeper : public member_doubles::idle_member {
public:
    using exchange_type = exchange_world::node::exchange_type;
    using store_type = exchange_world::node::store_type;
    using trees_type = tree_store<manual_runtime, exchange_type>;
    using contents_type = log_contents<keeper, keeper, manual_runtime, exchange_type>;
    using snapshots_type = tree_snapshots<keeper, keeper, manual_runtime, faulty_files, exchange_type>;
    using compaction_type = compaction<keeper, keeper, manual_runtime, snapshots_type>;
    using catch_up_type = catch_up<keeper, keeper, manual_runtime, exchange_type, snapshots_type>;
    using collection_type = collection<keeper, manual_runtime, exchange_type, store_type>;

    keeper(exchange_world& w, std::uint64_t number, compaction_options c = {}, collection_options k = {})
        : net(w), box(w[number]), snapshots(*this, *this, w.loop(), box.files, *box.exchange,
                                            {cuts, 1000, [this] { return sync::root_location{directory.path(), "m"}; },
                                             [](const tree_snapshot*, const unique_function<void()>& done) { done(); },
                                             [](const unique_function<void()>& done) { done(); }}),
          compact(*this, *this, w.loop(), snapshots, c),
          catching(*this, *this, w.loop(), *box.exchange, snapshots,
                   [this](log_position at) { installed.push_back(at.index); }),
          collect(*this, w.loop(), *box.exchange, *box.store, k, callbacks_for_collection()) {
        std::filesystem::create_directories(directory.path() + "/.lockstep");
        std::ofstream(directory.path() + "/.lockstep/marker") << "m";
    }

    // --- the interfaces of a member and an applied state ---

    keeper& life() { return *this; }
    keeper& log() { return *this; }
    keeper& members() { return *this; }
    keeper& links() { return *this; }
    void read(log_index from, log_index to, std::size_t bytes_max,
              unique_function<void(std::vector<raft::entry>)> done) {
        std::vector<raft::entry> out;
        std::size_t bytes = 0;
        for (const auto& e : entries) {
            if (log_is_broken || e.index < from || e.index > to || e.index <= base ||
                (!out.empty() && bytes > bytes_max))
                continue;
            out.push_back(e);
            bytes += e.data.size();
        }
        net.loop().post([out = std::move(out), done = std::move(done)]() mutable { done(std::move(out)); });
    }
    const tree_snapshot& newest_snapshot() const { return newest; }
    log_position applied() const { return {history.last, term(1)}; }
    const folder::tree& committed() const { return history.committed; }
    void keep_snapshot(tree_snapshot s, log_index drop_to, unique_function<void(bool)> done) {
        kept.push_back(drop_to);
        const bool works = snapshots_fail == 0;
        if (works) newest = std::move(s);
        else --snapshots_fail;
        net.loop().post([done = std::move(done), works]() mutable { done(works); });
    }
    using idle_member::step;
    void step(const raft::input::snapshot_saved& saved) {
        base = saved.keep_from;
        ++covered;
    }
    void step(const raft::input::install_failed& what) { failed.push_back(what.what.at.index); }
    using idle_member::send;
    void send(node_id to, const snapshot_query& q) { asked.emplace_back(to, q.at); }
    void observe(report::level, const std::string&) { ++compactions_failed; }
    void fail(std::string why, error_code) { ended_for = std::move(why); }
    log_index last_index() const { return history.last; }
    log_index durable_index() const { return history.last; }
    log_index base_index() const { return base; }

    // --- callbacks of the parts under test ---

    collection_callbacks callbacks_for_collection() {
        collection_callbacks told;
        told.add_roots = [this](content_roots& roots) { add_roots(roots); };
        told.collected = [this](const storage::collection_report&) { ++collections; };
        told.failed = [this](const storage_error&) { store_failed = true; };
        told.logged_manifest = [](const raft::entry& e) { return logged_manifest_in({}, e); };
        told.cut_log = [this](log_index index) { compact.release(index, [this] { collect.log_was_cut(); }); };
        return told;
    }
    void add_roots(content_roots& roots) {
        roots.applied = history.last;
        if (tree_is_root) add_current(roots, history.committed);
        add_saved(roots, newest.tree);
        add_past(roots, compact.saving().tree);
        add_current(roots, catching.fetching().tree);
        for (const shared_bytes& m : {newest.manifest, compact.saving().manifest, catching.fetching().manifest})
            roots.add_manifest(m);
        roots.manifests.insert(roots.manifests.end(), more_roots.begin(), more_roots.end());
    }

    // --- for tests ---

    void commit(const folder::command& c) {
        history.add(c);
        entries.push_back({history.last, term(1), raft::entry_kind::command, encode_command(c)});
        compact.applied(history.last, entries.back().data.size());
    }
    void write(const std::string& path, std::string_view text) {
        if (entries.empty()) commit(writer.open());
        commit(writer.create(history.committed, path, folder::entry_type::file, text));
    }
    void write_large(const std::string& path, const made_content& c) {
        if (entries.empty()) commit(writer.open());
        folder::command large = writer.create(history.committed, path, folder::entry_type::file, {});
        byte_buffer whole;
        for (const auto& chunk : c.chunks)
            whole.insert(whole.end(), chunk.bytes.view().begin(), chunk.bytes.view().end());
        large.chunked = true;
        large.content = c.manifest;
        large.size = whole.size();
        large.hash = sha256(byte_view(whole));
        commit(large);
    }
    void on_disk(const std::string& path, std::string_view text) {
        std::ofstream(directory.path() + "/" + path, std::ios::binary) << text;
    }
    bool holds(std::string_view text) const { return box.store->holds(sha256(as_bytes(text))); }
    /// Makes a snapshot of all that is committed, with the contents in the store.
    tree_snapshot snapshot() {
        tree_snapshot out{applied(), {}, history.committed};
        std::vector<storage::named_chunk> inline_contents;
        for (const auto& e : entries)
            if (const auto c = decode_command(e.data); c && !c->chunked && !c->content.empty())
                inline_contents.push_back({c->hash, c->content});
        REQUIRE(box.put(inline_contents));
        trees.write(history.committed, [&](std::optional<shared_bytes> m) { out.manifest = m.value(); });
        REQUIRE(net.settle());
        return out;
    }

    static constexpr content::chunking cuts{256, 1024, 4096};

    exchange_world& net;
    exchange_world::node& box;
    lockstep::testing::temporary_directory directory;
    folder::test::history history;
    folder::test::origin writer{7};
    std::vector<raft::entry> entries;
    log_index base;
    tree_snapshot newest;
    bool log_is_broken = false;
    bool tree_is_root = true;
    int snapshots_fail = 0;
    std::vector<content_hash> more_roots;

    std::vector<log_index> kept;  ///< the `drop_to` index of each call of keep_snapshot()
    int covered = 0;
    int compactions_failed = 0;
    int collections = 0;
    bool store_failed = false;
    std::string ended_for;
    std::vector<std::pair<node_id, log_position>> asked;
    std::vector<log_index> installed;
    std::vector<log_index> failed;

    snapshots_type snapshots;
    trees_type& trees = snapshots.trees();
    contents_type& contents = snapshots.logged();
    compaction_type compact;
    catch_up_type catching;
    collection_type collect;
};

}  // namespace node_test
