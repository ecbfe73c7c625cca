// The lines of GET /conflicts: each conflict copy with its original. API: docs/http_api.md.
// `.a.conflict-n3-7` may be a copy of `.a`, or a hidden copy of `a`. Only the record of the conflict tells for sure.
#pragma once

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>
#include <lockstep/folder/http/tree_walk.hpp>
#include <lockstep/folder/tree/conflict_original.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

class conflict_listing {
public:
    conflict_listing(shared_history source, tree_walk walk) : source_(std::move(source)), walk_(std::move(walk)) {}

    void read(piece_taker take) {
        body_piece piece;
        for (int count = 0; count < entries_a_piece && piece.next == body_piece::then::more; ++count) {
            const folder::entry* const entry = walk_.next();
            if (!entry) piece.next = body_piece::then::end;
            const auto copy = entry ? describe(*entry) : std::nullopt;
            if (!copy) continue;
            if (!copy->other.empty() && source_->reader) return look_up(*copy, std::move(piece), std::move(take));
            piece.bytes += line_of(*copy);
        }
        take(std::move(piece));
    }

private:
    static constexpr int entries_a_piece = 256;

    struct found_copy {
        std::string path;
        folder::conflict_mark mark;
        std::string original;  ///< a name in the copy's directory, like the next
        std::string other{};   ///< the second name of which it may be a copy; or empty
        bool has_original = false;
    };

    std::optional<found_copy> describe(const folder::entry& entry) const {
        const std::string& name = entry.where.name;
        const auto mark = folder::conflict_mark_of(name);
        if (!mark) return std::nullopt;
        found_copy copy{walk_.path(), *mark, folder::original_name(walk_.tree(), entry, *mark)};
        if (!folder::valid_name(copy.original)) return std::nullopt;
        copy.has_original = walk_.tree().child(entry.where.parent, copy.original).has_value();
        if (name.starts_with('.'))
            copy.other = copy.original.starts_with('.') ? copy.original.substr(1) : "." + copy.original;
        if (!folder::valid_name(copy.other)) copy.other.clear();
        return copy;
    }

    void look_up(found_copy copy, body_piece piece, piece_taker take) {
        const std::uint64_t index = copy.mark.index.value;
        source_->reader->records({.after = log_index(index - 1), .before = log_index(index + 1), .limit = 1},
                                 [found = std::move(copy), out = std::move(piece),
                                  give = std::move(take)](const history::record_page& page) mutable {
                                     for (const history::record& record : page.records) settle(found, record);
                                     out.bytes += line_of(found);
                                     give(std::move(out));
                                 });
    }

    static void settle(found_copy& copy, const history::record& record) {
        const auto name_of = [](const std::string& path) { return folder::split_last(path).second; };
        for (const history::change& c : record.changes) {
            if (copy.other.empty() || name_of(c.path) != name_of(copy.path)) continue;
            const std::string_view contested = name_of(c.conflict_of.empty() ? c.old_path : c.conflict_of);
            if (contested == copy.other) copy.original = copy.other;
            if (contested == copy.original) copy.other.clear();
        }
    }

    static std::string line_of(const found_copy& copy) {
        const std::string_view directory = folder::split_last(copy.path).first;
        boost::json::object out;
        put_path(out, "path", copy.path);
        put_path(out, "original", folder::join(directory, copy.original));
        if (!copy.other.empty() && !copy.has_original)
            put_path(out, "or_original", folder::join(directory, copy.other));
        out["node"] = copy.mark.node.value;
        out["index"] = copy.mark.index.value;
        return boost::json::serialize(out) + '\n';
    }

    shared_history source_;
    tree_walk walk_;
};

}  // namespace lockstep::detail
