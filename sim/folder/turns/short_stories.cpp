#include <sim/folder/turns/short_stories.hpp>

#include <sim/folder/turns/conflict_table.hpp>
#include <sim/folder/turns/story_writer.hpp>

#include <range/v3/range/conversion.hpp>
#include <range/v3/view/cartesian_product.hpp>
#include <range/v3/view/filter.hpp>
#include <range/v3/view/indices.hpp>

#include <array>
#include <limits>
#include <span>

namespace lockstep::sim::turns {
namespace {

using ranges::views::cartesian_product;

constexpr std::uint64_t file_bytes = 40;
constexpr node_id founder(1), bystander(2), victim(3);
/// The first edit is sent and written without a barrier's hurry.
constexpr duration travel_time = std::chrono::milliseconds(200);

struct repertoire {
    std::vector<edit_order> opening;  ///< its rights differ from those of new items, so that an item made anew shows
    std::vector<edit_order> edits;
    std::size_t seconds;  ///< this many of the edits may follow a crash
};

const repertoire plain_repertoire = [] {
    using enum edit_verb;
    const std::array files{"a", "b", "d/a"};
    std::vector<edit_order> all{{mkdir, "d", {}},
                                {mkdir, "b", {}},
                                {remove_tree, "d", {}},
                                {remove_tree, "e", {}},
                                {chmod, "d", {}, 0700},
                                {move, "d", "e"},
                                {move, "e", "d"},
                                {move, "a", "d/b"},
                                {chmod, "a", {}, 0444},
                                {touch, "a", {}},
                                {symlink, "b", "a"},
                                {write, "d/b", {}, file_bytes},
                                {write, "e/a", {}, file_bytes}};
    for (const char* file : files)
        all.insert(
            all.end(),
            {{write, file, {}, file_bytes}, {save, file, {}, file_bytes}, {remove, file, {}}, {chmod, file, {}, 0600}});
    for (const auto [from, to] : cartesian_product(files, files)) all.push_back({move, from, to});
    return repertoire{{{write, "a", {}, file_bytes},
                       {chmod, "a", {}, 0640},
                       {mkdir, "d", {}},
                       {chmod, "d", {}, 0750},
                       {write, "d/a", {}, file_bytes}},
                      all,
                      all.size()};
}();

const repertoire server_repertoire = [] {
    using enum edit_verb;
    return repertoire{{{write, "a", {}, file_bytes},
                       {chown, "a", "ann:bob"},
                       {chmod, "a", {}, 0660},
                       {setfattr, "a", "user.a=1"},
                       {symlink, "l", "a"},
                       {mkdir, "d", {}},
                       {chown, "d", "bob:cy"},
                       {chmod, "d", {}, 02750},
                       {setfacl, "d", "g:ann:r-x"},
                       {setfacl, "d", "d:u:ann:rwx"},
                       {write, "d/a", {}, file_bytes}},
                      {{chown, "a", "cy:cy"},
                       {chmod, "d/a", {}, 0600},
                       {setfacl, "d", "u:cy:---"},
                       {chown, "d", "ann:ann"},
                       {chown, "d/a", "4000:bob"},
                       {chown, "l", "bob:bob"},
                       {setfacl, "a", "u:cy:r--"},
                       {setfacl, "d", "none"},
                       {setfattr, "a", "user.a"},
                       {setfattr, "a", "user.b=2"},
                       {chmod, "d", {}, 01777},
                       {save, "a", {}, file_bytes},
                       {copy, "d/a", "a"},
                       {move, "a", "d/a"},
                       {mkdir, "d/e", {}},
                       {remove_tree, "d", {}}},
                      3};
}();

const repertoire& repertoire_of(bool on_servers) { return on_servers ? server_repertoire : plain_repertoire; }

/// `position` counts the edits of a story from 1.
std::optional<plain_tree> after_edit(const plain_tree& tree, const edit_order& edit, std::size_t position) {
    return edited(tree, edit, position, static_cast<std::int64_t>(position));
}
constexpr std::size_t first_position = 100, second_position = first_position + 1;  ///< after any opening

std::vector<std::size_t> edits_of(const plain_tree& tree, std::span<const edit_order> edits) {
    const auto is_possible = [&](std::size_t i) { return after_edit(tree, edits[i], second_position).has_value(); };
    return ranges::views::indices(edits.size()) | ranges::views::filter(is_possible) | ranges::to<std::vector>;
}

void write_crash(story_writer& out, const short_story& story) {
    const std::vector<edit_order>& all_edits = repertoire_of(story.on_servers).edits;
    const node_id author = story.kind == plot::author_crashes ? victim : founder;
    if (story.sync != 0) out.crash_at_sync(victim, story.how, story.sync);
    out.edit(author, all_edits[story.first]);
    if (story.sync != 0) {
        out.wait(travel_time);
        out.barrier(author);
    }
    out.crash(victim, story.how);
    out.barrier(founder);
    out.edit(bystander, all_edits[story.second]);
    out.barrier(bystander);
    if (story.by_snapshot) out.fill_log(bystander);
}

void add_stories(std::vector<short_story>& all, bool on_servers, std::uint64_t seed,
                 const std::function<std::uint64_t(const scenario&)>& count_syncs) {
    using enum outage;
    constexpr std::array outages{process, keeping_all, keeping_state, keeping_files, keeping_names, keeping_nothing};
    constexpr std::array crashes{plot::author_crashes, plot::receiver_crashes};
    constexpr std::array returns{false, true};
    constexpr std::uint64_t no_sync = std::numeric_limits<std::uint64_t>::max();

    const repertoire& known = repertoire_of(on_servers);
    plain_tree base;
    for (std::size_t i = 0; i < known.opening.size(); ++i) base = *after_edit(base, known.opening[i], i + 1);
    const auto after = [&](std::size_t edit, std::size_t position) {
        return *after_edit(base, known.edits[edit], position);
    };
    const std::vector<std::size_t> firsts = edits_of(base, known.edits);

    for (const auto [first, second] : cartesian_product(firsts, firsts))
        if (merged(base, after(first, first_position), after(second, second_position), ".copy"))
            all.push_back({.first = first, .second = second, .on_servers = on_servers});
    for (const auto [kind, first] : cartesian_product(crashes, firsts)) {
        const std::vector<std::size_t> seconds =
            edits_of(after(first, first_position), std::span(known.edits).first(known.seconds));
        const std::uint64_t syncs = count_syncs(
            scenario_of({kind, first, seconds.front(), process, no_sync, /*by_snapshot=*/false, on_servers}, seed));
        const auto moments = ranges::views::closed_indices(syncs + 1) | ranges::to<std::vector>;
        for (const auto [second, how, sync, by_snapshot] : cartesian_product(seconds, outages, moments, returns))
            all.push_back({kind, first, second, how, sync, by_snapshot, on_servers});
    }
}

}  // namespace

std::vector<short_story> short_stories(std::uint64_t seed,
                                       const std::function<std::uint64_t(const scenario&)>& count_syncs) {
    std::vector<short_story> all;
    for (const bool on_servers : {false, true}) add_stories(all, on_servers, seed, count_syncs);
    return all;
}

scenario scenario_of(const short_story& story, std::uint64_t seed) {
    const repertoire& known = repertoire_of(story.on_servers);
    // Stories with the same first edit are one run up to the crash, so they have the same syncs.
    story_writer out(seed * known.edits.size() + story.first);
    if (story.on_servers) out.use_server_options();
    for (const edit_order& edit : known.opening) out.edit(founder, edit);
    out.barrier(founder);
    if (story.kind == plot::race) out.race(founder, known.edits[story.first], bystander, known.edits[story.second]);
    else write_crash(out, story);
    return std::move(out.what);
}

}  // namespace lockstep::sim::turns
