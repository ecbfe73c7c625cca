// What the records of the journal mean: the state that they replay to, and which of them are obsolete.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>

#include <lockstep/folder/mirror/local/impl/journal_records.ipp>

#include <algorithm>
#include <array>
#include <deque>
#include <limits>
#include <utility>

namespace lockstep::sync {
namespace detail {

inline void replay(journal_state& state, const edit_recorded& r) { state.proposed.erase(r.entry); }
inline void replay(journal_state& state, const erased_record& r) {
    state.synced.erase(r.entry);
    state.proposed.erase(r.entry);
    state.read.erase(r.entry);
}
/// Erases the previous occupant of the name. If that has only moved, a later record adds it at its new place.
inline void replay(journal_state& state, const local_record& r) {
    if (auto other = state.synced.child(r.where.parent, r.where.name); !r.parked && other && *other != r.id)
        state.synced.erase(*other);
    state.synced.put(r);
    state.proposed.erase(r.id);
    if (!r.doubted) state.read.erase(r.id);  // otherwise the record says nothing about the bytes
}
inline void replay(journal_state& state, const proposed_edit& r) {
    if (!r.staged.empty()) {
        state.displaced_edits[r.staged] = r;
        return;
    }
    std::vector<proposed_edit>& edits = state.proposed[r.entry];
    if (edits.size() == proposals_of_entry_max) edits.erase(edits.begin());
    edits.push_back(r);
    state.read.erase(r.entry);
}
inline void replay(journal_state& state, const whole_record& r) { state.read[r.entry] = r; }
inline void replay(journal_state& state, const intent_record& r) {
    state.intents[r.staged] = r;
    state.displaced_edits.erase(r.staged);
}
inline void replay(journal_state& state, const intent_done_record& r) {
    state.intents.erase(r.staged);
    state.displaced_edits.erase(r.staged);
    state.loosened.erase(r.staged);
}
inline void replay(journal_state& state, const loosened_record& r) { state.loosened[r.key] = r; }
inline void replay(journal_state& state, const taken_record& r) { state.taken = r.prefix; }
inline void replay(journal_state& state, const applied_record& r) { state.applied = r; }
inline void replay(journal_state& state, const root_status& r) { state.synced.set_root(r); }

/// Finds the journal records that no later record supersedes, by the rules of replay(). Each record is about one or two
/// subjects: an entry, a name in a directory, a name in staging, the root, the last batch or the last session.
class surviving_records {
public:
    result<> add(const journal_record& record) {
        if (roles_.size() == std::numeric_limits<std::uint32_t>::max()) return make_error_code(errc::too_large);
        roles_.push_back(std::visit([this](const auto& r) { return this->note(r); }, record));
        return {};
    }

    std::vector<bool> take() {
        std::vector<bool> needed(roles_.size(), true);
        std::sort(mentions_.rbegin(), mentions_.rend());  // the newest of each subject comes first
        later_records later;
        for (std::size_t at = 0; at < mentions_.size(); ++at) {
            if (at != 0 && mentions_[at - 1].about != mentions_[at].about) later = {};
            if (!later.admit(roles_[mentions_[at].position])) needed[mentions_[at].position] = false;
        }
        return needed;
    }

private:
    enum class subject : std::uint8_t { entry, place, intent, loosened, root, batch, session };
    enum class role : std::uint8_t {
        states,  ///< supersedes all earlier records of its subject
        ends,    ///< likewise, but is not needed itself
        doubts,  ///< like `states`, but a remark stays
        proposes,
        ends_proposals,
        remarks,  ///< a later remark or proposal supersedes it
    };
    struct mention {
        std::array<std::uint32_t, 3> about;  ///< the first 96 bits of the subject's SHA-256 hash
        std::uint32_t position;
        friend auto operator<=>(const mention&, const mention&) = default;
    };

    struct later_records {
        bool has_state = false;
        bool has_remark = false;  ///< or a record that supersedes remarks
        std::size_t proposals = 0;

        /// Takes the next older record of the subject, and returns whether it is needed.
        bool admit(role older) {
            if (older == role::remarks) return !std::exchange(has_remark, true);
            has_remark = has_remark || (older != role::doubts && older != role::ends_proposals);
            if (has_state) return false;
            if (older == role::proposes) return ++proposals <= proposals_of_entry_max;
            proposals = proposals_of_entry_max;
            has_state = older != role::ends_proposals;
            return older == role::states || older == role::doubts;
        }
    };

