// Tests holes in real files: writing them, and skipping them when reading.
#include <tests/catch.hpp>

#include <lockstep/folder/mirror/large/large_file.hpp>
#include <lockstep/folder/mirror/local/local_source.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <tests/os/temporary_directory.hpp>

#include <algorithm>
#include <string>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

struct world {
    os::posix_file_system::file open(std::string_view name, open_mode how) {
        return fs.open_file(root, name, how, 0644).value();
    }
    std::string read(std::string_view name) {
        auto file = open(name, open_mode::read);
        byte_buffer bytes(fs.status(file).value().size);
        REQUIRE(fs.read_at(file, 0, std::span<std::byte>(bytes)).value() == bytes.size());
        return std::string(as_text(bytes));
    }
    std::uint64_t allocated(std::string_view name) { return fs.allocated_bytes_at(root, name).value(); }

    temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();
};

std::string zeros(std::size_t bytes) { return std::string(bytes, '\0'); }

}  // namespace

TEST_CASE("long runs of zeros are stored as holes") {
    world w;
    constexpr std::size_t block = 4096, many = 64 * block;
    const struct {
        std::string text;
        std::uint64_t written;
    } examples[] = {
        {"", 0},
        {"text", 4},
        {zeros(100), 100},
        {zeros(many), 0},
        {"a" + zeros(many), block},
        {zeros(many) + "a", 1},
        {"a" + zeros(many) + "b" + zeros(many), 2 * block},
        {"a" + zeros(block) + "b", block + 2},  // too short for a hole
    };
    int number = 0;
    for (const auto& [text, written] : examples) {
        for (const std::size_t offset : {std::size_t{0}, block, std::size_t{5}}) {
            INFO("example " << number << " at " << offset);
            const std::string name = std::to_string(number) + "-" + std::to_string(offset);
            auto file = w.open(name, open_mode::create_new);
            const auto got = sync::write_with_holes(w.fs, file, offset, as_bytes(text));
            REQUIRE(got.has_value());
            if (offset != 5) CHECK(*got == written);
            REQUIRE(w.fs.resize(file, offset + text.size()));
            REQUIRE(w.fs.sync_file(file));
            CHECK(w.read(name) == zeros(offset) + text);
            CHECK(w.allocated(name) <= 3 * block);
        }
        ++number;
    }
}

TEST_CASE("next_data() finds the data after a hole") {
    world w;
    constexpr std::uint64_t far = 64 << 20;
    auto file = w.open("f", open_mode::create_new);
    REQUIRE(w.fs.write_at(file, 0, as_bytes("a")));
    REQUIRE(w.fs.write_at(file, far, as_bytes("b")));
    REQUIRE(w.fs.resize(file, 2 * far));
    CHECK(w.fs.next_data(file, 0).value() == 0);
    const std::uint64_t next = w.fs.next_data(file, far / 2).value();
    if (next == far / 2) {
        report_skip("this file system tells of no holes");
        return;
    }
    CHECK(next == far);
    CHECK(w.fs.next_data(file, far + far / 2).value() >= 2 * far);
}

