#include <lockstep/base/unique_function.hpp>

#include <tests/catch.hpp>

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

using lockstep::unique_function;

static_assert(!std::is_copy_constructible_v<unique_function<void()>>);
static_assert(!std::is_constructible_v<unique_function<int(int)>, void (*)(std::string)>);

TEST_CASE("a unique_function can own move-only state", "[base]") {
    auto owned = std::make_unique<int>(40);
    unique_function<int(int)> add([owned = std::move(owned)](int n) { return *owned + n; });
    CHECK(add(2) == 42);
    const auto moved = std::move(add);
    CHECK(moved(3) == 43);
}

TEST_CASE("an empty unique_function converts to false", "[base]") {
    unique_function<void()> f;
    CHECK_FALSE(f);
    f = [] {};
    CHECK(f);
    f = nullptr;
    CHECK_FALSE(f);
}

TEST_CASE("a unique_function passes move-only arguments", "[base]") {
    const unique_function<int(std::unique_ptr<int>)> read([](std::unique_ptr<int> p) { return *p; });
    CHECK(read(std::make_unique<int>(7)) == 7);
}

TEST_CASE("a unique_function destroys its target", "[base]") {
    const auto alive = std::make_shared<int>(0);
    {
        const unique_function<void()> f([alive] {});
        CHECK(alive.use_count() == 2);
    }
    CHECK(alive.use_count() == 1);
}

namespace {

/// How many targets exist, and how often one was moved.
struct counts {
    int alive = 0;
    int moves = 0;
};

template <std::size_t Bytes>
struct counted {
    explicit counted(counts& c) : all(c) { ++all.alive; }
    counted(counted&& other) noexcept : all(other.all) {
        ++all.alive;
        ++all.moves;
    }
    ~counted() { --all.alive; }
    int operator()() const { return all.alive; }
    counts& all;
    std::byte rest[Bytes] = {};
};

}  // namespace

TEST_CASE("inline and allocated targets are called, moved and destroyed once", "[base]") {
    counts small, large;
    {
        unique_function<int()> a{counted<1>(small)};
        unique_function<int()> b{counted<200>(large)};
        CHECK(small.alive == 1);
        CHECK(large.alive == 1);
        const int moves_before = large.moves;
        std::swap(a, b);
        CHECK(large.moves == moves_before);  // an allocated target is not moved
        CHECK(a() == 1);
        CHECK(b() == 1);
        a = std::move(b);
        CHECK(large.alive == 0);
        CHECK(small.alive == 1);
        CHECK_FALSE(b);
        a = nullptr;
        CHECK(small.alive == 0);
    }
    CHECK(small.alive == 0);
    CHECK(large.alive == 0);
}

TEST_CASE("trivial targets and function pointers are moved as bytes", "[base]") {
    int called = 0;
    unique_function<void(int)> f([&called](int n) { called += n; });
    unique_function<void(int)> g(std::move(f));
    g(3);
    CHECK(called == 3);
    int (*twice)(int) = [](int n) { return 2 * n; };
    unique_function<int(int)> h(twice);
    const auto moved = std::move(h);
    CHECK(moved(4) == 8);
}

TEST_CASE("assignment destroys the old target after the new one is in place", "[base]") {
    unique_function<int()> f;
    int seen = 0;
    struct looks {
        ~looks() {
            if (f) *seen = (*f)();
        }
        unique_function<int()>* f;
        int* seen;
    };
    f = [old = std::make_unique<looks>(&f, &seen)] { return 1; };
    f = [] { return 2; };
    CHECK(seen == 2);
}

TEST_CASE("a null function pointer makes an empty function") {
    int (*const none)() = nullptr;
    CHECK_FALSE(lockstep::unique_function<int()>(none));
}

TEST_CASE("a function that is moved to itself keeps its target") {
    lockstep::unique_function<int()> f = [] { return 7; };
    auto& same = f;
    f = std::move(same);
    REQUIRE(f);
    CHECK(f() == 7);
}
