// Files that are built in staging before they are committed.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/mirror/large/draft_files.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;

namespace {

/// Each chunk is four equal letters. Fetching one that is not in `arrived` never ends.
struct letter_exchange {
    using id = std::uint64_t;

    static content::chunk_ref ref(char letter) { return {sha256(as_bytes(std::string(4, letter))), 4}; }
    static result<shared_bytes> read(const std::string& letters, const content_hash& hash) {
        for (const char letter : letters)
            if (ref(letter).hash == hash) return shared_bytes::copy_of(std::string(4, letter));
        return make_error_code(errc::corrupt);
    }

    bool is_full() const { return full; }
    id ensure(const std::vector<content::chunk_ref>& chunks, node_id, task done) {
        if (std::ranges::all_of(chunks, [this](const auto& c) { return read(arrived, c.hash).has_value(); })) done();
        else ++fetches;
        return 1;
    }
    void cancel(id) { --fetches; }
    template <class Job, class Done>
    void stream_chunks(lane on, const std::vector<content_hash>& hashes, Job job, Done done) {
        auto read_all = [letters = intact, hashes, run = std::move(job)]() mutable {
            std::size_t at = 0;
            return run([&] { return read(letters, hashes.at(at++)); });
        };
        offload(rt, on, std::move(read_all), std::move(done));
    }

    sim::sim_runtime& rt;
    std::string arrived = "abcdef", intact = "abcdef";
    bool full = false;
    int fetches = 0;
};

struct draft_world : disk_world {
    using drafts_type = draft_files<sim::sim_runtime, files, letter_exchange>;

    static std::vector<content::chunk_ref> refs(std::string_view letters) {
        std::vector<content::chunk_ref> all;
        for (const char letter : letters) all.push_back(letter_exchange::ref(letter));
        return all;
    }
    void announce(std::uint64_t first, std::string_view letters, node_id peer = node_id(2)) {
        drafts.announced(peer, first, refs(letters));
    }
    /// The content of the draft that a file of these chunks gets, or "none".
    std::string take(std::string_view letters) {
        std::optional<drafts_type::begun_file> taken;
        drafts.take(refs(letters), [&](drafts_type::begun_file file) { taken = std::move(file); });
        wait(100ms);
        if (!taken.value().builder) return "none";
        CHECK(taken->builder->bytes() == 4 * taken->chunks);
        return taken->chunks == 0 ? "" : staging().at(taken->builder->name());
    }

    letter_exchange exchange{box().system()->runtime};
    drafts_type drafts{exchange.rt, fs(), exchange, root(), "draft-", /*piece_bytes=*/8};
};

}  // namespace

TEST_CASE("a draft goes only to a file that begins with its chunks, and only once") {
    draft_world w;
    w.announce(0, "ab");
    w.announce(2, "c");
    w.wait(100ms);
    CHECK(w.take("abd") == "none");
    CHECK(w.take("ab") == "none");
    CHECK(w.take("abcd") == "aaaabbbbcccc");
    CHECK(w.take("abcd") == "none");
}

TEST_CASE("a draft ends at a gap in the announcements, and takes none of another peer") {
    draft_world w;
    w.announce(0, "ab");
    w.announce(2, "f", node_id(3));
    w.announce(3, "d");
    w.wait(100ms);
    CHECK(w.take("abcd") == "aaaabbbb");
}

TEST_CASE("a draft is taken after its running write, without waiting for further chunks") {
    draft_world w;
    w.exchange.arrived = "ab";
    w.announce(0, "abcd");
    if (GENERATE(false, true)) w.wait(100ms);
    CHECK(w.take("abcde") == "aaaabbbb");
    CHECK(w.exchange.fetches == 0);
}

TEST_CASE("a draft with a damaged chunk is deleted, also if a build waits for it") {
    draft_world w;
    w.exchange.intact = "a";
    w.announce(0, "ab");
    if (GENERATE(false, true)) w.wait(100ms);
    CHECK(w.take("abc") == "none");
    CHECK(w.staging().empty());
}

TEST_CASE("a draft that nobody takes is deleted after a minute, or soon if the disk is full") {
    draft_world w;
    w.exchange.arrived = "ab";
    w.announce(0, "abc");
    w.wait(55s);
    CHECK(w.staging().size() == 1);
    w.exchange.full = GENERATE(false, true);
    w.wait(w.exchange.full ? 2s : 7s);
    CHECK(w.staging().empty());
    CHECK(w.exchange.fetches == 0);
}

TEST_CASE("drafts make room when asked, also during a write") {
    draft_world w;
    w.announce(0, "ab");
    w.wait(100ms);
    w.announce(0, "cd");
    w.drafts.discard_all();
    w.wait(100ms);
    CHECK(w.staging().empty());
}

TEST_CASE("the number of drafts is limited") {
    draft_world w;
    for (const char* letter : {"a", "b", "c", "d", "e", "f"}) w.announce(0, letter);
    w.wait(100ms);
    CHECK(w.staging().size() == draft_world::drafts_type::drafts_max);
}
