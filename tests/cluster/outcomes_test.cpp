// A new release of the user's program cannot change the past, and a harmless one starts.
#include <tests/cluster/nodes.hpp>

#include <cereal/types/chrono.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/unordered_map.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>

using namespace cluster_test;
using Catch::Matchers::Contains;

namespace {

/// Accepts an order up to a limit, and books it with a fee that no answer shows.
template <long Limit = 100, long Fee = 1, class Units = long, class Map = std::map<long, long>>
struct orders {
    using command = Units;
    using answer = bool;
    Map booked;

    answer apply(command units) {
        if (units > Limit) return false;
        booked[static_cast<long>(units)] += Fee;
        return true;
    }
    void serialize(auto& ar) { ar(booked); }
};
using hashed_orders = orders<100, 1, long, std::unordered_map<long, long>>;

/// Writes the bytes of orders<> by hand, in the order of a hash table.
struct listed_orders : hashed_orders {
    void save(auto& ar) const {
        ar(cereal::make_size_tag(static_cast<cereal::size_type>(booked.size())));
        for (const auto& [units, fee] : booked) ar(units, fee);
    }
    void load(auto& ar) { ar(booked); }
    void serialize() = delete;
};

/// A proper second version: a new field of the answer, and one of the state that old commands leave alone.
template <long Limit>
struct orders_2 {
    static constexpr std::uint32_t version = 2;
    using command = long;
    struct answer {
        bool accepted = false;
        std::uint64_t count = 0;
        void serialize(auto& ar) {
            ar(accepted);
            if (ar.version() >= 2) ar(count);
        }
    };
    orders<Limit> old;
    std::uint64_t discounts = 0;

    answer apply(command units) { return {old.apply(units), old.booked.size()}; }
    void serialize(auto& ar) {
        ar(old);
        if (ar.version() >= 2) ar(discounts);
    }
};

/// A second version that has no sessions, and so need not keep the first one's answer.
struct counted_orders : orders<> {
    static constexpr std::uint32_t version = 2;
    using answer = std::uint64_t;
    answer apply(command units) { return orders::apply(units) ? booked.size() : 0; }
};

/// Its serialize() may run only on a copy or on a new state.
struct totalled_orders : orders<> {
    long total = 0;
    answer apply(command units) { return (total += units) <= 180 && orders::apply(units); }
    void serialize(auto& ar) {
        ar(booked, lockstep::derived(total));
        for (const auto& [units, count] : booked) total += units * count;
    }
};

struct shouting_diary : diary<> {
    answer apply(const command& line) { return diary::apply(line + "!"); }
};

struct stamps {
    using command = long;
    using answer = bool;
    std::vector<std::chrono::steady_clock::time_point> times;

    answer apply(command count) {
        times.resize(static_cast<std::size_t>(count), std::chrono::steady_clock::now());
        return true;
    }
    void serialize(auto& ar) { ar(times); }
};

std::map<std::string, std::string> files_in(const std::string& directory) {
    std::map<std::string, std::string> all;
    for (const auto& item : std::filesystem::recursive_directory_iterator(directory)) {
        std::ifstream file(item.path(), std::ios::binary);
        if (item.is_regular_file()) all[item.path()].assign(std::istreambuf_iterator<char>(file), {});
    }
    return all;
}

/// The directory of a lone node that has taken orders.
struct shop {
    nodes n{1};
    cluster_options options = n.options(1);

    /// `small_orders` make the state too large to be hashed after each batch.
    template <class Machine = orders<>>
    auto open(long small_orders = 0) {
        auto node = n.started<Machine>(options);
        for (long i = 0; i < small_orders; ++i) node->async_apply(-i, [](error_code, auto) {});
        for (const long units : {10, 80, 90}) get(node->async_apply(units, use_future));
        return node;
    }
    /// Empty if the program starts.
    template <class Machine>
    std::string refusal() {
        const auto before = files_in(options.directory);
        const auto node = n.make<Machine>(options);
        if (!error_of(node->async_start(use_future))) {
            get(node->async_read([](const Machine&) {}, use_future));
            return {};
        }
        get(node->async_stop(use_future));
        CHECK((files_in(options.directory) == before));
        return node->failure();
    }
};

}  // namespace

TEST_CASE("a changed rule is refused at the first entry that it answers differently, and the former program starts") {
    shop s;
    s.open();
    const std::string why = s.refusal<orders<50>>();
    CHECK_THAT(why, Contains("another answer to entry 5 ") && Contains("`version`"));
    CHECK_THAT(s.refusal<orders_2<50>>(), Contains("another answer to entry 5 "));
    CHECK(s.refusal<orders<>>().empty());
    CHECK(s.refusal<orders<95>>().empty());
}

TEST_CASE("a changed rule that shows only in the state is refused") {
    shop s;
    s.open(GENERATE(0, 1000));
    CHECK_THAT((s.refusal<orders<100, 2>>()), Contains("another state after entry"));
}

