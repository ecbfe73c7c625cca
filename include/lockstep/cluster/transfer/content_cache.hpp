// A size-limited memory cache for the contents of recently committed commands, by log index. It nearly always holds the
// next file to be written to disk. Older contents are read back from the log.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>

#include <cstddef>
#include <map>
#include <optional>
#include <utility>

namespace lockstep {

class content_cache {
public:
    explicit content_cache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    void put(log_index index, shared_bytes content) {
        bytes_ += content.size();
        contents_.emplace(index, std::move(content));
        while (bytes_ > bytes_max_ && !contents_.empty()) drop_oldest();
    }

    void drop_before(log_index index) {
        while (!contents_.empty() && contents_.begin()->first < index) drop_oldest();
    }

    std::optional<shared_bytes> find(log_index index) const {
        auto at = contents_.find(index);
        return at == contents_.end() ? std::nullopt : std::optional<shared_bytes>(at->second);
    }

    std::size_t bytes() const noexcept { return bytes_; }

    void check_invariants() const {
        std::size_t bytes = 0;
        for (const auto& [index, content] : contents_) bytes += content.size();
        LOCKSTEP_ASSERT(bytes == bytes_);
    }

private:
    void drop_oldest() {
        bytes_ -= contents_.begin()->second.size();
        contents_.erase(contents_.begin());
    }

    std::size_t bytes_max_;
    std::size_t bytes_ = 0;
    std::map<log_index, shared_bytes> contents_;
};

}  // namespace lockstep
