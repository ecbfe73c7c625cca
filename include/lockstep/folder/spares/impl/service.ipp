// Connects the parts of spares::service. Calls only note what is wanted, and turn() starts the work.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/arrivals.hpp>
#include <lockstep/folder/spares/boot_check.hpp>
#include <lockstep/folder/spares/content_files.hpp>
#include <lockstep/folder/spares/periodic_check.hpp>
#include <lockstep/folder/spares/service.hpp>
#include <lockstep/folder/spares/thin_check.hpp>
#include <lockstep/folder/spares/verify_run.hpp>

namespace lockstep::spares {
namespace detail {

class connected_parts final : public service {
public:
    connected_parts(host& node, directory& mirror, const settings& limits) : context_{node, mirror, limits} {}

    void open(std::shared_ptr<files> disk) override {
        context_.disk = std::move(disk);
        node_.committed().for_each([this](const folder::entry& e) { added(&e); });
    }
    void recall(cluster_id cluster, unique_function<void(result<std::vector<log_position>>)> done) override {
        progress_.recall(cluster, std::move(done));
    }
    void close() override { context_.alive.end(); }
    void doubt_files() override {
        if (context_.is_active) inventory_.sweep_all_soon();
    }
    void doubt_packs() override { inventory_.weigh_spares_soon(); }

    void activate(std::uint64_t salt) override {
        LOCKSTEP_ASSERT(!context_.is_active);
        context_.is_active = true;
        known_.index.set_salt(salt);
    }
    output turn(const cluster_id& cluster) override {
        turn_parts(cluster);
        return std::exchange(context_.out, {});
    }

    void added(const folder::entry* e) override {
        if (!known_.is_large(e)) return;
        const known_content* const c = known_.find(e->manifest);
        if (!c || c->entries.empty()) keeper_.arrived(e->size);
        known_.add_entry(*e);
        arrivals_.committed(e->manifest);
    }
    void removed(const folder::entry* e) override {
        if (!known_.is_large(e)) return;
        known_.remove_entry(*e);
        known_.fresh.needs_sweep = true;  // `lockstep restore` retires files too
    }
    void record_committed(log_position at, unique_function<void()> done) override {
        progress_.record(at, std::move(done));
    }
    held_versions held() override { return progress_.held(); }
    void peer_synced(node_id peer, const held_versions& versions) override {
        progress_.heard(peer, versions);
        node_.turn_soon();
    }

    // --- the budget ---

    void set_budget(std::optional<std::uint64_t> bytes) override { context_.limits.budget = bytes; }
    void apply_budget(unique_function<void()> done) override {
        context_.mirror.drop_twins();
        if (!context_.is_active) return done();
        drafts_.remove_unwanted();
        keeper_.hurry(std::move(done));
        node_.turn_soon();
    }
    bool may_lose_member() override {
        if (!node_.allows_thin_files()) return true;
        const auto is_other_data = [this](const auto& m) {
            return m.first != node_.self() && m.second.kind == member_kind::data &&
                   m.second.goal != raft::member_goal::gone;
        };
        if (std::ranges::none_of(node_.newest_members().members, is_other_data)) return keeper_.keep_all();
        return !damaged_.may_need_peer();
    }
    std::uint64_t failed_reads() const override { return context_.failed_reads; }
    spares::status status() const override { return keeper_.status(); }
    void check_invariants() const override {
        drafts_.check_invariants();
        arrivals_.check_invariants();
    }
    std::uint64_t unverified_bytes() const override { return boot_check_.bytes_left(); }
    bool is_thin(const content_hash& manifest) const override {
        const known_content* const c = known_.find(manifest);
        return c && known_.is_thin(*c);
    }
    std::uint64_t unpacked_bytes() const override { return keeper_.unpacked_bytes(); }

    // --- damage ---

    result<std::shared_ptr<verification>> verify(const std::string& path) override {
        if (!context_.mirror.works()) return make_error_code(errc::would_block);
        const auto top = node_.committed().resolve(path);
        if (!top) return make_error_code(errc::not_found);
        const auto run = std::make_shared<verify_run>(context_, damaged_, *top);
        verifications_.push_back(run);
        return std::shared_ptr<verification>(run);
    }
    void found_damage(const sync::local_record& good) override { damaged_.add(good, errc::corrupt); }
    void check_unverified() override { boot_check_.begin_again(); }
    named_paths damaged() const override { return damaged_.unrepaired(); }
    std::uint64_t damage_found() const override { return damaged_.found(); }

