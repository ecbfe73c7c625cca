// Reads every file once in options::check_every, to find damage while good copies exist. The reads are spread evenly
// over that time. The note `checked` has the position, so a restart goes on where the last run ended.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/spares/damaged_files.hpp>

#include <algorithm>
#include <memory>
#include <optional>

namespace lockstep::spares {

class periodic_check {
public:
    periodic_check(context& shared, damaged_files& damaged) : context_(shared), damaged_(damaged) {}

    void turn() {
        if (is_working_ || !context_.mirror.works() || context_.now() < rests_until_) return;
        if (context_.mirror.local().size() == 0) return;
        if (!position_) return recall();
        const std::int64_t now_ms = context_.node.wall_ms();
        const std::int64_t round_ms = std::chrono::ceil<std::chrono::milliseconds>(context_.limits.check_every).count();
        const std::int64_t share_ms =
            std::max<std::int64_t>(1, round_ms / static_cast<std::int64_t>(context_.mirror.local().size()));
        // A node that was switched off makes up for that time, by one round at most.
        position_->at_ms = std::clamp(position_->at_ms, now_ms - round_ms, now_ms);
        if (unnoted_ == 0 && now_ms - position_->at_ms < round_ms / stints_in_a_round) return;
        if (unnoted_ == 0) stint_began_ = context_.now();
        while (!is_working_ && now_ms - position_->at_ms >= share_ms && !is_stint_over()) take_next(share_ms);
        if (is_working_ || unnoted_ == 0) return;
        rests_until_ = context_.now() + rest_factor * (context_.now() - stint_began_);
        remember();
    }

private:
    static constexpr std::string_view file_name = "checked";
    /// With many files, the check works once an hour, so that an idle disk can sleep in between.
    static constexpr std::int64_t stints_in_a_round = 720;
    static constexpr std::size_t stint_records_max = 1024;
    static constexpr duration stint_max = std::chrono::seconds(1);
    static constexpr int rest_factor = 2;  ///< a check that is behind gets a third of the disk's time

    struct position {
        entry_id last = root_entry;  ///< the check goes by ids
        std::int64_t at_ms = 0;      ///< when `last` was due, by the wall clock
    };

    bool is_stint_over() const { return unnoted_ == stint_records_max || context_.now() - stint_began_ > stint_max; }

    void take_next(std::int64_t share_ms) {
        const sync::local_tree& local = context_.mirror.local();
        sync::known_record next = local.first_after(position_->last);
        if (!next) next = local.first_after(root_entry);
        position_ = position{next->id, position_->at_ms + share_ms};
        ++unnoted_;
        // Scans read the files whose timestamps are not trusted.
        const bool is_due = next->type == folder::entry_type::file && next->size != 0 && next->stamps_trusted;
        const auto path = is_due && !damaged_.contains(next->id) ? local.path_of(next->id) : std::nullopt;
        if (!path) return;
        is_working_ = true;
        check_whole(context_, std::make_shared<file_check>(place{area::directory, {}, *path}, *next),
                    [this, record = *next](error_code why) {
                        is_working_ = false;
                        damaged_.checked(record, why);
                    });
    }

    void recall() {
        is_working_ = true;
        context_.run(
            lane::reads, [](files& disk) { return disk.read_note(file_name); },
            [this](const result<byte_buffer>& bytes) {
                is_working_ = false;
                if (lockstep::detail::is_shortage(bytes.error())) {
                    rests_until_ = context_.now() + stint_max;
                    return;
                }
                position_ = parse(bytes ? byte_view(*bytes) : byte_view());
                if (position_) return;
                position_ = position{root_entry, context_.node.wall_ms()};
                remember();
            });
    }

    static std::optional<position> parse(byte_view bytes) {
        byte_reader in(bytes);
        position at;
        at.last.sequence = in.number<std::uint64_t>();
        at.at_ms = in.signed_number();
        if (in.finished()) return position{root_entry, at.at_ms};  // version 0.6 has stored no id
        at.last.session.node = node_id(in.number<std::uint64_t>());
        at.last.session.number = in.number<std::uint64_t>();
        return in.finished() ? std::optional(at) : std::nullopt;
    }

    void remember() {
        unnoted_ = 0;
        byte_buffer bytes;
        const entry_id id = position_->last;
        for (const std::uint64_t field :
             {id.sequence, static_cast<std::uint64_t>(position_->at_ms), id.session.node.value, id.session.number})
            append_le(bytes, field);
        is_working_ = true;
        context_.run(
            lane::chunks, [bytes](files& disk) { return disk.write_note(file_name, bytes); },
            [this](const result<>&) { is_working_ = false; });
    }

    context& context_;
    damaged_files& damaged_;
    std::optional<position> position_;
    std::size_t unnoted_ = 0;  ///< the records that the present stint has passed
    time_point stint_began_{};
    time_point rests_until_{};
    bool is_working_ = false;
};

}  // namespace lockstep::spares
