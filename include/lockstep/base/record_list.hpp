// A sequence of encoded records that need not be in memory at once, such as those of a file.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/result.hpp>

#include <functional>
#include <utility>
#include <vector>

namespace lockstep {

/// Takes one record, which is valid only during the call. An error ends the sequence.
using record_sink = std::function<result<>(byte_view)>;

class record_list {
public:
    record_list() = default;
    /// `produce` passes all records to its argument. It may be called several times.
    explicit record_list(std::function<result<>(const record_sink&)> produce) : produce_(std::move(produce)) {}
    /// Lifetime: `records` must outlive the list.
    record_list(const std::vector<byte_buffer>& records)
        : produce_([&records](const record_sink& sink) -> result<> {
              for (const byte_buffer& record : records) LOCKSTEP_TRY(sink(record));
              return {};
          }) {}

    /// Returns the first error of the source or of `sink`.
    result<> for_each(const record_sink& sink) const { return produce_ ? produce_(sink) : result<>(); }

    /// The records at the positions that are true in `kept`. Lifetime: `kept` must outlive the list.
    record_list only(const std::vector<bool>& kept) const {
        return record_list([all = *this, &kept](const record_sink& sink) {
            std::size_t at = 0;
            return all.for_each([&](byte_view record) { return kept.at(at++) ? sink(record) : result<>(); });
        });
    }

private:
    std::function<result<>(const record_sink&)> produce_;
};

}  // namespace lockstep
