// Owns the connections that a transport has accepted: a bounded number of strangers, and those of admitted peers.
#pragma once

#include <lockstep/transport/accepted_link.hpp>
#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/hub.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep::framing {

/// Of the connections that passed the handshake, it keeps one per peer and channel. Must be owned by a shared_ptr.
template <class Runtime, class Stream>
class acceptor : public std::enable_shared_from_this<acceptor<Runtime, Stream>> {
public:
    using link = accepted_link<Runtime, Stream>;

    explicit acceptor(std::shared_ptr<hub<Runtime>> h) : hub_(std::move(h)) {}

    void accept(std::shared_ptr<Stream> stream) {
        if (hub_->stopped) return;
        strangers_.push_back(std::make_shared<link>(hub_, this->weak_from_this(), std::move(stream)));
        const auto added = strangers_.back();
        added->start();
        if (strangers_.size() > hub_->options.strangers_max) close_a_stranger();
    }

    /// Whether `who` has the disk id that the peer sent on its latest control connection. If not, its other connections
    /// are refused: the peer may have restarted with a new disk, and its data must not be attributed to the old disk.
    bool has_control_from(const hello& who) const {
        const auto known = control_disks_.find(who.node);
        return known != control_disks_.end() && known->second == who.disk;
    }

    /// Registers a connection that passed its handshake. It replaces any older connection of the same peer and channel,
    /// which must have broken unnoticed. If the peer has a new disk id, all its old connections are closed. Returns
    /// whether a bulk connection was closed.
    bool identified(std::shared_ptr<link> l, const hello& who, channel on) {
        std::erase_if(strangers_, [&](const auto& s) { return s == l; });
        if (hub_->peers.admits_guests && control_disks_.size() >= hub_->peers.peers.size() + guests_max)
            peers_changed();
        const bool has_new_disk = on == channel::control && !has_control_from(who);
        const bool ends_bulk = (on == channel::bulk || has_new_disk) && members_.contains({who.node, channel::bulk});
        replace({who.node, on}, std::move(l));
        if (has_new_disk) {
            for (const channel other : {channel::bulk, channel::urgent}) replace({who.node, other}, nullptr);
            control_disks_[who.node] = who.disk;
        }
        return ends_bulk;
    }

    /// The connection that the peer has dialled for this channel, or null.
    conversation<Runtime, Stream>* find(node_id peer, channel on) const {
        const auto found = members_.find({peer, on});
        return found == members_.end() ? nullptr : &found->second->talk();
    }

    /// Closes the connections of a host that has the id of `listed`, but another directory. The list of hosts names the
    /// right one by its address. A copy has the badge of its original, and does not displace it.
    void make_way_for(const hello& listed) {
        const auto* const control = find(listed.node, channel::control);
        if (listed.badge == host_badge{} || !control || control->ends().peer.badge == listed.badge) return;
        for (const channel on : {channel::control, channel::bulk, channel::urgent}) replace({listed.node, on}, nullptr);
        control_disks_.erase(listed.node);
    }

    void gone(const link& l) {
        std::erase_if(strangers_, [&](const auto& s) { return s.get() == &l; });
        std::erase_if(members_, [&](const auto& m) { return m.second.get() == &l; });
    }

    /// Closes the connections that the hub's list no longer admits.
    void peers_changed() {
        std::vector<way> barred;
        for (const auto& [from, l] : members_)
            if (!l->is_admitted()) barred.push_back(from);
        for (const way& from : barred) replace(from, nullptr);
        for (auto* disks : {&control_disks_, &hub_->disks})
            std::erase_if(*disks, [&](const auto& d) { return find_peer(hub_->peers, d.first) == nullptr; });
    }

    void stop() {
        for (const auto& s : std::exchange(strangers_, {})) s->close();
        for (const auto& m : std::exchange(members_, {})) m.second->close();
    }

private:
    using way = std::pair<node_id, channel>;
    /// Twice the members of a cluster. One more guest closes the connections of all guests.
    static constexpr std::size_t guests_max = 128;

    /// Closes the oldest stranger of the larger group: those that have sent nothing, or the others. So idle
    /// connections, however fast they come, do not displace a member that is in the middle of its handshake.
    void close_a_stranger() {
        const auto is_idle = [](const auto& s) { return s->is_idle(); };
        const auto idle = static_cast<std::size_t>(std::ranges::count_if(strangers_, is_idle));
        const bool of_idle = 2 * idle > strangers_.size();
        const auto oldest = std::ranges::find(strangers_, of_idle, is_idle);
        ++hub_->counters.rejected;
        (*oldest)->close();
        std::erase_if(strangers_, [closed = oldest->get()](const auto& s) { return s.get() == closed; });
    }

    void replace(way w, std::shared_ptr<link> l) {
        const auto old = members_.extract(w);
        if (l) members_.try_emplace(w, std::move(l));
        if (old) old.mapped()->close();
    }

    std::shared_ptr<hub<Runtime>> hub_;
    std::deque<std::shared_ptr<link>> strangers_;  ///< oldest first; includes newcomers that wait for an answer
    std::map<way, std::shared_ptr<link>> members_;
    std::map<node_id, disk_id> control_disks_;  ///< the disk id that each peer sent on its latest control connection
};

}  // namespace lockstep::framing
