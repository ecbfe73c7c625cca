#include <sim/user_machine/word_lists.hpp>

#include <sim/user_machine/machine_runs.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>

#include <map>
#include <string>

namespace lockstep::sim {
namespace {

/// Its state grows to some kilobytes, so a snapshot has many chunks. Version 2 adds the command that empties a list.
template <std::uint32_t Version>
struct word_lists {
    static constexpr std::uint32_t version = Version;
    static constexpr std::size_t list_bytes_max = 400;

    struct command {
        std::uint64_t list = 0;
        std::string word;  ///< if empty, the list is emptied
        void serialize(auto& ar) { ar(list, word); }
    };
    using answer = std::uint64_t;  ///< a checksum of the list
    static std::uint32_t version_of(const command& c) { return c.word.empty() ? 2 : 1; }

    std::map<std::uint64_t, std::string> lists;

    answer apply(const command& c, log_index index) {
        std::string& list = lists[c.list];
        list = c.word.empty() ? "" : (c.word + " " + list).substr(0, list_bytes_max);
        return checksum(as_bytes(std::string_view(list)), index.value);
    }
    void serialize(auto& ar) { ar(lists); }
};

word_lists<2>::command draw_word(random_generator& random) {
    word_lists<2>::command c{random.below(8), {}};
    for (std::uint64_t left = random.one_in(12) ? 0 : random.between(1, 80); left > 0; --left)
        c.word += static_cast<char>('a' + random.below(26));
    return c;
}

}  // namespace

run_result simulate_word_lists(const scenario& what, const run_hooks& hooks) {
    machine_subject subject = subject_of<word_lists<2>>(&draw_word, {});
    subject.older = kind_of<word_lists<1>>();
    return simulate_machine(subject, what, hooks);
}

}  // namespace lockstep::sim
