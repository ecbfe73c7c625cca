// What decides on one node who may read and write, and is not replicated: its options for servers, and the rights of its
// top directory. Nodes tell each other, so that the status can warn of differences. Pure.
// Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// The fields are texts for people. They are equal on two nodes if, and only if, the rights are.
struct top_rights {
    static constexpr std::size_t field_bytes_max = 200;

    std::string mode{};   ///< such as "2770"; empty if the directory has not been read
    std::string owner{};  ///< such as "root:team"; empty on a node that does not replicate owners
    std::string acl{};    ///< in the syntax of setfacl; empty if there is none
    friend bool operator==(const top_rights&, const top_rights&) = default;

    /// The accounts of `value` must have names if, and only if, the node matches them by name.
    static top_rights of(std::uint32_t mode, const file_metadata& value) {
        top_rights made;
        for (const unsigned shift : {9u, 6u, 3u, 0u})
            made.mode += static_cast<char>('0' + ((mode & 03777) >> shift & 7));
        if (value.owner) made.owner = shortened(folder::owner_text(*value.owner));
        if (!value.acls) return made;
        const std::string entries = text_of(value.acls->access, ",") + text_of(value.acls->defaults, ",d:");
        if (!entries.empty()) made.acl = shortened(entries.substr(1));
        return made;
    }

private:
    static std::string text_of(const acl_entries& list, const std::string& prefix) {
        std::set<std::string> sorted;  // the order of `list` depends on this machine's numbers
        for (const acl_entry& e : list) {
            const bool is_user = e.tag == acl_tag::owner || e.tag == acl_tag::user;
            const char* const tag = is_user                    ? "u:"
                                    : e.tag == acl_tag::mask   ? "m:"
                                    : e.tag == acl_tag::others ? "o:"
                                                               : "g:";
            std::string entry = prefix + tag + (e.has_account() ? folder::account_text(e.who) : "") + ":";
            for (unsigned bit = 0; bit < 3; ++bit) entry += (e.rights & 4u >> bit) != 0 ? "rwx"[bit] : '-';
            sorted.insert(std::move(entry));
        }
        std::string text;
        for (const std::string& entry : sorted) text += entry;
        return text;
    }

    /// A checksum stands for the end of a long text.
    static std::string shortened(const std::string& text) {
        if (text.size() <= field_bytes_max) return text;
        const std::string end = "... (checksum " + std::to_string(checksum(as_bytes(text))) + ")";
        return text.substr(0, field_bytes_max - end.size()) + end;
    }
};

struct access_note {
    /// A note travels as the text of a synced_report with this id.
    static constexpr std::uint64_t report_id = ~std::uint64_t{0} - 70;

    bool is_server = false;  ///< a data member that votes, or is meant to
    owner_matching owners = owner_matching::off;
    bool xattrs = false;
    bool hide_conflicts = false;
    top_rights top{};
    friend bool operator==(const access_note&, const access_note&) = default;

    std::string text() const {
        std::string letters = owners == owner_matching::off ? "" : owners == owner_matching::names ? "o" : "n";
        letters.append(is_server ? "s" : "").append(xattrs ? "x" : "").append(hide_conflicts ? "h" : "");
        return letters + '\0' + top.mode + '\0' + top.owner + '\0' + top.acl + '\0';
    }

    /// Returns nothing for a malformed text. Ignores further letters and fields, which a later release may add.
    static std::optional<access_note> read(std::string_view rest) {
        access_note note;
        std::string letters;
        for (std::string* const field : {&letters, &note.top.mode, &note.top.owner, &note.top.acl}) {
            const std::size_t end = rest.find('\0');
            if (end > top_rights::field_bytes_max) return std::nullopt;
            *field = rest.substr(0, end);
            rest.remove_prefix(end + 1);
        }
        const auto has = [&](char letter) { return letters.find(letter) != std::string::npos; };
        note.owners = has('o') ? owner_matching::names : has('n') ? owner_matching::numbers : owner_matching::off;
        note.is_server = has('s');
        note.xattrs = has('x');
        note.hide_conflicts = has('h');
        return note;
    }
};

}  // namespace lockstep::detail