    role note(const local_record& r) {
        if (!r.parked) note(role::states, subject::place, r.where.parent, r.where.name);
        return note(r.doubted ? role::doubts : role::states, subject::entry, r.id);
    }
    role note(const erased_record& r) { return note(role::ends, subject::entry, r.entry); }
    role note(const proposed_edit& r) {
        return r.staged.empty() ? note(role::proposes, subject::entry, r.entry)
                                : note(role::remarks, subject::intent, {}, r.staged);
    }
    role note(const edit_recorded& r) { return note(role::ends_proposals, subject::entry, r.entry); }
    role note(const whole_record& r) { return note(role::remarks, subject::entry, r.entry); }
    role note(const intent_record& r) { return note(role::states, subject::intent, {}, r.staged); }
    role note(const loosened_record& r) { return note(role::states, subject::loosened, {}, r.key); }
    role note(const intent_done_record& r) {
        note(role::ends, subject::intent, {}, r.staged);
        return note(role::ends, subject::loosened, {}, r.staged);
    }
    role note(const taken_record&) { return note(role::states, subject::batch, {}); }
    role note(const applied_record&) { return note(role::states, subject::session, {}); }
    role note(const root_status&) { return note(role::states, subject::root, {}); }

    role note(role its_role, subject kind, entry_id id, std::string_view name = {}) {
        scratch_.clear();
        append_le(scratch_, std::to_underlying(kind));
        write(scratch_, id);
        append_bytes(scratch_, as_bytes(name));
        mention m{{}, static_cast<std::uint32_t>(roles_.size())};
        std::memcpy(m.about.data(), sha256(scratch_).bytes.data(), sizeof m.about);
        mentions_.push_back(m);
        return its_role;
    }

    std::vector<role> roles_;  ///< of each record
    std::deque<mention> mentions_;
    byte_buffer scratch_;
};

}  // namespace detail

LOCKSTEP_DECL result<> replay_record(journal_state& state, byte_view bytes) {
    const auto record = decode_record(bytes);
    if (!record) return record.error();
    std::visit([&state](const auto& r) { detail::replay(state, r); }, *record);
    return {};
}

LOCKSTEP_DECL journal_state replay_damaged_journal(const std::vector<byte_buffer>& records) {
    journal_state state;
    for (const auto& bytes : records) (void)replay_record(state, bytes);
    forget_last_run(state);
    state.damaged = true;
    return state;
}

LOCKSTEP_DECL void doubt_contents(journal_state& state) {
    const auto doubt = [](local_record& r) {
        if (r.type == folder::entry_type::directory) return;
        r.stamps_trusted = r.unverified = false;
        r.doubted = true;
    };
    const local_tree before = state.synced;
    before.for_each([&](local_record record) {
        if (record.type == folder::entry_type::directory || record.doubted) return;
        doubt(record);
        state.synced.put(record);
    });
    for (auto& [name, intent] : state.intents) {
        if (!intent.removal) doubt(intent.record);
        if (intent.expected) doubt(*intent.expected);
    }
    for (auto& [entry, edits] : state.proposed)
        for (proposed_edit& edit : edits)
            if (edit.record) doubt(*edit.record);
    for (auto& [name, edit] : state.displaced_edits)
        if (edit.record) doubt(*edit.record);
}

LOCKSTEP_DECL record_list compact_journal(journal_state state) {
    return record_list([state = std::move(state)](const record_sink& sink) {
        result<> all;
        const auto pass = [&](const journal_record& record) {
            if (all) all = sink(encode_record(record));
        };
        if (state.synced.root() != root_status{}) pass(state.synced.root());
        state.synced.for_each(pass);
        for (const auto& [name, intent] : state.intents) pass(intent);
        for (const auto& [key, loosened] : state.loosened) pass(loosened);
        if (!state.taken.empty()) pass(taken_record{state.taken});
        if (state.applied.sequence != 0) pass(state.applied);
        for (const auto& [entry, edits] : state.proposed) std::ranges::for_each(edits, pass);
        for (const auto& [name, edit] : state.displaced_edits) pass(edit);
        // A whole_record of an unknown entry would stay in the journal forever.
        for (const auto& [entry, read] : state.read)
            if (state.synced.contains(entry) || state.proposed.contains(entry)) pass(read);
        return all;
    });
}

LOCKSTEP_DECL result<std::vector<bool>> needed_records(const record_list& records) {
    detail::surviving_records survivors;
    LOCKSTEP_TRY(records.for_each([&](byte_view bytes) {
        const auto record = decode_record(bytes);
        return record ? survivors.add(*record) : result<>(record.error());
    }));
    return survivors.take();
}

}  // namespace lockstep::sync
