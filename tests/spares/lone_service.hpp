// A spares::service on a simulated disk, with an empty tree, empty packs and no connected peers.
#pragma once

#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/folder/spares/files_on.hpp>
#include <lockstep/folder/spares/service.hpp>

namespace sync_test {

class lone_service final : public disk_world, spares::host, spares::directory {
public:
    using gather_handler = unique_function<void(std::optional<std::vector<shared_bytes>>)>;

    /// Only a node that is not alone keeps a budget, and so gets drafts.
    void add_peer(node_id peer) { members_.value.members = {{self(), {}}, {peer, {}}}; }
    void start() {
        service = spares::make_service(*this, *this, {});
        service->open(own_files());
        service->activate(1);
    }
    std::shared_ptr<spares::files> own_files() { return std::make_shared<spares::files_on<files>>(fs(), root(), "/s"); }

    /// Runs the service for two seconds. Returns whether it has asked for a collection.
    bool run() {
        bool wants_collection = false;
        for (int i = 0; i < 40; ++i) {
            if (service->turn({}).wants_collection) wants_collection = true;
            wait(std::chrono::milliseconds(50));
            now_ += std::chrono::milliseconds(50);
        }
        return wants_collection;
    }

    /// Runs the collection of a purge that keeps nothing. Returns whether it has left garbage.
    bool scrub() {
        std::optional<bool> has_left;
        service->apply_budget([] {});
        service->begin_collection();
        service->collect({}, /*scrubs=*/true, [&](bool left_garbage) { has_left = left_garbage; });
        run();
        return has_left.value();
    }

    /// Of the calls from now on that are no syncs, the one with this number fails.
    void fail_call(int number, error_code why) {
        calls_until_failure = number;
        box().set_call_faults([this, why](const sim::pending_call& call) {
            return !sim::is_sync(call.kind) && calls_until_failure-- == 0 ? why : error_code();
        });
    }

    folder::tree tree;
    int calls_until_failure = 0;
    gather_handler give_chunks;  ///< answers the last request for chunks
    std::unique_ptr<spares::service> service;

private:
    sim::sim_runtime& runtime() { return box().system()->runtime; }

    time_point now() const override { return now_; }
    std::int64_t wall_ms() const override { return 0; }
    void offload(lane on, task job, task done) override { runtime().offload(on, std::move(job), std::move(done)); }
    void turn_soon() override {}
    void observe(report) override {}
    void fail(std::string why) override { FAIL_CHECK(why); }
    const folder::tree& committed() const override { return tree; }
    log_position applied() const override { return {}; }
    std::optional<term> term_at(log_index) const override { return std::nullopt; }
    bool is_packed(const content_hash&) override { return false; }
    bool is_awaited(const content_hash&) const override { return false; }
    void list(const content_hash&, unique_function<void(std::optional<spares::chunk_list>)> done) override {
        runtime().post([then = std::move(done)] { then(std::nullopt); });
    }
    void pack(std::vector<content::named_chunk>, unique_function<void(bool)>) override {}
    std::uint64_t gather(spares::chunk_list, node_id, gather_handler done) override {
        give_chunks = std::move(done);
        return 0;
    }
    void cancel_gather(std::uint64_t) override {}
    std::uint64_t new_ticket() override { return 0; }
    void doubt_contents() override {}
    std::optional<std::uint64_t> free_bytes() const override { return std::nullopt; }
    bool is_full() const override { return false; }
    void set_lacks_room(bool) override {}
    bool allows_thin_files() const override { return true; }
    node_id self() const override { return node_id(1); }
    const raft::configuration_at& committed_members() const override { return members_; }
    const raft::configuration& newest_members() const override { return members_.value; }
    bool is_connected(node_id) const override { return false; }

    bool works() const override { return true; }
    const sync::local_tree& local() const override { return local_; }
    log_index synced() const override { return {}; }
    std::vector<sync::retired_file> displaced() const override { return {}; }
    bool distrust(const sync::local_record&) override { return false; }
    void verified(const sync::local_record&) override {}
    void standing_of(const std::string&, unique_function<void(path_standing)>) override {}
    std::string waiting_for() const override { return {}; }
    bool adopt_twin(const sync::retired_file&) override { return false; }
    void drop_twins() override {}

    time_point now_{};
    raft::configuration_at members_;
    sync::local_tree local_;
};

}  // namespace sync_test
