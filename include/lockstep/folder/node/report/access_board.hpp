// Compares the access notes of all nodes, and warns of each difference that changes who may read or write. Does no I/O.
#pragma once

#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/node/report/note_schedule.hpp>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// A node that has sent no note takes no part. The note of an unreachable node stays,
/// since its files can still be read there.
class access_board {
public:
    static constexpr std::size_t tops_named_max = 10;  ///< a cluster may have hundreds of readers

    void heard(node_id peer, const access_note& note) { notes_[peer] = note; }

    /// Begins a round. Then call note_for() for each peer.
    void update(node_id self, const access_note& own, const std::vector<peer_status>& peers, time_point now) {
        keep_only(peers, notes_);
        notes_[self] = own;
        schedule_.update(to_wire(own), peers, now);
        const std::set<node_id> before = std::exchange(connected_, {});
        newly_connected_.clear();
        for (const peer_status& peer : peers) {
            if (!peer.connected) continue;
            connected_.insert(peer.id);
            if (!before.contains(peer.id)) newly_connected_.insert(peer.id);
        }
    }

    /// The encoded note, if the peer must get it now. A peer that has just started should not wait for a repetition.
    std::optional<synced_report> note_for(node_id peer, bool rests) {
        if (!schedule_.is_owed(peer, rests) && !newly_connected_.contains(peer)) return std::nullopt;
        return schedule_.encoded();
    }

    std::vector<std::string> warnings(node_id self, const option_names& names) const {
        std::vector<std::string> texts = warnings_of_tops(self);
        for (const auto& [node, note] : notes_)
            if (std::string text = warning_of_options(node, note, names); !text.empty())
                texts.push_back(std::move(text));
        return texts;
    }

    bool do_tops_differ(node_id self) const { return !warnings_of_tops(self).empty(); }

private:
    using noted_node = std::pair<const node_id, access_note>;

    /// The node with which all others are compared: this one, unless only others replicate owners. Null if none is read.
    const noted_node* model_for(node_id self) const {
        const auto rank = [self](const noted_node& one) {
            return std::pair(!one.second.top.owner.empty(), one.first == self);
        };
        const noted_node* best = nullptr;
        for (const noted_node& one : notes_)
            if (!one.second.top.mode.empty() && (!best || rank(one) > rank(*best))) best = &one;
        return best;
    }

    /// What `one` has and `other` has not, such as "owner root:root". Empty if their tops have the same accounts.
    static std::string own_rights(const access_note& one, const access_note& other) {
        std::string text;
        const auto add = [&text](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
        if (one.owners != other.owners) return text;  // names cannot be compared with numbers
        if (one.top.owner != other.top.owner) add("owner " + one.top.owner);
        if (one.top.acl != other.top.acl) add(one.top.acl.empty() ? "no ACL" : "the ACL " + one.top.acl);
        return text;
    }

    std::vector<std::string> warnings_of_tops(node_id self) const {
        std::vector<std::string> texts;
        const noted_node* const model = model_for(self);
        if (!model) return texts;
        std::size_t unnamed = 0;
        for (const auto& [node, note] : notes_) {
            const std::string its = note.top.mode.empty() ? "" : own_rights(note, model->second);
            if (its.empty()) continue;
            if (texts.size() == tops_named_max) ++unnamed;
            else
                texts.push_back("the top directory of " + node_text(node) + " has " + its + ", but that of " +
                                node_text(model->first) + " has " + own_rights(model->second, note) +
                                ". Its owner and ACL are not replicated: set them on each machine");
        }
        if (unnamed != 0) texts.push_back("the top directory differs on " + std::to_string(unnamed) + " more");
        return texts;
    }

    static std::vector<std::string> options_of(const access_note& note, const option_names& names) {
        std::vector<std::string> options;
        if (!note.is_server) return options;
        if (note.owners != owner_matching::off) options.push_back(names.owners + " " + to_string(note.owners));
        if (note.xattrs) options.push_back(names.xattrs);
        if (note.hide_conflicts) options.push_back(names.hide_conflicts);
        return options;
    }

    /// Learners and readers may be laptops, which need none of these options.
    std::string warning_of_options(node_id node, const access_note& note, const option_names& names) const {
        if (!note.is_server) return {};
        std::map<std::string, std::set<node_id>> lacking;
        for (const auto& [other, its] : notes_)
            for (const std::string& option : options_of(its, names)) lacking[option].insert(other);
        for (const std::string& option : options_of(note, names)) lacking.erase(option);
        std::string text;
        for (const auto& [option, others] : lacking)
            text += (text.empty() ? "" : ", ") + option + " (set on " + nodes_text(others) + ")";
        if (text.empty()) return text;
        return node_text(node) + " runs without " + text + ". Restart it, so that all voters have the same options";
    }

    std::map<node_id, access_note> notes_;  ///< also this node's own
    note_schedule schedule_;
    std::set<node_id> connected_;  ///< at the last update(), like the next
    std::set<node_id> newly_connected_;
};

}  // namespace lockstep::detail
