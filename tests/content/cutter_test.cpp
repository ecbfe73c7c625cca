#include <tests/catch.hpp>

#include <lockstep/content/cutter.hpp>

using namespace lockstep;
using namespace lockstep::content;

namespace {

byte_buffer noise(std::size_t bytes, std::uint64_t seed) {
    random_generator next(seed);
    byte_buffer out(bytes);
    for (auto& b : out) b = static_cast<std::byte>(next());
    return out;
}

struct cut_content {
    std::vector<chunk_ref> chunks;
    byte_buffer joined;
    content_hash whole;

    auto sink() {
        return [this](const chunk_ref& ref, byte_view bytes) {
            CHECK(ref.bytes == bytes.size());
            CHECK(ref.hash == sha256(bytes));
            chunks.push_back(ref);
            joined.insert(joined.end(), bytes.begin(), bytes.end());
        };
    }
};

/// Feeds the content in pieces of at most `most` bytes, or at once if `most` is 0.
cut_content cut(cutter& with, byte_view bytes, std::size_t most, std::uint64_t seed = 1) {
    random_generator next(seed);
    cut_content out;
    while (!bytes.empty()) {
        const auto size = most == 0 ? bytes.size() : static_cast<std::size_t>(next.between(0, most));
        const byte_view piece = bytes.first(std::min(size, bytes.size()));
        with.feed(piece, out.sink());
        bytes = bytes.subspan(piece.size());
    }
    out.whole = with.finish(out.sink());
    return out;
}

}  // namespace

TEST_CASE("chunks do not depend on how the content is divided, and cover all of it") {
    const chunking sizes{64, 256, 1024};
    cutter with(sizes);
    for (const std::size_t size : {0u, 1u, 63u, 64u, 1023u, 1024u, 1025u, 50'000u}) {
        const auto data = noise(size, size);
        std::vector<std::size_t> expected;
        for (byte_view rest = data; !rest.empty(); rest = rest.subspan(expected.back()))
            expected.push_back(next_cut(rest, sizes));
        for (const std::size_t most : {0u, 1u, 100u, 1024u, 5000u}) {
            const auto got = cut(with, data, most);
            CHECK(equal(got.joined, data));
            CHECK(got.whole == sha256(byte_view(data)));
            std::vector<std::size_t> found;
            for (const auto& ref : got.chunks) found.push_back(ref.bytes);
            CHECK(found == expected);
        }
    }
}

TEST_CASE("a cutter counts the bytes of each content separately") {
    cutter with;
    const auto data = noise(300'000, 5);
    std::size_t chunks = 0;
    const auto sink = [&](const chunk_ref&, byte_view) { ++chunks; };
    with.feed(data, sink);
    CHECK(with.bytes() == data.size());
    CHECK(chunks >= 1);
    with.finish(sink);
    CHECK(with.bytes() == 0);
    CHECK(with.finish(sink) == sha256({}));
}

TEST_CASE("a long run of zeros is cut like other content") {
    for (const chunking& sizes : {chunking{}, chunking{64, 256, 1024}}) {
        byte_buffer data = noise(3 * sizes.max, 7);
        data.resize(data.size() + 9 * sizes.max + 5);
        const byte_buffer end = noise(sizes.average, 8);
        data.insert(data.end(), end.begin(), end.end());
        data.resize(data.size() + sizes.max / 2);
        std::vector<chunk_ref> expected;
        for (byte_view rest = data; !rest.empty(); rest = rest.subspan(expected.back().bytes)) {
            const byte_view chunk = rest.first(next_cut(rest, sizes));
            expected.push_back({sha256(chunk), static_cast<std::uint32_t>(chunk.size())});
        }
        cutter with(sizes);
        const auto got = cut(with, data, 4 * sizes.max);
        CHECK(got.chunks == expected);
        CHECK(equal(got.joined, data));
        CHECK(got.whole == sha256(byte_view(data)));
    }
}

TEST_CASE("zeros that are only counted are cut and hashed like zeros that are given") {
    const chunking sizes{64, 256, 1024};
    for (const std::size_t before : {0u, 1u, 700u, 5000u}) {
        for (const std::size_t zeros : {0u, 1u, 1023u, 1024u, 2047u, 40'000u}) {
            const auto first = noise(before, before), last = noise(100, 7);
            byte_buffer all = first;
            all.resize(before + zeros);
            all.insert(all.end(), last.begin(), last.end());
            cutter with(sizes);
            const cut_content expected = cut(with, all, 0);
            cut_content got;
            with.feed(first, got.sink());
            with.feed_zeros_unhashed(zeros, got.sink());
            with.feed(last, got.sink());
            CHECK(with.bytes() == all.size());
            with.finish(got.sink());
            CHECK(got.chunks == expected.chunks);
            CHECK(equal(got.joined, all));
            sha256_hasher whole;
            whole.update(first);
            hash_zeros(whole, zeros);
            whole.update(last);
            CHECK(whole.finish() == expected.whole);
        }
    }
}
