// The formats in which folder_wire.hpp puts fields into the text of a synced_report. In each, read() returns false for
// a malformed text. Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/cluster/codec/folder_messages.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::codec {

/// Takes a field and the character `end` that follows it from the front of `rest`.
inline bool take(std::string_view& rest, char end, std::string& field) {
    const std::size_t size = rest.find(end);
    if (size == std::string_view::npos) return false;
    field = rest.substr(0, size);
    rest.remove_prefix(size + 1);
    return true;
}
inline bool take(std::string_view& rest, char end, std::uint64_t& field) {
    std::string digits;
    const auto number = take(rest, end, digits) ? parse_number<std::uint64_t>(digits) : std::nullopt;
    field = number.value_or(0);
    return number.has_value();
}

struct no_text {
    static std::string write(const auto&) { return {}; }
    static bool read(const std::string&, auto&) { return true; }
};

template <auto Field>
struct plain_text {
    static std::string write(const auto& m) { return m.*Field; }
    static bool read(const std::string& text, auto& m) {
        m.*Field = text;
        return true;
    }
};

/// Numbers of at most `Max`, with a space between them.
template <std::uint64_t Max, auto... Fields>
struct numbers_text {
    static std::string write(const auto& m) { return ((' ' + std::to_string(m.*Fields)) + ...).substr(1); }
    static bool read(const std::string& text, auto& m) {
        const std::string ended = text + ' ';
        std::string_view rest = ended;
        return ((take(rest, ' ', m.*Fields) && m.*Fields <= Max) && ...) && rest.empty();
    }
};

struct spares_text {
    static std::string write(const spares_report& m) {
        std::string text;
        for (const log_index version : m.lacking) text += std::to_string(version.value) + ' ';
        return text;
    }
    /// A malformed text gives the report of a node that has nothing.
    static bool read(std::string_view rest, spares_report& m) {
        while (!rest.empty()) {
            log_index version;
            const bool is_valid = take(rest, ' ', version.value) && version != log_index{} && version <= m.up_to;
            if (!is_valid || m.lacking.size() == spares_report::lacking_max) {
                m = {};
                break;
            }
            m.lacking.insert(version);
        }
        return true;
    }
};

struct status_text {
    static std::string write(const status_note& m) {
        std::string text = m.machine.substr(0, status_note::name_bytes_max) + '\0';
        for (const status_note::transfer& one : m.transfers) {
            if (text.size() >= status_note::full_bytes) break;
            for (const std::uint64_t number : {one.content, one.source.value, one.bytes, one.arrived})
                text += std::to_string(number) + '\0';
            text += one.path + '\0';
        }
        return text;
    }
    static bool read(std::string_view rest, status_note& m) {
        if (!take(rest, '\0', m.machine) || m.machine.size() > status_note::name_bytes_max) return false;
        while (!rest.empty()) {
            status_note::transfer& one = m.transfers.emplace_back();
            for (std::uint64_t* const number : {&one.content, &one.source.value, &one.bytes, &one.arrived})
                if (!take(rest, '\0', *number)) return false;
            if (!take(rest, '\0', one.path) || one.arrived > one.bytes) return false;
        }
        return true;
    }
};

struct access_text {
    static std::string write(const access_note& m) {
        std::string letters = m.owners == owner_matching::off ? "" : m.owners == owner_matching::names ? "o" : "n";
        letters.append(m.is_server ? "s" : "").append(m.xattrs ? "x" : "").append(m.hide_conflicts ? "h" : "");
        return letters + '\0' + m.top.mode + '\0' + m.top.owner + '\0' + m.top.acl + '\0';
    }
    /// Ignores further letters and fields, which a later release may add.
    static bool read(std::string_view rest, access_note& m) {
        std::string letters;
        for (std::string* const field : {&letters, &m.top.mode, &m.top.owner, &m.top.acl})
            if (!take(rest, '\0', *field) || field->size() > top_rights::field_bytes_max) return false;
        if (letters.contains('n')) m.owners = owner_matching::numbers;
        if (letters.contains('o')) m.owners = owner_matching::names;
        m.is_server = letters.contains('s');
        m.xattrs = letters.contains('x');
        m.hide_conflicts = letters.contains('h');
        return true;
    }
};

}  // namespace lockstep::codec