TEST_CASE("a sparse checksum depends only on the bytes, not on holes or read sizes") {
    constexpr std::size_t size = 500'000, zeros_from = 100'001, zeros_to = 400'003;
    byte_buffer bytes(size, std::byte{7});
    std::fill(bytes.begin() + zeros_from, bytes.begin() + zeros_to, std::byte{0});
    const byte_view all(bytes);
    sync::sparse_checksum sum;
    sum.add(all);
    const std::uint64_t expected = sum.finish();
    for (const std::size_t piece : {1000u, 65536u, 100'000u}) {
        for (std::size_t at = 0; at < size; at += piece) sum.add(all.subspan(at, std::min(piece, size - at)));
        CHECK(sum.finish() == expected);
    }
    sum.add(all.first(zeros_from));
    sum.add_zeros(zeros_to - zeros_from);
    sum.add(all.subspan(zeros_to));
    CHECK(sum.finish() == expected);

    for (const std::size_t changed : {std::size_t{0}, zeros_from, zeros_to, size - 1}) {
        byte_buffer other = bytes;
        other[changed] = std::byte{1};
        sum.add(other);
        CHECK(sum.finish() != expected);
    }
    sum.add(all.first(size - 1));
    CHECK(sum.finish() != expected);
    sum.add_zeros(65536);
    const std::uint64_t one_block = sum.finish();
    sum.add_zeros(65537);
    CHECK(sum.finish() != one_block);
}

TEST_CASE("a large hole is chunked in a few steps, and checking it again produces no chunks") {
    world w;
    constexpr std::uint64_t size = 1 << 30;
    constexpr std::size_t piece = 4 << 20;
    {
        auto file = w.open("disk.img", open_mode::create_new);
        REQUIRE(w.fs.write_at(file, size - 4, as_bytes("text")));
    }
    const std::string marker = "a marker\n";
    REQUIRE(w.fs.make_directory(w.root, sync::control_directory, 0700));
    auto control = w.fs.open_directory_at(w.root, sync::control_directory).value();
    REQUIRE(sync::write_small_file(w.fs, control, sync::marker_name, marker));
    const auto cutter = [&](std::optional<content_hash> expected) {
        sync::finding found;
        found.path = "disk.img";
        found.disk = w.fs.status_at(w.root, "disk.img").value();
        return sync::file_cutter<os::posix_file_system>(w.fs, {w.directory.path(), marker}, std::move(found), "",
                                                        expected, content::chunking{}, piece);
    };
    const auto cut = [](auto& with) {
        std::pair<std::size_t, std::uint64_t> steps_and_bytes{};
        for (sync::cut_progress last; !last.done; ++steps_and_bytes.first) {
            last = with.next();
            if (last.unhashed) with.hash(*last.unhashed);
            REQUIRE_FALSE(last.error);
            REQUIRE_FALSE(last.changed);
            for (const auto& chunk : last.chunks) steps_and_bytes.second += chunk.bytes.size();
        }
        return steps_and_bytes;
    };
    auto first = cutter({});
    const auto [steps, bytes] = cut(first);
    CHECK(steps <= 20);
    CHECK(bytes == size);
    const content_hash hash = first.take_found().hash;

    auto changed = cutter({});
    REQUIRE_FALSE(changed.next().changed);
    {
        auto file = w.open("disk.img", open_mode::read_write);
        REQUIRE(w.fs.write_at(file, size, as_bytes("more")));
        REQUIRE(w.fs.resize(file, size));
    }
    CHECK(changed.next().changed);

    auto again = cutter(hash);
    again.expect_checksum(first.checksum());
    CHECK(cut(again).second == 0);
    CHECK(again.as_expected());
    CHECK(again.take_found().hash == hash);
    auto slowly = cutter(hash);
    CHECK(cut(slowly).second == 0);
    CHECK(slowly.as_expected());
}

TEST_CASE("a search for chunks in a local file skips its holes, and files of another size") {
    world w;
    constexpr std::uint64_t size = 1 << 30;
    constexpr std::size_t piece = 1 << 20;
    auto file = w.open("disk.img", open_mode::create_new);
    REQUIRE(w.fs.write_at(file, size / 2, as_bytes("text")));
    REQUIRE(w.fs.resize(file, size));
    const std::string marker = "a marker\n";
    REQUIRE(w.fs.make_directory(w.root, sync::control_directory, 0700));
    auto control = w.fs.open_directory_at(w.root, sync::control_directory).value();
    REQUIRE(sync::write_small_file(w.fs, control, sync::marker_name, marker));

    const std::uint64_t wanted = size + GENERATE(0u, 1u);
    sync::local_source<os::posix_file_system> source(w.fs, {w.directory.path(), marker},
                                                     {{"disk.img", std::nullopt, wanted}}, {}, piece);
    std::uint64_t bytes = 0;
    bool has_text = false;
    for (auto found = source.next(); !found.empty(); found = source.next())
        for (const auto& chunk : found) {
            bytes += chunk.bytes.size();
            has_text = has_text || !is_zero(chunk.bytes.view());
        }
    CHECK(bytes <= 8 * piece);
    CHECK(has_text == (wanted == size));
}
