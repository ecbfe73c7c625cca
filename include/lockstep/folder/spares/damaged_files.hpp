// Lists each damaged file until it is repaired, also across a restart. The mirror makes the repair.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/spares/file_check.hpp>

#include <map>

namespace lockstep::spares {

class damaged_files {
public:
    explicit damaged_files(context& shared) : context_(shared) {}

    /// Call with the result of each file_check. The mirror itself reads a file whose timestamps are not trusted.
    void checked(const sync::local_record& record, error_code why) {
        if (!why && files_.erase(record.id) != 0) has_changed_ = true;
        // No event reports a new hard link, so no scan may be due.
        if (why == errc::would_block && record.stamps_trusted) context_.mirror.distrust(record);
        if (!shows_damage(why) || !record.stamps_trusted) return;
        const bool is_damage = context_.mirror.distrust(record);
        if (is_damage || why == errc::io_error) add(record, why);
    }

    /// `good` has the hash that the file should have.
    void add(const sync::local_record& good, error_code why) {
        if (!files_.insert_or_assign(good.id, damage{good.hash, good.disk, why}).second) return;
        ++found_;
        if (const known_content* const c = context_.known.find_by_hash(good.hash))
            for (const catalog::user_file& file : context_.known.user_files(good.hash))
                if (file.record.id == good.id) context_.failed(c->manifest, file.at);
        has_changed_ = true;
        const char* const next = why == errc::corrupt ? outcome : "";
        context_.node.observe(
            {report::level::warning, path_of(good.id) + " seems damaged on this node: " + explain(why) + next});
    }

    bool contains(entry_id id) const { return files_.contains(id); }
    /// What a person must do about a file that gives I/O errors. Empty for any other file.
    std::string remedy(entry_id id) const {
        return contains(id) && files_.at(id).why == errc::io_error ? explain(files_.at(id).why) : std::string();
    }
    /// Since the start.
    std::uint64_t found() const noexcept { return found_; }
    named_paths unrepaired() const {
        named_paths named;
        for (const auto& [id, file] : files_)
            if (!named.add(path_of(id), explain(file.why))) break;
        named.count = files_.size();
        return named;
    }
    /// Whether a repair may need another node.
    bool may_need_peer() const {
        return note_ < note_state::idle || std::ranges::any_of(
                                               files_,
                                               [this](const auto& file) {
                                                   const known_content* const c =
                                                       context_.known.find_by_hash(file.second.hash);
                                                   return c && !c->is_packed;
                                               });
    }

    void turn() {
        if (note_ == note_state::unread && note_at_ <= context_.now()) recall();
        if (note_ == note_state::idle && note_at_ <= context_.now() && std::exchange(has_changed_, false)) remember();
        const time_point began = context_.now();
        if (files_.empty() || !context_.mirror.works() || began < look_at_) return;
        if (std::erase_if(files_, [this](const auto& file) { return is_replaced(file.first, file.second); }) != 0)
            has_changed_ = true;
        if (check_at_ <= began) check_next();
        look_at_ = began + rest_factor * (context_.now() - began);
    }

private:
    static constexpr std::string_view file_name = "damaged";
    static constexpr const char* outcome =
        ". The node cannot tell damage from an edit that kept the size and the mtime, so it keeps these bytes, "
        "and the cluster's version returns";
    static constexpr duration check_pause_min = std::chrono::seconds(1);
    static constexpr duration retry_after = std::chrono::seconds(1);
    static constexpr int rest_factor = 10;  ///< repeated work takes a tenth of the time at most

    enum class note_state : std::uint8_t { unread, reading, idle, writing };
    struct damage {
        content_hash hash{};
        std::optional<file_status> disk{};  ///< empty if an earlier run has found the damage
        error_code why = errc::corrupt;
    };

    static std::string explain(error_code why) {
        if (why == errc::corrupt) return "its bytes differ, although nothing shows a write";
        return why.message() + ". Write the output of `lockstep cat` to a new file, and rename that over this one";
    }
    std::string path_of(entry_id id) const {
        const auto committed = context_.node.committed().path_of(id);
        return committed ? *committed : context_.mirror.local().last_path_of(id).value_or("a file");
    }

    /// Whether the cluster has removed the file, or this disk has a newer version or a new file.
    bool is_replaced(entry_id id, const damage& file) const {
        const folder::entry* const wanted = context_.node.committed().find(id);
        const sync::known_record here = context_.mirror.local().find(id);
        // An unreadable file blocks the newer version too.
        if (!wanted || wanted->hash != file.hash) return !wanted || !here || here->hash != file.hash;
        return here && here->hash == file.hash && file.disk && !sync::same_inode(here->disk, *file.disk);
    }

    /// Reads a file again that the mirror takes for good. A user may have repaired it, or a restart has ended its repair.
    void check_next() {
        const sync::local_tree& local = context_.mirror.local();
        for (auto at = files_.upper_bound(last_checked_); at != files_.end(); ++at) {
            const sync::known_record here = local.find(at->first);
            const auto path = local.path_of(at->first);
            if (!here || !path || !here->stamps_trusted || here->suspect || here->hash != at->second.hash) continue;
            last_checked_ = at->first;
            check_at_ = never;
            return check_whole(context_, std::make_shared<file_check>(place{area::directory, {}, *path}, *here),
                               [this, record = *here, began = context_.now()](error_code why) {
                                   round_took_ += context_.now() - began;
                                   check_at_ = {};
                                   if (contains(record.id)) checked(record, why);
                               });
        }
        last_checked_ = root_entry;
        check_at_ = context_.now() + std::max(check_pause_min, rest_factor * std::exchange(round_took_, {}));
    }

    void recall() {
        note_ = note_state::reading;
        context_.run(
            lane::reads, [](files& disk) { return disk.read_note(file_name); },
            [this](const result<byte_buffer>& bytes) {
                if (lockstep::detail::is_shortage(bytes.error())) return retry_from(note_state::unread);
                note_ = note_state::idle;
                for (byte_reader in(bytes ? byte_view(*bytes) : byte_view()); in.left() != 0;) {
                    const session_id session{node_id(in.number<std::uint64_t>()), in.number<std::uint64_t>()};
                    const entry_id id{session, in.number<std::uint64_t>()};
                    damage file;
                    for (std::uint8_t& byte : file.hash.bytes) byte = in.number<std::uint8_t>();
                    if (!in.failed()) files_.emplace(id, file);
                }
            });
    }

    void remember() {
        note_ = note_state::writing;
        byte_buffer bytes;
        for (const auto& [id, file] : files_) {
            for (const std::uint64_t part : {id.session.node.value, id.session.number, id.sequence})
                append_le(bytes, part);
            append_bytes(bytes, std::as_bytes(std::span(file.hash.bytes)));
        }
        context_.run(
            lane::chunks, [bytes](files& disk) { return disk.write_note(file_name, bytes); },
            [this](const result<>& written) {
                note_ = note_state::idle;
                if (written) return;
                has_changed_ = true;
                retry_from(note_state::idle);
            });
    }

    void retry_from(note_state state) {
        note_ = state;
        note_at_ = context_.now() + retry_after;
    }

    context& context_;
    std::map<entry_id, damage> files_;
    std::uint64_t found_ = 0;
    entry_id last_checked_;
    duration round_took_{};  ///< the checks up to `last_checked_`
    time_point note_at_{};   ///< the note is not read or written before
    time_point look_at_{};
    time_point check_at_{};
    note_state note_ = note_state::unread;
    bool has_changed_ = false;  ///< since the note was written
};

}  // namespace lockstep::spares
