// Compares the files of a large content with their hashes, soon after a read of one has failed.
#pragma once

#include <lockstep/folder/spares/damaged_files.hpp>
#include <lockstep/folder/spares/reads.hpp>

#include <variant>

namespace lockstep::spares {

class thin_check {
public:
    thin_check(context& shared, damaged_files& damaged) : context_(shared), damaged_(damaged) {}

    void turn() {
        if (is_working_ || !context_.mirror.works()) return;
        if (queue_.empty() && !context_.suspects.empty() && suspects_at_ <= context_.now()) queue_suspects();
        while (!is_working_ && !queue_.empty()) {
            const auto next = queue_.back();
            queue_.pop_back();
            if (known_content* const c = known_.find(next.first))
                std::visit([&](const auto& file) { check(*c, file); }, next.second);
        }
    }

private:
    static constexpr duration suspects_pause = std::chrono::seconds(2);

    void queue_suspects() {
        suspects_at_ = context_.now() + suspects_pause;
        for (const auto& [manifest, ids] : std::exchange(context_.suspects, {})) {
            known_content* const c = known_.find(manifest);
            if (!c) continue;
            const std::vector<place> present = known_.places_of(*c);
            std::erase_if(c->failed, [&](const place& at) { return !std::ranges::contains(present, at); });
            for (const place& at : c->failed)
                if (known_.find_extra(at)) queue_.emplace_back(manifest, at);
            for (const catalog::user_file& file : known_.user_files(c->hash))
                if (ids.contains(file.record.id) || catalog::has_failed(*c, file.at))
                    queue_.emplace_back(manifest, file.record.id);
        }
    }

    /// Needs no list of chunks, which a content loses with its new spare.
    void check(const known_content& c, entry_id id) {
        const std::vector<catalog::user_file> all = known_.user_files(c.hash);
        const auto found = std::ranges::find_if(all, [id](const auto& file) { return file.record.id == id; });
        if (found == all.end()) return;
        if (damaged_.contains(id)) {  // no use in reading it before its repair
            context_.suspects[c.manifest].insert(id);
            return context_.failed(c.manifest, found->at);
        }
        is_working_ = true;
        check_whole(context_, std::make_shared<file_check>(found->at, found->record),
                    [this, manifest = c.manifest, file = *found](error_code why) {
                        is_working_ = false;
                        note(manifest, file.at, why);
                        damaged_.checked(file.record, why);
                        const bool has_read_all = !why || shows_damage(why) || why == errc::would_block;
                        const bool is_outdated = why && known_.local().find(file.record.id) != file.record;
                        // A scan or a mount will end these retries.
                        if (!has_read_all || is_outdated) context_.suspects[manifest].insert(file.record.id);
                    });
    }

    void check(known_content& c, const place& at) {
        const extra_file* const extra = known_.find_extra(at);
        if (!extra || extra->is_damaged) return;
        if (c.list == 0) return note(c.manifest, at, {});
        is_working_ = true;
        compare(context_, {at, std::nullopt, known_.index.chunks(c.list)},
                [this, manifest = c.manifest, at, began = known_.tick()](error_code why) {
                    is_working_ = false;
                    extra_file* const now = known_.find_extra(at);
                    if (!now || now->noted_at > began) return;
                    note(manifest, at, why);
                    if (shows_damage(why)) now->is_damaged = true;
                    else if (why) context_.suspects.try_emplace(manifest);  // a sweep or a mount will end this
                });
    }

    void note(const content_hash& manifest, const place& at, error_code why) {
        if (why) return context_.failed(manifest, at);
        known_content* const c = known_.find(manifest);
        if (c && std::erase(c->failed, at) != 0) known_.fresh.has_changed = true;
    }

    context& context_;
    catalog& known_ = context_.known;
    damaged_files& damaged_;
    /// Manifests, each with a user's file or an extra file.
    std::vector<std::pair<content_hash, std::variant<entry_id, place>>> queue_;
    time_point suspects_at_{};
    bool is_working_ = false;
};

}  // namespace lockstep::spares
