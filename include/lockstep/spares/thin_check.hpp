// Compares files with their manifests: each thin file once in a long time, and any file soon after a failed read.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/spares/reads.hpp>

namespace lockstep::spares {

class thin_check {
public:
    explicit thin_check(context& shared) : context_(shared) {}

    /// `is_quiet`: no large file is arriving.
    void turn(bool is_quiet) {
        if (is_working_ || !context_.mirror.works()) return;
        if (queue_.empty() && !context_.suspects.empty() && suspects_at_ <= context_.now()) queue_suspects();
        if (queue_.empty() && is_quiet && !known_.by_age().empty()) queue_next();
        while (!is_working_ && !queue_.empty()) {
            const auto [manifest, at] = queue_.back();
            queue_.pop_back();
            check(manifest, at);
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
        for (const content_hash& manifest : std::exchange(context_.suspects, {})) {
            known_content* const c = known_.find(manifest);
            if (!c) continue;
            const std::vector<place> present = known_.places_of(*c);
            std::erase_if(c->failed, [&](const place& at) { return std::ranges::count(present, at) == 0; });
            for (const place& at : c->failed) queue_.emplace_back(manifest, at);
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
        for (const catalog::user_file& file : known_.user_files(c.hash)) queue_.emplace_back(c.manifest, file.at);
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

    void check(const content_hash& manifest, const place& at) {
        known_content* const c = known_.find(manifest);
        if (!c) return;
        if (c->list == 0) return c->failed.clear();
        sync::known_record record;
        for (const catalog::user_file& file : known_.user_files(c->hash))
            if (file.at == at) record = file.record;
        const extra_file* const extra = known_.find_extra(at);
        if (!record && (!extra || extra->is_damaged)) return;
        is_working_ = true;
        compare(context_, {at, record ? std::optional(record->disk) : std::nullopt, known_.index.chunks(c->list)},
                [this, manifest, at, record, began = known_.tick()](error_code why) {
                    is_working_ = false;
                    const extra_file* const now = known_.find_extra(at);
                    if (record || (now && now->noted_at < began)) checked(manifest, at, record, why);
                });
    }

    void checked(const content_hash& manifest, const place& at, const sync::known_record& record, error_code why) {
        known_content* const c = known_.find(manifest);
        if (!c) return;
        if (!why) {
            if (std::erase(c->failed, at) != 0) known_.fresh.has_changed = true;
            return;
        }
        context_.failed(manifest, at);
        const bool is_damaged = why == errc::corrupt || why == errc::io_error;
        if (!is_damaged) context_.suspects.insert(manifest);  // a scan, a sweep or a mount will end this
        else if (!record) known_.find_extra(at)->is_damaged = true;
        else if (record->stamps_trusted) distrust(at, *record);
    }

    /// The conflict copy alone would look like a user's edit.
    void distrust(const place& at, const sync::local_record& record) {
        context_.node.observe({report::level::warning,
                               at.name + " seems damaged on this node: its bytes differ, although its timestamps do "
                                         "not. They go into a conflict copy, and the cluster's version returns"});
        context_.mirror.distrust(record);
    }

    context& context_;
    catalog& known_ = context_.known;
    std::vector<std::pair<content_hash, place>> queue_;
    std::optional<position> position_;
    time_point suspects_at_{};
    bool is_working_ = false;
};

}  // namespace lockstep::spares
