// Random values of all types that have an encoding.
#pragma once

#include <lockstep/base/random.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

namespace lockstep::codec_test {

class values {
public:
    explicit values(std::uint64_t seed) : random_(seed) {}

    random_generator& random() noexcept { return random_; }

    /// A random number: often small, sometimes the largest possible.
    std::uint64_t number() {
        switch (random_.below(4)) {
            case 0: return random_.below(3);
            case 1: return random_();
            case 2: return ~std::uint64_t{0} - random_.below(2);
            default: return random_.below(1u << 20);
        }
    }
    bool flag() { return random_.one_in(2); }
    template <class Strong>
    Strong strong() {
        return Strong(number());
    }
    template <class Uuid>
    Uuid uuid() {
        return Uuid::from(random_(), random_());
    }
    /// A random string of any bytes.
    std::string text(std::uint64_t most) {
        std::string out(random_.below(most + 1), '\0');
        for (char& c : out) c = static_cast<char>(random_.below(256));
        return out;
    }
    shared_bytes bytes(std::uint64_t most) { return shared_bytes::copy_of(text(most)); }

    content_hash hash() {
        content_hash h;
        for (auto& b : h.bytes) b = static_cast<std::uint8_t>(random_.below(256));
        return h;
    }
    session_id session() { return {strong<node_id>(), number()}; }
    entry_id entry() { return {session(), number()}; }
    log_position position() { return {strong<log_index>(), strong<term>()}; }
    founding_record record() {
        founding_record r{uuid<cluster_id>(), {}};
        for (auto n = random_.below(10); n > 0; --n) r.members.emplace_back(strong<node_id>(), uuid<disk_id>());
        return r;
    }
    std::optional<founding_record> maybe_record() {
        if (flag()) return std::nullopt;
        return record();
    }
    node_identity identity() {
        node_identity i;
        i.node = strong<node_id>();
        i.disk = uuid<disk_id>();
        i.session = number();
        i.marked = flag();
        i.founding = maybe_record();
        return i;
    }

    folder::command command(std::uint64_t content_most = 60) {
        folder::command c;
        c.session = session();
        c.sequence = number();
        c.what = static_cast<folder::operation>(random_.below(7));
        c.entry = entry();
        c.where = {entry(), text(20)};
        c.path = text(40);
        c.content_base = strong<log_index>();
        c.placement_base = strong<log_index>();
        c.type = static_cast<folder::entry_type>(1 + random_.below(3));
        c.mode = static_cast<std::uint32_t>(number());
        c.mtime_ns = static_cast<std::int64_t>(number());
        c.hash = hash();
        c.chunked = flag();
        c.size = number();
        c.content = bytes(content_most);
        c.sets_mode = flag();
        c.sets_mtime = flag();
        return c;
    }

    raft::message_body message_body(std::size_t kind) {
        switch (kind) {
            case 0: return raft::vote_request{flag(), strong<log_index>(), strong<term>()};
            case 1: return raft::vote_reply{flag(), flag()};
            case 2: {
                raft::append_request a{strong<log_index>(), strong<term>(), strong<log_index>(), {}};
                for (auto n = random_.below(4); n > 0; --n)
                    a.entries.push_back({strong<log_index>(), strong<term>(),
                                         static_cast<raft::entry_kind>(random_.below(3)), bytes(40)});
                return a;
            }
            case 3: return raft::append_reply{flag(), strong<log_index>(), strong<log_index>(), strong<term>()};
            case 4: return raft::heartbeat{strong<log_index>(), number()};
            case 5: return raft::heartbeat_reply{number()};
            case 6: {
                raft::forwarded_proposal f;
                for (auto n = random_.below(4); n > 0; --n) f.commands.push_back(bytes(40));
                return f;
            }
            case 7: return raft::read_request{number()};
            case 8: return raft::read_reply{number(), flag(), strong<log_index>()};
            case 9: return raft::snapshot_offer{{strong<log_index>(), strong<term>()}};
            default: return raft::timeout_now{};
        }
    }
    raft::configuration_at members() {
        const node_id only(1 + random_.below(9));
        return {strong<log_index>(), {{{only, uuid<disk_id>()}}, {}, {{only, {}}}, only, false}};
    }
    member_message_body member_body() {
        switch (random_.below(std::variant_size_v<member_message_body>)) {
            case 0: return members_notice{members(), text(30)};
            case 1:
                return change_request{number(),           static_cast<change_request::what>(random_.below(7)),
                                      strong<node_id>(),  flag(),
                                      strong<node_id>(),  {hash().bytes},
                                      text(30),           strong<node_id>(),
                                      strong<log_index>()};
            case 2: return change_answer{number(), static_cast<change_answer::what>(random_.below(3)), text(30)};
            case 3: return readiness_query{strong<log_index>(), flag(), flag(), flag()};
            case 4:
                return readiness_report{strong<log_index>(), flag(),  flag(), flag(), flag(), flag(),
                                        {hash().bytes},      text(30)};
            case 5: return join_request{uuid<invitation_secret>(), text(30), flag()};
            case 7: return log_end_query{number()};
            case 8: return log_end_answer{number(), strong<log_index>()};
            case 9: return founding_wish{flag(), {strong<node_id>(), strong<node_id>()}};
            case 10:
                return standing_report{
                    {{strong<node_id>(), strong<node_id>()}, strong<node_id>(), flag()},
                    {uuid<disk_id>(), number(), {strong<log_index>(), strong<term>()}, strong<term>()},
                    flag()};
            default:
                if (flag()) return join_answer{join_verdict::admitted, {}, members()};
                return join_answer{static_cast<join_verdict>(1 + random_.below(6)), text(30)};
        }
    }
    /// `kind` selects a Raft message, or after those, a message of the node.
    envelope_body body(std::size_t kind) {
        if (kind < std::variant_size_v<raft::message_body>)
            return raft::message{strong<node_id>(), strong<node_id>(), strong<term>(), message_body(kind)};
        switch (kind - std::variant_size_v<raft::message_body>) {
            case 0: return founding_query{};
            case 1: return founding_state{flag(), maybe_record()};
            case 2: return synced_query{number(), strong<log_index>()};
            case 3: return synced_report{number(), strong<log_index>(), text(30)};
            case 4: return barrier_query{number(), strong<log_index>()};
            case 5: return barrier_answer{number(), flag(), text(30)};
            case 6: return digest_report{strong<log_index>(), number()};
            case 7: return problem_report{text(30)};
            case 8: {
                chunk_query q{number(), {}};
                for (auto n = random_.below(4); n > 0; --n)
                    q.chunks.push_back({hash(), static_cast<std::uint32_t>(number())});
                return q;
            }
            case 9: {
                chunk_answer a{number(), {}};
                for (auto n = random_.below(4); n > 0; --n) a.chunks.push_back(bytes(40));
                return a;
            }
            case 10: return prepare_query{number(), bytes(40)};
            case 11: return prepare_answer{number()};
            case 12: return snapshot_query{position()};
            case 13: return snapshot_answer{position(), bytes(40)};
            case 14: return barrier_verdict{number(), static_cast<barrier_state>(random_.below(3)), text(30)};
            case 16: return machine_digest{strong<log_index>(), number(), strong<log_index>()};
            case 17: return holdings_query{number(), flag(), {hash(), hash()}};
            case 18: return holdings_answer{number(), {hash()}};
            default: return member_message{member_body()};
        }
    }
    static constexpr std::size_t kinds =
        std::variant_size_v<raft::message_body> + std::variant_size_v<envelope_body> - 1;

private:
    random_generator random_;
};

}  // namespace lockstep::codec_test
