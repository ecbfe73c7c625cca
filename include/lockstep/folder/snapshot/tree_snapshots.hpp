// Saves and loads the snapshots of a folder, for compaction and catch_up. A tree references the contents of its files,
// so those must be in the chunk store too.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/slices.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/snapshot/missing_contents.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/folder/mirror/local/local_source.hpp>
#include <lockstep/folder/transfer/log_contents.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct tree_snapshots_options {
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;
    std::function<sync::root_location()> root;  ///< the replicated directory; not called before the member has started
    /// Saves what the history needs before the log is dropped. `coming` is null, or the snapshot of another node.
    std::function<void(const tree_snapshot* coming, unique_function<void()> done)> save_history;
    /// Repeats that for the records if it has failed. The snapshot may have waited for room since.
    std::function<void(unique_function<void()> done)> complete_history;
    folder::tree_part part{};  ///< a snapshot is installed without the large contents outside of it
};

/// `Member` is a lockstep::member, `State` an applied_state and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class State, runtime Runtime, file_system FileSystem, class Exchange>
class tree_snapshots {
    using source_type = sync::local_source<FileSystem>;
    using missing_handler = unique_function<void(missing_contents)>;

public:
    using state_type = State;
    using snapshot_type = tree_snapshot;
    using options_type = tree_snapshots_options;

    tree_snapshots(Member& member, State& state, Runtime& rt, FileSystem& fs, Exchange& exchange, options_type options)
        : member_(member), state_(state), rt_(rt), fs_(fs), exchange_(exchange), options_(std::move(options)),
          trees_(rt, exchange, options_.cuts, options_.piece_bytes),
          logged_(member, state, rt, exchange, options_.piece_bytes) {
        static_assert(detail::offers_log<Member>);
    }

    /// A snapshot encodes the whole tree. A large tree is saved less often, so that an edit costs no more in it.
    std::uint64_t log_bytes_due(std::uint64_t log_bytes_max) const noexcept {
        constexpr std::uint64_t entries_per_log = 200'000;
        const std::uint64_t logs = 1 + state_.newest_snapshot().tree.size() / entries_per_log;
        return std::min(log_bytes_max, std::numeric_limits<std::uint64_t>::max() / logs) * logs;
    }

    void save(tree_snapshot& into, unique_function<void(std::string failure)> done) {
        into = {state_.applied(), {}, state_.committed()};
        options_.save_history(
            nullptr, [this, &into, then = std::move(done)]() mutable { save_contents(into, std::move(then)); });
    }

    void load(tree_snapshot stored, unique_function<void(tree_snapshot, const storage_error&)> done) {
        const shared_bytes manifest = stored.manifest;
        auto decoded = [loaded = std::move(stored), then = std::move(done)](result<folder::tree> tree) mutable {
            if (tree) loaded.tree = std::move(*tree);
            then(std::move(loaded), {tree.error(), {}});
        };
        trees_.read(manifest, std::move(decoded), state_.committed());
    }

    /// Copies the contents of the snapshot's files from this node's log and directory to the chunk store, to avoid
    /// fetching them.
    void gather(const tree_snapshot& snapshot, missing_handler done) {
        std::set<content_hash> wanted;
        snapshot.tree.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (!exchange_.has(ref.hash)) wanted.insert(ref.hash);
            });
        });
        logged_.keep(std::move(wanted), state_.newest_snapshot().at.index + 1, member_.log().last_index(),
                     [this, snapshot, then = std::move(done)](const std::set<content_hash>& missing) mutable {
                         options_.save_history(&snapshot,
                                               [this, tree = snapshot.tree, missing, last = std::move(then)]() mutable {
                                                   read_files(tree, missing, std::move(last));
                                               });
                     });
    }

    void add_roots(std::vector<content_hash>& chunks) const { trees_.add_roots(chunks); }

    tree_store<Runtime, Exchange>& trees() noexcept { return trees_; }
    log_contents<Member, State, Runtime, Exchange>& logged() noexcept { return logged_; }

