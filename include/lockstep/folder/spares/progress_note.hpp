// Knows up to which index all voters have the large contents, and records durably which log entries are committed.
// Format: docs/internals/formats/spares.md.
//
// A user can destroy the chunks of a committed entry. A restarted leader that took the entry for an open one would wait
// for a follower that cannot get them.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/spares/context.hpp>
#include <lockstep/folder/spares/spare_rules.hpp>

#include <deque>

namespace lockstep::spares {

class progress_note {
public:
    explicit progress_note(context& shared) : context_(shared) {}

    void recall(cluster_id cluster, unique_function<void(result<std::vector<log_position>>)> done) {
        context_.run(
            lane::files, [](files& disk) { return disk.read_note(file_name); },
            [this, cluster, then = std::move(done)](const result<byte_buffer>& bytes) {
                if (lockstep::detail::is_shortage(bytes.error())) return then(bytes.error());
                if (bytes) wanted_ = written_ = decode(*bytes, cluster);
                std::vector<log_position> all;
                for (const auto& [of_term, index] : written_.committed) all.push_back({index, of_term});
                then(std::move(all));
            });
    }

    /// Calls `done` once the position is recorded, perhaps inside the call.
    void record(log_position at, unique_function<void()> done) {
        if (is_written(at)) return done();
        want(at);
        waiting_.push_back(std::move(done));
    }
    /// The same for an applied entry.
    void record(log_index index, unique_function<void()> done) {
        if (const auto of_term = context_.node.term_at(index)) return record({index, *of_term}, std::move(done));
        done();
    }
    /// Precondition: the entry is applied.
    bool is_recorded(log_index index) const {
        const auto of_term = context_.node.term_at(index);
        return !of_term || is_written({index, *of_term});
    }
    /// Records an applied entry, unless it is recorded already.
    void record_soon(log_index index) {
        if (const auto of_term = context_.node.term_at(index)) want({index, *of_term});
    }

    /// Whether every voter, and two nodes at least, have had this version.
    bool is_settled(log_index version) const {
        if (!is_of_present_members()) return false;
        return version <= wanted_.settled || detail::is_settled(context_.node.newest_members(), held_, version);
    }
    /// Asks the members until all versions up to this one are settled.
    void settle_soon(log_index version) {
        if (version <= awaited_ || (version <= wanted_.settled && is_of_present_members())) return;
        awaited_ = version;
        ask_again_now();
    }
    void ask_again_now() noexcept {
        pause_ = pause_min;
        ask_at_ = {};
    }
    /// The contents that this node has had. A content counts even if its path is unwritable.
    held_versions held() {
        const catalog& known = context_.known;
        complete_ = std::max(complete_, context_.mirror.synced());
        if (!context_.is_active) return {complete_};
        held_versions own{context_.node.applied().index};
        std::size_t count = 0;
        for (auto at = known.by_version().lower_bound({complete_ + 1, {}}); at != known.by_version().end(); ++at) {
            if (own.lacking.size() == held_versions::lacking_max || ++count == looked_at_max) {
                own.up_to = at->first - 1;
                break;
            }
            if (!known.is_whole(*known.find(at->second))) own.lacking.insert(at->first);
        }
        complete_ = own.complete_up_to();
        return own;
    }

    void heard(node_id member, const held_versions& versions) {
        if (std::exchange(held_[member], versions) != versions) context_.known.fresh.has_changed = true;
    }

    void turn(const cluster_id& cluster) {
        if (const log_index members = context_.node.committed_members().index; members != wanted_.members) {
            wanted_.members = members;
            wanted_.settled = {};
            held_.clear();
            context_.known.fresh.has_changed = true;
        }
        if (awaited_ > wanted_.settled && is_of_present_members()) settle();
        const bool is_due = wanted_.committed != written_.committed || !waiting_.empty() ||
                            (wanted_.settled != log_index{} && wanted_ != written_);
        if (is_due && write_at_ <= context_.now()) write(cluster);
    }

private:
    static constexpr std::string_view file_name = "committed";
    static constexpr std::size_t terms_max = 64;
    static constexpr std::size_t looked_at_max = 1 << 16;  ///< versions, for one answer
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

    bool is_written(log_position at) const {
        const auto& has = written_.committed;
        if (has.contains(at.term)) return has.at(at.term) >= at.index;
        return has.size() == terms_max && at.term < has.begin()->first;
    }

    void want(log_position at) {
        if (is_written(at)) return;
        for (const log_position p : {at, context_.node.applied()})
            wanted_.committed[p.term] = std::max(wanted_.committed[p.term], p.index);
        while (wanted_.committed.size() > terms_max) wanted_.committed.erase(wanted_.committed.begin());
        context_.node.turn_soon();
    }

    bool is_of_present_members() const { return context_.node.committed_members().index == wanted_.members; }

    void settle() {
        if (ask_at_ <= context_.now()) {
            ask_at_ = context_.now() + std::exchange(pause_, std::min(2 * pause_, pause_max));
            for (const auto& [id, member] : context_.node.newest_members().members) {
                if (member.kind != member_kind::data || held_[id].complete_up_to() >= awaited_) continue;
                if (id == context_.node.self()) heard(id, held());
                else context_.out.asked.push_back(id);
            }
        }
        const log_index settled = detail::settled_up_to(context_.node.newest_members(), held_);
        if (settled <= wanted_.settled) return;
        wanted_.settled = settled;
        context_.known.fresh.has_changed = true;
    }

    void write(const cluster_id& cluster) {
        write_at_ = never;
        context_.run(
            lane::chunks, [bytes = encode(wanted_, cluster)](files& disk) { return disk.write_note(file_name, bytes); },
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

    detail::held_by_members held_;
    log_index complete_;  ///< of this node
    log_index awaited_;
    time_point ask_at_{};
    duration pause_ = pause_min;
};

}  // namespace lockstep::spares
