// Ensures that each command is applied exactly once, even if its node sends it again. A node numbers its commands
// within a session. A session is identified by the log index that opened it. This code does no I/O. Format:
// docs/internals/formats/replicated.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/raft/configuration.hpp>

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace lockstep {

/// An entry of the log of a `replicated` state machine, or of a `cluster`.
struct numbered_command {
    enum class what : std::uint8_t { open = 0, command = 1 };
    what kind = what::command;
    node_id origin;
    log_index session;         ///< the command's session; for `open`, the session to replace, or 0 if none
    std::uint64_t number = 0;  ///< sequence number in the session, from 1; for `open`, a random id of the run
    shared_bytes payload;      ///< the bytes passed to the state machine; empty for `open`
    std::uint8_t version = 1;  ///< in version 2, cluster/machine/command_format.hpp defines the payloads
    friend bool operator==(const numbered_command&, const numbered_command&) = default;
};

inline constexpr std::uint8_t numbered_command_version = 1;
inline constexpr std::size_t numbered_command_header = 26;

inline shared_bytes encode_numbered(const numbered_command& c) {
    const auto kind = std::to_underlying(c.kind);
    return shared_bytes::joined(bytes_le(c.version, kind, c.origin.value, c.session.value, c.number), c.payload.view());
}

/// Decodes a command of a version up to `newest`. Its payload refers to `bytes` without copying them. Errors:
/// newer_format, corrupt.
inline result<numbered_command> decode_numbered(const shared_bytes& bytes,
                                                std::uint8_t newest = numbered_command_version) {
    byte_reader reader(bytes.view());
    const auto version = reader.number<std::uint8_t>();
    const auto kind = reader.number<std::uint8_t>();
    numbered_command c;
    c.origin = node_id(reader.number<std::uint64_t>());
    c.session = log_index(reader.number<std::uint64_t>());
    c.number = reader.number<std::uint64_t>();
    if (version > newest) return make_error_code(errc::newer_format);
    if (reader.failed() || version == 0 || kind > 1) return make_error_code(errc::corrupt);
    c.version = version;
    c.kind = static_cast<numbered_command::what>(kind);
    c.payload = bytes.slice(numbered_command_header, bytes.size() - numbered_command_header);
    if (version == 1 && c.kind == numbered_command::what::open && !c.payload.empty())
        return make_error_code(errc::corrupt);
    return c;
}

/// The sessions of all members. Only log entries change them, so they are equal on every node at every index.
///
/// Opening a session works like compare-and-swap: the command names the session to replace, and is refused unless that
/// session is current. So a delayed command from before a restart cannot replace the new run's session, and nodes need
/// no durable run counter. Commands of replaced sessions are refused too.
class session_table {
public:
    enum class outcome : std::uint8_t {
        opened,     ///< the command opened a new session for its node
        refused,    ///< the command would replace a session that is not the node's current one
        next,       ///< the state machine must apply the command
        duplicate,  ///< the command was applied before
        gap,        ///< an earlier command was lost; the node resends all its undecided commands
        fenced,     ///< the command belongs to a replaced session, or its node is not a member
    };

    explicit session_table(std::set<node_id> members = {}) {
        for (node_id member : members) sessions_[member];
    }

    /// Call for each configuration entry, in log order. Later commands of a removed member are refused.
    void set_members(const raft::configuration& c) {
        std::erase_if(sessions_, [&](const auto& known) { return !c.members.contains(known.first); });
        for (const auto& [member, record] : c.members) sessions_[member];
    }

    outcome take(log_index at, const numbered_command& c) {
        const auto found = sessions_.find(c.origin);
        if (found == sessions_.end()) return outcome::fenced;
        session& s = found->second;
        if (c.kind == numbered_command::what::open) {
            if (c.session != s.begin) return outcome::refused;
            s = {at, 0};
            return outcome::opened;
        }
        if (c.session != s.begin || s.begin == log_index{}) {
            sometimes(probe::command_fenced);
            return outcome::fenced;
        }
        if (c.number <= s.last) {
            sometimes(probe::duplicate_command_dropped);
            return outcome::duplicate;
        }
        if (c.number != s.last + 1) {
            sometimes(probe::gap_in_session);
            return outcome::gap;
        }
        ++s.last;
        return outcome::next;
    }

    /// The session of a member; 0 if it has opened none.
    log_index session_of(node_id member) const {
        const auto found = sessions_.find(member);
        return found == sessions_.end() ? log_index{} : found->second.begin;
    }

    /// The number of the last applied command in that session.
    std::uint64_t last_of(node_id member) const {
        const auto found = sessions_.find(member);
        return found == sessions_.end() ? 0 : found->second.last;
    }

    template <class Archive>
    void serialize(Archive& ar) {
        ar(sessions_);
    }

    std::uint64_t digest(std::uint64_t seed) const {
        byte_buffer bytes;
        for (const auto& [member, s] : sessions_) append_bytes(bytes, bytes_le(member.value, s.begin.value, s.last));
        return checksum(bytes, seed);
    }

private:
    struct session {
        log_index begin;
        std::uint64_t last = 0;

        template <class Archive>
        void serialize(Archive& ar) {
            ar(begin, last);
        }
    };
    std::map<node_id, session> sessions_;
};

}  // namespace lockstep