private:
    struct gathering {
        std::shared_ptr<source_type> source;
        missing_contents missing;
        missing_handler done;
    };

    void save_contents(tree_snapshot& into, unique_function<void(std::string failure)> done) {
        struct contents {
            std::vector<content_hash> changed;
            std::set<content_hash> wanted;  ///< those that the store lacks
        };
        const auto c = std::make_shared<contents>();
        const tree_snapshot& before = state_.newest_snapshot();
        diff(before.tree, into.tree, [&](entry_id, const folder::entry*, const folder::entry* now) {
            if (now) for_each_inline_content(*now, [&](const auto& ref) { c->changed.push_back(ref.hash); });
        });
        in_slices(
            0, c->changed.size(), [this](auto next) { rt_.post(alive_.guard(std::move(next))); },
            [this, c](std::size_t i) {
                if (!exchange_.has(c->changed[i])) c->wanted.insert(c->changed[i]);
            },
            [this, c, &into, from = before.at.index + 1, then = std::move(done)]() mutable {
                keep_contents(std::move(c->wanted), from, into, std::move(then));
            });
    }

    void keep_contents(std::set<content_hash> wanted, log_index from, tree_snapshot& into,
                       unique_function<void(std::string failure)> done) {
        logged_.keep(std::move(wanted), from, into.at.index,
                     [this, &into, then = std::move(done)](const std::set<content_hash>& missing) mutable {
                         if (!missing.empty()) return then("a file's content cannot be read back from the log");
                         write(into, std::move(then));
                     });
    }

    void write(tree_snapshot& into, unique_function<void(std::string)> done) {
        trees_.write(into.tree, [this, &into, then = std::move(done)](std::optional<shared_bytes> manifest) mutable {
            if (!manifest) return then("the snapshot could not be written to the chunk store");
            into.manifest = std::move(*manifest);
            options_.complete_history([last = std::move(then)] { last({}); });
        });
    }

    /// Looks for missing contents in the replicated directory, at the paths that the snapshot gives. Skips large files
    /// that the snapshot leaves unchanged, since their chunks are already in the store.
    void read_files(const folder::tree& tree, const std::set<content_hash>& small, missing_handler done) {
        missing_contents missing;
        std::vector<sync::source_file> files;
        std::uint64_t copied = 0;  // a scan finds the files that would be too many for the packs
        diff(state_.committed(), tree, [&](entry_id, const folder::entry*, const folder::entry* e) {
            if (!e || e->manifest == content_hash{} || !options_.part.shows(tree, *e)) return;
            if (!missing.manifests.insert(e->manifest).second) return;
            const content::file_label file{tree.path_of(e->id).value_or(std::string()), e->size};
            exchange_.expect(e->manifest, file);
            if (exchange_.may_be_thin(file.size) && exchange_.would_be_thin({file.path, copied + file.size})) return;
            files.push_back({file.path, std::nullopt});
            copied += file.size;
        });
        tree.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (!small.contains(ref.hash)) return;
                missing.chunks.push_back(ref);
                if (e.type == folder::entry_type::file)
                    files.push_back({tree.path_of(e.id).value_or(std::string()), ref});
            });
        });
        auto source =
            std::make_shared<source_type>(fs_, options_.root(), std::move(files), options_.cuts, options_.piece_bytes);
        read_on(std::make_shared<gathering>(gathering{std::move(source), std::move(missing), std::move(done)}));
    }

    void read_on(const std::shared_ptr<gathering>& g) {
        offload(
            rt_, lane::reads, [source = g->source] { return source->next(); },
            alive_.guard([this, g](std::vector<content::named_chunk> found) {
                if (found.empty()) return g->done(std::move(g->missing));
                exchange_.store(std::move(found), alive_.guard([this, g] { read_on(g); }));
            }));
    }

    Member& member_;
    State& state_;
    Runtime& rt_;
    FileSystem& fs_;
    Exchange& exchange_;
    options_type options_;
    tree_store<Runtime, Exchange> trees_;
    log_contents<Member, State, Runtime, Exchange> logged_;
    lifetime alive_;
};

}  // namespace lockstep
