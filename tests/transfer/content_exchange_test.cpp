// Fetching, serving and preparing contents, with stores on real disks and a network that loses and forges messages.
#include <tests/transfer/exchange_fixture.hpp>

#include <tests/storage/storage_fixture.hpp>

#include <filesystem>

using namespace node_test;
using namespace std::chrono_literals;

namespace {

/// Counts the calls of a completion callback.
struct told {
    std::function<void()> once() {
        return [this] { ++times; };
    }
    int times = 0;
};

/// Flips one byte in every thousand in the packs of a node.
void damage_packs(exchange_world::node& n) {
    for (const auto& file : std::filesystem::directory_iterator(n.chunk_directory())) {
        if (file.path().extension() == ".index") continue;
        std::string bytes = lockstep::testing::slurp(file.path().string());
        for (std::size_t at = 600; at < bytes.size(); at += 1000) bytes[at] = static_cast<char>(bytes[at] ^ 0x55);
        std::fstream(file.path(), std::ios::in | std::ios::out | std::ios::binary)
            .write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    }
}

}  // namespace

TEST_CASE("a content is fetched with one request for each chunk") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    REQUIRE(w[2].put(c.all()));
    told t;
    std::size_t asked = 0;
    SECTION("by its manifest") {
        w[1].exchange->ensure(c.manifest, node_id(2), t.once());
        asked = 10;
    }
    SECTION("by the hash of its manifest") {
        w[1].exchange->ensure(c.name, node_id(2), t.once());
        asked = 11;
    }
    SECTION("as chunks") {
        w[1].exchange->ensure(c.refs(), node_id(2), t.once());
        asked = 10;
    }
    SECTION("without a preferred source") {
        w[1].exchange->ensure(c.manifest, no_node, t.once());
        asked = 10;
    }
    CHECK(t.times == 0);
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].chunks_asked == asked);
    for (const auto& chunk : c.chunks) CHECK(w[1].store->holds(chunk.hash));
    CHECK(w[1].exchange->bytes_missing() == 0);
}

TEST_CASE("a fetched content is durable when its callback runs") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    REQUIRE(w[2].put(c.all()));
    bool durable = false;
    w[1].exchange->ensure(c.manifest, node_id(2), [&] {
        w.loop().post([&] {
            w[1].restart();
            durable = w[1].has_all(c);
        });
    });
    REQUIRE(w.settle());
    CHECK(durable);
}

TEST_CASE("a long list of chunks is fetched in pieces, followed by the chunks") {
    exchange_world w(2);
    const made_content c = make_content(1, 700, 50);
    REQUIRE(!c.lists.empty());
    REQUIRE(w[2].put(c.all()));
    told t;
    SECTION("by its manifest") { w[1].exchange->ensure(c.manifest, node_id(2), t.once()); }
    SECTION("by the hash of its manifest") { w[1].exchange->ensure(c.name, node_id(2), t.once()); }
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].has_all(c));
    CHECK(w[1].exchange->complete(c.manifest));
    CHECK(w[1].chunks_asked <= c.all().size());
}

TEST_CASE("a request for a stored content completes without asking a peer") {
    exchange_world w(2);
    const made_content c = make_content(1, 100);
    REQUIRE(w[1].put(c.all()));
    CHECK(!w[1].exchange->complete(c.manifest));
    told t;
    w[1].exchange->ensure(c.name, node_id(2), t.once());
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    w[1].exchange->ensure(c.refs(), node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == 3);
    CHECK(w[1].chunks_asked == 0);
    CHECK(w[1].exchange->complete(c.manifest));
}

TEST_CASE("other peers are asked if the preferred source lacks a content") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    REQUIRE(w[3].put(c.all()));
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].queries_to[node_id(2)] > 0);
}

TEST_CASE("a content that no peer has is requested periodically until one has it") {
    exchange_world w(2);
    const made_content c = make_content(1, 3);
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.pass(10s));
    CHECK(t.times == 0);
    const auto asked = w[1].queries_to[node_id(2)];
    CHECK(asked >= 5);
    CHECK(asked <= 40);
    REQUIRE(w[2].put(c.all()));
    REQUIRE(w.pass(2s));
    CHECK(t.times == 1);
}

