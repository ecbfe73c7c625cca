#include "merged_conflict.hpp"

#include "text_merge.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

#include <utility>

namespace program {
namespace {

using lockstep::wording::number_of;
using lockstep::wording::text_of;

int refuse_merge(const std::string& copy, const std::string& why, int code = 1) {
    return complain("cannot merge " + copy + ": " + why + ". Nothing was changed", code);
}

/// One of the three versions of a merge.
struct merge_input {
    std::string label;  ///< for messages
    std::string path;
    std::uint64_t index = 0;
    tree_item item;
    std::string bytes{};
};

/// Returns the exit status, or 0 to go on.
int read_input(node_connection& node, const std::string& copy, merge_input& input) {
    if (input.item.type != lockstep::folder::entry_type::file)
        return refuse_merge(copy, input.label + " is no text file");
    if (input.item.size > merged_bytes_max)
        return refuse_merge(copy, input.label + " is larger than " + lockstep::wording::size_text(merged_bytes_max));
    const answer got = read_content(node, input.path, std::to_string(input.index),
                                    [&](std::string_view piece) { input.bytes += piece; });
    if (got.status == 410)
        return refuse_merge(copy, input.label + " is gone: " + text_of(got.body, "error"), version_gone);
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    return is_text(input.bytes) ? 0 : refuse_merge(copy, input.label + " is no text file");
}

/// Returns the exit status, or 0 if `base` is a usable answer of GET /base.
int check_base(const std::string& copy, const answer& base) {
    const std::string why = text_of(base.body, "error");
    if (base.status == 409) return refuse_merge(copy, "no common base is known: " + why);
    if (base.status == 410) return refuse_merge(copy, "the common base is gone: " + why, version_gone);
    return base.problem.empty() && base.status == 200 ? 0 : complain_of(base);
}

}  // namespace

int merge_versions(node_connection& node, const std::string& copy, const std::string& original,
                   merged_conflict& merged) {
    using lockstep::detail::get_path;
    const answer base = node.get(with_query("/base", {{"path", copy}}));
    if (const int code = check_base(copy, base)) return code;
    merged.copy = list_tree(node, copy, "", reach::path);
    if (!merged.copy.is_known() || merged.copy.items.empty()) return complain_of(merged.copy.got);
    const std::uint64_t index = merged.copy.index;
    for (const std::string& path : {original, get_path(base.body, "present_path")}) {
        if (path.empty() || path == copy || !merged.original.items.empty()) continue;
        merged.original_path = path;
        merged.original = list_tree(node, path, std::to_string(index), reach::path);
        if (!merged.original.is_known()) return complain_of(merged.original.got);
    }
    if (merged.original.items.empty()) return refuse_merge(copy, original + " was removed");

    merge_input ours{"the original", merged.original_path, index, merged.original.items.begin()->second};
    merge_input theirs{"the copy", copy, index, merged.copy.items.begin()->second};
    merge_input common{"the common base", get_path(base.body, "path"), number_of(base.body, "at"), item_of(base.body)};
    for (merge_input* const input : {&theirs, &ours, &common})
        if (const int code = read_input(node, copy, *input)) return code;
    text_merge made = merge_texts(ours.bytes, common.bytes, theirs.bytes);
    merged.text = std::move(made.text);
    return made.problem.empty() ? 0 : refuse_merge(copy, made.problem);
}

}  // namespace program
