// The committed tree (the cluster's files and directories) and the files' contents. Applies commands, saves and
// installs snapshots, and removes unneeded chunks. Connects the parts of transfer/ and snapshot/.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/member/newer_format.hpp>
#include <lockstep/member/start_result.hpp>
#include <lockstep/snapshot/applied_state.hpp>
#include <lockstep/snapshot/catch_up.hpp>
#include <lockstep/snapshot/compaction.hpp>
#include <lockstep/storage/chunk_store.hpp>
#include <lockstep/transfer/blocked_leader.hpp>
#include <lockstep/transfer/collection.hpp>
#include <lockstep/transfer/committed_contents.hpp>
#include <lockstep/transfer/content_audit.hpp>
#include <lockstep/transfer/content_exchange.hpp>
#include <lockstep/transfer/newer_entries.hpp>
#include <lockstep/transfer/payload_gate.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct replicated_tree_options {
    std::string directory;  ///< the state directory, which holds the chunk store
    std::uint8_t log_format = newest_log_format;
    storage::chunk_store_options store;
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;
    std::size_t cache_bytes = 64 << 20;
    content::pull_options pulls;
    compaction_options compaction;
    collection_options collection;
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class replicated_tree {
    using store_type = storage::chunk_store<Runtime, FileSystem>;
    using applied_type = applied_state<Member, Runtime>;

public:
    using exchange_type = content_exchange<Member, Runtime, FileSystem, store_type>;
    using gate_type = payload_gate<exchange_type>;
    using catch_up_type = catch_up<Member, applied_type, Runtime, FileSystem, exchange_type>;

    struct callbacks_type {
        /// Returns the replicated directory. Not called before the member has started.
        unique_function<sync::root_location()> root;
        /// Adds the contents of this node's pending edits, so that garbage collection keeps them.
        unique_function<void(content_roots&)> add_roots;
        /// Another member's snapshot has replaced the committed tree. `changed` lists the affected files and
        /// directories.
        unique_function<void(std::vector<entry_id> changed, log_position)> installed;
        /// Called when damaged chunks were found. It is not known which files they belong to.
        unique_function<void()> damaged;
        unique_function<void(report)> observe;
    };

    replicated_tree(Member& member, Runtime& rt, FileSystem& fs, const replicated_tree_options& options,
                    callbacks_type callbacks)
        : member_(member), rt_(rt), fs_(fs), options_(options), callbacks_(std::move(callbacks)),
          store_(rt, fs, options.directory, options.store),
          exchange_(member, rt, fs, store_, callbacks_for_exchange(), options.pulls),
          gate_(exchange_, [this](raft::message m) { member_.step(std::move(m)); }), blocked_leader_(member, exchange_),
          state_(member, rt), contents_(member, state_, exchange_, options.cache_bytes),
          trees_(rt, exchange_, options.cuts, options.piece_bytes),
          log_contents_(member, state_, rt, exchange_, options.piece_bytes),
          compaction_(member, state_, rt, exchange_, trees_, log_contents_, options.compaction,
                      [this](const std::string& why) {
                          observe(report::level::warning, "the Raft log could not be compacted: " + why);
                      }),
          catch_up_(member, state_, rt, exchange_, trees_, log_contents_, callbacks_for_catch_up()),
          collection_(member, rt, exchange_, store_, options.collection, callbacks_for_collection()) {}
    replicated_tree(const replicated_tree&) = delete;
    replicated_tree& operator=(const replicated_tree&) = delete;

    /// Opens the chunk store and the Raft log, and loads the newest snapshot. If any of these steps fails, the node
    /// refuses to start.
    void open(const snapshot_record& snapshot, typename applied_type::record_writer write,
              unique_function<void()> opened) {
        auto log_opened = [this, snapshot, write = std::move(write), opened = std::move(opened)]() mutable {
            read_snapshot(snapshot, std::move(write), std::move(opened));
        };
        store_.open(alive_.guard([this, base = snapshot.log_base, log_opened = std::move(log_opened)](
                                     const storage::chunk_store_report& found, const storage_error& error) mutable {
            if (error.code)
                return member_.refuse_start(
                    {error.code, "the chunk store cannot be opened: " + member_.text_of(error)});
            for (const auto& text : found.damage) observe(report::level::warning, text);
            if (found.damaged != 0) damaged();
            member_.open_log(base, std::move(log_opened));
        }));
    }
    void close() {
        alive_.end();
        store_.close();
    }

    // --- the tree ----------------------------------------------------------------------------------------------------

    const folder::tree& committed() const noexcept { return state_.committed(); }
    log_index newest_snapshot() const noexcept { return state_.newest_snapshot().at.index; }

    /// Call for each committed log entry, in order, with the size of its data. If the entry holds a command, call
    /// apply() next.
    void advance(log_position at, std::size_t bytes) {
        state_.advance(at);
        compaction_.applied(at.index, bytes);
    }
    folder::outcome apply(log_index index, const folder::command& command) {
        const std::uint64_t offered = committed().bytes() + (command.content.empty() ? 0 : command.size);
        const folder::outcome outcome = state_.apply(index, command);
        collection_.unused().released(offered - std::min(offered, committed().bytes()));
        if (command.chunked) exchange_.applied(command.content);
        else if (!command.content.empty()) contents_.put(index, command.content);
        return outcome;
    }
    /// Reads the file content that the log entry at `index` carried. `done` gets nullopt if it cannot be read now.
    void read(log_index index, const content::chunk_ref& content,
              unique_function<void(std::optional<shared_bytes>)> done) {
        contents_.read(index, content, std::move(done));
    }
    void fetch(const raft::install_request& wanted) { catch_up_.begin(wanted); }
    /// Whether this node has had every content of the tree at `index` or later. If not, starts to check and to fetch.
    /// Precondition: `index` is applied.
    bool audit(log_index index) {
        if (!audit_.has_passed(index) && !audit_.under_way())
            audit_.begin(state_.applied().index, committed(), state_.newest_snapshot().tree, rt_.now());
        return audit_.has_passed(index);
    }

    // --- messages of other members -----------------------------------------------------------------------------------

    /// Passes a message to the consensus core once the chunks that it references are in the local store.
    void pass(raft::message m) {
        if (const auto newer = newer_entry_in(m, options_.log_format))
            return member_.fail(unreadable_entry_text(*newer, make_error_code(errc::newer_format)));
        drop_newer_commands(m, options_.log_format);
        gate_.pass(std::move(m));
    }
    void handle(node_id from, const chunk_query& q) {
        log_contents_.keep_asked_for(q.chunks, [this, from, q] {
            const auto is_here = [this](const content::chunk_ref& c) { return exchange_.has(c.hash); };
            if (member_.gives_snapshot_to(from) && !std::ranges::all_of(q.chunks, is_here))
                compaction_.newest_lacks_something();
            exchange_.handle(from, q);
        });
    }
    void handle(node_id from, const chunk_answer& a) { exchange_.handle(from, a); }
    void handle(node_id from, const prepare_query& q) { exchange_.handle(from, q); }
    void handle(node_id from, const prepare_answer& a) { exchange_.handle(from, a); }
    void handle(node_id from, const snapshot_query& q) {
        const tree_snapshot& newest = state_.newest_snapshot();
        member_.send(from, snapshot_answer{q.at, q.at == newest.at ? newest.manifest : shared_bytes{}});
    }
    void handle(node_id from, const snapshot_answer& a) { catch_up_.handle(from, a); }

    // --- time -------------------------------------------------------------------------------------------------------

    /// Drives chunk transfers. Call from the member's `turn` callback, even before the cluster has formed.
    void turn_exchange() { exchange_.turn(); }
    /// Drives snapshots and garbage collection. Call from the member's `turn` callback once the consensus core runs.
    void turn(time_point now) {
        if (exchange_.is_full() && member_.is_leader() && yield_again_at_ <= now) {
            // A large file is committed only after the leader has stored its chunks. A leader with a full disk would
            // block all large files, so it steps down.
            yield_again_at_ = now + yield_pause;
            member_.yield_leadership();
        }
        blocked_leader_.turn(now);
        audit_.turn(now);
        catch_up_.turn();
        store_.tend_reserve(compaction_.log_bytes());
        exchange_.open_reserve(compaction_.is_releasing() || catch_up_.under_way());
        compaction_.turn();
        collection_.unused().set_needed(committed().bytes() + committed().size() * entry_bytes);
        collection_.turn();
    }

    // --- status ------------------------------------------------------------------------------------------------------

    bool is_full() const noexcept { return exchange_.is_full(); }
    error_code why_full() const noexcept { return exchange_.why_full(); }
    /// Why the chunk store accepts no contents, for messages. Precondition: is_full().
    std::string explain_full() const { return "the disk of " + options_.directory + ": " + why_full().message(); }
    /// Whether another member's snapshot is being installed. Meanwhile, this node cannot see whether its own commands
    /// were committed.
    bool is_catching_up() const noexcept { return catch_up_.under_way(); }

    struct counters {
        std::uint64_t compactions = 0;  ///< times the log was compacted after a new snapshot
        std::uint64_t installs = 0;     ///< snapshots installed from other members
        std::uint64_t collections = 0;  ///< completed garbage collections of the chunk store
    };
    counters count() const noexcept { return {compaction_.count(), installs_, collections_}; }

    exchange_type& exchange() noexcept { return exchange_; }
    const exchange_type& exchange() const noexcept { return exchange_; }
    const store_type& chunks() const noexcept { return store_; }
    const gate_type& gate() const noexcept { return gate_; }
    const content_cache& cache() const noexcept { return contents_.cache(); }

private:
    void observe(report::level level, std::string text) { callbacks_.observe({level, std::move(text)}); }

    // --- how the parts are connected ---------------------------------------------------------------------------------

    exchange_callbacks callbacks_for_exchange() {
        exchange_callbacks callbacks;
        callbacks.failed = [this](const storage_error& error) { store_failed(error); };
        callbacks.damaged = [this] { damaged(); };
        callbacks.room = [this](bool has_room) { room_changed(has_room); };
        return callbacks;
    }

    typename catch_up_type::callbacks_type callbacks_for_catch_up() {
        typename catch_up_type::callbacks_type callbacks;
        callbacks.source = [this](std::vector<sync::source_file> files) {
            return std::make_shared<sync::local_source<FileSystem>>(fs_, callbacks_.root(), std::move(files),
                                                                    options_.cuts, options_.piece_bytes);
        };
        callbacks.install = [this](log_position at) { install(at); };
        callbacks.fail = [this](std::string why) { member_.fail(std::move(why)); };
        return callbacks;
    }

    collection_callbacks callbacks_for_collection() {
        collection_callbacks callbacks;
        callbacks.add_roots = [this](content_roots& roots) { add_roots(roots); };
        callbacks.collected = [this](const storage::collection_report& report) {
            ++collections_;
            if (report.chunks_damaged != 0) damaged();
        };
        callbacks.failed = [this](const storage_error& error) { store_failed(error); };
        callbacks.cut_log = [this](log_index index) {
            compaction_.release(index, [this] { collection_.log_was_cut(); });
        };
        return callbacks;
    }

    void read_snapshot(const snapshot_record& snapshot, typename applied_type::record_writer write,
                       unique_function<void()> opened) {
        const std::string name = "the snapshot at index " + std::to_string(snapshot.at.index.value);
        if (const log_index base = member_.log_base(); base > snapshot.at.index)
            return member_.refuse_start(
                {errc::corrupt, "the Raft log in " + options_.directory + " begins after index " +
                                    std::to_string(base.value) +
                                    ", but the snapshot file there is missing or older than that" + lost_state_advice});
        if (snapshot.manifest.empty()) {
            state_.begin({}, std::move(write));
            return opened();
        }
        auto read = [this, snapshot, name, write = std::move(write),
                     opened = std::move(opened)](result<folder::tree> tree) mutable {
            if (tree.error() == errc::newer_format)
                return member_.refuse_start({tree.error(), newer_format_text(name)});
            if (!tree)
                return member_.refuse_start({errc::corrupt, name + " cannot be read from the chunk store in " +
                                                                options_.directory + lost_state_advice});
            state_.begin({snapshot.at, snapshot.manifest, std::move(*tree), snapshot.configuration}, std::move(write));
            opened();
        };
        trees_.read(snapshot.manifest, alive_.guard(std::move(read)));
    }

    /// Replaces the committed tree with the fetched snapshot, unless the node has meanwhile caught up through the log.
    void install(log_position at) {
        if (at.index <= state_.applied().index) return member_.step(raft::input::snapshot_saved{at.index, {}});
        std::vector<entry_id> changed = state_.install_newest();
        ++installs_;
        compaction_.installed(at.index);
        member_.step(raft::input::snapshot_installed{at, state_.newest_snapshot().configuration});
        collection_.unused().released(store_.bytes());  // any chunk may have belonged to the old tree or the old log
        sometimes(probe::snapshot_installed_while_append_waits, gate_.waiting() != 0);
        gate_.covered(at.index);
        callbacks_.installed(std::move(changed), at);
    }

    /// Adds all contents that the chunk store must keep, except those referenced by log entries.
    void add_roots(content_roots& roots) {
        roots.applied = state_.applied().index;
        roots.add(committed());
        roots.add_saved(state_.newest_snapshot());
        roots.add_past(compaction_.saving());
        roots.add(catch_up_.fetching());
        trees_.add_roots(roots.chunks);
        gate_.add_roots(roots.manifests);
        callbacks_.add_roots(roots);
    }

    // --- the chunk store ---------------------------------------------------------------------------------------------

    void store_failed(const storage_error& error) {
        member_.fail("writing the chunk store failed, this node stops (" + error.detail + ": " + error.code.message() +
                     ")");
    }
    /// Starts the repair of damaged chunks. The next collection fetches those still needed from other members.
    void damaged() {
        collection_.hurry();
        blocked_leader_.doubt();
        audit_.doubt();
        compaction_.doubt_newest();
        rt_.post(alive_.guard([this] { callbacks_.damaged(); }));
    }
    void room_changed(bool has_room) {
        if (!has_room) {
            compaction_.hurry();  // lets garbage collection remove chunks that only old log entries reference
            collection_.hurry();
        }
        if (std::exchange(told_full_, !has_room) == !has_room) return;
        if (has_room)
            observe(report::level::info, options_.directory + " is writable again: replication of large files resumes");
        else
            observe(report::level::error,
                    explain_full() + ": replication of large files is paused, and resumes once this is fixed");
    }

    static constexpr duration yield_pause = std::chrono::seconds(30);
    /// Estimated bytes of the chunk store for each entry of the tree, besides the entry's content.
    static constexpr std::uint64_t entry_bytes = 256;

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const replicated_tree_options options_;
    callbacks_type callbacks_;
    store_type store_;
    exchange_type exchange_;
    gate_type gate_;
    blocked_leader<Member, exchange_type> blocked_leader_;
    content_audit<Member, exchange_type> audit_{member_, exchange_};
    applied_type state_;
    committed_contents<Member, applied_type, exchange_type> contents_;
    tree_store<Runtime, exchange_type> trees_;
    log_contents<Member, applied_type, Runtime, exchange_type> log_contents_;
    compaction<Member, applied_type, Runtime, exchange_type> compaction_;
    catch_up_type catch_up_;
    collection<Member, Runtime, exchange_type, store_type> collection_;
    time_point yield_again_at_{};
    std::uint64_t installs_ = 0;
    std::uint64_t collections_ = 0;
    bool told_full_ = false;
    lifetime alive_;
};

}  // namespace lockstep
