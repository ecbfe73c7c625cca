// The index of chunks in plain files, against a plain list.
#include <lockstep/folder/spares/thin_index.hpp>

#include <lockstep/base/sha256.hpp>

#include <tests/catch.hpp>

#include <map>
#include <string>
#include <vector>

using namespace lockstep;

namespace {

content::chunk_ref numbered_chunk(std::uint32_t number) {
    return {sha256(as_bytes(std::to_string(number))), number + 1};
}

}  // namespace

TEST_CASE("the index gives the first offset of a chunk in each content that has it") {
    constexpr std::uint32_t chunks = 2000;  // enough to make each shard grow
    spares::thin_index<std::uint32_t> index;
    index.set_salt(7);
    std::map<std::uint32_t, std::map<std::uint32_t, std::uint64_t>> expected;  // by chunk and content
    std::vector<std::uint32_t> lists;
    for (std::uint32_t owner = 0; owner < 12; ++owner) {
        std::vector<content::chunk_ref> list;
        std::uint64_t offset = 0;
        for (std::uint32_t i = 0; i < 1000; ++i) {
            const std::uint32_t number = i * owner % chunks;
            list.push_back(numbered_chunk(number));
            expected[number].emplace(owner, std::exchange(offset, offset + list.back().bytes));
        }
        lists.push_back(index.add(owner, list));
        CHECK((index.chunks(lists.back()) == list));
        if (owner % 3 != 2) continue;
        index.remove(lists[owner - 2]);
        for (auto& [number, places] : expected) places.erase(owner - 2);
    }
    for (std::uint32_t number = 0; number < chunks; ++number) {
        std::map<std::uint32_t, std::uint64_t> found;
        index.any_of(numbered_chunk(number).hash, [&](std::uint32_t owner, std::uint64_t offset, std::uint32_t bytes) {
            REQUIRE(bytes == number + 1);
            REQUIRE(found.emplace(owner, offset).second);
            return false;
        });
        REQUIRE((found == expected[number]));
    }
}
