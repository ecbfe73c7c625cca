// Receives every observation of a cluster's consensus, updates the raft_record and notifies each onlooker. The code that
// runs the cluster calls it, directly or through consensus_checkers.hpp.
#pragma once

#include <sim/checkers/blank_entries.hpp>
#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <lockstep/cluster/codec/envelope.hpp>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

class observations {
public:
    observations(world& w, const std::vector<node_id>& founders, const std::vector<node_id>& spares = {})
        : world_(w), record_(founders, spares) {}
    observations(const observations&) = delete;
    observations& operator=(const observations&) = delete;

    /// Onlookers are notified in the order in which they were added. `w` must outlive this object.
    void add(onlooker& w) { onlookers_.push_back(&w); }
    const raft_record& record() const noexcept { return record_; }

    void add_spare(node_id node) { record_.add_spare(node); }
    blank_entries& blanks() noexcept { return blanks_; }
    /// Hides a forged frame from the onlookers, which expect honest senders. They see what its receiver does.
    void overlook(const shared_bytes& frame) { forged_.insert(checksum(frame.view())); }
    void set_new_disks(std::function<disk_id(node_id)> disk) { record_.set_new_disks(std::move(disk)); }

    /// Fails the run with a violation that the caller detected.
    void wrong(node_id node, const std::string& what) {
        world_.fail(exit_class::correctness, "node " + std::to_string(node.value) + " " + what);
    }
    void started(node_id node, log_position snapshot) {
        wiped_.erase(node);
        for (onlooker* w : onlookers_) w->started(node, snapshot);
    }
    void resumed(node_id node, log_index bookmark) {
        for (onlooker* w : onlookers_) w->resumed(node, bookmark);
    }
    void ended(node_id node) {
        for (onlooker* w : onlookers_) w->ended(node);
    }
    void said(const raft::message& m) { tell(m, &onlooker::said); }
    void refused(const raft::message& m) { tell(m, &onlooker::refused); }
    void heard(const raft::message& m) { tell(m, &onlooker::heard); }
    void said(node_id from, node_id to, const shared_bytes& frame) {
        ++frames_;
        tell(from, to, frame, &onlooker::said, &onlooker::said_other);
    }
    void refused(node_id from, node_id to, const shared_bytes& frame) {
        tell(from, to, frame, &onlooker::refused, nullptr);
    }
    void heard(node_id from, node_id to, const shared_bytes& frame) {
        tell(from, to, frame, &onlooker::heard, &onlooker::heard_other);
    }
    void connected(node_id node, node_id peer, disk_id disk) {
        for (onlooker* w : onlookers_) w->connected(node, peer, disk);
    }
    void told_round_trip(node_id node, node_id peer, duration round_trip) {
        for (onlooker* w : onlookers_) w->told_round_trip(node, peer, round_trip);
    }
    void told_arrival(node_id node, node_id peer, time_point at) {
        if (at == time_point{}) return;
        for (onlooker* w : onlookers_) w->told_arrival(node, peer, at);
    }

    void told_gone(node_id node, node_id peer) {
        for (onlooker* w : onlookers_) w->told_gone(node, peer);
    }

    /// The number of frames of any kind that nodes have sent.
    std::uint64_t frames() const noexcept { return frames_; }

    /// Onlookers do not see writes between a wipe and the next start: those come from an operator who
    /// restores a backup.
    void persisted(node_id node, const durable_write& written) {
        const durable_write what = blanks_.filled(node, written);
        const auto gone = record_.persisted(node, what);
        if (wiped_.contains(node)) return;
        world_.judged(checker_id::observations);
        const seen_write seen{node, record_.log(node), what, gone};
        for (onlooker* w : onlookers_) w->persisted(seen);
    }
    void wiped(node_id node) {
        record_.wiped(node);
        wiped_.insert(node);
        for (onlooker* w : onlookers_) w->wiped(node);
    }
    void snapshot_kept(node_id node, log_position at) { record_.snapshot_kept(node, at); }
    void applied(node_id node, const raft::entry& e, std::uint64_t state) {
        const seen_apply seen{node, e, blanks_.filled(node, e.index, mark_of(e)), state};
        for (onlooker* w : onlookers_) w->applied(seen);
    }
    void installed(node_id node, log_position at, std::uint64_t state) {
        for (onlooker* w : onlookers_) w->installed(node, at, state);
    }

private:
    using tell_message = void (onlooker::*)(const seen_message&);
    using tell_other = void (onlooker::*)(node_id, node_id, const envelope_body&);

    void tell(node_id from, node_id to, const shared_bytes& frame, tell_message how, tell_other other) {
        if (!forged_.empty() && forged_.contains(checksum(frame.view()))) return;
        const auto envelope = decode_envelope(frame);
        if (!envelope) return;
        if (const auto* m = std::get_if<raft::message>(&envelope->body)) tell(*m, how);
        else if (other)
            for (onlooker* w : onlookers_) (w->*other)(from, to, envelope->body);
    }
    void tell(const raft::message& m, tell_message how) {
        marks_.clear();
        if (const auto* append = std::get_if<raft::append_request>(&m.body))
            for (const raft::entry& e : append->entries) marks_.push_back(blanks_.filled(m.to, e.index, mark_of(e)));
        const seen_message seen{m, marks_};
        for (onlooker* w : onlookers_) (w->*how)(seen);
    }

    world& world_;
    raft_record record_;
    blank_entries blanks_;
    std::set<std::uint64_t> forged_;  ///< checksums of frames
    std::vector<onlooker*> onlookers_;
    std::vector<entry_mark> marks_;  ///< scratch
    std::set<node_id> wiped_;        ///< nodes that were wiped and not started since
    std::uint64_t frames_ = 0;
};

}  // namespace lockstep::sim
