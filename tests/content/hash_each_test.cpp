// Holds each kernel that this processor can run against OpenSSL, also where hash_each() would not choose it.
#include <lockstep/base/random.hpp>
#include <lockstep/content/hash_each.hpp>
#include <lockstep/content/impl/side_by_side.hpp>

#include <tests/catch.hpp>

namespace {

namespace hashing = lockstep::content::detail;

/// Each message begins at any alignment, and ends with its allocation, so that a sanitizer sees a read beyond it.
struct drawn_messages {
    void add(std::size_t size) {
        lockstep::byte_buffer& buffer = buffers.emplace_back(size + random() % 64);
        for (std::byte& b : buffer) b = static_cast<std::byte>(random());
        views.push_back(lockstep::byte_view(buffer).last(size));
        by_openssl.push_back(lockstep::sha256(views.back()));
    }

    void check() const {
        CHECK(hashing::hash_each(views) == by_openssl);
        CHECK(hashing::hash_each_with(std::nullopt, views) == by_openssl);
        for (const hashing::sha256_kernel& kernel : hashing::usable_kernels()) {
            CAPTURE(kernel.columns);
            std::vector<lockstep::content_hash> hashes(views.size());
            std::vector<hashing::hash_job> jobs;
            for (std::size_t i = 0; i < views.size(); ++i) jobs.push_back({views[i], &hashes[i]});
            hashing::hash_side_by_side(kernel, jobs);
            CHECK(hashes == by_openssl);
            CHECK(hashing::hash_each_with(kernel, views) == by_openssl);
        }
    }

    lockstep::random_generator random;
    std::vector<lockstep::byte_buffer> buffers{};
    std::vector<lockstep::byte_view> views{};
    std::vector<lockstep::content_hash> by_openssl{};
};

}  // namespace

TEST_CASE("messages of every length up to five blocks get OpenSSL's hashes") {
    drawn_messages messages{lockstep::random_generator(1)};
    for (std::size_t size = 0; size <= 320; ++size) messages.add(size);
    messages.check();
}

TEST_CASE("any number of messages of mixed lengths get OpenSSL's hashes") {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        CAPTURE(seed);
        drawn_messages messages{lockstep::random_generator(seed)};
        for (std::uint64_t i = 0; i < seed % 50; ++i) {
            const std::size_t size_max = std::size_t{1} << (messages.random() % (seed % 10 == 9 ? 20 : 13));
            messages.add(messages.random() % size_max);
        }
        messages.check();
    }
}

TEST_CASE("OpenSSL hashes the messages that would leave most columns idle") {
    const lockstep::byte_buffer bytes(100'000);
    const auto count = [&](std::size_t long_ones, std::size_t short_ones) {
        std::vector<hashing::hash_job> jobs(long_ones, {bytes});
        jobs.insert(jobs.end(), short_ones, {lockstep::byte_view(bytes).first(1000)});
        return hashing::count_for_openssl({.columns = 16}, jobs);
    };
    CHECK(count(1, 0) == 1);
    CHECK(count(3, 0) == 3);
    CHECK(count(4, 0) == 0);
    CHECK(count(2, 30) == 2);
    CHECK(count(8, 30) == 0);
}
