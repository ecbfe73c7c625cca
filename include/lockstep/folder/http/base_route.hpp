// GET /base: the version from which a conflict copy and its original both descend. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/tree_routes.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// The first index whose tree is known, and may have `version`. A file can be much older than the history, and its
/// content is still kept for as long as the edit that replaced it.
inline log_index first_known_index(const history::extent& range, log_index version) {
    const log_index index = std::max(version, range.oldest);
    const auto hides = [index](const history::gap& gap) { return gap.from < index && index < gap.to; };
    const auto gap = std::ranges::find_if(range.gaps, hides);
    return gap == range.gaps.end() ? index : gap->to;
}

/// `now` is the present tree.
inline void send_base(const shared_history& source, const folder::tree& now, history::edit_base base,
                      answer_taker answer) {
    const history::extent range = source->reader->range();
    const auto why_gone = base.version < range.oldest ? history::refusal::too_old : history::refusal::in_gap;
    auto found = [source, base, why_gone, present = now.path_of(base.entry),
                  send = std::move(answer)](const history::past_tree& past) {
        if (past.refused != history::refusal::none) return send(source->refusal(past.refused));
        const folder::entry* const file = past.tree.find(base.entry);
        if (!file || file->content_version != base.version) return send(source->refusal(why_gone));
        boost::json::object body = to_json_object(*past.tree.path_of(base.entry), *file);
        body["at"] = past.index.value;
        if (present) put_path(body, "present_path", *present);
        send({http_status::ok, boost::json::serialize(body)});
    };
    source->reader->tree_at({.index = first_known_index(range, base.version)}, std::move(found));
}

/// The base in the record that has made the conflict copy with this mark.
inline std::optional<history::edit_base> base_in(const history::record_page& page, folder::conflict_mark mark) {
    for (const history::record& record : page.records)
        for (const history::change& change : record.changes)
            if (change.base && record.index == mark.index && record.node == mark.node) return change.base;
    return std::nullopt;
}

/// The name of a copy has the index of the edit that made it. Later edits of the copy build on that one.
inline void find_base(const shared_history& source, past_entry copy, answer_taker answer) {
    const auto mark = folder::conflict_mark_of(folder::split_last(copy.path).second);
    const history::extent range = source->reader->range();
    if (!mark || mark->index > range.newest)
        return answer(admin_answer::failure(http_status::conflict, "no conflict of this cluster has made that name"));
    if (mark->index <= range.oldest) return answer(source->refusal(history::refusal::too_old));
    const auto hides = [&](const history::gap& gap) { return gap.from < mark->index && mark->index <= gap.to; };
    if (std::ranges::any_of(range.gaps, hides)) return answer(source->refusal(history::refusal::in_gap));
    auto read = [source, made = *mark, now = std::move(copy.tree),
                 send = std::move(answer)](const history::record_page& page) mutable {
        if (page.refused != history::refusal::none || !source->reader) return send(source->refusal(page.refused));
        if (const auto base = base_in(page, made)) return send_base(source, now, *base, std::move(send));
        send(admin_answer::failure(http_status::conflict,
                                   "the two versions were created independently, or the conflict is from an earlier "
                                   "release"));
    };
    source->reader->records({.after = mark->index - 1, .before = mark->index + 1}, std::move(read));
}

inline admin_route base_route(const shared_history& source) {
    return entry_route<find_base>(source, "/base", {"path"});
}

}  // namespace lockstep::detail
