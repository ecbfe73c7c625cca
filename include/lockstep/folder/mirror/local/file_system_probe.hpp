// Finds out what the file system of a replicated directory supports, by trying each operation in staging. Some file
// systems do not report what they lack. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <string>
#include <string_view>

namespace lockstep::sync {

struct file_system_abilities {
    /// Two names can be exchanged in one step; otherwise a file is missing for a moment while it is replaced.
    bool exchanges = true;
    bool honours_no_replace = true;  ///< a rename with rename_mode::no_replace fails if the target exists
    bool keeps_inodes = true;        ///< a file has the same inode number after a rename
    bool tells_case = true;          ///< `a` and `A` are different names
    bool keeps_names = true;         ///< a directory lists each name as it was created
    std::string sharing{};           ///< the kind of network or shared file system; empty for a local one
};

/// The reason why a node cannot use this file system, or "" if it is usable. The text continues a sentence that begins
/// with "its file system".
inline std::string_view refusal(const file_system_abilities& able) noexcept {
    if (!able.honours_no_replace)
        return "supports neither RENAME_NOREPLACE nor hard links: new files could be overwritten";
    if (!able.keeps_inodes) return "changes inode numbers when files are renamed: the node could not recognise them";
    if (!able.keeps_names) return "changes the case of names: files would be renamed on all nodes";
    return {};
}

namespace detail {

template <file_system FileSystem>
class file_system_prober {
public:
    using directory = typename FileSystem::directory;

    file_system_prober(FileSystem& fs, directory& staging) : fs_(fs), staging_(staging) {}
    ~file_system_prober() { clear(); }
    file_system_prober(const file_system_prober&) = delete;
    file_system_prober& operator=(const file_system_prober&) = delete;

    result<file_system_abilities> run() {
        auto able = try_calls();
        if (trouble_) return trouble_;
        return able;
    }

private:
    static constexpr std::string_view one = "Probe-one", two = "probe-two", three = "probe-three",
                                      one_in_capitals = "PROBE-ONE";

    result<file_system_abilities> try_calls() {
        clear();
        file_system_abilities able;
        able.sharing = with_defaults(fs_).sharing(staging_);
        const auto first = make(one), second = make(two);
        if (!first || !second) return first ? second.error() : first.error();
        able.tells_case = inode(one_in_capitals) == 0;
        able.keeps_names = lists_name(fs_, staging_, one);

        const auto refused = rename(one, two, rename_mode::no_replace);
        able.honours_no_replace = !refused && refused.error() == errc::already_exists && inode(two) == *second;
        if (!able.honours_no_replace) return able;
        const auto moved = rename(one, three, rename_mode::no_replace);
        if (!moved) {
            able.honours_no_replace = false;
            return able;
        }
        able.keeps_inodes = inode(three) == *first;
        const auto exchanged = rename(two, three, rename_mode::exchange);
        able.exchanges = exchanged && inode(two) == *first && inode(three) == *second;
        // The exchange reported success, but one file replaced the other.
        if (exchanged && !able.exchanges) able.honours_no_replace = false;
        return able;
    }

    template <class T>
    result<T> noting_trouble(result<T> outcome) {
        if (outcome.error() == errc::no_space || lockstep::detail::is_transient(outcome.error()))
            trouble_ = outcome.error();
        return outcome;
    }
    result<> rename(std::string_view from, std::string_view to, rename_mode how) {
        return noting_trouble(fs_.rename(staging_, from, staging_, to, how));
    }
    result<std::uint64_t> make(std::string_view name) {
        const auto file = fs_.open_file(staging_, name, open_mode::create_new, 0600);
        if (!file) return {boost::system::in_place_error, file.error()};
        return inode(name);
    }
    std::uint64_t inode(std::string_view name) {
        const auto status = noting_trouble(fs_.status_at(staging_, name));
        return status ? status->inode : 0;
    }
    void clear() {
        for (const std::string_view name : {one, two, three}) (void)noting_trouble(fs_.remove_file(staging_, name));
    }

    FileSystem& fs_;
    directory& staging_;
    error_code trouble_;  ///< a failure that says nothing about the abilities
};

}  // namespace detail

/// Tests the file system by creating and renaming empty files in `staging`, and removes them afterwards.
template <file_system FileSystem>
result<file_system_abilities> probe_file_system(FileSystem& fs, typename FileSystem::directory& staging) {
    return detail::file_system_prober<FileSystem>(fs, staging).run();
}

}  // namespace lockstep::sync
