// The compression function of SHA-256 (FIPS 180-4), for one message in each column of a vector register. It uses the
// vector types of GCC and Clang, so it needs no compiler flag and no header of intrinsics.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::content::detail {

inline constexpr std::size_t sha256_block_bytes = 64;
inline constexpr std::size_t sha256_columns_max = 16;
inline constexpr std::uint32_t sha256_initial_state[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                                          0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};

struct sha256_columns {
    std::uint32_t state[8][sha256_columns_max]{};
    const std::byte* input[sha256_columns_max]{};
};

struct sha256_kernel {
    /// OpenSSL hashes at most this many blocks while a kernel hashes one in each column.
    static constexpr std::size_t cost = 3;

    std::size_t columns = 0;
    /// Adds `bytes` of each input to its state. Precondition: they are whole blocks.
    void (*compress)(sha256_columns&, std::size_t bytes) = nullptr;
};

#if defined(__x86_64__) && defined(__ELF__)

inline constexpr std::uint32_t sha256_round_constants[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

/// These functions are inlined into a caller that selects the instruction set. They pass vectors by reference, because
/// passing one by value needs that instruction set too. `Vector` has words, and `Bytes` is as large.
template <class Vector, class Bytes>
class vector_sha256 {
public:
    static constexpr std::size_t columns = sizeof(Vector) / sizeof(std::uint32_t);

    [[gnu::always_inline]] static void compress(sha256_columns& all, std::size_t bytes) {
        Vector state[8];
        for (std::size_t i = 0; i < 8; ++i) __builtin_memcpy(&state[i], all.state[i], sizeof(Vector));
        for (std::size_t offset = 0; offset < bytes; offset += sha256_block_bytes) {
            Vector schedule[16];
            for (std::size_t word = 0; word < 16; word += columns) load(schedule + word, all, offset + 4 * word, bytes);
            add_block(state, schedule);
        }
        for (std::size_t i = 0; i < 8; ++i) __builtin_memcpy(all.state[i], &state[i], sizeof(Vector));
    }

private:
    static constexpr std::size_t prefetch_bytes = 4 * sha256_block_bytes;

    /// Afterwards, words[i] has the i-th big-endian word at `offset` of each input.
    [[gnu::always_inline]] static void load(Vector* words, const sha256_columns& all, std::size_t offset,
                                            std::size_t end) {
        const std::size_t ahead = offset + prefetch_bytes < end ? offset + prefetch_bytes : offset;
#pragma GCC unroll 16
        for (std::size_t i = 0; i < columns; ++i) {
            Vector row;
            __builtin_memcpy(&row, all.input[i] + offset, sizeof row);
            __builtin_prefetch(all.input[i] + ahead);
            swap_bytes(words[i], row, std::make_index_sequence<sizeof row>());
        }
        transpose<columns / 2>(words, std::make_index_sequence<columns>());
    }

    template <std::size_t... Byte>
    [[gnu::always_inline]] static void swap_bytes(Vector& to, const Vector& from, std::index_sequence<Byte...>) {
        const auto bytes = reinterpret_cast<Bytes>(from);
        to = reinterpret_cast<Vector>(__builtin_shufflevector(bytes, bytes, (Byte ^ 3)...));
    }

    /// Exchanges `Bit` between the row number and the column number of each word, and then each lower bit.
    template <std::size_t Bit, std::size_t... Column>
    [[gnu::always_inline]] static void transpose(Vector* rows, [[maybe_unused]] std::index_sequence<Column...> all) {
#pragma GCC unroll 16
        for (std::size_t i = 0; i < columns; ++i) {
            if ((i & Bit) != 0) continue;
            const Vector upper = rows[i], lower = rows[i | Bit];
            rows[i] = __builtin_shufflevector(upper, lower, ((Column & Bit) != 0 ? columns + Column - Bit : Column)...);
            rows[i | Bit] =
                __builtin_shufflevector(upper, lower, ((Column & Bit) != 0 ? columns + Column : Column + Bit)...);
        }
        if constexpr (Bit > 1) transpose<Bit / 2>(rows, all);
    }

    /// Adds the exclusive or of these right rotations of `x`, and of a right shift unless that is 0.
    template <int Shift, int... Rotation>
    [[gnu::always_inline]] static void add_sigma(Vector& sum, const Vector& x) {
        const Vector rotated = (((x >> Rotation) | (x << (32 - Rotation))) ^ ...);
        if constexpr (Shift == 0) sum += rotated;
        else sum += rotated ^ (x >> Shift);
    }

    /// Replaces 16 words of the message schedule with the next 16.
    [[gnu::always_inline]] static void extend(Vector* schedule) {
#pragma GCC unroll 16
        for (std::size_t i = 0; i < 16; ++i) {
            schedule[i] += schedule[(i + 9) % 16];
            add_sigma<3, 7, 18>(schedule[i], schedule[(i + 1) % 16]);
            add_sigma<10, 17, 19>(schedule[i], schedule[(i + 14) % 16]);
        }
    }

    /// The working variables a to h stay in place, and their names move by one in each round.
    [[gnu::always_inline]] static void sixteen_rounds(Vector* v, const Vector* schedule, std::size_t first) {
#pragma GCC unroll 16
        for (std::size_t i = 0; i < 16; ++i) {
            Vector &a = v[(16 - i) % 8], &b = v[(17 - i) % 8], &c = v[(18 - i) % 8], &d = v[(19 - i) % 8];
            Vector &e = v[(20 - i) % 8], &f = v[(21 - i) % 8], &g = v[(22 - i) % 8], &h = v[(23 - i) % 8];
            h += schedule[i] + sha256_round_constants[first + i] + ((e & f) ^ (~e & g));
            add_sigma<0, 6, 11, 25>(h, e);
            d += h;
            h += b ^ ((a ^ b) & (b ^ c));  // the majority of a, b and c
            add_sigma<0, 2, 13, 22>(h, a);
        }
    }

    [[gnu::always_inline]] static void add_block(Vector* state, Vector* schedule) {
        Vector working[8];
#pragma GCC unroll 8
        for (std::size_t i = 0; i < 8; ++i) working[i] = state[i];
        for (std::size_t first = 0; first < 64; first += 16) {
            if (first != 0) extend(schedule);
            sixteen_rounds(working, schedule, first);
        }
#pragma GCC unroll 8
        for (std::size_t i = 0; i < 8; ++i) state[i] += working[i];
    }
};

[[gnu::target("avx2")]] inline void compress_with_avx2(sha256_columns& all, std::size_t bytes) {
    using words [[gnu::vector_size(32)]] = std::uint32_t;
    using octets [[gnu::vector_size(32)]] = std::uint8_t;
    vector_sha256<words, octets>::compress(all, bytes);
}

[[gnu::target("avx512bw")]] inline void compress_with_avx512(sha256_columns& all, std::size_t bytes) {
    using words [[gnu::vector_size(64)]] = std::uint32_t;
    using octets [[gnu::vector_size(64)]] = std::uint8_t;
    vector_sha256<words, octets>::compress(all, bytes);
}

/// The kernels that this processor can run, the quickest first.
inline std::vector<sha256_kernel> usable_kernels() {
    __builtin_cpu_init();
    std::vector<sha256_kernel> kernels;
    if (__builtin_cpu_supports("avx512bw")) kernels.push_back({16, compress_with_avx512});
    if (__builtin_cpu_supports("avx2")) kernels.push_back({8, compress_with_avx2});
    return kernels;
}

/// Precondition: usable_kernels() has run.
inline bool has_sha_instructions() { return __builtin_cpu_supports("sha") != 0; }

#else

inline std::vector<sha256_kernel> usable_kernels() { return {}; }
inline bool has_sha_instructions() { return false; }

#endif

/// OpenSSL is about as quick if it has SHA instructions, and quicker than an unoptimised or instrumented kernel.
inline std::optional<sha256_kernel> kernel_that_beats_openssl() {
#if defined(__OPTIMIZE__) && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    if (const auto kernels = usable_kernels(); !kernels.empty() && !has_sha_instructions()) return kernels.front();
#endif
    return std::nullopt;
}

}  // namespace lockstep::content::detail