    // --- chunks ---

    bool concerns(std::uint64_t size) const override {
        return size >= context_.limits.thin_bytes_min && node_.allows_thin_files();
    }
    bool has_budget() const override { return keeper_.budget() != all_spares; }
    bool holds(const content_hash& chunk) override { return known_.use(chunk); }
    bool may_hold(const content_hash& chunk) override {
        return known_.any_with(chunk, [this](const auto& c) { return !c.extras.empty() || known_.has_record(c.hash); });
    }
    std::uint64_t bytes_of(const content_hash& chunk) override {
        std::uint64_t size = 0;
        known_.index.any_of(chunk, [&](const known_content* c, std::uint64_t, std::uint32_t bytes) {
            if (!c->extras.empty() || known_.has_record(c->hash)) size = bytes;
            return size != 0;
        });
        return size;
    }
    std::shared_ptr<content::file_reads> locate(std::span<const content_hash> chunks) override {
        context_.follow();
        const auto reads = std::make_shared<located_reads>(context_, chunks);
        return reads->empty() ? nullptr : reads;
    }

    // --- arriving contents ---

    void expect(const content_hash& manifest, const content::file_label& file) override {
        if (file.size >= context_.limits.thin_bytes_min) arrivals_.expect(manifest, file);
    }
    bool take_ahead(node_id peer, const content::file_label& file, std::optional<std::uint64_t> first,
                    std::span<const content::chunk_ref> chunks) override {
        if (!concerns(file.size)) return false;
        node_.turn_soon();
        return !inventory_.is_loaded() || arrivals_.take_ahead(peer, file, first, chunks);
    }
    void withdraw_ahead(node_id peer, const content::file_label& file) override { drafts_.withdrawn(peer, file.path); }
    void receive(std::uint64_t ticket, const content_hash& manifest, chunk_list chunks, node_id source,
                 unique_function<void(chunk_list)> done) override {
        arrivals_.add(ticket, {manifest, std::move(chunks), source, std::move(done)});
        node_.turn_soon();
    }
    std::uint64_t take_draft(entry_id entry, const content_hash& manifest, std::string volume, chunk_list chunks,
                             unique_function<void(result<sync::taken_draft>)> done) override {
        const std::uint64_t ticket = node_.new_ticket();
        arrivals_.add(ticket, {manifest, std::move(chunks), no_node, {}, std::move(done), entry, std::move(volume)});
        node_.turn_soon();
        return ticket;
    }
    std::optional<std::uint64_t> drafted(std::uint64_t ticket) const override { return arrivals_.drafted(ticket); }
    std::uint64_t bytes_missing() const override { return drafts_.bytes_missing(); }
    void cancel(std::uint64_t ticket) override { arrivals_.cancel(ticket); }
    bool would_be_thin(const content::file_label& file) override {
        return concerns(file.size) && arrivals_.would_be_thin(file);
    }

    // --- the mirror ---

    bool lacks_packed_spare(const content_hash& manifest) override {
        const known_content* const c = known_.find(manifest);
        return context_.is_active && c && !c->is_packed;
    }
    bool is_spread(const content_hash& chunk, const content_hash& brought) override {
        const auto is_spread_thin = [&](const known_content& c) {
            return !c.is_packed && (c.is_spread || (c.manifest == brought && !c.entries.empty()));
        };
        return known_.any_with(chunk, is_spread_thin) && keeper_.budget() != all_spares;
    }
    void lend(const std::string& path, const file_status& disk, const content_hash& hash, const content_hash& manifest,
              std::span<const content::chunk_ref> chunks, unique_function<void(bool)> done) override {
        known_content& c = known_.add(manifest, hash);
        known_.list(c, chunks);
        sometimes(probe::users_file_lent);
        known_.add_extra({area::directory, {}, path}, c, role::lent);
        c.is_spread = true;
        context_.run(
            lane::large, [path, disk](files& on) { return on.sync(path, disk); },
            [then = std::move(done)](const result<>& synced) { then(synced.has_value()); });
    }
    void end_lending(const std::string& path) override {
        extra_file* const file = known_.find_extra({area::directory, {}, path});
        if (!file) return;
        file->what = role::leaving;
        staging_changed();
    }
    void staging_changed() override {
        known_.fresh.needs_sweep = true;
        node_.turn_soon();
    }
    bool reaches_all_members() const override {
        const raft::configuration& all = node_.newest_members();
        return std::ranges::all_of(all.members, [&](const auto& m) {
            const bool awaits_drop = m.second.goal == raft::member_goal::gone && !all.is_voter(m.first);
            return m.second.kind != member_kind::data || awaits_drop || node_.is_connected(m.first);
        });
    }

