// Compares files with their hashes: each thin file once in a long time, and any file soon after a failed read.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/spares/damaged_files.hpp>
#include <lockstep/folder/spares/reads.hpp>

#include <variant>

namespace lockstep::spares {

class thin_check {
public:
    thin_check(context& shared, damaged_files& damaged) : context_(shared), damaged_(damaged) {}

    /// `is_quiet`: no large file is arriving.
    void turn(bool is_quiet) {
        if (is_working_ || !context_.mirror.works()) return;
        if (queue_.empty() && !context_.suspects.empty() && suspects_at_ <= context_.now()) queue_suspects();
        if (queue_.empty() && is_quiet && !known_.by_age().empty()) queue_next();
        while (!is_working_ && !queue_.empty()) {
            const auto next = queue_.back();
            queue_.pop_back();
            if (known_content* const c = known_.find(next.first))
                std::visit([&](const auto& file) { check(*c, file); }, next.second);
        }
    }

private:
    static constexpr std::string_view file_name = "checked";
    static constexpr duration suspects_pause = std::chrono::seconds(2);

    struct position {
        log_index version;       ///< the contents up to this version are checked
        std::int64_t at_ms = 0;  ///< when the last of them was due, by the wall clock
    };

    void queue_suspects() {
        suspects_at_ = context_.now() + suspects_pause;
        for (const auto& [manifest, ids] : std::exchange(context_.suspects, {})) {
            known_content* const c = known_.find(manifest);
            if (!c) continue;
            const std::vector<place> present = known_.places_of(*c);
            std::erase_if(c->failed, [&](const place& at) { return std::ranges::count(present, at) == 0; });
            for (const place& at : c->failed)
                if (known_.find_extra(at)) queue_.emplace_back(manifest, at);
            for (const catalog::user_file& file : known_.user_files(c->hash))
                if (ids.contains(file.record.id) || catalog::has_failed(*c, file.at))
                    queue_.emplace_back(manifest, file.record.id);
        }
    }

    /// A node that was switched off makes up for that time, by one round at most.
    void queue_next() {
        if (!position_) return recall();
        const auto& all = known_.by_age();
        const std::int64_t now_ms = context_.node.wall_ms();
        const std::int64_t round_ms = std::chrono::ceil<std::chrono::milliseconds>(context_.limits.check_every).count();
        const std::int64_t pause_ms = 1 + round_ms / std::ssize(all);
        position_->at_ms = std::clamp(position_->at_ms, now_ms - round_ms - 1, now_ms);
        if (now_ms < position_->at_ms + pause_ms) return;
        auto next = all.lower_bound({position_->version + 1, {}});
        if (next == all.end()) next = all.begin();
        position_ = position{next->first, position_->at_ms + pause_ms};
        const known_content& c = *known_.find(next->second);
        if (c.is_packed) return;
        for (const catalog::user_file& file : known_.user_files(c.hash))
            queue_.emplace_back(c.manifest, file.record.id);
        remember();
    }

    void recall() {
        is_working_ = true;
        context_.run(
            lane::reads, [](files& disk) { return disk.read_note(file_name); },
            [this](const result<byte_buffer>& bytes) {
                is_working_ = false;
                byte_reader in(bytes ? byte_view(*bytes) : byte_view());
                position_ = position{log_index(in.number<std::uint64_t>()), in.signed_number()};
                if (in.finished()) return;
                position_ = position{{}, context_.node.wall_ms()};
                remember();
            });
    }

    void remember() {
        byte_buffer bytes;
        append_le(bytes, position_->version.value);
        append_le(bytes, static_cast<std::uint64_t>(position_->at_ms));
        context_.run(
            lane::chunks, [bytes](files& disk) { return disk.write_note(file_name, bytes); }, [](const result<>&) {});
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
    std::optional<position> position_;
    time_point suspects_at_{};
    bool is_working_ = false;
};

}  // namespace lockstep::spares
