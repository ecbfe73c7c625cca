// The state machine: the jobs that wait. Each job publishes one text on one page of a web site.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/feed.hpp>

#include <cereal/types/deque.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/variant.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <variant>

namespace jobs {

struct job {
    std::uint64_t id = 0;
    std::string page, text;
    void serialize(auto& ar) { ar(id, page, text); }
    bool operator==(const job&) const = default;
};

struct submit {
    std::string page, text;
    void serialize(auto& ar) { ar(page, text); }
};
struct finish {
    std::uint64_t id = 0;
    void serialize(auto& ar) { ar(id); }
};

/// A job was queued, or is finished.
struct change {
    std::uint64_t job = 0;
    bool is_finished = false;
    void serialize(auto& ar) { ar(job, is_finished); }
    bool operator==(const change&) const = default;
};

struct queue {
    using command = std::variant<submit, finish>;
    using answer = std::uint64_t;  ///< the id of the job; 0 if the queue is full

    static constexpr std::size_t waiting_max = 10'000;
    static constexpr unsigned workers = 2;

    std::deque<job> waiting;
    std::uint64_t submitted = 0;
    lockstep::feed<change> changes{16};  ///< short, so that simulated clients sometimes fall behind it

    answer apply(const command& c) {
        if (const auto* const done = std::get_if<finish>(&c)) {
            const std::size_t removed = std::erase_if(waiting, [done](const job& j) { return j.id == done->id; });
            if (removed != 0) changes.push({done->id, /*is_finished=*/true});
            return done->id;
        }
        if (waiting.size() == waiting_max) return 0;
        const auto& [page, text] = std::get<submit>(c);
        waiting.push_back({++submitted, page, text});
        changes.push({submitted, /*is_finished=*/false});
        return submitted;
    }

    /// One worker gets all jobs of a page, so that they keep their order.
    std::optional<job> next_for(unsigned worker) const {
        const auto next = std::ranges::find_if(waiting, [worker](const job& j) {
            return lockstep::checksum(lockstep::as_bytes(j.page)) % workers == worker;
        });
        return next == waiting.end() ? std::nullopt : std::optional(*next);
    }

    void serialize(auto& ar) { ar(waiting, submitted, changes); }
    bool operator==(const queue&) const = default;
};

}  // namespace jobs
