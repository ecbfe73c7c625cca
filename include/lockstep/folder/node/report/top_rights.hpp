// Puts the rights of a top directory into the texts of an access_note. Pure.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/cluster/codec/folder_messages.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <cstdint>
#include <set>
#include <string>

namespace lockstep::detail {

inline std::string acl_field(const acl_entries& list, const std::string& prefix) {
    std::set<std::string> sorted;  // the order of `list` depends on this machine's numbers
    for (const acl_entry& e : list) {
        const bool is_user = e.tag == acl_tag::owner || e.tag == acl_tag::user;
        const char* const tag = is_user ? "u:" : e.tag == acl_tag::mask ? "m:" : e.tag == acl_tag::others ? "o:" : "g:";
        std::string entry = prefix + tag + (e.has_account() ? folder::account_text(e.who) : "") + ":";
        for (unsigned bit = 0; bit < 3; ++bit) entry += (e.rights & 4u >> bit) != 0 ? "rwx"[bit] : '-';
        sorted.insert(std::move(entry));
    }
    std::string text;
    for (const std::string& entry : sorted) text += entry;
    return text;
}

/// A checksum stands for the end of a long text.
inline std::string fitted_field(const std::string& text) {
    if (text.size() <= top_rights::field_bytes_max) return text;
    const std::string end = "... (checksum " + std::to_string(checksum(as_bytes(text))) + ")";
    return text.substr(0, top_rights::field_bytes_max - end.size()) + end;
}

/// The accounts of `value` must have names if, and only if, the node matches them by name.
inline top_rights top_rights_of(std::uint32_t mode, const file_metadata& value) {
    top_rights made;
    for (const unsigned shift : {9u, 6u, 3u, 0u}) made.mode += static_cast<char>('0' + ((mode & 03777) >> shift & 7));
    if (value.owner) made.owner = fitted_field(folder::owner_text(*value.owner));
    if (!value.acls) return made;
    const std::string entries = acl_field(value.acls->access, ",") + acl_field(value.acls->defaults, ",d:");
    if (!entries.empty()) made.acl = fitted_field(entries.substr(1));
    return made;
}

}  // namespace lockstep::detail
