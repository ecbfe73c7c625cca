// Computes a state_hash from what an archive writes. The hash depends only on the bytes, and on which of them are the
// items of an unordered container. So names and the nesting of structs do not count.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/cluster/codec/state_hash.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

/// What a serialized value means for the order of the values that it writes.
enum class value_role : std::uint8_t {
    wrapper,    ///< stands for another value, as a name-value pair does
    ordered,    ///< a number, or a standard type that writes its parts in a fixed order
    sequence,   ///< the same, for a container without keys
    pointer,    ///< writes an id that depends on which pointers came before
    unordered,  ///< a container whose items come in any order
    heap,       ///< a priority_queue, whose order depends on the standard library
    user,       ///< its members come in a fixed order. Anything else may come from a loop over a hash table
};

class state_hasher {
public:
    /// Call first if the state is a summary, whose sequences may list the items of a hash table.
    void doubt_sequences() noexcept { doubts_sequences_ = true; }

    /// Call both around each value that the archive writes.
    void enter(value_role role, const void* value, std::size_t size) {
        const auto begin = reinterpret_cast<std::uintptr_t>(value);
        const value_scope outer = scopes_.empty() ? value_scope{} : scopes_.back();
        value_scope scope{role, begin, begin + size};
        if (role == value_role::wrapper && outer.role != value_role::unordered) scope = outer;
        scope.is_item = outer.role == value_role::unordered && !outer.is_loose;
        if (scope.is_item) outer_.push_back(std::exchange(stream_, {held_.size()}));
        scope.is_loose = outer.is_loose || begins_loose(scope, outer);
        if (!outer.is_loose && (scope.is_loose || role == value_role::unordered))
            places_ += mix64(2 * stream_.bytes + (scope.is_loose ? 1 : 0));
        has_loose_ = has_loose_ || scope.is_loose;
        scopes_.push_back(scope);
    }
    void leave() {
        const value_scope scope = scopes_.back();
        if (scope.role == value_role::unordered) append(bytes_le(scope.sum_of_items));
        scopes_.pop_back();
        if (!scope.is_item) return;
        scopes_.back().sum_of_items += fold();
        stream_ = outer_.back();
        outer_.pop_back();
    }

    void add(byte_view bytes) {
        std::uint64_t sum = 0;
        for (const std::byte b : bytes) sum += weights[std::to_integer<std::size_t>(b)];
        values_ += sum;
        append(bytes);
    }

    /// Whether a number of this name is cereal's own, which it writes differently when it meets something again.
    bool skips(std::string_view name) const {
        const bool is_in_pointer = !scopes_.empty() && scopes_.back().role == value_role::pointer;
        return name == "cereal_class_version" || (is_in_pointer && name.ends_with("id"));
    }

    state_hash finish() {
        const auto scheme = static_cast<std::uint32_t>(mix64(places_ + ordered_bytes_));
        return {values_, fold(), scheme << 1u | (has_loose_ ? 1u : 0u)};
    }

private:
    static constexpr std::size_t block_bytes = 4096;
    static constexpr auto weights = [] {
        std::array<std::uint64_t, 256> all{};
        for (std::size_t i = 0; i < all.size(); ++i) all[i] = mix64(i);
        return all;
    }();

    struct value_scope {
        value_role role = value_role::ordered;
        std::uintptr_t begin = 0;
        std::uintptr_t end = 0;
        bool is_item = false;  ///< of an unordered container
        bool is_loose = false;
        std::uint64_t sum_of_items = 0;
    };
    /// The bytes of the state or of one item. They are hashed in whole blocks, so the sizes of the writes do not count.
    struct stream {
        std::size_t begin = 0;  ///< in `held_`
        std::uint64_t blocks = 0;
        std::uint64_t bytes = 0;
    };

    bool begins_loose(const value_scope& scope, const value_scope& outer) const noexcept {
        const bool is_member = outer.begin <= scope.begin && scope.end <= outer.end;
        return (outer.role == value_role::user && !is_member) || scope.role == value_role::heap ||
               (scope.role == value_role::pointer && !outer_.empty()) ||
               (scope.role == value_role::sequence && doubts_sequences_);
    }

    void append(byte_view bytes) {
        if (!scopes_.empty() && scopes_.back().is_loose) return;
        stream_.bytes += bytes.size();
        ordered_bytes_ += bytes.size();
        while (!bytes.empty()) {
            const std::size_t count = std::min(bytes.size(), stream_.begin + block_bytes - held_.size());
            held_.append_range(bytes.first(count));
            bytes = bytes.subspan(count);
            if (held_.size() == stream_.begin + block_bytes) fold();
        }
    }
    std::uint64_t fold() {
        stream_.blocks = checksum(byte_view(held_).subspan(stream_.begin)) + mix64(stream_.blocks);
        held_.resize(stream_.begin);
        return mix64(stream_.blocks);
    }

    std::uint64_t values_ = 0;
    std::uint64_t places_ = 0;
    std::uint64_t ordered_bytes_ = 0;
    bool has_loose_ = false;
    bool doubts_sequences_ = false;
    byte_buffer held_;
    stream stream_;
    std::vector<stream> outer_;  ///< the streams that wait for the end of an item
    std::vector<value_scope> scopes_;
};

}  // namespace lockstep
