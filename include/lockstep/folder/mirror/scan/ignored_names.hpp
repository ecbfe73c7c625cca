// Reads `.lockstepignore`, and tells the scanner which names it must not report. Rules apply only to paths that the
// local tree lacks, so no rule can remove a file. Blocking: a part of the scanner.
#pragma once

#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>
#include <lockstep/folder/tree/doubtful_rules.hpp>

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

/// Costs one system call if the file is missing, or unchanged since `before`. Equal rules keep their address.
template <file_system FileSystem>
rule_file read_rule_file(FileSystem& fs, typename FileSystem::directory& root, const rule_file& before) {
    const auto unreadable = [](error_code why) { return rule_file{.error = "it cannot be read: " + why.message()}; };
    const auto disk = fs.status_at(root, folder::ignore_file_name);
    if (!disk) return disk.error() == errc::not_found ? rule_file{} : unreadable(disk.error());
    if (before.disk && same_state(*before.disk, *disk)) return before;
    if (disk->type != file_type::regular) return {.error = "it is not a regular file"};
    const bool is_trusted = stamps_reveal_writes(*disk, fs.clock_ns(), scan_request{}.racy_ns);
    const auto bytes = read_small_file(fs, root, folder::ignore_file_name, folder::ignore_file_bytes_max);
    if (!bytes && bytes.error() == errc::not_found) return {};
    if (!bytes && bytes.error() == errc::too_large)
        return {.error = "it is larger than " + std::to_string(folder::ignore_file_bytes_max >> 10) + " KiB"};
    if (!bytes) return unreadable(bytes.error());
    auto [text, error] = folder::decode_ignore_file(as_text(byte_view(*bytes)));
    rule_file now{.error = std::move(error), .doubts = folder::doubtful_rules(text), .hash = sha256(byte_view(*bytes))};
    now.rules = before.rules && before.rules->text() == text ? before.rules : rules_of(text);
    if (is_trusted) now.disk = *disk;
    return now;
}

struct ignore_verdict {
    bool stays = false;                ///< the name stays on this node
    std::optional<skip_reason> why{};  ///< set unless a rule in force says all there is to say
};

template <file_system FileSystem>
class ignored_names {
public:
    using directory = typename FileSystem::directory;

    /// Lifetime: all arguments must outlive this object.
    ignored_names(FileSystem& fs, const scan_request& request) : fs_(fs), request_(request), view_(request.ignore) {}

    /// Call first. A node without rules does not look for the file until it finds a new name.
    void begin(directory& root) {
        root_ = &root;
        if (view_.has_rules() || !view_.file.error.empty()) read_rules();
    }
    /// Call after each listing. It may have names that were made after the rules changed, as in `cp -r`.
    void listed() noexcept { is_current_ = false; }
    void read_rules() {
        if (std::exchange(is_current_, true)) return;
        if (!view_.is_committed) view_.update(read_rule_file(fs_, *root_, view_.file));
        was_read_ = true;
    }

    /// Precondition: the local tree lacks the path.
    ignore_verdict judge(directory& parent, const std::string& path, const file_status& disk) {
        read_rules();
        if (!view_.has_rules() || (view_.removed && view_.removed->contains(path))) return {};
        // As a conflict copy, a file of unknown rules would no longer protect anything.
        const bool is_rule_file = path == folder::ignore_file_name;
        const bool is_unknown = is_rule_file && view_.is_blind && !view_.file.error.empty();
        const ignore_verdict verdict = is_rule_file ? ignore_verdict{} : by_rules(parent, path, disk);
        if (!verdict.stays && !is_unknown) return {};
        const folder::entry* const there = committed_at(path);
        if (!there) return verdict;
        if (request_.is_reader || replicated(path, disk) || is_equal(parent, disk, *there)) return {};
        return {true, skip_reason::ignored_in_the_way};
    }

    /// Call last.
    void fill(scan_result<directory>& out) {
        if (was_read_) out.rules = view_.file;
        out.was_blind = view_.is_blind;
        out.withheld = std::move(withheld_);
    }

private:
    /// A larger file counts as equal to a committed one if it has the same size and modification time.
    static constexpr std::size_t compared_bytes_max = 1 << 20;

