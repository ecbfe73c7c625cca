// The forms of a file whose bytes a power failure may have lost.
#include <lockstep/folder/mirror/local/torn_bytes.hpp>

#include <tests/catch.hpp>

#include <string>
#include <vector>

using namespace lockstep;
using sync::detail::torn_bytes;

namespace {

constexpr std::size_t page = 4096;

std::string text(std::size_t size) { return std::string(size, 't'); }
std::string zeros(std::size_t size) { return std::string(size, '\0'); }

struct form {
    const char* name;
    std::string bytes;
    bool is_torn;
    std::uint64_t size_before = 0;
};

std::vector<form> forms() {
    return {
        {"a short text", text(10), false},
        {"a text of several pages", text(2 * page + 1), false},
        {"empty", "", true, 10},
        {"cut at a page", text(2 * page), true},
        {"cut at a sector", text(page + 512), false},
        {"ends in 16 zeros", text(100) + zeros(16), true},
        {"ends in 16 zeros across two pages", text(page - 8) + zeros(16), true},
        {"ends in 15 zeros", text(100) + zeros(15), false},
        {"a few zeros and nothing else", zeros(3), true, 10},
        {"the first page is zeros", zeros(page) + text(10), true},
        {"a page in the middle is zeros", text(page) + zeros(page) + text(10), true},
        {"zeros around a whole page", text(10) + zeros(2 * page) + text(10), true},
        {"many zeros that fill no page", text(1) + zeros(2 * page - 2) + text(10), false},
        {"has grown by a few zeros", text(100) + zeros(3), true, 100},
        {"has grown by a text that ends in zeros", text(101) + zeros(3), false, 100},
        {"has shrunk, and ends in a few zeros", text(100) + zeros(3), false, 104},
    };
}

}  // namespace

TEST_CASE("a file looks torn if it is empty, is cut at a page, or has zeros in place of bytes") {
    const std::size_t piece = GENERATE(as<std::size_t>(), 1, 1000, page, 1 << 20);
    for (const form& f : forms()) {
        CAPTURE(f.name, piece);
        torn_bytes judge;
        for (std::size_t at = 0; at < f.bytes.size(); at += piece) judge.add(as_bytes(f.bytes.substr(at, piece)));
        CHECK(judge.looks_torn(f.size_before) == f.is_torn);
    }
}

TEST_CASE("a hole counts like the zeros that it stands for") {
    for (const form& f : forms()) {
        CAPTURE(f.name);
        torn_bytes judge;
        for (std::string_view rest = f.bytes; !rest.empty();) {
            const bool is_hole = rest.front() == '\0';
            const std::string_view run = rest.substr(0, rest.find_first_not_of(rest.front()));
            if (is_hole) judge.add_zeros(run.size());
            else judge.add(as_bytes(run));
            rest.remove_prefix(run.size());
        }
        CHECK(judge.looks_torn(f.size_before) == f.is_torn);
    }
}
