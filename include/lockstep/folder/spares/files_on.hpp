// spares::files on a `file_system`.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/large/file_builder.hpp>
#include <lockstep/folder/mirror/local/directory_sync.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/spares/files.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/reserve.hpp>

namespace lockstep::spares {

template <file_system FileSystem>
class files_on final : public files {
    using directory = typename FileSystem::directory;
    using file_type = typename FileSystem::file;

public:
    files_on(FileSystem& fs, sync::root_location root, std::string state)
        : fs_(fs), root_(std::move(root)), state_(std::move(state)) {}

    result<std::unique_ptr<source_file>> open(const place& file) override {
        auto opened = open_file(file);
        if (!opened) return opened.error();
        return std::unique_ptr<source_file>(new source(fs_, std::move(*opened)));
    }

    result<std::vector<std::string>> list(const place& folder, bool syncs) override {
        auto opened = open_folder(folder);
        if (opened.error() == errc::not_found) {
            LOCKSTEP_TRY(find_disk(folder.volume));
            return std::vector<std::string>();
        }
        if (!opened) return opened.error();
        auto items = fs_.list(*opened);
        if (!items) return items.error();
        std::vector<std::string> names;
        for (directory_item& item : *items)
            if (item.type == lockstep::file_type::regular) names.push_back(std::move(item.name));
        if (syncs && !names.empty()) LOCKSTEP_TRY(synced(fs_.sync_directory(*opened)));
        return names;
    }

    result<std::uint64_t> free_bytes(const place& folder) override {
        auto opened = folder.in == area::state ? open_own_directory(fs_, state_) : open_folder(folder);
        return opened ? fs_.available_bytes(*opened) : opened.error();
    }

    std::shared_ptr<draft_file> new_draft(const place& file) override { return std::make_shared<draft>(*this, file); }

    result<place> shelve(const place& file, const std::string& name) override {
        return to_contents(file.volume, name, [&](directory& contents) -> result<> {
            auto staging = open_folder(file);
            if (!staging) return staging.error();
            LOCKSTEP_TRY(fs_.rename(*staging, file.name, contents, name, rename_mode::replace));
            LOCKSTEP_TRY(synced(fs_.sync_directory(contents)));
            return synced(fs_.sync_directory(*staging));
        });
    }

    result<> remove(const place& file, bool is_durable) override {
        LOCKSTEP_ASSERT(file.in != area::directory);
        auto folder = open_folder(file);
        if (!folder) return folder.error();
        LOCKSTEP_TRY(fs_.remove_file(*folder, file.name));
        return is_durable ? synced(fs_.sync_directory(*folder)) : result<>();
    }

    result<> try_clone(const std::string& volume) override {
        auto staging = open_folder({area::staging, volume});
        if (!staging) return staging.error();
        const std::string name = std::string(sync::staged_prefix) + "clone-trial", second = name + "-2";
        auto from = fs_.open_file(*staging, name, open_mode::create_or_open, 0600);
        error_code why = from ? fs_.write_at(*from, 0, as_bytes(name)).error() : from.error();
        if (!why) why = clone_to(*from, *staging, second).error();
        for (const std::string& made : {name, second}) (void)fs_.remove_file(*staging, made);
        return why ? why : result<>();
    }

    result<place> clone(const place& file, const file_status& expected, const std::string& name) override {
        auto from = open_file(file);
        if (!from) return make_error_code(errc::busy);
        return to_contents(file.volume, name, [&](directory& contents) -> result<> {
            const std::string part = std::string(sync::part_prefix) + "clone";
            auto made = clone_to(*from, contents, part);
            const auto after = fs_.status(*from);
            if (!made || !after || !sync::same_state(*after, expected)) {
                (void)fs_.remove_file(contents, part);
                return made ? make_error_code(errc::busy) : made.error();
            }
            LOCKSTEP_TRY(synced(fs_.sync_file(*made)));
            LOCKSTEP_TRY(fs_.rename(contents, part, contents, name, rename_mode::replace));
            return synced(fs_.sync_directory(contents));
        });
    }

    result<> sync(const std::string& path, const file_status& expected) override {
        auto file = open_file({area::directory, {}, path});
        if (!file) return file.error();
        const auto status = fs_.status(*file);
        if (!status || !sync::same_inode(*status, expected)) return make_error_code(errc::not_found);
        LOCKSTEP_TRY(synced(sync::sync_users_file(fs_, *file)));
        for (std::string below = path; !below.empty(); below = sync::split_path(below).parent) {
            auto folder = open_folder({area::directory, {}, below});
            if (!folder) return folder.error();
            LOCKSTEP_TRY(synced(fs_.sync_directory(*folder)));
        }
        return {};
    }

    result<byte_buffer> read_note(std::string_view name) override {
        auto state = open_own_directory(fs_, state_);
        if (!state) return state.error();
        return storage::detail::read_file_retrying(fs_, *state, name);
    }

    result<> write_note(std::string_view name, byte_view bytes) override {
        auto state = open_own_directory(fs_, state_);
        if (!state) return state.error();
        const auto written =
            storage::write_drawing([&] { return storage::replace_file_durably(fs_, *state, name, bytes); },
                                   [&] { return storage::draw_on_reserve(fs_, *state); });
        return written.error() == errc::io_error ? synced(written) : written;
    }

private:
    struct source final : source_file {
        source(FileSystem& on, file_type opened) : fs(on), file(std::move(opened)) {}
        result<std::size_t> read_at(std::uint64_t at, std::span<std::byte> into) override {
            return fs.read_at(file, at, into);
        }
        result<file_status> status() override { return fs.status(file); }
        bool has_writers() override {
            const auto writers = fs.has_writers(file);
            return writers && *writers;
        }
        void release_cache(std::uint64_t bytes) override { with_defaults(fs).release_cache(file, 0, bytes); }

