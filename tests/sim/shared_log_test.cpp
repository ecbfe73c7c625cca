// Random calls of many groups on a shared log with tiny limits, over the write-ahead log on a simulated disk. Crashes,
// power failures and disk errors interrupt them. A model of each group judges every answer and every recovery.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>

#include <lockstep/storage/wal.hpp>
#include <tests/sim/group_log_model.hpp>
#include <tests/storage/log_host.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;
using testing::group_log_state;

namespace {

using simulated_wal = storage::wal<sim_runtime, sim_file_system>;
using simulated_host = testing::log_host<sim_runtime, simulated_wal>;
constexpr std::uint64_t segment_size = 8192;

struct host_program {
    host_program(node_system& s, storage::shared_log_options options)
        : inner(s.runtime, s.file_system, "/state", {segment_size}), host(s.runtime, inner, options) {}
    simulated_wal inner;
    simulated_host host;
};

void demand(bool holds, const std::string& promise) {
    if (!holds) throw std::logic_error("broken: " + promise);
}

class random_run {
public:
    explicit random_run(std::uint64_t seed) : random_(seed), world_(seed) {
        const auto root = box_.disk().open_directory(sim_disk::user, "/").value();
        box_.disk().make_directory(root, "state", 0700).value();
        box_.disk().sync_directory(root).value();
        box_.options().runtime.stall_one_in = 20;
        box_.options().runtime.stall_max = 15ms;
        box_.set_program([this](node_system& s) { return std::make_shared<host_program>(s, options_); });
        const std::uint64_t count = random_.between(1, 12);
        for (std::uint64_t id = 0; id < count; ++id) groups_.push_back({group_id(id)});
    }

    void run() {
        restart();
        for (int round = 0; round < 10; ++round) {
            act(random_.below(150));
            if (random_.one_in(3)) check_at_rest();
            arm_fault();
            act(100);
            restart();
        }
    }

private:
    enum class stage { closed, opening, open };
    struct group {
        group_id id;
        testing::group_log_model model{};
        stage is = stage::closed;
        std::size_t unanswered = 0;
    };

    host_program& program() { return *static_cast<host_program*>(box_.system()->program.get()); }
    simulated_host& host() { return program().host; }
    crash_kind any_crash() { return random_.one_in(4) ? crash_kind::process : crash_kind::power; }

    void arm_fault() {
        may_fail_ = random_.one_in(4);
        if (may_fail_) box_.fail_at_call(random_.between(1, 30), random_.one_in(2) ? errc::no_space : errc::io_error);
        else box_.crash_at_call(random_.between(1, 40), any_crash(), &changes);
    }

    void restart() {
        // After a failed sync, only a power failure shows what the disk has.
        box_.crash(may_fail_ ? crash_kind::power : any_crash());
        box_.fail_at_call(0, errc::io_error);
        may_fail_ = false;
        const auto size = [&] { return std::size_t{1} << random_.below(13); };
        options_ = {size(), size(), size(), random_.between(1, 3), random_.between(1, 6)};
        while (!box_.start()) world_.step();
        if (random_.one_in(3)) program().inner.keep_for_reuse(1);
        if (random_.one_in(3)) program().inner.bypass_page_cache();
        demand(world_.run_until([&] { return host().opened.has_value(); }, world_.now() + 1min), "a start ends");
        demand(!host().opened->code, "the log opens: " + host().opened->detail);
        demand(host().damage_reports == 0, "a crash is no damage");
        for (group& g : groups_) check_recovered(g);
    }

    void check_recovered(group& g) {
        g.is = stage::closed;
        g.unanswered = 0;
        const bool exists = host().shared.holds(g.id);
        demand(g.model.may_be([&](const group_log_state& s) { return s.exists == exists; }),
               exists ? "erased stays erased" : "no group is lost");
        const recovered_log found = host().shared.describe(g.id);
        const std::vector<log_record> records = read_all(g, found);
        const auto matches = [&](const group_log_state& s) {
            return s.is_described_by(found) && s.has_all(records) && s.live_bytes() == host().log(g.id).bytes();
        };
        demand(g.model.settle(matches), "a group recovers its acknowledged bytes");
    }

    std::vector<log_record> read_all(const group& g, const recovered_log& found) {
        std::vector<log_record> all;
        while (found.base.index + all.size() < found.last_index) {
            const std::size_t before = all.size();
            host().log(g.id).read(found.base.index + before + 1, found.last_index, 10'000,
                                  [&](const std::vector<log_record>& part, const storage_error&) {
                                      all.insert(all.end(), part.begin(), part.end());
                                  });
            demand(world_.run_until([&] { return all.size() > before; }, world_.now() + 1min), "entries are readable");
        }
        return all;
    }

