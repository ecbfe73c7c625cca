// Which fetches end without their data, and which overtake others.
#include <tests/transfer/exchange_fixture.hpp>

using namespace node_test;

namespace {

/// Has no files, so all chunks go into the packs. The test decides when a record becomes durable.
struct only_packs final : content::plain_files {
    using chunk_list = std::vector<content::chunk_ref>;

    bool concerns(std::uint64_t size) const override { return size >= thin_bytes_min; }
    bool has_budget() const override { return !keeps_all; }
    void receive(std::uint64_t, const content_hash&, chunk_list chunks, node_id,
                 unique_function<void(chunk_list)> done) override {
        done(std::move(chunks));
    }
    void record_committed(log_position, unique_function<void()> done) override { recorded = std::move(done); }

    bool holds(const content_hash&) override { return false; }
    bool may_hold(const content_hash&) override { return false; }
    std::shared_ptr<content::file_reads> locate(std::span<const content_hash>) override { return nullptr; }
    bool would_be_thin(const content::file_label&) override { return false; }
    void expect(const content_hash&, const content::file_label&) override {}
    bool take_ahead(node_id, const content::file_label&, std::optional<std::uint64_t>,
                    std::span<const content::chunk_ref>) override {
        return false;
    }
    std::optional<std::uint64_t> drafted(std::uint64_t) const override { return std::nullopt; }
    std::uint64_t bytes_missing() const override { return 0; }
    void cancel(std::uint64_t) override {}
    bool is_ready() const override { return true; }
    std::uint64_t old_bytes() const override { return 0; }
    std::uint64_t bytes_of(const content_hash&) override { return 0; }
    void begin_collection() override {}
    bool collects() const override { return false; }
    content::pack_need need_of(const content_hash&, std::uint64_t) override { return content::pack_need::whole; }
    bool covers(const content_hash&) override { return false; }
    void collect(std::vector<content_hash>, bool, unique_function<void(bool)> done) override { done(false); }

    std::uint64_t thin_bytes_min = 1;
    bool keeps_all = false;
    unique_function<void()> recorded;
};

/// Node 1 fetches a content whose chunks do not arrive.
struct stalled_fetch {
    stalled_fetch() {
        exchange.use_files(files);
        w.silence(2);
    }
    std::uint64_t begin() {
        return exchange.ensure(wanted.manifest, node_id(2), [this] { has_ended = true; });
    }

    only_packs files;
    exchange_world w{2};
    exchange_world::node::exchange_type& exchange = *w[1].exchange;
    made_content wanted = make_content(1, 10);
    log_position entry{log_index(7), term(1)};
    bool has_ended = false;
};

}  // namespace

TEST_CASE("the fetch for a committed entry ends once the commit is recorded, and makes the node no holder") {
    stalled_fetch f;
    const std::uint64_t writers_fetches = GENERATE(0U, 100U);
    for (std::uint64_t i = 0; i < writers_fetches; ++i)
        f.exchange.excuse(f.exchange.ensure(make_content(100 + i, 1).name, no_node, [] {}));
    f.exchange.handle(node_id(2), prepare_query{5, f.wanted.manifest});
    f.w[1].answering = [] { FAIL("the prepare is answered"); };
    f.exchange.excuse(f.begin(), f.entry);
    REQUIRE(f.w.settle());
    CHECK_FALSE(f.has_ended);
    REQUIRE(bool(f.files.recorded));
    f.files.recorded();
    CHECK(f.has_ended);
    CHECK_FALSE(f.exchange.complete(f.wanted.manifest));
}

TEST_CASE("the next fetch of a content that has passed keeps its source") {
    stalled_fetch f;
    f.exchange.excuse(f.begin(), f.entry);
    REQUIRE(f.w.settle());
    f.files.recorded();
    f.exchange.ensure(f.wanted.name, no_node, [] {});
    REQUIRE(f.w.settle());
    CHECK(f.exchange.progress(1).at(0).source == node_id(2));
}

TEST_CASE("other fetches wait for the chunks that go into packs") {
    stalled_fetch f;
    SECTION("an undecided entry") { f.begin(); }
    SECTION("the writer") { f.exchange.excuse(f.begin()); }
    SECTION("a node that keeps all spares") {
        f.files.keeps_all = true;
        f.exchange.excuse(f.begin(), f.entry);
    }
    SECTION("a file that is always stored twice") {
        f.files.thin_bytes_min = 1 << 20;
        f.exchange.excuse(f.begin(), f.entry);
    }
    REQUIRE(f.w.settle());
    CHECK_FALSE((f.has_ended || f.files.recorded));
}

TEST_CASE("a short content does not wait for a long one") {
    exchange_world w(2);
    const made_content film = make_content(1, 200, 50'000), letter = make_content(1000, 2, 50'000);
    REQUIRE((w[2].put(film.all()) && w[2].put(letter.all())));
    std::uint64_t left = 0;
    w[1].exchange->ensure(film.manifest, node_id(2), [] {});
    w[1].exchange->ensure(letter.manifest, node_id(2), [&] { left = w[1].exchange->bytes_missing(); });
    REQUIRE(w.settle());
    CHECK(left > 5'000'000);
}