TEST_CASE("an outcome is on the disk before its command is answered") {
    shop s;
    const auto running = s.open();
    // The copy is what a kill would leave.
    s.options.directory += "-killed";
    s.options.state_moved = true;
    std::filesystem::copy(s.n.directory(1), s.options.directory, std::filesystem::copy_options::recursive);
    const auto changed = s.n.make<orders<85>>([&] {
        s.options.listen = s.n.address(2);
        s.options.founders.clear();
        return s.options;
    }());
    CHECK(error_of(changed->async_start(use_future)) == errc::machine_failed);
    CHECK_THAT(changed->failure(), Contains("another answer"));
}

TEST_CASE("another type under the same version is refused, in the log and in a snapshot") {
    using retyped_state = orders<100, 1, long, std::map<long, double>>;
    shop s;
    if (const auto node = s.open(); GENERATE(false, true)) get(node->async_snapshot(use_future));
    CHECK_THAT((s.refusal<orders<100, 1, double>>()), Contains("changed the command of version 1") && Contains("f64"));
    CHECK_THAT(s.refusal<retyped_state>(), Contains("changed the state of version 1"));
    remove_outcomes(s.options.directory);
    const bool has_snapshot = std::filesystem::exists(s.options.directory + "/snapshot");
    CHECK(s.refusal<retyped_state>().empty() != has_snapshot);
}

TEST_CASE("other containers, another way to write them, and a proper new version all start") {
    shop s;
    const long small_orders = GENERATE(20, 1000);
    get(s.open<hashed_orders>(small_orders)->async_snapshot(use_future));
    s.open<listed_orders>(2 * small_orders);
    s.open<hashed_orders>(3 * small_orders);
    s.open<orders<>>();
    s.open<orders_2<100>>();
    CHECK(s.refusal<orders_2<100>>().empty());
    CHECK_FALSE(s.refusal<orders_2<85>>().empty());
}

TEST_CASE("a version with another answer starts again and again") {
    shop s;
    s.open();
    for (int run = 0; run < 3; ++run) s.open<counted_orders>();
    CHECK(s.refusal<counted_orders>().empty());
}

TEST_CASE("hashing a state does not change it") {
    shop s;
    const auto node = s.open<totalled_orders>();
    CHECK(get(node->async_read([](const totalled_orders& o) { return o.total; }, use_future)) == 180);
}

TEST_CASE("a directory without outcomes starts, and is protected from then on") {
    shop s;
    s.open();
    remove_outcomes(s.options.directory);
    CHECK(s.refusal<orders<85>>().empty());
    CHECK_FALSE(s.refusal<orders<>>().empty());
}

TEST_CASE("a snapshot ends the need for the outcomes before it") {
    shop s;
    for (int run = 0; run < 5; ++run) s.open();
    get(s.open()->async_snapshot(use_future));
    CHECK(s.refusal<orders<50>>().empty());
    get(s.open()->async_snapshot(use_future));
    const auto is_outcomes = [](const auto& file) { return file.first.contains("/outcomes-"); };
    CHECK(std::ranges::count_if(files_in(s.options.directory), is_outcomes) <= 4);
}

TEST_CASE("nodes whose states differ tell so, although their answers agree") {
    nodes small(3), large(3);
    std::vector<std::unique_ptr<cluster<stamps>>> all;
    for (nodes* n : {&small, &large}) {
        for (std::uint64_t id = 1; id <= 3; ++id) all.push_back(n->started<stamps>(n->options(id)));
        get(all.back()->async_apply(n == &small ? 1 : 10'000, use_future));
    }
    CHECK(small.reports_soon("differ at log index"));
    CHECK(large.reports_soon("differ at log index"));
}

TEST_CASE("a node that saves a snapshot at a state mark compares its state afterwards") {
    nodes n(2);
    const auto sound = n.started<diary<>>(n.options(1));
    const auto odd = n.started<shouting_diary>(n.options(2));
    get(odd->async_apply(std::string(10'000, 'a'), use_future));
    save_gate.close();
    auto saved = odd->async_snapshot(use_future);
    save_gate.await_visitors(1);
    const log_index before_mark = get(odd->async_status(use_future)).applied;
    get(odd->async_wait_status([=](const cluster_status& s) { return s.applied > before_mark; }, use_future));
    CHECK_FALSE(n.reported("differ at log index"));
    save_gate.open();
    get(std::move(saved));
    CHECK(n.reports_soon("differ at log index"));
}

TEST_CASE("another command under a used request number is an error, also after a snapshot") {
    shop s;
    auto node = s.open();
    const client_id client = get(node->async_open_session(use_future));
    CHECK(get(node->async_apply_once({client, 1}, 12, use_future)));
    if (GENERATE(false, true)) {
        get(node->async_snapshot(use_future));
        node.reset();
        node = s.n.started<orders<>>(s.options);
    }
    CHECK(error_of(node->async_apply_once({client, 1}, 20, use_future)) == errc::invalid_argument);
    CHECK(get(node->async_apply_once({client, 1}, 12, use_future)));
    CHECK(get(node->async_read([](const orders<>& o) { return o.booked.size(); }, use_future)) == 4);
}
