// Connects the history to the committed tree, the log, the chunk store and the other members.
#pragma once

#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/holdings_server.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/history/service.hpp>
#include <lockstep/folder/spares/service.hpp>
#include <lockstep/folder/transfer/tree_store.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/raft/entry.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct tree_history_callbacks {
    unique_function<history::arrivals()> arrived;
    unique_function<std::vector<history::kept_file>()> kept_files;
    /// Whether the directory lacks edits up to the index, and gets them without a person's help.
    unique_function<bool(log_index)> is_writing;
    /// Why the directory may keep contents after the purge at the index, for a person.
    unique_function<std::vector<std::string>(log_index)> purge_obstacles;
    unique_function<void()> purged;  ///< optional; the log and the packs have lost the contents of a purge
};

/// `Member` is a lockstep::member, `State` an applied_state and `Keeper` its snapshot_keeper. Runs on the event loop.
template <class Member, class State, runtime Runtime, file_system FileSystem, class Keeper>
class tree_history final : history::host {
public:
    tree_history(Member& member, State& state, Runtime& rt, FileSystem& fs, Keeper& keeper, spares::service& spared,
                 const history::options& limits, const std::string& directory, tree_history_callbacks callbacks)
        : member_(member), state_(state), rt_(rt), fs_(fs), keeper_(keeper), spares_(spared),
          callbacks_(std::move(callbacks)),
          service_(*this, std::make_unique<history::files_on<FileSystem>>(fs, member.options().directory), limits,
                   directory, state.part()) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_membership<Member> &&
                      detail::offers_storage<Member> && detail::offers_monitors<Member>);
    }
    tree_history(const tree_history&) = delete;
    tree_history& operator=(const tree_history&) = delete;
    ~tree_history() = default;

    auto& service(this auto& self) noexcept { return self.service_; }
    void close() {
        alive_.end();
        service_.close();
    }

    /// `is_directory_full`: the replicated directory lacks room. Precondition: the consensus core runs.
    void turn(bool is_directory_full) {
        turn_eraser();
        if (!service_.purging().empty()) turn_purges();
        const history::arrivals arrived = service_.has_followers() ? callbacks_.arrived() : history::arrivals{};
        const bool is_collection_due = service_.turn(is_directory_full, arrived);
        if (is_collection_due) keeper_.collector().hurry();
    }

    /// Syncs the records, and copies the small contents from the log to the store. `done` may run inside the call.
    void save(unique_function<void()> done) {
        if (!service_.recording().is_open()) return done();
        service_.recording().save([this, to = service_.recording().newest(), then = std::move(done)]() mutable {
            if (!keeps_logged_contents()) return then();
            keeper_.snapshots().logged().keep_all(to, std::move(then));
        });
    }

    /// Like save(), before another node's snapshot is installed.
    void prepare_for(const tree_snapshot& coming, unique_function<void()> done) {
        if (!service_.recording().is_open()) return done();
        save([this, coming, then = std::move(done)]() mutable {
            service_.recording().prepare_for(coming.at.index, coming.tree, std::move(then));
        });
    }

    /// Call with each applied command. Stores its small content now if a fetched snapshot is about to replace the log.
    void keep_late_content(const folder::command& command) {
        if (!keeper_.is_catching_up() || command.chunked || command.content.empty()) return;
        if (!keeps_logged_contents() || sha256(command.content.view()) != command.hash) return;
        const auto stored = [] {};
        const auto is_worth_waiting = [this] { return !keeper_.exchange().is_disk_full(); };
        keeper_.exchange().store({{command.hash, command.content}}, stored, is_worth_waiting);
    }

    void handle(node_id from, const purged_query& q) {
        member_.send(from, to_wire(purged_report{service_.purged(), left_by_purge(q.index)}), channel::urgent);
    }
    void handle(node_id from, const holdings_query& q) { holdings_.handle(from, q); }

