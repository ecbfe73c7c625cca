#include <sim/folder/users/inspector.hpp>

#include <sim/folder/checkers/true_readiness.hpp>
#include <sim/folder/checkers/verify_answers.hpp>
#include <sim/folder/users/log_writer.hpp>
#include <sim/folder/users/saver.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Inspects one machine.
class inspector::post {
public:
    post(const inspector& owner, machine& m)
        : owner_(owner), cluster_(owner.cluster_), w_(cluster_.in), machine_(m), id_(m.id()),
          random_(w_.fork("inspector", id_.value)), readiness_(w_, m.disk(), id_, !cluster_.tuned.overlapping_faults),
          answers_(w_, m.disk(), id_, cluster_.root) {
        probe_within(ready_pause_max);
        if (has_files()) verify_later();
    }

    void started() {
        verification_.reset();
        if (std::exchange(has_started_, true)) answers_.events_lost();
        readiness_.started(owner_.applied_);
    }

    /// Elsewhere, a settled node may lack a name, or the right to read a file.
    bool can_read_all() const {
        return cluster_.members.is_present(id_) && has_files() && machine_.disk().tells_case() &&
               !cluster_.tuned.user.closes_directories;
    }

    /// Damages a file that the node has finished with. Logs and saved files have checkers that allow no conflict copy.
    void flip_bit() {
        const auto node = cluster_.node(id_);
        if (!node || !node->records) return;
        const std::string path = draw_path(node->committed, [&](const folder::entry& e) {
            const sync::known_record known = node->records->find(e.id);
            return e.type == folder::entry_type::file && e.size != 0 && known && known->stamps_trusted &&
                   !e.where.name.starts_with(saved_prefix) && !e.where.name.starts_with(log_prefix);
        });
        const inode_ptr file = machine_.disk().find(cluster_.root + "/" + path);
        if (path.empty() || !file || file->writers != 0) return;
        if (!file->pool->options.stamps_mappings) return;  // in memory, each difference is an edit
        machine_.disk().decay(*file);
        cluster_.history.decayed({id_, path, sha256(file->content)});
        cluster_.history.stood(file->content);
        if (random_.one_in(2)) renew_ctime(cluster_.root + "/" + path, file->mode);
    }

    void verify_at_rest() {
        verify({.is_at_rest = true});
        if (w_.run_until([this] { return !verification_ || !machine_.running(); }, w_.now() + patience)) return;
        w_.fail(exit_class::liveness, "verify does not end on node " + std::to_string(id_.value));
    }

    void await_readiness() {
        is_awaited_ = true;
        w_.run_until([this] { return !is_awaited_ || !cluster_.members.is_present(id_); }, w_.now() + patience);
        const auto node = cluster_.node(id_);
        if (node && is_awaited_ && cluster_.members.is_present(id_)) readiness_.ended(node->status());
    }

private:
    static constexpr duration ready_pause_max = std::chrono::seconds(2);
    static constexpr duration unready_pause_max = std::chrono::milliseconds(200);
    static constexpr duration verify_pause_max = std::chrono::seconds(8);
    static constexpr duration patience = std::chrono::seconds(120);

    bool has_files() const { return cluster_.members.kind_of(id_) != member_kind::witness; }

    /// As `chmod -R` does for a file that has the mode already.
    void renew_ctime(const std::string& path, std::uint32_t mode) {
        sim_disk& disk = machine_.disk();
        const std::size_t slash = path.rfind('/');
        const auto parent = disk.open_directory(sim_disk::user, path.substr(0, slash));
        if (!parent) return;
        if (const auto file = disk.open_entry(sim_disk::user, *parent, path.substr(slash + 1))) {
            (void)disk.set_mode(*file, mode);
            disk.close(*file);
        }
        disk.close(*parent);
    }

    template <class F>
    void within(duration pause_max, F f) {
        w_.after(draw(random_, pause_max / 10, pause_max), trace_kind::user, nullptr, id_.value, f);
    }
    /// Returns the root's empty path if no entry fits.
    template <class F>
    std::string draw_path(const folder::tree& tree, F fits) {
        std::vector<entry_id> entries;
        tree.for_each([&](const folder::entry& e) {
            if (fits(e)) entries.push_back(e.id);
        });
        return entries.empty() ? std::string() : tree.path_of(entries[random_.below(entries.size())]).value();
    }