TEST_CASE("a read detects a damaged chunk and does not return it, and the chunk is fetched again") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    for (const std::uint64_t i : {1u, 3u}) REQUIRE(w[i].put(c.all()));
    damage_packs(w[1]);
    std::size_t unread = 0;
    std::vector<content_hash> names;
    for (const auto& chunk : c.chunks) names.push_back(chunk.hash);
    w[1].exchange->read_chunks(names, [&](std::vector<std::optional<shared_bytes>> read) {
        for (const auto& bytes : read) unread += !bytes;
    });
    REQUIRE(w.settle());
    REQUIRE(unread > 0);

    told t;
    w[1].exchange->ensure(c.refs(), node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].chunks_asked >= unread);
    std::size_t right = 0;
    w[1].exchange->read_chunks(names, [&](std::vector<std::optional<shared_bytes>> read) {
        for (std::size_t i = 0; i < read.size(); ++i) right += read[i] && *read[i] == c.chunks[i].bytes;
    });
    REQUIRE(w.settle());
    CHECK(right == c.chunks.size());
}

TEST_CASE("a job that streams chunks has every damaged one forgotten") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    REQUIRE(w[1].put(c.all()));
    damage_packs(w[1]);
    std::vector<content_hash> names;
    for (const auto& chunk : c.chunks) names.push_back(chunk.hash);
    std::size_t unread = 0;
    const auto count_unread = [&](auto next) {
        std::size_t count = 0;
        for (std::size_t i = 0; i < names.size(); ++i) count += !next();
        return count;
    };
    w[1].exchange->stream_chunks(lane::large, names, count_unread, [&](std::size_t count) { unread = count; });
    REQUIRE(w.settle());
    REQUIRE(unread > 1);
    CHECK(w[1].store->status().damaged == unread);
}

TEST_CASE("a peer whose chunk is damaged answers that it lacks the chunk") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    for (const std::uint64_t i : {2u, 3u}) REQUIRE(w[i].put(c.all()));
    damage_packs(w[2]);
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].has_all(c));
    CHECK(w[1].queries_to[node_id(3)] > 0);
}

TEST_CASE("fresh chunks are served without a read of the packs, until newer pieces displace them") {
    const bool is_displaced = GENERATE(false, true);
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    for (const std::uint64_t i : {2u, 3u}) REQUIRE(w[i].put(c.all()));
    w[2].exchange->fresh().add(c.all());
    for (std::size_t i = is_displaced ? 0 : 1; i < lockstep::detail::fresh_chunks::pieces_max; ++i)
        w[2].exchange->fresh().add({});
    damage_packs(w[2]);
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(w[1].has_all(c));
    CHECK((w[2].store->status().damaged != 0) == is_displaced);
}

TEST_CASE("chunks with wrong bytes are discarded and requested from other peers") {
    exchange_world w(3);
    const made_content c = make_content(1, 5);
    for (const std::uint64_t i : {2u, 3u}) REQUIRE(w[i].put(c.all()));
    w[2].forge = [](chunk_answer& a) {
        for (auto& chunk : a.chunks) chunk = shared_bytes::copy_of("something else");
    };
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.settle());  // fails if the same peer is asked forever
    CHECK(t.times == 1);
    CHECK(w[1].has_all(c));
    CHECK(!w[1].store->holds(sha256(as_bytes("something else"))));
}

TEST_CASE("if the only peer sends wrong bytes, it is asked again after a pause") {
    exchange_world w(2);
    const made_content c = make_content(1, 5);
    REQUIRE(w[2].put(c.all()));
    w[2].forge = [](chunk_answer& a) {
        for (auto& chunk : a.chunks) chunk = shared_bytes::copy_of("something else");
    };
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.pass(10s));
    CHECK(w[1].queries_to[node_id(2)] <= 40);
    w[2].forge = nullptr;
    REQUIRE(w.pass(2s));
    CHECK(t.times == 1);
}

TEST_CASE("an answer is ignored if it is unsolicited or has the wrong number of chunks") {
    exchange_world w(2);
    const made_content c = make_content(1, 3);
    w[1].exchange->handle(node_id(2), chunk_answer{1, {c.chunks[0].bytes}});
    REQUIRE(w.settle());
    CHECK(!w[1].store->holds(c.chunks[0].hash));
    REQUIRE(w[2].put(c.all()));
    w[2].forge = [](chunk_answer& a) { a.chunks.pop_back(); };
    told t;
    w[1].exchange->ensure(c.refs(), node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == 0);
    w[2].forge = nullptr;
    REQUIRE(w.pass(12s));  // the query times out as if it had no answer
    CHECK(t.times == 1);
}

