// Encodes the messages of node_messages.hpp. The fields are in the order of the format.
#pragma once

#include <lockstep/cluster/codec/archive.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/content/manifest.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep {

inline void save(codec::output_archive& ar, const founding_record& r) {
    ar(r.cluster);
    ar.number(static_cast<std::uint32_t>(r.members.size()));
    for (const auto& [node, disk] : r.members) ar(node, disk);
}
inline void load(codec::input_archive& ar, founding_record& r) {
    ar(r.cluster);
    r.members.resize(ar.count(codec::members_max, 24));
    for (auto& [node, disk] : r.members) ar(node, disk);
}

template <class Archive>
void serialize(Archive& ar, predecessor& p) {
    ar(p.cluster, p.rewound_to);
}

namespace codec {
inline bool has_predecessors(const std::optional<founding_record>& r) noexcept { return r && !r->predecessors.empty(); }

/// The last field of an identity or a founding state of version 6. Without predecessors, they keep an older version.
struct predecessors_field {
    std::optional<founding_record>& of;
};
inline void save(output_archive& ar, const predecessors_field& p) {
    if (p.of && !p.of->predecessors.empty()) ar(sequence_field<predecessor>{p.of->predecessors, predecessors_max, 24});
}
inline void load(input_archive& ar, predecessors_field& p) {
    if (p.of) ar(sequence_field<predecessor>{p.of->predecessors, predecessors_max, 24});
}

struct record_field {
    std::optional<founding_record>& value;
};
inline void save(output_archive& ar, const record_field& r) {
    ar(r.value.has_value());
    if (r.value) ar(*r.value);
}
inline void load(input_archive& ar, record_field& r) {
    bool there = false;
    ar(there);
    r.value.reset();
    if (there) ar(r.value.emplace());
}
}  // namespace codec

template <class Archive>
void serialize(Archive& ar, node_identity& i) {
    ar(i.node, i.disk, i.session, i.marked, codec::record_field{i.founding});
}
template <class Archive>
void serialize(Archive&, founding_query&) {}
template <class Archive>
void serialize(Archive& ar, founding_state& s) {
    ar(s.empty, codec::record_field{s.record});
    if constexpr (Archive::is_loading::value)
        if (ar.version() < 6) return;
    ar(codec::predecessors_field{s.record});
}
template <class Archive>
void serialize(Archive& ar, synced_query& q) {
    ar(q.id, q.index);
}
template <class Archive>
void serialize(Archive& ar, synced_report& r) {
    ar(r.id, r.synced, codec::note_field{r.unwritable});
}
template <class Archive>
void serialize(Archive& ar, barrier_query& q) {
    ar(q.id, q.index, codec::trailing_byte<bool>{q.with_readers, true});
}
template <class Archive>
void serialize(Archive& ar, barrier_answer& a) {
    ar(a.id, a.ok, codec::note_field{a.missing});
}
template <class Archive>
void serialize(Archive& ar, barrier_verdict& v) {
    ar(v.id, codec::bounded_enum<barrier_state>{v.state, barrier_state::unwritable}, codec::note_field{v.missing});
}
template <class Archive>
void serialize(Archive& ar, digest_report& d) {
    ar(d.index, d.digest);
}
template <class Archive>
void serialize(Archive& ar, state_hash& h) {
    ar(h.values, h.order, h.scheme);
}
inline void save(codec::output_archive& ar, const machine_digest& d) {
    ar(d.index, d.digest, d.loaded);
    if (d.state) ar(*d.state);
}
inline void load(codec::input_archive& ar, machine_digest& d) {
    ar(d.index, d.digest, d.loaded);
    if (ar.version() >= 6) ar(d.state.emplace());
}
namespace content {
template <class Archive>
void serialize(Archive& ar, chunk_ref& c) {
    ar(c.hash, c.bytes);
}
}  // namespace content
template <class Archive>
void serialize(Archive& ar, chunk_query& q) {
    ar(q.id, codec::sequence_field<content::chunk_ref>{q.chunks, codec::chunks_max, 36});
}
template <class Archive>
void serialize(Archive& ar, chunk_answer& a) {
    ar(a.id, codec::sequence_field<shared_bytes>{a.chunks, codec::chunks_max, 4});
}
inline void save(codec::output_archive& ar, const prepare_query& q) {
    ar(q.id, q.manifest);
    if (std::string path = q.file.path; !path.empty()) ar(codec::text_field{path}, q.file.size);
}
inline void load(codec::input_archive& ar, prepare_query& q) {
    ar(q.id, q.manifest);
    if (ar.version() >= 5) ar(codec::text_field{q.file.path}, q.file.size);
}
template <class Archive>
void serialize(Archive& ar, holdings_query& q) {
    ar(q.id, q.reads, codec::sequence_field<content_hash>{q.chunks, holdings_query::chunks_max, 32});
}
template <class Archive>
void serialize(Archive& ar, holdings_answer& a) {
    ar(a.id, codec::sequence_field<content_hash>{a.held, holdings_query::chunks_max, 32});
}
template <class Archive>
void serialize(Archive& ar, prepare_answer& a) {
    ar(a.id);
}
template <class Archive>
void serialize(Archive& ar, snapshot_query& q) {
    ar(q.at);
}
template <class Archive>
void serialize(Archive& ar, snapshot_answer& a) {
    ar(a.at, codec::bytes_field{a.manifest, content::encoded_manifest_bytes_max});
}
template <class Archive>
void serialize(Archive& ar, problem_report& p) {
    ar(codec::note_field{p.text});
}

}  // namespace lockstep
