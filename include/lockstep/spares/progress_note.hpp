// Knows up to which index all voters have the directory, and records durably which log entries are committed.
// Format: docs/formats/spares.md.
//
// A user can destroy the chunks of a committed entry. A restarted leader that took the entry for an open one would wait
// for a follower that cannot get them.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/spares/context.hpp>

#include <deque>

namespace lockstep::spares {

class progress_note {
public:
    explicit progress_note(context& shared) : context_(shared) {}

    void recall(cluster_id cluster, unique_function<void(std::vector<log_position>)> done) {
        context_.run(
            lane::files, [](files& disk) { return disk.read_note(file_name); },
            [this, cluster, then = std::move(done)](const result<byte_buffer>& bytes) {
                if (bytes) wanted_ = written_ = decode(*bytes, cluster);
                std::vector<log_position> all;
                for (const auto& [of_term, index] : written_.committed) all.push_back({index, of_term});
                then(std::move(all));
            });
    }

    /// Calls `done` once the position is recorded, perhaps inside the call.
    void record(log_position at, unique_function<void()> done) {
        if (want(at)) return done();
        waiting_.push_back(std::move(done));
    }
    /// The same for an applied entry.
    void record(log_index index, unique_function<void()> done) {
        if (const auto of_term = context_.node.term_at(index)) return record({index, *of_term}, std::move(done));
        done();
    }
    /// Whether an applied entry is recorded. If not, it will be soon.
    bool is_recorded(log_index index) {
        const auto of_term = context_.node.term_at(index);
        return !of_term || want({index, *of_term});
    }

    /// Whether every voter, and two nodes at least, have synced this version. If not, asks them.
    bool is_settled(log_index version) {
        if (version <= wanted_.settled && is_of_present_members()) return true;
        if (version > awaited_) {
            awaited_ = version;
            ask_again_now();
        }
        return false;
    }
    void ask_again_now() noexcept {
        pause_ = pause_min;
        ask_at_ = {};
    }
    void peer_synced(node_id peer, log_index index) { synced_[peer] = index; }

    void turn() {
        if (const log_index members = context_.node.committed_members().index; members != wanted_.members) {
            wanted_.members = members;
            wanted_.settled = {};
            synced_.clear();
            context_.known.fresh.has_changed = true;
        }
        if (awaited_ > wanted_.settled && is_of_present_members()) settle();
        const bool is_due = wanted_.committed != written_.committed || !waiting_.empty() ||
                            (wanted_.settled != log_index{} && wanted_ != written_);
        if (is_due && write_at_ <= context_.now()) write();
    }

private:
    static constexpr std::string_view file_name = "committed";
    static constexpr std::size_t terms_max = 64;
    static constexpr duration pause_min = std::chrono::milliseconds(20);
    static constexpr duration pause_max = std::chrono::seconds(2);

    /// An entry is recorded before the log has it, and a crash may keep it out. One position for each term still shows
    /// that the earlier entries are committed.
    struct note {
        log_index members;  ///< the index of the configuration for which `settled` holds
        log_index settled;
        std::map<term, log_index> committed;

        friend bool operator==(const note&, const note&) = default;
    };

    static byte_buffer encode(const note& n, const cluster_id& cluster) {
        byte_buffer bytes;
        append_bytes(bytes, std::as_bytes(std::span(cluster.bytes)));
        append_le(bytes, n.members.value);
        append_le(bytes, n.settled.value);
        for (const auto& [of_term, index] : n.committed) {
            append_le(bytes, of_term.value);
            append_le(bytes, index.value);
        }
        return bytes;
    }
    static note decode(byte_view bytes, const cluster_id& cluster) {
        byte_reader in(bytes);
        if (!equal(in.bytes(cluster.bytes.size()), std::as_bytes(std::span(cluster.bytes)))) return {};
        note n{log_index(in.number<std::uint64_t>()), log_index(in.number<std::uint64_t>()), {}};
        while (in.left() != 0) {
            const term of_term(in.number<std::uint64_t>());
            n.committed[of_term] = log_index(in.number<std::uint64_t>());
        }
        return in.finished() ? n : note{};
    }

    /// Returns whether the position is recorded already.
    bool want(log_position at) {
        const auto& has = written_.committed;
        if (has.contains(at.term) ? has.at(at.term) >= at.index
                                  : has.size() == terms_max && at.term < has.begin()->first)
            return true;
        for (const log_position p : {at, context_.node.applied()})
            wanted_.committed[p.term] = std::max(wanted_.committed[p.term], p.index);
        while (wanted_.committed.size() > terms_max) wanted_.committed.erase(wanted_.committed.begin());
        context_.node.turn_soon();
        return false;
    }

    bool is_of_present_members() const { return context_.node.committed_members().index == wanted_.members; }

    void settle() {
        const raft::configuration& members = context_.node.newest_members();
        const bool asks = ask_at_ <= context_.now();
        if (asks) ask_at_ = context_.now() + std::exchange(pause_, std::min(2 * pause_, pause_max));
        log_index settled = synced_[context_.node.self()] = context_.mirror.synced();
        std::vector<log_index> of_data(2);
        for (const auto& [id, member] : members.members) {
            if (member.kind != member_kind::data) continue;
            if (asks && id != context_.node.self() && synced_[id] < awaited_) context_.node.ask_synced(id);
            if (members.is_voter(id)) settled = std::min(settled, synced_[id]);
            of_data.push_back(synced_[id]);
        }
        std::ranges::sort(of_data, std::greater{});
        settled = std::min(settled, of_data[1]);
        if (settled <= wanted_.settled) return;
        wanted_.settled = settled;
        context_.known.fresh.has_changed = true;
    }

    void write() {
        write_at_ = never;
        context_.run(
            lane::chunks,
            [bytes = encode(wanted_, context_.node.cluster())](files& disk) {
                return disk.write_note(file_name, bytes);
            },
            [this, wrote = wanted_, count = waiting_.size()](const result<>& outcome) {
                write_at_ = outcome ? time_point{} : context_.now() + pause_max;
                if (!outcome) return;
                written_ = wrote;
                context_.known.fresh.has_changed = true;
                for (std::size_t i = 0; i < count; ++i) {
                    const auto done = std::move(waiting_.front());
                    waiting_.pop_front();
                    done();
                }
            });
    }

    context& context_;
    note wanted_;
    note written_;
    std::deque<unique_function<void()>> waiting_;
    time_point write_at_{};  ///< `never` during a write

    std::map<node_id, log_index> synced_;
    log_index awaited_;
    time_point ask_at_{};
    duration pause_ = pause_min;
};

}  // namespace lockstep::spares