TEST_CASE("cancelling one of two requests for the same chunks does not affect the other") {
    exchange_world w(2);
    const made_content c = make_content(1, 5);
    told first;
    told second;
    const auto a = w[1].exchange->ensure(c.manifest, node_id(2), first.once());
    const auto b = w[1].exchange->ensure(c.refs(), node_id(2), second.once());
    REQUIRE(w.settle());
    w[1].exchange->cancel(a);
    w[1].exchange->cancel(a);
    CHECK(w[1].exchange->bytes_missing() > 0);
    REQUIRE(w[2].put(c.all()));
    REQUIRE(w.pass(2s));
    CHECK(first.times == 0);
    CHECK(second.times == 1);
    w[1].exchange->cancel(b);
}

TEST_CASE("a cancelled request causes no more queries") {
    exchange_world w(2);
    const made_content c = make_content(1, 5);
    told t;
    SECTION("by its manifest") { w[1].exchange->cancel(w[1].exchange->ensure(c.manifest, node_id(2), t.once())); }
    SECTION("by its manifest, when that is stored") {
        const auto ticket = w[1].exchange->ensure(c.manifest, node_id(2), t.once());
        REQUIRE(w.settle());
        w[1].exchange->cancel(ticket);
    }
    SECTION("by the hash of its manifest") {
        w[1].exchange->cancel(w[1].exchange->ensure(c.name, node_id(2), t.once()));
    }
    SECTION("as chunks") { w[1].exchange->cancel(w[1].exchange->ensure(c.refs(), node_id(2), t.once())); }
    CHECK(w[1].exchange->bytes_missing() == 0);
    const auto asked = w[1].chunks_asked;
    REQUIRE(w[2].put(c.all()));
    REQUIRE(w.pass(20s));
    CHECK(w[1].chunks_asked == asked);
    CHECK(t.times == 0);
}

TEST_CASE("a transfer resumes after a lost connection without fetching any chunk twice") {
    exchange_world w(2);
    const made_content c = make_content(1, 40, 100000);  // needs several answers
    REQUIRE(w[2].put({c.chunks.begin(), c.chunks.begin() + 20}));
    REQUIRE(w[2].put({c.chunks.begin() + 20, c.chunks.end()}));
    told t;
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    const auto held = [&] {
        std::size_t count = 0;
        for (const auto& chunk : c.chunks) count += w[1].store->holds(chunk.hash);
        return count;
    };
    w[2].forge = [&](chunk_answer&) { w[2].bulk_is_full = true; };  // only the first answer is sent
    REQUIRE(w.settle());
    w.cut(1, 2);
    w[2].forge = nullptr;
    w[2].bulk_is_full = false;
    REQUIRE(w.pass(30s));
    CHECK(t.times == 0);
    const std::size_t here = held();
    REQUIRE(here > 0);
    REQUIRE(here < c.chunks.size());

    const auto asked = w[1].chunks_asked;
    w.connect(1, 2);
    REQUIRE(w.settle());
    CHECK(t.times == 1);
    CHECK(w[1].chunks_asked - asked == c.chunks.size() - here);
}

TEST_CASE("answers wait while the bulk channel is full, and reconnections do not stall the transfer") {
    exchange_world w(2);
    const made_content c = make_content(1, 40, 100000);
    REQUIRE(w[2].put({c.chunks.begin(), c.chunks.begin() + 20}));
    REQUIRE(w[2].put({c.chunks.begin() + 20, c.chunks.end()}));
    w[2].bulk_is_full = true;
    told t;
    w[1].exchange->ensure(c.refs(), node_id(2), t.once());
    REQUIRE(w.settle());
    CHECK(w[2].answers_sent == 0);
    SECTION("the connection stays up") {}
    SECTION("the peer reconnects repeatedly") {
        for (int i = 0; i < 20; ++i) {
            w.cut(1, 2);
            w.connect(1, 2);
            REQUIRE(w.settle());
        }
    }
    w[2].bulk_is_full = false;
    w[2].exchange->drained(node_id(1));
    REQUIRE(w.settle());
    CHECK(t.times == 1);
}

TEST_CASE("no answer is kept for a peer that was lost while its chunks were read") {
    exchange_world w(2);
    const made_content c = make_content(1, 2);
    REQUIRE(w[2].put(c.chunks));
    w[2].exchange->handle(node_id(1), chunk_query{1, c.refs()});
    w[2].bulk_is_full = true;
    w[2].has_connections = false;
    w[2].exchange->unreachable(node_id(1));
    w.loop().run_until_idle();
    CHECK(w[2].exchange->is_idle());
}