private:
    /// The history leaves room for two segments of the log, without which the node would stop.
    static constexpr std::uint64_t room_for_log = 32 << 20;
    static constexpr bool erases =
        erases_records<std::remove_reference_t<decltype(std::declval<Member&>().log_storage())>>;

    bool keeps_logged_contents() {
        const auto free = keeper_.chunks().status().free_bytes;
        const bool has_room = !free || *free / 4 > keeper_.log_bytes();
        return has_room && service_.recording().is_open() && service_.retaining().keeps_contents();
    }

    // --- purges and trims ---

    void turn_purges() {
        const time_point began = now();
        const std::set<node_id> reachable = without_witness(member_.links().reachable());
        while (const auto due = service_.purging().advance(began, reachable)) {
            if (due->proposal) member_.propose({*due->proposal});
            for (const node_id peer : due->asked)
                member_.send(peer, to_wire(purged_query{due->index}), channel::urgent);
        }
    }

    void turn_eraser() {
        using step = history::eraser::step;
        const step next = service_.erasing().turn({.now = now(),
                                                   .applied = applied(),
                                                   .log_base = log_base(),
                                                   .has_older_log_segments = has_older_log_segments(),
                                                   .due_purge = due_purge()});
        switch (next) {
            case step::none: return;
            case step::turn_again: return turn_soon();
            case step::begin_log_segment: return begin_log_segment();
            case step::cut_log: return cut_log(applied());
            case step::scrub: return scrub();
        }
    }

    /// A purge waits for the directory, since the writer still fetches and retires former contents.
    log_index due_purge() const {
        const auto purges = committed().purges();
        const log_index newest = purges.empty() ? log_index{} : purges.back().index;
        return newest > service_.purged() && callbacks_.is_writing(newest) ? service_.purged() : newest;
    }

    bool has_older_log_segments() const {
        if constexpr (erases) return member_.log_storage().has_older_segments();
        else return false;
    }

    void begin_log_segment() {
        running_obstacles_ = callbacks_.purge_obstacles(due_purge());
        keeper_.exchange().forget_unconfirmed_requests();
        auto done = alive_.guard([this](const storage_error& e) {
            service_.erasing().segment_begun(now(), !e.code);
            turn_soon();
        });
        if constexpr (erases) member_.log_storage().begin_segment(std::move(done));
        else rt_.post([then = std::move(done)]() mutable { then(storage_error{}); });
    }

    void scrub() {
        spares_.apply_budget([this] {
            keeper_.collector().scrub(alive_.guard(
                [this](const std::optional<storage::collection_report>& collected) { scrubbed(collected); }));
        });
        turn_soon();
    }

    void scrubbed(const std::optional<storage::collection_report>& collected) {
        auto outcome = service_.erasing().scrubbed(now(), collected, service_.retaining().needs_purged());
        if (outcome.is_held_up) keeper_.exchange().forget_unconfirmed_requests();
        turn_soon();
        for (auto& done : outcome.trims) rt_.post(alive_.guard(std::move(done)));
        if (!outcome.has_purged) return;
        if (callbacks_.purged) callbacks_.purged();
        obstacles_ = with_present_obstacles(std::exchange(running_obstacles_, {}));
        for (const std::string& volume : spares_.unread_volumes())
            obstacles_.push_back("it cannot read " + folder::join(volume, ".lockstep") + ", and purges it when it can");
        service_.erased(obstacles_);
    }

    /// An obstacle that has ended is still named, since the purge has not reached the files behind it.
    std::vector<std::string> with_present_obstacles(std::vector<std::string> all) const {
        for (std::string& present : callbacks_.purge_obstacles(service_.purged()))
            if (!std::ranges::contains(all, present)) all.push_back(std::move(present));
        return all;
    }

    /// The answer ends all of the asker's purges up to purged(), whichever of them it has asked about.
    std::string left_by_purge(log_index asked) const {
        if (asked == log_index{} || service_.purged() == log_index{}) return {};
        return service_.left_by_purge(with_present_obstacles(obstacles_));
    }

    // --- history::host ---

    time_point now() const override { return rt_.now(); }
    std::int64_t wall_ms() const override { return fs_.clock_ns() / 1'000'000; }
    std::uint64_t random() override { return rt_.random(); }
    void post(task f) override { rt_.post(std::move(f)); }
    void schedule(time_point at, task f) override { rt_.schedule(at, std::move(f)); }
    void offload(lane on, task job, task done) override { rt_.offload(on, std::move(job), std::move(done)); }
    void turn_soon() override { member_.turn_soon(); }
    void observe(report r) override { member_.observe(r.severity, std::move(r.text)); }

    const folder::tree& committed() const override { return state_.committed(); }
    log_index applied() const override { return state_.applied().index; }
    log_index snapshot() const override { return state_.newest_snapshot().at.index; }
    log_index log_base() const override { return member_.log().base_index(); }

    void read_logged(log_index index, unique_function<void(std::optional<shared_bytes>)> done) override {
        if (!member_.core()) return rt_.post(alive_.guard([then = std::move(done)] { then(std::nullopt); }));
        member_.log().read(index, index, 0, [then = std::move(done)](const std::vector<raft::entry>& entries) {
            if (entries.empty() || entries.front().kind != raft::entry_kind::command) return then(std::nullopt);
            const auto command = decode_command(entries.front().data);
            then(command ? std::optional(command->content) : std::nullopt);
        });
    }
    void cut_log(log_index index) override {
        if (keeper_.is_cutting_log()) return;
        keeper_.cut_log(index, [this] { member_.turn_soon(); });
        member_.turn_soon();
    }

    store_usage usage() const override {
        return {keeper_.chunks().bytes() + spares_.old_bytes(), spares_.old_bytes(), spares_.old_bytes_max()};
    }
    std::uint64_t bytes_of(const content_hash& chunk) const override { return keeper_.chunks().bytes_of(chunk); }
    void peek(const std::vector<content_hash>& chunks, chunks_handler done) override {
        auto job = [&fs = fs_, where = keeper_.chunks().peek(chunks)] {
            typename Keeper::store_type::reader from(fs, where);
            std::vector<result<shared_bytes>> read;
            for (std::size_t i = 0; i < where.size(); ++i) {
                result<shared_bytes> bytes = from.read(i);
                const bool is_damaged = bytes.error() == errc::corrupt || bytes.error() == errc::io_error;
                if (!bytes)
                    bytes = make_error_code(is_damaged || !where.found(i) ? errc::not_found : errc::would_block);
                read.push_back(std::move(bytes));
            }
            return read;
        };
        lockstep::offload(rt_, lane::reads, std::move(job), alive_.guard(std::move(done)));
    }
    bool lacks_room() const override {
        const auto free = keeper_.chunks().status().free_bytes;
        return keeper_.collector().lacks_room() || (free && *free < room_for_log);
    }

    std::vector<history::kept_file> kept_files() const override { return callbacks_.kept_files(); }

    node_id self() const override { return member_.id(); }
    std::set<node_id> peers() const override { return without_witness(member_.members().peers()); }
    std::set<node_id> without_witness(std::set<node_id> nodes) const {
        for (const node_id witness : member_.members().peers_of(member_kind::witness)) nodes.erase(witness);
        return nodes;
    }
    std::string why_no_purge() const override {
        if (member_.kind() != member_kind::data) return refusal_of(member_.kind());
        return member_.core() ? std::string() : "this node waits for " + member_.condition().waiting_for();
    }
    void catch_up(unique_function<void(bool)> done) override {
        auto answer = [this, then = std::move(done)](bool ok, log_index) mutable {
            rt_.post([ok, give = std::move(then)] { give(ok); });
        };
        if (member_.leader() == no_node) answer(false, {});
        else member_.read_barrier(std::move(answer));
    }

    bool may_be_thin(std::uint64_t size) const override { return spares_.concerns(size); }
    bool lacks_spare(const content_hash& manifest) const override {
        return !spares_.is_ready() || spares_.is_thin(manifest);
    }
    std::uint64_t old_bytes_of(const content_hash& chunk) const override {
        return spares_.covers(chunk) ? 0 : std::max(bytes_of(chunk), spares_.bytes_of(chunk));
    }
    std::set<node_id> data_peers() const override { return member_.members().data_peers(); }
    bool is_connected(node_id peer) const override { return member_.links().is_connected(peer); }
    void find_holdings(const holdings_query& query, unique_function<void(holdings_answer)> done) override {
        holdings_.find(query, std::move(done));
    }
    void ask_holdings(node_id peer, const holdings_query& query) override {
        member_.send(peer, query, channel::urgent);
    }
    std::uint64_t gather(std::vector<content::chunk_ref> chunks, node_id source, all_chunks_handler done) override {
        return keeper_.exchange().gather(std::move(chunks), source, std::move(done));
    }
    void cancel_gather(std::uint64_t ticket) override { keeper_.exchange().cancel(ticket); }

    Member& member_;
    State& state_;
    Runtime& rt_;
    FileSystem& fs_;
    Keeper& keeper_;
    spares::service& spares_;
    tree_history_callbacks callbacks_;
    holdings_server<Member, typename Keeper::exchange_type> holdings_{member_, keeper_.exchange()};
    history::service service_;
    std::vector<std::string> running_obstacles_;  ///< when the running purge began
    std::vector<std::string> obstacles_;          ///< of the last finished purge
    lifetime alive_;
};

}  // namespace lockstep