    void probe_within(duration pause_max) {
        within(pause_max, [this] { probe_within(probe() ? ready_pause_max : unready_pause_max); });
    }
    /// Returns whether the node is as ready as it can get.
    bool probe() {
        const auto node = cluster_.node(id_);
        if (!node) return false;
        node->ask_peers();
        const node_status s = node->status();
        note_damage(s, node->committed);
        const bool has_no_vote = lacks_vote(node->core);
        readiness_.probed(s, node->committed, owner_.applied_, has_no_vote && !node->may_be_rolled_back);
        if (!s.can_stand_in() && !has_no_vote && !gets_no_vote()) return false;
        is_awaited_ = false;
        return true;
    }
    /// Whether the node is listed as a voter with a disk that it has lost, and is meant to stay one.
    bool lacks_vote(const raft::core& core) const {
        const auto lists = [this](const raft::configuration& c) {
            return c.is_voter(id_) && c.members.at(id_).goal != raft::member_goal::learner;
        };
        const raft_record& record = cluster_.members.record();
        return !record.counts(id_) && lists(core.committed_configuration().value) &&
               lists(record.configuration_of(id_).value);
    }

    /// A witness may be one too many. No learner gets a vote unasked while a voter has lost its own.
    bool gets_no_vote() const {
        const census& members = cluster_.members;
        const auto is_lost = [&](const auto& voter) {
            return !members.is_present(voter.first) || !members.record().counts(voter.first);
        };
        return !members.committed().is_voter(id_) &&
               (!has_files() || std::ranges::any_of(members.committed().voters, is_lost));
    }

    void note_damage(const node_status& s, const folder::tree& committed) {
        const std::uint64_t failed_calls = machine_.counts().failed_calls;
        const bool has_failed = std::exchange(failed_calls_, failed_calls) != failed_calls;
        // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
        if (has_failed || cluster_.losses.at(id_).has_damaged_chunks()) answers_.disk_failed();
        if (s.polling || s.rescans != 0) answers_.events_lost();
        answers_.counted(s.damages_found, committed);
    }

    void verify_later() {
        within(verify_pause_max, [this] {
            if (owner_.is_calm_) return;
            verify_later();
            const auto node = cluster_.node(id_);
            if (!node || (verification_ && !random_.one_in(4))) return;  // some runs are abandoned, as by Ctrl-C
            const bool takes_part = random_.one_in(4);
            verify({draw_path(node->committed, [&](const folder::entry&) { return takes_part; })});
        });
    }
    void verify(verify_answers::request asked) {
        verification_.reset();
        const auto node = cluster_.node(id_);
        if (!node) return;
        const auto begun = node->verify(asked.path);
        if (!begun) return;
        verification_ = *begun;
        asked.has_known_damage = node->status().damaged.count != 0;
        answers_.began(std::move(asked), node->committed);
        read_on();
    }
    void read_on() {
        verification_->next([this](const verify_progress& progress) {
            const auto node = cluster_.node(id_);
            if (!node) return;
            if (progress.is_last) note_damage(node->status(), node->committed);
            answers_.answered(progress, node->committed);
            if (progress.is_last) verification_.reset();
            else read_on();
        });
    }

    const inspector& owner_;
    const cluster_view& cluster_;
    world& w_;
    machine& machine_;
    node_id id_;
    random_generator random_;
    true_readiness readiness_;
    verify_answers answers_;
    std::shared_ptr<verification> verification_;
    std::uint64_t failed_calls_ = 0;
    bool is_awaited_ = false;
    bool has_started_ = false;
};

inspector::inspector(cluster_view cluster) : cluster_(std::move(cluster)) {}
inspector::~inspector() = default;

void inspector::watch(machine& m) { posts_[m.id()] = std::make_unique<post>(*this, m); }

void inspector::started(node_id id) {
    if (posts_.contains(id)) posts_.at(id)->started();
}

void inspector::applied(log_index index) { applied_ = std::max(applied_, index); }

void inspector::calm() { is_calm_ = true; }

void inspector::verify_at_rest() {
    std::vector<post*> able;
    for (const auto& [id, one] : posts_)
        if (one->can_read_all()) able.push_back(one.get());
    if (able.empty()) return;
    for (post* const one : able) one->verify_at_rest();
    post& victim = *able[cluster_.in.fork("last damage").below(able.size())];
    victim.flip_bit();
    victim.verify_at_rest();
}

void inspector::await_readiness() {
    for (const auto& [id, one] : posts_) one->await_readiness();
}

}  // namespace lockstep::sim