TEST_CASE("chunks are requested again when their bulk connection ends, and not while their answer arrives") {
    exchange_world w(2);
    const made_content c = make_content(1, 3);
    REQUIRE(w[2].put(c.all()));
    w[2].bulk_is_full = true;
    told t;
    w[1].exchange->ensure(c.refs(), node_id(2), t.once());
    for (int i = 0; i < 20; ++i) {
        REQUIRE(w.pass(5s));
        w[1].bulk_arriving_at = w.loop().now();
    }
    CHECK(w[1].chunks_asked == 3);
    w[2].exchange->unreachable(node_id(1));  // drops the answer
    w[2].bulk_is_full = false;
    w[1].exchange->interrupted(node_id(2));
    REQUIRE(w.settle());
    CHECK(t.times == 1);
}

TEST_CASE("a manifest with malformed list pieces stays incomplete without a busy loop") {
    exchange_world w(2);
    const made_content c = make_content(1, 700, 50);
    std::vector<content::chunk_ref> no_lists;
    content::manifest m = content::decode_manifest(c.manifest.view()).value();
    std::vector<storage::named_chunk> chunks;
    for (auto& ref : m.refs) {
        chunks.push_back(lockstep::testing::made_chunk(ref.bytes + 9000, ref.bytes));
        chunks.back().bytes = shared_bytes(byte_buffer(ref.bytes, std::byte{0xff}));
        chunks.back().hash = sha256(chunks.back().bytes.view());
        ref.hash = chunks.back().hash;
    }
    REQUIRE(content::well_formed(m));
    REQUIRE(w[2].put(chunks));
    told t;
    w[1].exchange->ensure(shared_bytes(content::encode(m)), node_id(2), t.once());
    CHECK(w.settle());
    CHECK(t.times == 0);
}

// --- preparing ---

TEST_CASE("a content is prepared once a majority has it durably, the leader and this node among them") {
    exchange_world w(3);
    w.leader = node_id(2);
    const made_content c = make_content(1, 10);
    REQUIRE(w[1].put(c.all()));
    told t;
    SECTION("the leader has it") {
        w.cut(1, 3);
        w[1].exchange->prepare(c.manifest, t.once());
        REQUIRE(w.pass(1s));
        CHECK(t.times == 1);
        CHECK(w[2].has_all(c));
    }
    SECTION("a majority without the leader is not enough") {
        w.cut(1, 2);
        w[1].exchange->prepare(c.manifest, t.once());
        REQUIRE(w.pass(5s));
        CHECK(w[3].has_all(c));
        CHECK(t.times == 0);
        CHECK(w[1].exchange->preparing() == 1);
        w.connect(1, 2);
        REQUIRE(w.pass(2s));
        CHECK(t.times == 1);
    }
    SECTION("a majority is not enough while there is no leader") {
        w.leader = no_node;
        w[1].exchange->prepare(c.manifest, t.once());
        REQUIRE(w.pass(5s));
        CHECK(t.times == 0);
        w.leader = node_id(1);
        REQUIRE(w.pass(2s));
        CHECK(t.times == 1);
    }
    SECTION("a node without its founding disk does not count") {
        w.strangers.insert(node_id(2));
        w.cut(1, 3);
        w[1].exchange->prepare(c.manifest, t.once());
        REQUIRE(w.pass(5s));
        CHECK(t.times == 0);
    }
    CHECK(t.times <= 1);
}

TEST_CASE("a content is not prepared while only the leader of three nodes has it") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    REQUIRE(w[1].put(c.all()));
    w.cut(1, 2);
    w.cut(1, 3);
    told t;
    w[1].exchange->prepare(c.manifest, t.once());
    REQUIRE(w.pass(5s));
    CHECK(t.times == 0);
}

