// The log of a host with its log_keeper on a simulated disk, and a model of each group.
#pragma once

#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>

#include <lockstep/cluster/groups/log_keeper.hpp>
#include <lockstep/storage/wal.hpp>
#include <tests/sim/group_log_model.hpp>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::testing {

class kept_log {
    using inner_log = storage::wal<sim::sim_runtime, sim::sim_file_system>;
    using shared_log = storage::shared_log<sim::sim_runtime, inner_log>;

    struct program {
        program(sim::node_system& s, const storage::shared_log_options& o)
            : inner(s.runtime, s.file_system, "/host/log", {segment_bytes}), shared(s.runtime, inner, o),
              keeper(s.runtime, s.file_system, shared, inner, {"/host", interval, o.slack_bytes, segment_bytes}) {}

        inner_log inner;
        shared_log shared;
        lockstep::detail::log_keeper<sim::sim_runtime, sim::sim_file_system, shared_log, inner_log> keeper;
    };

public:
    static constexpr std::uint64_t segment_bytes = 32 << 10;
    static constexpr duration interval = std::chrono::seconds(10);
    static constexpr const char* segments_path = "/host/log/wal";

    explicit kept_log(std::uint64_t seed, std::uint64_t slack_bytes) : random(seed), events(seed) {
        make_directory("/", "host");
        make_directory("/host", "log");
        make_directory("/host", "groups");
        box.set_program([slack_bytes](sim::node_system& s) {
            return std::make_shared<program>(s, storage::shared_log_options{slack_bytes, 4096, 4096});
        });
        REQUIRE(start());
    }

    /// Returns false if the start fails, or ends in a crash.
    bool start(std::uint64_t crash_at_call = 0) {
        while (!box.start()) events.step();
        box.crash_at_call(crash_at_call, sim::crash_kind::power, &sim::changes);
        failure = {};
        is_open_ = false;
        unanswered_ = 0;
        auto failed = [this, &keeper = running().keeper](const storage_error& why) {
            failure = why;
            keeper.stop();
        };
        running().keeper.open([this] { is_open_ = true; }, failed, [](const std::string&) {});
        return await([this] { return is_open_; });
    }
    void crash() { box.crash(sim::crash_kind::power); }
    void stop() {
        running().keeper.stop();
        rest();
        running().keeper.finish();
        crash();
    }
    void rest() {
        events.run_until([] { return false; }, events.now() + 2 * interval);
    }

    shared_log& shared() { return running().shared; }

    // --- calls of groups; settle() awaits their answers ---

    /// As in Raft, entries that replace others have a new term.
    void append(group_id group, std::size_t count, std::size_t bytes, std::uint64_t replaced = 0) {
        if (!box.disk().find(path_of(group))) {
            make_directory("/host/groups", std::to_string(group.value));
            shared().set_stamp(group, random());
        }
        const group_log_state& now = models[group].newest();
        log_batch batch{now.term + (replaced != 0 || !now.exists ? 1U : 0U), node_id(random()), {}};
        for (log_index index = now.last() - replaced + 1; batch.records.size() < count; ++index)
            batch.records.push_back(
                {index, batch.term, 0, shared_bytes::copy_of(std::to_string(random()) + std::string(bytes, '.'))});
        shared().append(group, batch, answer_to(group, models[group].append(batch)));
    }
    void drop(group_id group, log_index to) {
        const log_position at{to, models[group].newest().at(to).term};
        models[group].drop(at);
        shared().drop_prefix(group, at);
        shared().open_group(group, answer_to(group, models[group].newest().call));
    }
    void erase(group_id group) {
        remove(path_of(group), lockstep::detail::doubted_log_name);
        remove("/host/groups", std::to_string(group.value));
        shared().erase(group, answer_to(group, models[group].erase()));
    }
    /// Returns false if the log has failed or crashed.
    bool settle() {
        return await([this] { return unanswered_ == 0; });
    }

    // --- checks ---

    bool is_doubted(group_id group) {
        return box.disk().find(path_of(group) + "/" + std::string(lockstep::detail::doubted_log_name)) != nullptr;
    }
    /// Ends early at an error.
    std::vector<log_record> entries_of(group_id group) {
        const recovered_log log = shared().describe(group);
        std::vector<log_record> all;
        for (bool goes_on = true; goes_on && log.base.index + all.size() < log.last_index;) {
            ++unanswered_;
            auto arrived = [&](const std::vector<log_record>& part, const storage_error&) {
                all.insert(all.end(), part.begin(), part.end());
                goes_on = !part.empty();
                --unanswered_;
            };
            shared().read({group, log.base.index + all.size() + 1, log.last_index, 1 << 20, arrived});
            REQUIRE(settle());
        }
        return all;
    }
    /// Whether the group has all its answered writes.
    bool is_whole(group_id group) {
        const std::vector<log_record> entries = entries_of(group);
        return models[group].settle([&](const group_log_state& s) {
            return s.is_described_by(shared().describe(group)) && s.entries.size() == entries.size() &&
                   s.has_all(entries);
        });
    }

    void cut(const std::string& name, std::uint64_t size) {
        sim::sim_disk& disk = box.disk();
        const auto dir = disk.open_directory(sim::sim_disk::user, segments_path).value();
        const auto file = disk.open_file(sim::sim_disk::user, dir, name, open_mode::read_write, 0).value();
        disk.resize(file, size).value();
        disk.sync(file, true).value();
        disk.close(file);
        disk.close(dir);
    }
    void remove(const std::string& parent, std::string_view name) {
        const auto dir = box.disk().open_directory(sim::sim_disk::user, parent);
        if (!dir) return;
        if (!box.disk().remove_file(*dir, name)) (void)box.disk().remove_directory(*dir, name);
        box.disk().sync_directory(*dir).value();
        box.disk().close(*dir);
    }

    random_generator random;
    std::map<group_id, group_log_model> models;
    storage_error failure;
    sim::world events;
    sim::links cables{events};
    sim::sim_network network{events, cables};
    sim::machine box{events, cables, network, nullptr, node_id(1)};

private:
    static std::string path_of(group_id group) { return lockstep::detail::group_path("/host", group); }
    program& running() { return *static_cast<program*>(box.system()->program.get()); }

    void make_directory(const std::string& parent, const std::string& name) {
        const auto dir = box.disk().open_directory(sim::sim_disk::user, parent).value();
        box.disk().make_directory(dir, name, 0700).value();
        box.disk().sync_directory(dir).value();
        box.disk().close(dir);
    }

    template <class Done>
    bool await(Done done) {
        const auto has_ended = [this] { return !box.running() || failure.code; };
        REQUIRE(events.run_until([&] { return has_ended() || done(); }, events.now() + std::chrono::minutes(10)));
        return !has_ended();
    }

    unique_function<void(storage_error)> answer_to(group_id group, std::uint64_t call) {
        ++unanswered_;
        return [this, group, call](const storage_error& error) {
            --unanswered_;
            if (!error.code) models[group].answered(call);
        };
    }

    bool is_open_ = false;
    std::size_t unanswered_ = 0;
};

}  // namespace lockstep::testing
