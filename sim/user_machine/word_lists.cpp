#include <sim/user_machine/word_lists.hpp>

#include <sim/user_machine/machine_flaw.hpp>
#include <sim/user_machine/machine_runs.hpp>
#include <sim/user_machine/store/filed_machine.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>

#include <map>
#include <string>
#include <unordered_map>

namespace lockstep::sim {
namespace {

/// Its state grows to some kilobytes, so a snapshot has many chunks. Version 2 adds a field to the command.
/// There is no version_of(), so the library must find the commands that use the field.
template <std::uint32_t Version>
struct word_lists {
    static constexpr std::uint32_t version = Version;
    static constexpr std::size_t list_bytes_max = 400;

    struct command {
        std::uint64_t list = 0;
        std::string word;
        bool empties = false;
        void serialize(auto& ar) {
            ar(list, word);
            if (ar.version() >= 2) ar(empties);
        }
    };
    using answer = std::uint64_t;  ///< a checksum of the list

    std::map<std::uint64_t, std::string> lists;

    answer apply(const command& c, log_index index) {
        std::string& list = lists[c.list];
        list = c.empties ? "" : (c.word + " " + list).substr(0, list_bytes_max);
        return checksum(as_bytes(std::string_view(list)), index.value);
    }
    void serialize(auto& ar) { ar(lists); }
};

/// Version 2 with timers: a list is emptied some time after the command.
struct fading_lists : word_lists<2> {
    std::map<std::uint64_t, cluster_time> ends;  ///< by list

    answer apply(const command& c, const apply_context& at) {
        if (!c.empties) return word_lists::apply(c, at.index);
        const cluster_time end = ends[c.list] = at.now + c.list * c.list * std::chrono::milliseconds(40);
        return static_cast<answer>(end.time_since_epoch().count());
    }
    std::optional<cluster_time> next_due() const {
        std::optional<cluster_time> first;
        for (const auto& [list, end] : ends) first = std::min(first.value_or(end), end);
        return first;
    }
    /// Empties only one list, so it sometimes leaves next_due() in the past.
    void on_time(const apply_context& at) {
        auto due = ends.begin();
        while (due != ends.end() && due->second > at.now) ++due;
        if (due != ends.end()) lists[ends.extract(due).key()].clear();
    }
    void serialize(auto& ar) {
        ar(lists);
        if (ar.version() >= 2) ar(ends);
    }
};

/// Version 2 with the same bytes: other names, a nested struct, a hash table, and a member that a load derives.
struct hashed_lists {
    static constexpr std::uint32_t version = 2;

    struct command : word_lists<2>::command {};
    using answer = std::uint64_t;
    struct page {
        std::string text;
        void serialize(auto& ar) { ar(text); }
    };

    std::unordered_map<std::uint64_t, page> pages;
    std::size_t page_count = 0;

    answer apply(const command& c, log_index index) {
        word_lists<2> one{{{c.list, pages[c.list].text}}};
        const answer sum = one.apply(c, index);
        pages[c.list].text = one.lists[c.list];
        page_count = pages.size();
        return sum;
    }
    void save(auto& ar) const { ar(pages); }
    void load(auto& ar) {
        ar(pages);
        page_count = pages.size();
    }
};

word_lists<2>::command draw_word(random_generator& random) {
    word_lists<2>::command c{random.below(8), {}};
    for (std::uint64_t left = random.one_in(12) ? 0 : random.between(1, 80); left > 0; --left)
        c.word += static_cast<char>('a' + random.below(26));
    c.empties = c.word.empty();
    return c;
}

/// The original command would bypass filed_machine::apply(), which notes the version that its file needs.
drawn_command always_encoded(drawn_command command) {
    command.apply_original = [sent = command.encoded](any_machine& to, const apply_context& at, byte_sink& answer) {
        to.apply(at, sent.bytes, sent.version, answer);
        return true;
    };
    return command;
}

}  // namespace

run_result simulate_word_lists(const scenario& what, const run_hooks& hooks) {
    if (what.tuned.machine_flaw == static_cast<std::uint64_t>(machine_flaw::rewritten)) {
        scenario upgraded = what;
        upgraded.tuned.upgraded_max = what.faulty;
        return simulate_machine(subject_of<word_lists<2>>(&draw_word, {}, kind_of<hashed_lists>()), upgraded, hooks);
    }
    machine_subject subject = what.tuned.machine_has_time ? subject_of<fading_lists>(&draw_word, {})
                                                          : subject_of<word_lists<2>>(&draw_word, {});
    subject.older = kind_of<word_lists<1>>();
    subject.takes_flaws =
        !what.tuned.machine_on_disk || what.tuned.machine_flaw == static_cast<std::uint64_t>(machine_flaw::damage);
    if (what.tuned.machine_on_disk) {
        subject.kind = filed(subject.kind);
        subject.older = filed(*subject.older);
        subject.draw = [original = subject.draw](random_generator& random) { return always_encoded(original(random)); };
    }
    return simulate_machine(subject, what, hooks);
}

}  // namespace lockstep::sim