TEST_CASE("under an upload limit, a content waits for all peers that keep up before it is proposed") {
    exchange_world w(2);
    w[1].is_single_voter = true;
    w[1].upload_limit = 10'000;
    told t;
    const auto prepare = [&](std::uint64_t first_chunk) {
        const made_content c = make_content(first_chunk, 20);
        REQUIRE(w[1].put(c.all()));
        w[1].bulk_is_full = true;
        w[1].exchange->prepare(c.manifest, t.once());
        REQUIRE(w.pass(3s));
    };
    const auto let_chunks_go = [&] {
        w[1].bulk_is_full = false;
        w[1].exchange->drained(node_id(2));
        REQUIRE(w.pass(1s));
    };
    prepare(1);
    CHECK(t.times == 0);
    SECTION("until the peer has it") {
        let_chunks_go();
        CHECK(t.times == 1);
    }
    SECTION("until the peer is gone") {
        w.cut(1, 2);
        REQUIRE(w.settle());
        CHECK(t.times == 1);
    }
    SECTION("once for a slow peer, and again when that has caught up") {
        REQUIRE(w.pass(6s));
        CHECK(t.times == 1);
        prepare(100);
        CHECK(t.times == 2);
        let_chunks_go();
        prepare(200);
        CHECK(t.times == 2);
    }
}

TEST_CASE("of many prepare queries, few are repeated each second, and the peer keeps fetching all contents") {
    exchange_world w(2);
    w[1].bulk_is_full = true;
    told t;
    for (std::uint64_t i = 0; i < 100; ++i) w[1].exchange->prepare(make_content(10 * i, 5, 10).manifest, t.once());
    REQUIRE(w.pass(10s));
    CHECK(w[1].prepare_queries < 200);
    const auto missing = w[2].exchange->bytes_missing();
    CHECK(missing > 0);
    REQUIRE(w.pass(100s));
    CHECK(w[2].exchange->bytes_missing() == missing);
}

TEST_CASE("a node answers a prepare query only when the whole content is durable") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    w[2].exchange->handle(node_id(1), prepare_query{7, c.manifest});
    REQUIRE(w.pass(1s));
    CHECK(w[2].prepared_for.empty());
    REQUIRE(w[1].put(c.all()));
    bool had_all = false;
    w[2].answering = [&] { had_all = w[2].has_all(c); };
    REQUIRE(w.pass(1s));
    CHECK(had_all);
    CHECK(w[2].prepared_for == std::vector{node_id(1)});
}

TEST_CASE("each distinct prepare query with a valid manifest is answered, during or after the fetch") {
    exchange_world w(2);
    const made_content c = make_content(1, 5);
    for (const std::uint64_t id : {7u, 7u, 8u}) w[2].exchange->handle(node_id(1), prepare_query{id, c.manifest});
    w[2].exchange->handle(node_id(1), prepare_query{9, shared_bytes::copy_of("no manifest")});
    REQUIRE(w[1].put(c.all()));
    REQUIRE(w.pass(2s));
    CHECK(w[2].prepared_for.size() == 2);
    w[2].exchange->handle(node_id(1), prepare_query{10, c.manifest});
    REQUIRE(w.settle());
    CHECK(w[2].prepared_for.size() == 3);
}

TEST_CASE("chunks that are sent ahead are fetched without an answer, and only once") {
    exchange_world w(2);
    const made_content c = make_content(1, 100);
    REQUIRE(w[1].put(c.all()));
    w[1].exchange->send_ahead(c.refs());
    REQUIRE(w.pass(1s));
    CHECK(w[2].chunks_asked == c.chunks.size());
    CHECK(w[2].prepared_for.empty());
    told t;
    w[1].exchange->prepare(c.manifest, t.once());
    REQUIRE(w.pass(1s));
    CHECK(t.times == 1);
    CHECK(w[2].chunks_asked == c.chunks.size() + c.lists.size());
}

TEST_CASE("chunks that are sent ahead with their numbers are fetched, and get no answer") {
    exchange_world w(2);
    const made_content c = make_content(1, 100);
    REQUIRE(w[1].put(c.all()));
    w[1].exchange->send_ahead(c.refs(), 5);
    REQUIRE(w.pass(1s));
    for (const content::chunk_ref& chunk : c.refs()) CHECK(w[2].exchange->has(chunk.hash));
    CHECK(w[2].prepared_for.empty());
}

TEST_CASE("chunks that were sent ahead are kept from a collection until their content is here, or for a minute") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    const auto kept = [&] {
        std::vector<content_hash> manifests, chunks;
        w[2].exchange->begin_collection(manifests, chunks);
        return chunks.size();
    };
    REQUIRE(w[1].put(c.all()));
    w[1].exchange->send_ahead(c.refs());
    REQUIRE(w.pass(50s));
    CHECK(kept() == c.chunks.size());
    SECTION("the content follows") {
        w[2].exchange->handle(node_id(1), prepare_query{7, c.manifest});
        REQUIRE(w.settle());
    }
    SECTION("it does not") { REQUIRE(w.pass(11s)); }
    CHECK(kept() == 0);
}

