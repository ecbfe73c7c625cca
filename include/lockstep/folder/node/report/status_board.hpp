// Completes a node's status with the notes of its peers, and with the rates of its transfers. Does no I/O.
// Only the sender of a large file knows its path, and only a receiver knows how much has arrived.
#pragma once

#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/folder/node/report/content_names.hpp>
#include <lockstep/folder/node/report/note_schedule.hpp>
#include <lockstep/folder/node/report/recent_rate.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep {

class status_board {
public:
    static constexpr duration update_pause = std::chrono::milliseconds(500);
    static constexpr duration repeat_after = detail::note_schedule::repeat_after;
    static constexpr duration note_life = 3 * repeat_after;  ///< of its transfers; the name stays

    explicit status_board(std::string machine) : machine_(std::move(machine)) {}

    content_names& names() noexcept { return names_; }

    void heard(node_id peer, const status_note& note, time_point now) { notes_[peer] = {note, now + note_life}; }

    /// Call with a status that has this node's own transfers.
    void fill(node_status& s, time_point now) const {
        s.machine = machine_;
        std::map<std::uint64_t, std::uint64_t> least_arrived;
        for (peer_status& peer : s.peers) {
            const auto at = notes_.find(peer.id);
            if (at == notes_.end()) continue;
            peer.machine = at->second.note.machine;
            if (at->second.expires <= now || !peer.why_unreachable.empty()) continue;
            for (const status_note::transfer& told : at->second.note.transfers) {
                add_told(s, peer, told);
                if (told.source == peer.id) continue;
                std::uint64_t& least = least_arrived.try_emplace(told.content, told.arrived).first->second;
                least = std::min(least, told.arrived);
            }
        }
        for (transfer_status& one : s.transfers) {
            if (one.kind == transfer_kind::sending || one.kind == transfer_kind::serving)
                one.arrived = std::min(one.bytes, least_arrived[one.content]);
            if (one.path.empty()) one.path = names_.path_of(one.content);
            const auto at = tracks_.find(key_of(one));
            if (at == tracks_.end()) continue;
            if (one.path.empty()) one.path = at->second.path;
            one.rate = at->second.speed.rate();
        }
    }

    bool is_due(time_point now) const noexcept { return update_at_ <= now; }

    /// Measures the transfers of a status that fill() has completed. Then call note_for() for each peer.
    void update(const node_status& s, time_point now) {
        update_at_ = now + update_pause;
        detail::keep_only(s.peers, notes_);
        measure(s.transfers, now);
        status_note note{machine_};
        for (const transfer_status& one : s.transfers) {
            if (one.kind == transfer_kind::sending)
                note.transfers.push_back({one.content, s.id, one.bytes, 0, one.path});
            if (one.kind == transfer_kind::receiving)
                note.transfers.push_back({one.content, one.source, one.bytes, one.arrived, one.path});
        }
        schedule_.update(to_wire(note), s.peers, now);
    }

    /// The encoded note, if the peer must get it now.
    std::optional<synced_report> note_for(node_id peer, bool rests) {
        if (!schedule_.is_owed(peer, rests)) return std::nullopt;
        return schedule_.encoded();
    }

private:
    struct heard_note {
        status_note note;
        time_point expires;
    };
    struct track {
        std::string path;  ///< a sender stops naming its file once a majority has it
        detail::recent_rate speed;
    };
    using key = std::tuple<transfer_kind, std::uint64_t, std::string>;

    static key key_of(const transfer_status& one) {
        return {one.kind, one.content, one.is_between_nodes() ? std::string() : one.path};
    }

    static void add_told(node_status& s, const peer_status& peer, const status_note::transfer& told) {
        const auto own = std::ranges::find(s.transfers, told.content, &transfer_status::content);
        if (own != s.transfers.end()) {
            if (own->path.empty()) own->path = told.path;
        } else if (told.source == s.id && peer.synced < s.commit) {
            s.add_transfer(transfer_kind::serving,
                           {.path = told.path, .bytes = told.bytes, .done = told.bytes, .content = told.content});
        }
    }

    void measure(const std::vector<transfer_status>& transfers, time_point now) {
        auto former = std::exchange(tracks_, {});
        for (const transfer_status& one : transfers) {
            if (one.progress() == 0 && !one.is_between_nodes()) continue;  // thousands may wait for their turn
            const key k = key_of(one);
            track& kept = tracks_.try_emplace(k, std::move(former[k])).first->second;
            kept.path = one.path;
            kept.speed.add(one.progress(), now);
        }
    }

    std::string machine_;
    content_names names_;
    std::map<node_id, heard_note> notes_;
    std::map<key, track> tracks_;
    detail::note_schedule schedule_;
    time_point update_at_{};
};

}  // namespace lockstep
