#include <lockstep/folder/mirror/large/file_queue.hpp>

#include <tests/catch.hpp>

#include <string>

namespace {

/// Files a and b have the two ordinary slots, and c waits.
struct busy_queue : lockstep::sync::detail::file_queue<char> {
    busy_queue() {
        for (const char file : {'a', 'b', 'c'}) add(file, 1000);
        REQUIRE(start_all() == "ab");
    }
    std::string start_all(char refused = ' ') {
        std::string files;
        while (const auto next = start_next(started() < 2, [&](char file) { return file != refused; })) files += *next;
        return files;
    }
};

}  // namespace

TEST_CASE("files of about one size start in the order of their arrival") {
    busy_queue queue;
    queue.add('d', 600);
    CHECK(queue.start_all().empty());
    queue.remove('a');
    CHECK(queue.start_all() == "c");
}

TEST_CASE("much shorter files pass one at a time, and do not starve the oldest") {
    busy_queue queue;
    queue.add('x', 12);
    queue.add('y', 10);
    CHECK(queue.start_all() == "y");
    queue.remove('a');
    queue.remove('y');
    CHECK(queue.start_all() == "cx");
}

TEST_CASE("a file in an extra slot is passed by a much shorter one, up to the limit") {
    busy_queue queue;
    std::string files;
    std::uint64_t bytes = 1000;
    for (const char file : {'w', 'x', 'y', 'z'}) {
        queue.add(file, bytes /= 2);
        files += queue.start_all();
    }
    CHECK(files == "wxy");
}

TEST_CASE("a file that may not start holds no short file, and a removed file never starts") {
    busy_queue queue;
    queue.remove('a');
    queue.add('x', 10);
    queue.add('y', 20);
    queue.remove('x');
    CHECK(queue.start_all('c') == "y");
}