TEST_CASE("a paused fetch asks later for only those chunks that the node has not stored meanwhile") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    REQUIRE(w[1].put(c.all()));
    told t;
    w[2].exchange->pause_fetching(true);
    w[2].exchange->ensure(c.manifest, node_id(1), t.once());
    REQUIRE(w.pass(1s));
    w[2].exchange->store({c.chunks.begin(), c.chunks.end() - 3}, [&] { w[2].exchange->pause_fetching(false); });
    REQUIRE(w.pass(1s));
    CHECK(t.times == 1);
    CHECK(w[2].chunks_asked == 3);
}

TEST_CASE("a fetch for a peer's prepare query ends a minute after the last query") {
    exchange_world w(2);
    const made_content c = make_content(1, 5);
    w[2].exchange->handle(node_id(1), prepare_query{7, c.manifest});
    REQUIRE(w.pass(50s));
    CHECK(w[2].exchange->bytes_missing() > 0);
    w[2].exchange->handle(node_id(1), prepare_query{7, c.manifest});
    REQUIRE(w.pass(50s));
    CHECK(w[2].exchange->bytes_missing() > 0);
    REQUIRE(w.pass(11s));
    CHECK(w[2].exchange->bytes_missing() == 0);
    // A new query starts the fetch again.
    REQUIRE(w[1].put(c.all()));
    w[2].exchange->handle(node_id(1), prepare_query{8, c.manifest});
    REQUIRE(w.pass(2s));
    CHECK(w[2].prepared_for == std::vector{node_id(1)});
}

// --- collections and full disks ---

TEST_CASE("a collection keeps contents that are being fetched or prepared, or were just prepared for peers") {
    exchange_world w(4);
    const made_content by_manifest = make_content(1, 3);
    const made_content by_name = make_content(11, 3);
    const made_content as_chunks = make_content(21, 3);
    const made_content prepared = make_content(31, 3);
    const made_content pinned = make_content(41, 3);
    told t;
    w[1].exchange->ensure(by_manifest.manifest, node_id(2), t.once());
    w[1].exchange->ensure(by_name.name, node_id(2), t.once());
    w[1].exchange->ensure(as_chunks.refs(), node_id(2), t.once());
    REQUIRE(w[1].put(prepared.all()));
    for (const std::uint64_t other : {2u, 3u, 4u}) w.cut(1, other);
    w[1].exchange->prepare(prepared.manifest, t.once());
    REQUIRE(w[1].put(pinned.all()));
    w[1].exchange->handle(node_id(2), prepare_query{1, pinned.manifest});
    REQUIRE(w.pass(1s));
    CHECK(w[1].exchange->complete(pinned.manifest));

    const auto named = [&] {
        std::vector<content_hash> manifests;
        std::vector<content_hash> chunks;
        w[1].exchange->begin_collection(manifests, chunks);
        return std::pair(std::set(manifests.begin(), manifests.end()), std::set(chunks.begin(), chunks.end()));
    };
    auto [manifests, chunks] = named();
    CHECK(manifests == std::set{by_manifest.name, by_name.name, prepared.name, pinned.name});
    CHECK(chunks.size() == 3);
    for (const auto& ref : as_chunks.refs()) CHECK(chunks.contains(ref.hash));
    // Complete contents must be checked again: only that check marks their chunks as used in the store.
    CHECK(!w[1].exchange->complete(pinned.manifest));
    // A pin is only a hint, and expires.
    REQUIRE(w.pass(61s));
    CHECK(!named().first.contains(pinned.name));
}

TEST_CASE("the last handler of a hint is called once, while the content is complete") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    std::vector<int> calls;
    const auto hint = [&](int number) {
        w[1].exchange->hint(c.manifest, node_id(2), [&, number] {
            CHECK(w[1].exchange->complete(c.manifest));
            calls.push_back(number);
        });
    };
    REQUIRE(w[2].put(c.all()));
    hint(1);
    hint(2);
    w[1].exchange->hint(c.manifest, node_id(2));
    REQUIRE(w.pass(1s));
    CHECK(calls == std::vector{2});
    w[1].exchange->doubt();
    hint(3);
    REQUIRE(w.pass(1s));
    CHECK(calls == std::vector{2, 3});
}

