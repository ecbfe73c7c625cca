// Random damage to the log of a host. Afterwards each group has all its answered writes, or is marked.
#include <tests/sim/kept_log.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

class damaged_run : testing::kept_log {
public:
    explicit damaged_run(std::uint64_t seed) : kept_log(seed, std::uint64_t{4096} << seed % 6) {}

    void run() {
        for (int round = 0; round < 4; ++round) {
            CAPTURE(round);
            work(random.between(1, 150));
            rest();
            if (random.one_in(4)) damage_while_running();
            else damage_between_runs();
            for (const auto& [group, model] : models)
                if (is_doubted(group)) erase(group);
            REQUIRE(settle());
        }
    }

private:
    enum class harm : std::uint8_t { bit, header_bit, zeros, noise, unreadable, cut, removed };

    /// Groups with high ids are mostly idle, so cleaning copies their records.
    void work(std::uint64_t calls) {
        for (; calls > 0; --calls) {
            const group_id group(random.below(1 + random.below(8)));
            const testing::group_log_state& now = models[group].newest();
            const std::uint64_t choice = random.below(40), some = random.below(now.entries.size() + 1);
            const std::size_t bytes = random.below(600);
            if (choice == 0) erase(group);
            else if (choice < 8 && some != 0) drop(group, now.base.index + some);
            else if (choice < 16) append(group, 1, bytes, some);
            else append(group, random.below(4), bytes);
            history_[group].push_back(models[group].newest());
            if (calls == 1 || random.one_in(2)) REQUIRE(settle());
        }
    }

    void damage(harm how) {
        std::vector<std::pair<std::string, inode_ptr>> segments;
        for (const auto& [name, file] : box.disk().find(segments_path)->entries)
            if (name.starts_with("wal-") && !file->content.empty()) segments.emplace_back(name, file);
        const auto& [name, file] = segments[random.below(1 + random.below(segments.size()))];
        const std::uint64_t end = storage::detail::wal_data_end(file->content, 1);
        const std::uint64_t range = random.one_in(4) ? std::min<std::uint64_t>(end, 300) : end;
        const std::uint64_t at =
            how == harm::header_bit ? random.below(std::min<std::uint64_t>(end, 48)) : end - 1 - random.below(range);
        const std::uint64_t sector = at - at % 512;
        byte_buffer junk(std::min(std::uint64_t{512} << random.below(5), file->content.size() - sector));
        if (how == harm::noise) std::ranges::generate(junk, [this] { return static_cast<std::byte>(random()); });
        switch (how) {
            case harm::bit:
            case harm::header_bit: file->altered[at] = std::byte{1} << random.below(8); break;
            case harm::zeros:
            case harm::noise: file->alter(sector, junk); break;
            case harm::unreadable: file->unreadable.insert(at / sector_bytes); break;
            case harm::cut: cut(name, at); break;
            case harm::removed: remove(segments_path, name); break;
        }
    }

    void damage_between_runs() {
        const bool stops = random.one_in(2);
        stops ? stop() : crash();
        const auto how = static_cast<harm>(random.below(7));
        CAPTURE(stops, how);
        damage(how);
        for (std::uint64_t crashes = random.below(4); crashes > 0; --crashes) {
            start(random.between(1, 40));
            crash();
        }
        const std::size_t doubted = restart_and_check();
        if (is_first_damage_ && how == harm::header_bit) CHECK(doubted == 0);
        if (is_first_damage_ && how == harm::bit && stops) CHECK(doubted <= 1);
        is_first_damage_ = false;
        crash();
        CHECK(restart_and_check() == doubted);
    }

    /// The writes of a group that the damage cannot have hit make the cleaner pass it.
    void damage_while_running() {
        damage(random.one_in(2) ? harm::bit : harm::zeros);
        is_first_damage_ = false;
        if (random.one_in(2))
            for (const auto& [group, model] : models) entries_of(group);
        const group_id busy(100);
        for (std::uint64_t count = random.between(5, 60); count > 0; --count) {
            append(busy, 1, 3000);
            erase(busy);
            REQUIRE(settle());
        }
        crash();
        restart_and_check();
    }

    /// Returns the number of marked groups.
    std::size_t restart_and_check() {
        const bool has_started = start();
        INFO(failure.detail);
        REQUIRE(has_started);
        std::size_t doubted = 0;
        for (const auto& each : models) {
            const group_id group = each.first;
            CAPTURE(group.value);
            if (!is_doubted(group)) {
                REQUIRE(is_whole(group));
                continue;
            }
            ++doubted;
            const std::vector<log_record> kept = entries_of(group);
            REQUIRE(std::ranges::any_of(history_[group], [&](const auto& once) { return once.has_all(kept); }));
        }
        return doubted;
    }

    std::map<group_id, std::vector<testing::group_log_state>> history_;
    bool is_first_damage_ = true;
};

}  // namespace

TEST_CASE("after any damage, a group is whole, or is marked and keeps a part of a log that it once had") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        CAPTURE(seed);
        damaged_run(seed).run();
    }
}