    ignore_verdict by_rules(directory& parent, const std::string& path, const file_status& disk) {
        const bool is_directory = disk.type == file_type::directory;
        const bool is_ignored = view_.find(path, is_directory) != nullptr;
        if (view_.withheld) {
            // Former rules are about to end, so their paths must be listed while they still count.
            const std::string named = with_users_names(path);
            const bool has_own_rule = is_ignored && view_.file.rules && view_.file.rules->find(named, is_directory);
            const bool stays_ignored = has_own_rule || (is_ignored && !view_.file.error.empty());
            if (has_own_rule && view_.withheld->listed.contains(named)) withheld_[named] = false;
            if (!stays_ignored && is_withheld(parent, path, disk)) {
                withheld_[named] = true;
                return {true, skip_reason::withheld};
            }
        }
        if (is_ignored) return {true};
        return view_.is_blind && !replicated(path, disk) ? ignore_verdict{true, skip_reason::rules_unknown}
                                                         : ignore_verdict{};
    }

    bool is_withheld(directory& parent, const std::string& path, const file_status& disk) {
        const bool is_directory = disk.type == file_type::directory;
        const auto [parent_path, name] = folder::split_last(path);
        const auto parent_id = request_.local.resolve(parent_path);
        if (const known_record known = replicated(path, disk)) {
            // An editor saves the file by a rename, and a scan has sent its temporary file.
            return parent_id == known->where.parent && view_.withheld->listed.contains(with_users_names(path));
        }
        if (view_.withholds(path, is_directory, request_.local)) return true;
        if (parent_id) return false;
        // A user has just moved the directory, and the local tree still has it at its old path.
        const auto status = fs_.status(parent);
        const known_record moved = status ? request_.local.find_inode(*status, root_entry) : std::nullopt;
        const auto old_path = moved ? request_.local.path_of(moved->id) : std::nullopt;
        return old_path && view_.withholds(folder::join(*old_path, name), is_directory, request_.local);
    }

    /// The record of a replicated file or directory that has got `path` as its new name.
    known_record replicated(const std::string& path, const file_status& disk) const {
        const auto parent = request_.local.resolve(folder::split_last(path).first);
        const known_record known = request_.local.find_inode(disk, parent.value_or(root_entry));
        return known && same_thing_but_ctime(known->disk, disk) ? known : std::nullopt;
    }

    /// Equal files merge, and reveal nothing. So do directories, whose names are judged one by one.
    bool is_equal(directory& parent, const file_status& disk, const folder::entry& there) {
        if (disk.type == file_type::other || entry_type_of(disk.type) != there.type) return false;
        if (disk.type == file_type::directory) return true;
        if (disk.size != there.size) return false;
        if (disk.size > compared_bytes_max) return disk.mtime_ns == there.mtime_ns;
        if (disk.type == file_type::symlink) {
            const auto target = fs_.read_symlink(parent, there.where.name);
            return target && sha256(as_bytes(*target)) == there.hash;
        }
        const auto bytes = read_small_file(fs_, parent, there.where.name, compared_bytes_max);
        return bytes && sha256(byte_view(*bytes)) == there.hash;
    }

    /// The directory may have another path in the committed tree, if a move is not written or not decided yet.
    const folder::entry* committed_at(const std::string& path) const {
        const auto [parent_path, name] = folder::split_last(path);
        const auto parent = request_.local.resolve(parent_path);
        const folder::tree& committed = request_.committed;
        const auto id =
            parent && committed.is_directory(*parent) ? committed.child(*parent, name) : committed.resolve(path);
        return id ? committed.find(*id) : nullptr;
    }

    FileSystem& fs_;
    const scan_request& request_;
    ignore_view view_;
    std::map<std::string, bool> withheld_;
    directory* root_ = nullptr;
    bool is_current_ = false;
    bool was_read_ = false;
};

}  // namespace lockstep::sync