TEST_CASE("on a full disk, fetched chunks wait for room and are not requested again") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    REQUIRE(w[2].put(c.all()));
    told t;
    w[1].files.fail_writes(make_error_code(errc::no_space));
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.pass(5s));
    CHECK(t.times == 0);
    CHECK(w[1].exchange->is_full());
    REQUIRE(!w[1].room.empty());
    CHECK(!w[1].room.back());
    w[1].files.fail_writes({});
    REQUIRE(w.pass(5s));
    CHECK(t.times == 1);
    CHECK(!w[1].exchange->is_full());
    CHECK(w[1].room.back());
    CHECK(w[1].chunks_asked == 10);
    CHECK(!w[1].failed);
}

TEST_CASE("an I/O error in the store is reported, and the fetch does not complete") {
    exchange_world w(2);
    const made_content c = make_content(1, 3);
    REQUIRE(w[2].put(c.all()));
    told t;
    w[1].files.fail_writes(make_error_code(errc::io_error));
    w[1].exchange->ensure(c.manifest, node_id(2), t.once());
    REQUIRE(w.pass(2s));
    CHECK(w[1].failed);
    CHECK(t.times == 0);
}

TEST_CASE("a full disk and a silent peer cause no busy loop") {
    exchange_world w(3);
    const made_content c = make_content(1, 200, 250000);
    for (std::size_t at = 0; at < c.chunks.size(); at += 4)
        REQUIRE(w[2].put({c.chunks.begin() + static_cast<std::ptrdiff_t>(at),
                          c.chunks.begin() + static_cast<std::ptrdiff_t>(at) + 4}));
    w.silence(3);  // node 3 receives queries and never answers
    told t;
    w[1].files.fail_writes(make_error_code(errc::no_space));
    w[1].exchange->ensure(c.refs(), no_node, t.once());
    CHECK(w.pass(30s));
    w[1].files.fail_writes({});
    CHECK(w.pass(60s));
    CHECK(t.times == 1);
}

// --- withdrawing and relaying ---

TEST_CASE("a peer stops fetching a content that will not be proposed") {
    exchange_world w(2);
    const made_content c = make_content(1, 100);
    told t;
    w[1].exchange->send_ahead(c.refs());
    const auto ticket = w[1].exchange->prepare(c.manifest, t.once());
    REQUIRE(w.pass(1s));
    REQUIRE(w[2].exchange->bytes_missing() > 0);
    const bool is_away = GENERATE(false, true);
    if (is_away) w.cut(1, 2);
    w[1].exchange->withdraw_ahead();
    w[1].exchange->stop_preparing(ticket);
    if (is_away) w.connect(1, 2);
    REQUIRE(w.settle());
    CHECK(w[2].exchange->bytes_missing() == 0);
    CHECK(t.times == 0);
}

TEST_CASE("a withdrawal leaves the fetch alone that another file or a proposal needs") {
    exchange_world w(2);
    const made_content c = make_content(1, 10);
    told withdrawn;
    told needed;
    const auto ticket = w[1].exchange->prepare(c.manifest, withdrawn.once());
    SECTION("another file") { w[1].exchange->prepare(c.manifest, needed.once()); }
    SECTION("a proposal") { w[2].exchange->hint(c.manifest, node_id(1), needed.once()); }
    w[1].exchange->stop_preparing(ticket);
    w[1].exchange->withdraw_ahead();
    REQUIRE(w.settle());
    CHECK(w[2].exchange->bytes_missing() > 0);
    REQUIRE(w[1].put(c.all()));
    REQUIRE(w.pass(2s));
    CHECK(needed.times == 1);
    CHECK(withdrawn.times == 0);
}

TEST_CASE("a node passes on the chunks of a partial download for a short time") {
    exchange_world w(3);
    const made_content c = make_content(1, 10);
    REQUIRE(w[1].put(c.all()));
    w.cut(1, 3);
    w[2].exchange->gather(c.refs(), node_id(1), [](const auto&) {}, /*may_be_relayed=*/true);
    const bool is_late = GENERATE(false, true);
    REQUIRE(w.pass(is_late ? 4s : 1s));
    told t;
    w[3].exchange->ensure(c.refs(), node_id(1), t.once());
    REQUIRE(w.settle());
    CHECK(t.times == (is_late ? 0 : 1));
}
