// Reads `.lockstepignore`, and tells the scanner which names it must not report. Rules apply only to paths that neither
// the local nor the committed tree has, so no rule can remove a file. Blocking: a part of the scanner.
#pragma once

#include <lockstep/folder/doubtful_rules.hpp>
#include <lockstep/mirror/local/ignore_view.hpp>
#include <lockstep/mirror/local/scan_types.hpp>
#include <lockstep/mirror/local/time_grain.hpp>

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
    rule_file now{.error = std::move(error), .doubts = folder::doubtful_rules(text)};
    now.rules = before.rules && before.rules->text() == text ? before.rules : rules_of(std::move(text));
    if (is_trusted) now.disk = *disk;
    return now;
}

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
        view_.update(read_rule_file(fs_, *root_, view_.file));
        was_read_ = true;
    }

    /// Precondition: the local tree lacks the path.
    bool contains(const std::string& path, file_type type) {
        read_rules();
        return view_.find(path, type == file_type::directory) && !is_committed(path);
    }

    /// The state of the file, if this scan has looked at it.
    std::optional<rule_file> file() const { return was_read_ ? std::optional(view_.file) : std::nullopt; }

private:
    /// The directory may have another path in the committed tree, if a move is not written or not decided yet.
    bool is_committed(const std::string& path) const {
        const auto [parent_path, name] = folder::split_last(path);
        const auto parent = request_.local.resolve(parent_path);
        const folder::tree& committed = request_.committed;
        return (parent && committed.is_directory(*parent) ? committed.child(*parent, name) : committed.resolve(path))
            .has_value();
    }

    FileSystem& fs_;
    const scan_request& request_;
    ignore_view view_;
    directory* root_ = nullptr;
    bool is_current_ = false;
    bool was_read_ = false;
};

}  // namespace lockstep::sync
