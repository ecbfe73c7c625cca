// The messages of folder_messages.hpp have no kinds of their own on the wire. Each travels as a synced_query or a
// synced_report with a reserved id. A new message gets a kind in envelope.hpp instead.
// Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/cluster/codec/folder_messages.hpp>
#include <lockstep/cluster/codec/folder_texts.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <cstdint>
#include <type_traits>

namespace lockstep {

namespace codec {

/// A `Message` that travels as a synced_query, with its field `Index` in `index`. `Id` is taken modulo 2^64.
template <int Id, class Message, auto Index = nullptr>
struct in_query {
    static constexpr auto id = static_cast<std::uint64_t>(Id);
    static constexpr bool has_index = !std::is_null_pointer_v<decltype(Index)>;

    static synced_query write([[maybe_unused]] const Message& m) {
        if constexpr (has_index) return {id, m.*Index};
        else return {id, {}};
    }
    static bool read(const synced_report&, const auto&) { return false; }
    static bool read(const synced_query& wire, const auto& handle) {
        if (wire.id != id) return false;
        Message m;
        if constexpr (has_index) m.*Index = wire.index;
        handle(m);
        return true;
    }
};

/// A `Message` that travels as a synced_report, with its field `Number` in `synced` and the others in the text.
template <int Id, class Message, auto Number, class Text = no_text>
struct in_report {
    static constexpr auto id = static_cast<std::uint64_t>(Id);
    static constexpr bool has_number = !std::is_null_pointer_v<decltype(Number)>;

    static synced_report write(const Message& m) {
        if constexpr (has_number) return {id, log_index(m.*Number), Text::write(m)};
        else return {id, {}, Text::write(m)};
    }
    static bool read(const synced_query&, const auto&) { return false; }
    static bool read(const synced_report& wire, const auto& handle) {
        if (wire.id != id) return false;
        Message m;
        if constexpr (has_number) m.*Number = std::remove_reference_t<decltype(m.*Number)>{wire.synced.value};
        if (Text::read(wire.unwritable, m)) handle(m);
        return true;
    }
};

template <class... Rows>
struct wire_table : Rows... {
    using Rows::write...;
    static bool read(const auto& wire, const auto& handle) { return (Rows::read(wire, handle) || ...); }
};

template <int Id, class Note>
using path_in_report = in_report<Id, Note, &Note::query_id, plain_text<&Note::path>>;

/// Sums of byte counts from a peer stay far from an overflow.
inline constexpr std::uint64_t backlog_bytes_max = std::uint64_t{1} << 60;

// clang-format off
using folder_table = wire_table<
    in_query <  0, progress_query>,
    in_report<  0, progress_report, &progress_report::synced, plain_text<&progress_report::waiting_for>>,
    in_query < -1, trouble_query,   &trouble_query::index>,
    in_report< -1, trouble_report,  &trouble_report::synced,  plain_text<&trouble_report::unwritable>>,
    in_query < -2, purged_query,    &purged_query::index>,
    in_report< -2, purged_report,   &purged_report::purged,   plain_text<&purged_report::left>>,
    in_report< -3, status_note,     nullptr,                  status_text>,
    in_query < -9, spares_query>,
    in_report< -9, spares_report,   &spares_report::up_to,    spares_text>,
    in_report<-20, renewal_note,    &renewal_note::decided,
              numbers_text<UINT64_MAX, &renewal_note::session, &renewal_note::sequence>>,
    in_query <-21, life_query>,
    in_report<-21, life_report,     &life_report::synced,     plain_text<&life_report::waiting_for>>,
    //        -31 is in rest_note.hpp, since every cluster needs it.
    in_report<-41, backlog_query,   &backlog_query::at,
              numbers_text<backlog_bytes_max, &backlog_query::taken_bytes, &backlog_query::tree_bytes>>,
    in_report<-42, backlog_answer,  &backlog_answer::applied,
              numbers_text<backlog_bytes_max, &backlog_answer::goal_bytes>>,
    in_report<-43, log_rate,        &log_rate::bytes_per_second>,
    path_in_report<-61, path_note<barrier_query>>,
    path_in_report<-62, path_note<synced_query>>,
    in_report<-63, path_arrival,    &path_arrival::index,     plain_text<&path_arrival::path>>,
    in_report<-71, access_note,     nullptr,                  access_text>>;
// clang-format on

}  // namespace codec

template <class Message>
concept folder_message = requires(const Message& m) { codec::folder_table::write(m); };

/// Returns the synced_query or synced_report to send.
auto to_wire(const folder_message auto& m) { return codec::folder_table::write(m); }

/// Calls `handle` with the message that `received` carries, or with `received` itself if it carries none. A malformed
/// message is dropped.
template <class Received>
void from_wire(const Received& received, const auto& handle) {
    if constexpr (std::is_same_v<Received, synced_query> || std::is_same_v<Received, synced_report>)
        if (codec::folder_table::read(received, handle)) return;
    handle(received);
}

}  // namespace lockstep
