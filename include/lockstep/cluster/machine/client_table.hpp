// The sessions of clients, with the answer to the last request of each. Only log entries change them, so they are equal
// on every node at every index. Pure.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/machine/calls.hpp>

#include <cstdint>
#include <map>
#include <utility>

namespace lockstep {

/// Tells a repeated request from another command under the same number.
struct request_print {
    std::uint32_t version = 0;  ///< of the command; 0 if the print is unknown
    std::uint32_t hash = 0;

    /// An upgraded client may send the same command in another version.
    bool contradicts(const request_print& other) const noexcept {
        return version != 0 && version == other.version && hash != other.hash;
    }
};

class client_table {
public:
    enum class standing : std::uint8_t {
        next,      ///< apply the command, and call answered()
        repeated,  ///< last_answer() is the answer, if the command is the same
        stale,
        unknown,
    };

    /// Opens the session whose id is `at`. Beyond `sessions_max`, ends those that were unused for longest.
    void open(log_index at, std::uint64_t sessions_max) {
        while (!by_use_.empty() && by_use_.size() >= sessions_max)
            sessions_.erase(by_use_.extract(by_use_.begin()).mapped());
        sessions_[client_id(at.value)].used_at = at;
        by_use_.try_emplace(at, client_id(at.value));
    }

    standing take(log_index at, const request_id& request) {
        const auto found = sessions_.find(request.client);
        if (found == sessions_.end()) return standing::unknown;
        session& s = found->second;
        by_use_.erase(std::exchange(s.used_at, at));
        by_use_.try_emplace(at, request.client);
        if (s.answer.index == log_index{} || request.number > s.number) return standing::next;
        return request.number == s.number ? standing::repeated : standing::stale;
    }
    void answered(const request_id& request, request_print print, machine_answer answer) {
        session& s = sessions_.at(request.client);
        s.number = request.number;
        s.print = print;
        s.answer = std::move(answer);
    }
    const machine_answer& last_answer(client_id client) const { return sessions_.at(client).answer; }
    request_print last_print(client_id client) const { return sessions_.at(client).print; }

    /// The prints by client. Snapshots have them apart from the sessions.
    std::map<std::uint64_t, std::uint64_t> prints() const {
        std::map<std::uint64_t, std::uint64_t> all;
        for (const auto& [client, s] : sessions_)
            if (s.print.version != 0)
                all.emplace_hint(all.end(), client.value, std::uint64_t{s.print.version} << 32 | s.print.hash);
        return all;
    }
    void set_prints(const std::map<std::uint64_t, std::uint64_t>& all) {
        for (const auto& [client, print] : all)
            if (const auto found = sessions_.find(client_id(client)); found != sessions_.end())
                found->second.print = {static_cast<std::uint32_t>(print >> 32), static_cast<std::uint32_t>(print)};
    }

    /// Gives each newer answer this version, if `convert(bytes, from, to)` returns bytes for it.
    void lower_answers(std::uint32_t version, const auto& convert) {
        for (auto& [client, s] : sessions_) {
            if (s.answer.version <= version) continue;
            if (auto bytes = convert(s.answer.bytes, s.answer.version, version))
                s.answer = {std::move(*bytes), version, s.answer.index};
        }
    }

    std::size_t size() const noexcept { return sessions_.size(); }

    void check_invariants() const {
        // `by_use_` is not saved. Unless it follows from `sessions_`, nodes end different sessions after a load.
        LOCKSTEP_ASSERT(by_use_.size() == sessions_.size());
        for (const auto& [client, s] : sessions_) {
            LOCKSTEP_ASSERT(by_use_.contains(s.used_at) && by_use_.at(s.used_at) == client);
            const log_index opened_at(client.value);
            LOCKSTEP_ASSERT(opened_at <= s.used_at && s.answer.index <= s.used_at);
            LOCKSTEP_ASSERT(s.answer.index == log_index{} || s.answer.index > opened_at);
        }
    }

    template <class Archive>
    void save(Archive& ar) const {
        ar(sessions_);
    }
    template <class Archive>
    void load(Archive& ar) {
        ar(sessions_);
        by_use_.clear();
        for (const auto& [client, s] : sessions_) by_use_.try_emplace(s.used_at, client);
    }

private:
    struct session {
        log_index used_at;
        std::uint64_t number = 0;
        machine_answer answer;  ///< its index is 0 before the first request
        request_print print;

        template <class Archive>
        void serialize(Archive& ar) {
            ar(used_at, number, answer.index, answer.version, answer.bytes);
        }
    };

    std::map<client_id, session> sessions_;
    std::map<log_index, client_id> by_use_;
};

}  // namespace lockstep