    // --- collections ---

    bool is_ready() const override { return !node_.allows_thin_files() || inventory_.is_loaded(); }
    std::uint64_t old_bytes() const override { return files_.old_bytes(); }
    std::uint64_t old_bytes_max() const override { return files_.old_bytes_max(); }
    void begin_collection() override {
        collects_ = context_.is_active;
        if (collects_) files_.begin_collection();
    }
    bool collects() const override { return collects_; }
    std::set<std::string> unread_volumes() const override { return inventory_.unread_volumes(); }
    content::pack_need need_of(const content_hash& manifest, std::uint64_t size) override {
        const known_content* const c = known_.find(manifest);
        if (!concerns(size) || (c && c->is_packed)) return content::pack_need::whole;
        return c && stands_in(*c) ? content::pack_need::lists_only : content::pack_need::what_is_here;
    }
    bool covers(const content_hash& chunk) override {
        return known_.any_with(chunk, [this](const known_content& c) { return stands_in(c); });
    }
    void collect(std::vector<content_hash> live, bool scrubs, unique_function<void(bool)> done) override {
        if (scrubs) context_.mirror.drop_twins();
        files_.collect(std::move(live), scrubs, [this, then = std::move(done)](bool left_garbage) {
            then(left_garbage || drafts_.has_leftovers());
        });
        node_.turn_soon();
    }

private:
    /// Most edits are decided by then, and need no second look.
    static constexpr duration doubt_edits_after = std::chrono::seconds(3);

    bool stands_in(const known_content& c) const { return c.is_released && c.list != 0 && known_.is_in_directory(c); }

    void turn_parts(const cluster_id& cluster) {
        context_.follow();
        damaged_.turn();
        turn_verifications();
        boot_check_.turn();
        if (context_.is_active) progress_.turn(cluster);
        inventory_.turn();
        for (const place& part : inventory_.take_parts()) drafts_.found(part);
        if (node_.is_full()) context_.mirror.drop_twins();
        if (context_.is_active && !inventory_.is_loaded()) return;
        pass_on_losses();
        drafts_.remove_idle(node_.is_full() ? duration() : context_.limits.draft_kept_for);
        drafts_.turn();  // before new drafts begin: a fetch that may go without its draft ends first
        if (inventory_.knows_drafts()) arrivals_.turn();
        if (drafts_.are_growing()) keeper_.postpone_refill();
        keeper_.turn();
        files_.turn();
        if (context_.is_active) check_.turn();
        if (!drafts_.are_growing()) periodic_check_.turn();
    }

    void turn_verifications() {
        std::erase_if(verifications_, [](const auto& run) { return run.expired(); });
        for (const auto& watched : std::vector(verifications_))  // a handler may begin another one
            if (const auto run = watched.lock()) run->turn();
    }

    void pass_on_losses() {
        if (std::exchange(known_.fresh.has_lost_place, false) && context_.is_active) {
            node_.doubt_contents();
            doubt_edits_at_ = std::min(doubt_edits_at_, node_.now() + doubt_edits_after);
        }
        if (doubt_edits_at_ > node_.now()) return;
        doubt_edits_at_ = never;
        context_.out.doubts_edits = context_.mirror.works();
    }

    context context_;
    host& node_ = context_.node;
    catalog& known_ = context_.known;
    progress_note progress_{context_};
    inventory inventory_{context_};
    drafts drafts_{context_};
    spare_keeper keeper_{context_, progress_};
    arrivals arrivals_{context_, drafts_, keeper_, progress_};
    content_files files_{context_, inventory_};
    damaged_files damaged_{context_};
    boot_check boot_check_{context_, damaged_};
    periodic_check periodic_check_{context_, damaged_};
    thin_check check_{context_, damaged_};
    std::vector<std::weak_ptr<verify_run>> verifications_;
    time_point doubt_edits_at_ = never;
    bool collects_ = false;
};

}  // namespace detail

LOCKSTEP_DECL std::unique_ptr<service> make_service(host& node, directory& mirror, const settings& limits) {
    return std::make_unique<detail::connected_parts>(node, mirror, limits);
}

}  // namespace lockstep::spares