    void check_at_rest() {
        for (int events = 0; world_.step(); ++events) demand(events < 50'000, "cleaning ends");
        demand(host().failures.empty(), "all writes succeed");
        std::uint64_t live = 0;
        for (const group& g : groups_) {
            demand(g.unanswered == 0 && g.is != stage::opening, "each call is answered");
            demand(host().log(g.id).bytes() == g.model.newest().live_bytes(), "bytes() counts the live records");
            live += g.model.newest().live_bytes();
        }
        // Half of each tiny segment is its header, and tiny records have as much framing as data.
        const std::uint64_t bound = 4 * (2 * live + 2 * options_.slack_bytes + options_.piece_bytes) + 5 * segment_size;
        const std::uint64_t reserve = 3 * segment_size + 4 * options_.piece_bytes;
        demand(program().inner.bytes() <= bound + reserve, "the log stays bounded");
    }

    /// Groups with high ids are mostly idle, so their records grow old.
    void act(std::uint64_t calls) {
        for (; calls > 0 && box_.running() && host().failures.empty(); --calls) {
            group& g = groups_[random_.below(1 + random_.below(groups_.size()))];
            if (g.is == stage::open) use(g);
            else if (g.is == stage::closed && random_.one_in(5)) erase(g);
            else if (g.is == stage::closed) open(g);
            else if (random_.one_in(10)) close(g);
            demand(host().shared.holds(g.id) == g.model.newest().exists, "holds() counts unanswered calls");
            for (std::uint64_t events = random_.below(8); events > 0; --events) world_.step();
        }
        demand(may_fail_ || !box_.running() || host().failures.empty(), "only a disk error fails the log");
    }

    void use(group& g) {
        const std::uint64_t choice = random_.below(100);
        if (choice < 52) append(g);
        else if (choice < 70) drop(g);
        else if (choice < 90) read(g);
        else if (choice < 93) reset(g);
        else close(g);
    }

    bool has_failed(const storage_error& error) {
        demand(!error.code || host().failures.size() == 1, "the host hears of a failure once: " + error.detail);
        return error.code.failed();
    }
    unique_function<void(storage_error)> answer_to(group& g, std::uint64_t call) {
        ++g.unanswered;
        return [this, &g, call](const storage_error& error) {
            --g.unanswered;
            demand(has_failed(error) || g.model.answered(call), "answers come in order");
        };
    }

    void open(group& g) {
        g.is = stage::opening;
        host().log(g.id).open([this, &g](const recovered_log& found, const storage_error& error) {
            if (has_failed(error)) return;
            demand(g.model.newest().is_described_by(found), "open waits for the group's earlier writes");
            g.model.answered(g.model.newest().call);
            g.is = stage::open;
        });
    }

    void close(group& g) {
        host().destroy_log(g.id);
        g.is = stage::closed;
        g.unanswered = 0;
    }

    void erase(group& g) {
        host().shared.erase(g.id, [this, &g, call = g.model.erase()](const storage_error& error) {
            demand(has_failed(error) || g.model.answered(call), "answers come in order");
        });
    }

    void append(group& g) {
        const group_log_state& now = g.model.newest();
        log_batch batch{now.term + random_.below(2), node_id(random_()), {}};
        log_index index = now.last() - (random_.one_in(6) ? random_.below(now.entries.size() + 1) : 0);
        for (std::uint64_t count = random_.below(5); count > 0; --count) {
            if (random_.one_in(4)) ++batch.term;
            const std::string data = std::to_string(random_()) + std::string(random_.below(200), '.');
            batch.records.push_back({++index, batch.term, static_cast<std::uint8_t>(random_()),
                                     shared_bytes::copy_of(random_.one_in(10) ? "" : data)});
        }
        host().log(g.id).append(batch, answer_to(g, g.model.append(batch)));
    }

    /// The new base may be before the old one, or just below 2^32.
    void reset(group& g) {
        const std::uint64_t near = random_.one_in(5) ? 0xffff'fff0 : g.model.newest().last().value;
        const log_position at{log_index(std::max<std::uint64_t>(near, 21) + 10 - random_.below(30)),
                              g.model.newest().term + 1};
        const node_id vote(random_());
        host().log(g.id).reset(at, at.term, vote, answer_to(g, g.model.reset(at, at.term, vote)));
    }

    void drop(group& g) {
        const group_log_state& durable = g.model.acknowledged();
        if (durable.entries.empty()) return;
        const log_record to = durable.entries[random_.below(durable.entries.size())].record;
        if (g.model.may_be([&](const group_log_state& s) { return !s.has_all({&to, 1}); })) return;
        g.model.drop({to.index, to.term});
        host().log(g.id).drop_prefix({to.index, to.term});
    }

    void read(group& g) {
        const group_log_state& durable = g.model.acknowledged();
        const log_index from = durable.base.index + random_.below(durable.entries.size() + 2);
        const log_index to = from + random_.below(20);
        const auto lacks = [from](const group_log_state& s) { return !s.has(from); };
        auto judge = [=, this, &g, was_lacking = g.model.may_be(lacks)](const std::vector<log_record>& records,
                                                                        const storage_error& error) {
            --g.unanswered;
            if (error.code == errc::not_found)
                return demand(was_lacking || g.model.may_be(lacks), "a read finds its entry");
            if (error.code) return demand(may_fail_, "a read succeeds: " + error.detail);
            demand(!records.empty() && records.back().index <= to, "a read keeps to its range");
            for (std::size_t i = 0; i < records.size(); ++i) demand(records[i].index == from + i, "a read has no gap");
            demand(g.model.may_be([&](const group_log_state& s) { return s.has_all(records); }),
                   "a read returns current entries");
        };
        ++g.unanswered;
        host().log(g.id).read(from, to, random_.below(2000), judge);
    }

    random_generator random_;
    storage::shared_log_options options_;
    std::deque<group> groups_;
    bool may_fail_ = false;  ///< a disk error is armed, or has happened
    world world_;
    links cables_{world_};
    sim_network network_{world_, cables_};
    machine box_{world_, cables_, network_, nullptr, node_id(1)};
};

void run_seeds(std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        CAPTURE(seed);
        REQUIRE_NOTHROW(random_run(seed).run());
    }
}

}  // namespace

TEST_CASE("a shared log keeps each group's acknowledged writes through crashes, cleaning and erasures") {
    run_seeds(1, 60);
}
