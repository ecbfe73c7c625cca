// What takes the place of each optional call that a `file_system` lacks.
#pragma once

#include <lockstep/concepts/file_system.hpp>

namespace lockstep {

/// `with_defaults(fs).sharing(dir)` makes the optional call if `fs` has it, and else returns its default. The contracts
/// are in file_system.hpp. The tests look at `F` itself, so a shortcut that may_bypass() forbids counts as missing.
///
/// Test the concept instead where other calls would only prepare a missing one, and for a feature of several calls,
/// such as stores_metadata.
template <file_system F>
class with_defaults {
    using directory = typename F::directory;
    using file = typename F::file;

public:
    explicit with_defaults(F& fs) noexcept : fs_(fs) {}

    // --- a required call does the work ---

    /// `known` is an earlier status that meets the precondition of reuses_status, or nullptr.
    result<file_status> status_at(directory& dir, std::string_view name, const file_status* known) const {
        if constexpr (reuses_status<F>)
            if (known) return fs_.status_at(dir, name, *known);
        return fs_.status_at(dir, name);
    }
    template <class Handle>
    result<> set_mode_in(const directory& parent, Handle& opened, std::uint32_t mode) const {
        if constexpr (inherits_masks<F, Handle>) return fs_.set_mode_in(parent, opened, mode);
        else return fs_.set_mode(opened, mode);
    }

    // --- the answer of a plain local volume, or "unknown" ---

    std::string sharing(const directory& dir) const {
        if constexpr (tells_sharing<F>) return fs_.sharing(dir);
        else return {};
    }
    std::string mount_id(const directory& dir) const {
        if constexpr (names_mounts<F>) return fs_.mount_id(dir);
        else return {};
    }
    std::vector<std::string> mounts_below(const directory& dir) const {
        if constexpr (lists_mounts<F>) return fs_.mounts_below(dir);
        else return {};
    }
    mapped_writes mapped_writes_in(const directory& dir) const {
        if constexpr (tells_mapped_writes<F>) return fs_.mapped_writes_in(dir);
        else return mapped_writes::unknown;
    }
    bool is_subvolume(const directory& dir) const {
        if constexpr (tells_subvolumes<F>) return fs_.is_subvolume(dir);
        else return false;
    }
    std::uint64_t subvolume_number(const directory& dir) const {
        if constexpr (numbers_subvolumes<F>) return fs_.subvolume_number(dir);
        else return 0;
    }
    bool is_own_name(const directory& dir, std::string_view name) const {
        if constexpr (tells_own_names<F>) return fs_.is_own_name(dir, name);
        else return false;
    }
    bool ignores_case(const directory& dir, std::string_view name) const {
        if constexpr (tells_case<F>) return fs_.ignores_case(dir, name);
        else return false;
    }
    bool has_lost_name(const directory& dir, std::string_view name, const file& opened) const {
        if constexpr (tells_lost_names<F>) return fs_.has_lost_name(dir, name, opened);
        else return false;
    }
    std::uint32_t generation(const file& opened) const {
        if constexpr (tells_generations<F>) return fs_.generation(opened);
        else return 0;
    }
    result<std::uint64_t> next_data(const file& opened, std::uint64_t at) const {
        if constexpr (finds_data<F>) return fs_.next_data(opened, at);
        else return at;
    }
    result<std::vector<open_inode>> open_files() const {
        if constexpr (lists_open_files<F>) return fs_.open_files();
        else return std::vector<open_inode>();
    }
    bool prefers_volume_sync(const directory& dir, std::size_t files) const {
        if constexpr (syncs_volumes<F>) return fs_.prefers_volume_sync(dir, files);
        else return false;
    }

    // --- a hint is ignored ---

    void release_cache(file& opened, std::uint64_t at, std::uint64_t bytes) const {
        if constexpr (releases_cache<F>) fs_.release_cache(opened, at, bytes);
    }
    void dirty_again(file& opened) const {
        if constexpr (dirties_again<F>) fs_.dirty_again(opened);
    }

    // --- the call fails with `unsupported` ---

    result<std::string> absolute_path(const std::string& native_path) const {
        if constexpr (resolves_paths<F>) return fs_.absolute_path(native_path);
        else return make_error_code(errc::unsupported);
    }
    result<std::uint64_t> allocated_bytes_at(directory& dir, const std::string& name) const {
        if constexpr (requires { fs_.allocated_bytes_at(dir, name); }) return fs_.allocated_bytes_at(dir, name);
        else return make_error_code(errc::unsupported);
    }
    result<> allocate(file& opened, std::uint64_t size) const {
        if constexpr (allocates_space<F>) return fs_.allocate(opened, size);
        else return make_error_code(errc::unsupported);
    }
    result<file> open_synchronous(const directory& dir, std::string_view name) const {
        if constexpr (writes_synchronously<F>) return fs_.open_synchronous(dir, name);
        else return make_error_code(errc::unsupported);
    }
    result<bool> is_open_elsewhere(file& opened) const {
        if constexpr (tells_other_handles<F>) return fs_.is_open_elsewhere(opened);
        else return {boost::system::in_place_error, errc::unsupported};
    }
    result<> sync_volume(const directory& dir) const {
        if constexpr (syncs_volumes<F>) return fs_.sync_volume(dir);
        else return make_error_code(errc::unsupported);
    }

private:
    F& fs_;
};

}  // namespace lockstep
