// Connects spares::service to the shown tree (applied_state.hpp), the chunk store and the other members.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/spares/files_on.hpp>
#include <lockstep/folder/spares/service.hpp>
#include <lockstep/raft/message.hpp>
#include <variant>

namespace lockstep {

/// `Member` is a lockstep::member, `State` an applied_state and `Keeper` its snapshot_keeper. Runs on the event loop.
template <class Member, class State, runtime Runtime, file_system FileSystem, class Keeper>
class tree_spares final : spares::host {
public:
    tree_spares(Member& member, State& state, Runtime& rt, FileSystem& fs, Keeper& keeper, spares::directory& mirror,
                const spares::settings& limits)
        : member_(member), state_(state), rt_(rt), fs_(fs), keeper_(keeper),
          service_(spares::make_service(*this, mirror, limits)) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member> &&
                      detail::offers_membership<Member> && detail::offers_storage<Member>);
        keeper_.exchange().use_files(*service_);
    }
    tree_spares(const tree_spares&) = delete;
    tree_spares& operator=(const tree_spares&) = delete;
    ~tree_spares() = default;

    spares::service& service() const noexcept { return *service_; }

    void open(const sync::root_location& root) {
        service_->open(std::make_shared<spares::files_on<FileSystem>>(fs_, root, member_.options().directory));
    }

    /// Call once the log is open. `done` gets its last entry that an earlier run recorded as committed.
    void recall(cluster_id of_cluster, unique_function<void(log_position)> done) {
        service_->recall(of_cluster, [this, then = std::move(done)](const result<std::vector<log_position>>& recorded) {
            if (const error_code why = recorded.error())
                return member_.life().refuse_start(
                    {why, member_.options().directory + " cannot be read: " + why.message()});
            log_position last;
            for (log_position at : *recorded) {
                at.index = std::min(at.index, member_.log().last_index());
                if (at.index > std::max(last.index, member_.log().base_index()) && member_.log().had(at)) last = at;
            }
            then(last);
        });
    }

    /// Returns whether a file has lost chunks that an undecided edit may need.
    [[nodiscard]] bool turn() {
        if (!is_active_ && allows_thin_files()) {
            is_active_ = true;
            service_->activate(rt_.random());
        }
        const auto& founding = member_.records().identity().founding;
        const spares::detail::output out = service_->turn(founding ? founding->cluster : cluster_id{});
        for (const node_id peer : out.asked) member_.send(peer, to_wire(spares_query{}), channel::urgent);
        keeper_.released(out.released_bytes);
        if (out.wants_collection) keeper_.collector().hurry();
        return out.doubts_edits;
    }

    /// Call before the contents that a message names are fetched.
    void expect(const raft::message& m) {
        if (const auto* append = std::get_if<raft::append_request>(&m.body))
            for (const raft::entry& e : append->entries)
                if (e.kind == raft::entry_kind::command) expect(e.data);
        if (const auto* proposal = std::get_if<raft::forwarded_proposal>(&m.body))
            for (const shared_bytes& command : proposal->commands) expect(command);
    }

    /// Call after a command has changed the entries `touched`. `former` has those that existed before.
    void changed(const std::vector<entry_id>& touched, const std::vector<folder::entry>& former) {
        for (const entry_id id : touched) service_->added(committed().find(id));
        for (const folder::entry& e : former) service_->removed(&e);
    }

    /// Call before a snapshot replaces the committed tree. Adding comes first, so that a moved content stays known.
    void installing(const folder::tree& next) {
        diff(committed(), next, [this](entry_id, const auto*, const auto* after) { service_->added(after); });
        diff(committed(), next, [this](entry_id, const auto* before, const auto*) { service_->removed(before); });
    }

    void handle(node_id from, const spares_query&) {
        const spares::held_versions held = service_->held();
        member_.send(from, to_wire(spares_report{held.up_to, held.lacking}), channel::urgent);
    }

    bool allows_thin_files() const override {
        return member_.core() && member_.kind() != member_kind::witness &&
               committed_members().value.log_format >= shapes_log_format;
    }

private:
    void expect(const shared_bytes& encoded) {
        if (!is_chunked_command(encoded.view())) return;
        if (const auto command = decode_command(encoded))
            service_->expect(sha256(command->content.view()), {command->path, command->size});
    }

    time_point now() const override { return rt_.now(); }
    std::int64_t wall_ms() const override { return fs_.clock_ns() / 1'000'000; }
    void offload(lane on, task job, task done) override { rt_.offload(on, std::move(job), std::move(done)); }
    void turn_soon() override { member_.turn_soon(); }
    void observe(report r) override { member_.observe(r.severity, std::move(r.text)); }
    void fail(std::string why) override { member_.life().fail(std::move(why), errc::io_error); }

    const folder::tree& committed() const override { return state_.shown(); }
    log_position applied() const override { return state_.applied(); }
    std::optional<term> term_at(log_index index) const override { return member_.core()->term_at(index); }

    bool is_packed(const content_hash& chunk) override { return keeper_.exchange().has(chunk); }
    bool is_awaited(const content_hash& chunk) const override { return keeper_.exchange().awaits(chunk); }
    void list(const content_hash& manifest, unique_function<void(std::optional<spares::chunk_list>)> done) override {
        keeper_.exchange().list_chunks(manifest, std::move(done));
    }
    void pack(std::vector<content::named_chunk> chunks, unique_function<void(bool)> done) override {
        const auto then = std::make_shared<unique_function<void(bool)>>(std::move(done));
        const auto give_up = [this, then] {  // asked only if the disk is full
            rt_.post([then] { (*then)(false); });
            return false;
        };
        keeper_.exchange().store(std::move(chunks), [then] { (*then)(true); }, give_up);
    }
    std::uint64_t gather(spares::chunk_list chunks, node_id source,
                         unique_function<void(std::optional<std::vector<shared_bytes>>)> done) override {
        // Only a content that has just been announced or committed has a source.
        return keeper_.exchange().gather(std::move(chunks), source, std::move(done),
                                         /*may_be_relayed=*/source != no_node);
    }
    void cancel_gather(std::uint64_t ticket) override { keeper_.exchange().cancel(ticket); }
    std::uint64_t new_ticket() override { return keeper_.exchange().next_id(); }
    void doubt_contents() override { keeper_.exchange().doubt(); }
    std::optional<std::uint64_t> free_bytes() const override { return keeper_.chunks().status().free_bytes; }
    bool is_full() const override { return keeper_.exchange().is_full(); }
    void set_lacks_room(bool lacks_room) override { keeper_.exchange().set_lacks_room(lacks_room); }

    node_id self() const override { return member_.id(); }
    const raft::configuration_at& committed_members() const override { return member_.members().known().committed(); }
    const raft::configuration& newest_members() const override { return member_.members().known().newest(); }
    bool is_connected(node_id other) const override { return member_.links().is_connected(other); }

    Member& member_;
    State& state_;
    Runtime& rt_;
    FileSystem& fs_;
    Keeper& keeper_;
    std::unique_ptr<spares::service> service_;
    bool is_active_ = false;
};

}  // namespace lockstep