        FileSystem& fs;
        file_type file;
    };
    class draft;

    static result<> synced(const result<>& outcome) {
        return outcome || outcome.error() == errc::halted ? outcome : make_error_code(failed_sync);
    }

    /// The directory that has the file. With `make`, one of the node's is created if it is missing.
    result<directory> open_folder(const place& file, bool make = false) {
        if (file.in == area::state) {
            auto state = open_state();
            return state ? open_contents(*state, make) : state.error();
        }
        auto root = sync::open_root(fs_, root_);
        if (!root) return root.error();
        if (file.in == area::directory) return fs_.open_directory_at(root->root, sync::split_path(file.name).parent);
        if (file.in == area::staging) return sync::open_staging(fs_, *root, file.volume, make);
        if (file.in == area::contents && file.volume.empty()) return open_contents(root->control, make);
        auto above = sync::open_control_of_volume(fs_, *root, file.volume, make);
        if (!above) return above.error();
        return open_contents(*above, make);
    }

    /// Fails with not_found if the volume is absent.
    result<> find_disk(const std::string& volume) {
        auto root = sync::open_root(fs_, root_);
        if (!root) return root.error();
        if (volume.empty()) return {};
        const auto top = sync::open_top_of_volume(fs_, *root, volume);
        return top ? result<>() : top.error();
    }

    /// Fails with not_found if the state is in the root's `.lockstep`. No file may have two places: each would be
    /// deleted as a copy of the other. A separate state is within reach even while the root is missing.
    result<directory> open_state() {
        auto state = open_own_directory(fs_, state_);
        if (!state) return state;
        auto control = fs_.open_directory(root_.native_path + "/" + std::string(sync::control_directory));
        if (control.error() == errc::not_found) return state;
        if (!control) return control.error();
        const auto one = fs_.status(*state), other = fs_.status(*control);
        if (!one || !other) return one ? other.error() : one.error();
        if (one->device == other->device && one->inode == other->inode) return make_error_code(errc::not_found);
        return state;
    }

    result<directory> open_contents(directory& above, bool make) {
        return sync::detail::subdirectory(fs_, above, sync::contents_name, make);
    }

    result<file_type> open_file(const place& file) {
        auto folder = open_folder(file);
        if (!folder) return folder.error();
        return fs_.open_file(*folder, sync::split_path(file.name).name, open_mode::read, 0);
    }

    /// Calls `put` with each directory for content files, until one takes the file. The safest comes first.
    template <class Put>
    result<place> to_contents(const std::string& volume, const std::string& name, Put put) {
        error_code why;
        for (const place& to :
             {place{area::state, {}, name}, place{area::contents, {}, name}, place{area::contents, volume, name}}) {
            auto contents = open_folder(to, /*make=*/true);
            why = contents ? put(*contents).error() : contents.error();
            if (!why) return to;
            if (why == failed_sync || why == errc::busy) break;
        }
        return why;
    }

    result<file_type> clone_to([[maybe_unused]] file_type& from, directory& folder, const std::string& name) {
        const auto removed = fs_.remove_file(folder, name);
        if (!removed && removed.error() != errc::not_found) return removed.error();
        if constexpr (clones_files<FileSystem>) {
            auto to = fs_.open_file(folder, name, open_mode::create_new, 0600);
            if (to) LOCKSTEP_TRY(fs_.clone(from, *to));
            return to;
        }
        return make_error_code(errc::unsupported);
    }

    FileSystem& fs_;
    sync::root_location root_;
    std::string state_;
};

template <file_system FileSystem>
class files_on<FileSystem>::draft final : public draft_file {
public:
    draft(const files_on& disk, const place& at)
        : disk_(disk), at_(at), builder_(disk.fs_, disk.root_, at.name, 0, at.volume) {}

    std::size_t resume(std::span<const content::chunk_ref> chunks) override {
        if (builder_.bytes() == 0 && !builder_.resume()) return 0;
        std::size_t kept = 0;
        while (kept < chunks.size() && builder_.rewrite_if(chunks[kept])) ++kept;
        return kept;
    }

    result<> append(const std::vector<shared_bytes>& chunks, std::optional<std::uint64_t> room) override {
        if (room) builder_.expect_data(*room);
        return checked(builder_.append(chunks, /*last=*/false));
    }

    result<std::uint64_t> finish(const std::string& name, std::uint64_t size) override {
        builder_.set_size(size);
        LOCKSTEP_TRY(checked(builder_.end_piece(/*last=*/true)));
        const auto checksum = builder_.finish();
        if (!checksum) return make_error_code(errc::corrupt);
        auto staging = disk_.open_folder(at_);
        if (!staging) return staging.error();
        LOCKSTEP_TRY(disk_.fs_.rename(*staging, at_.name, *staging, name, rename_mode::replace));
        LOCKSTEP_TRY(synced(disk_.fs_.sync_directory(*staging)));
        return *checksum;
    }

    void remove() override { (void)builder_.remove(); }  // or else a sweep finds it

private:
    result<> checked(const result<>& written) { return builder_.sync_failed() ? synced(written) : written; }

    files_on disk_;
    place at_;
    sync::file_builder<FileSystem> builder_;
};

}  // namespace lockstep::spares
