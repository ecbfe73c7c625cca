// Feeds messages of any lengths to a sha256_kernel, and leaves those to OpenSSL that would keep most columns idle.
#pragma once

#include <lockstep/base/sha256.hpp>
#include <lockstep/content/impl/sha256_kernels.hpp>

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

namespace lockstep::content::detail {

struct hash_job {
    byte_view message;
    content_hash* hash = nullptr;
};

/// One message on its way through a kernel: first its whole blocks, then a padded copy of the rest.
class hash_column {
public:
    /// Empty if the column is idle.
    byte_view blocks() const noexcept { return body_.empty() ? tail_ : body_; }

    void begin(const hash_job& job, sha256_columns& all, std::size_t column) noexcept {
        hash_ = job.hash;
        body_ = job.message.first(job.message.size() - job.message.size() % sha256_block_bytes);
        pad(job.message.subspan(body_.size()), std::uint64_t{job.message.size()} * 8);
        for (std::size_t word = 0; word < 8; ++word) all.state[word][column] = sha256_initial_state[word];
    }

    /// Call when the kernel has read `bytes` of blocks(). Stores the hash after the last block.
    void advance(std::size_t bytes, const sha256_columns& all, std::size_t column) noexcept {
        byte_view& read = body_.empty() ? tail_ : body_;
        read = read.subspan(bytes);
        if (!tail_.empty()) return;
        for (std::size_t i = 0; i < hash_->bytes.size(); ++i)
            hash_->bytes[i] = static_cast<std::uint8_t>(all.state[i / 4][column] >> (8 * (3 - i % 4)));
    }

private:
    void pad(byte_view rest, std::uint64_t bits) noexcept {
        const std::size_t size = rest.size() + sizeof bits < sha256_block_bytes ? sha256_block_bytes : padded_.size();
        padded_ = {};
        std::copy(rest.begin(), rest.end(), padded_.begin());
        padded_[rest.size()] = std::byte{0x80};
        for (std::size_t i = 0; i < sizeof bits; ++i) padded_[size - 1 - i] = static_cast<std::byte>(bits >> (8 * i));
        tail_ = byte_view(padded_).first(size);
    }

    content_hash* hash_ = nullptr;
    byte_view body_;
    byte_view tail_;  ///< the unread part of padded_
    std::array<std::byte, 2 * sha256_block_bytes> padded_{};
};

/// Each column takes the next job when its message ends.
inline void hash_side_by_side(const sha256_kernel& kernel, std::span<const hash_job> jobs) {
    sha256_columns all;
    std::array<hash_column, sha256_columns_max> columns;
    for (auto next = jobs.begin();;) {
        byte_view shortest;
        for (std::size_t i = 0; i < kernel.columns; ++i) {
            if (columns[i].blocks().empty() && next != jobs.end()) columns[i].begin(*next++, all, i);
            const byte_view blocks = columns[i].blocks();
            if (!blocks.empty() && (shortest.empty() || blocks.size() < shortest.size())) shortest = blocks;
        }
        if (shortest.empty()) return;
        for (std::size_t i = 0; i < kernel.columns; ++i)  // the kernel reads idle columns too
            all.input[i] = columns[i].blocks().empty() ? shortest.data() : columns[i].blocks().data();
        kernel.compress(all, shortest.size());
        for (std::size_t i = 0; i < kernel.columns; ++i)
            if (!columns[i].blocks().empty()) columns[i].advance(shortest.size(), all, i);
    }
}

/// How many of the first jobs OpenSSL should take, so that all end soonest. Precondition: the longest jobs are first.
inline std::size_t count_for_openssl(const sha256_kernel& kernel, std::span<const hash_job> jobs) {
    std::size_t count = jobs.size(), bytes = 0, best_saving = 0;
    for (std::size_t first = jobs.size(); first-- > 0;) {
        bytes += jobs[first].message.size();
        const std::size_t longest_column = std::max(jobs[first].message.size(), bytes / kernel.columns);
        const std::size_t cost = sha256_kernel::cost * (longest_column + sha256_block_bytes);
        if (bytes <= cost + best_saving) continue;
        best_saving = bytes - cost;
        count = first;
    }
    return count;
}

inline std::vector<content_hash> hash_each_with(const std::optional<sha256_kernel>& kernel,
                                                std::span<const byte_view> messages) {
    std::vector<content_hash> hashes(messages.size());
    std::vector<hash_job> jobs(messages.size());
    for (std::size_t i = 0; i < jobs.size(); ++i) jobs[i] = {messages[i], &hashes[i]};
    std::sort(jobs.begin(), jobs.end(),
              [](const hash_job& a, const hash_job& b) { return a.message.size() > b.message.size(); });
    const std::size_t alone = kernel ? count_for_openssl(*kernel, jobs) : jobs.size();
    for (const hash_job& job : std::span(jobs).first(alone)) *job.hash = sha256(job.message);
    if (alone < jobs.size()) hash_side_by_side(*kernel, std::span(jobs).subspan(alone));
    return hashes;
}

}  // namespace lockstep::content::detail
