// The check that serialize() names every member: what it finds, and all that it must let pass.
#include <tests/catch.hpp>

#include <lockstep/cluster/machine/feed_events.hpp>
#include <lockstep/cluster/machine/lowest_version.hpp>
#include <lockstep/cluster/machine/members/omitted_members.hpp>

#include <cereal/types/array.hpp>
#include <cereal/types/deque.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/memory.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/queue.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

#include <any>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <flat_map>
#include <functional>
#include <mutex>
#include <set>
#include <stdexcept>

namespace omitted_members_test {

using lockstep::derived;
using lockstep::detail::omitted_members;

template <class T>
bool finds(const std::string& owner, std::uint32_t version = 1) {
    const omitted_members<T> omitted("machine", version);
    UNSCOPED_INFO(omitted.first());
    return omitted.first().contains(" of `" + owner + "`. ");
}
template <class T>
std::string complaint(std::uint32_t version = 1) {
    return std::string(omitted_members<T>("machine", version).first());
}

template <class T>
struct forgets {
    long kept = 0;
    T lost{};
    void serialize(auto& ar) { ar(kept); }
};
template <class T>
struct holds {
    T held{};
    void serialize(auto& ar) { ar& CEREAL_NVP(held); }
};
struct totals {
    long sum = 0;
};
using line = forgets<long>;

TEST_CASE("a member that serialize() leaves out is named") {
#ifdef __cpp_impl_reflection
    CHECK(complaint<line>().contains("`lost` of `forgets`"));
#else
    CHECK(complaint<line>().contains("field 2 of `forgets`"));
#endif
    CHECK(finds<forgets<std::string>>("forgets"));
    CHECK(finds<forgets<std::flat_map<int, totals>>>("forgets"));
    CHECK(finds<forgets<std::set<std::pair<int, bool>>>>("forgets"));
    CHECK(finds<forgets<std::optional<std::chrono::sys_seconds>>>("forgets"));
    CHECK(finds<forgets<lockstep::feed<int>>>("forgets"));
    CHECK(finds<forgets<double[2][2]>>("forgets"));
    CHECK(finds<forgets<lockstep::shared_bytes>>("forgets"));
}

TEST_CASE("a member that a nested struct leaves out is found") {
    CHECK(finds<holds<line>>("forgets"));
    CHECK(finds<holds<std::map<int, std::vector<line>>>>("forgets"));
    CHECK(finds<holds<std::variant<int, std::optional<line>>>>("forgets"));
    CHECK(finds<holds<std::queue<std::unique_ptr<line>>>>("forgets"));
}

struct split_numbers {
    long kept = 0, lost = 0;
    void save(auto& ar) const { ar(kept); }
    void load(auto& ar) { ar(kept); }
};
struct versioned {
    static constexpr std::uint32_t dated = 20'300'101;
    long old = 0, added = 0, lost = 0;
    void serialize(auto& ar) {
        if (ar.version() < dated) ar(old);
        else ar(added);
    }
};

TEST_CASE("neither load() nor versions hide a number that is left out") {
    CHECK(finds<split_numbers>("split_numbers"));
    CHECK(finds<versioned>("versioned", versioned::dated));
}

class closed : totals {
public:
    void serialize(auto& ar) { ar(lines_); }

private:
    std::vector<line> lines_;
};

TEST_CASE("a class with private members is entered, and with reflection it is judged") {
#ifdef __cpp_impl_reflection
    CHECK(complaint<closed>().contains("`sum` of `closed`"));
#else
    CHECK(finds<closed>("forgets"));
#endif
}

struct marked {
    long kept = 7;
    std::set<int> index;
    void serialize(auto& ar) { ar(kept, derived(index)); }
};

TEST_CASE("a derived member passes, and has no bytes") {
    CHECK(complaint<marked>().empty());
    const auto bytes = lockstep::archives::to_bytes(marked{7, {1}}, 1);
    CHECK(bytes == lockstep::archives::to_bytes(7L, 1));
    CHECK(lockstep::archives::rewritten<marked>(bytes, 1, 1) == bytes);
}

struct indexed {
    std::map<std::string, std::string> jobs;
    std::set<std::string> open;
    void add_jobs_in(const std::string& state) {
        for (const auto& [name, of_job] : jobs)
            if (state.empty() || of_job == state) open.insert(name);
    }
};
struct rebuilt_by_load : indexed {
    void save(auto& ar) const { ar(jobs); }
    void load(auto& ar) {
        ar(jobs);
        add_jobs_in("open");
    }
};
struct rebuilt_when_loading : indexed {
    template <class Archive>
    void serialize(Archive& ar) {
        ar(jobs);
        if constexpr (Archive::is_loading::value) add_jobs_in("open");
    }
};
struct always_rebuilt : indexed {
    void serialize(auto& ar) {
        ar(jobs);
        add_jobs_in("");
    }
};
struct always_cleared : indexed {
    void serialize(auto& ar) {
        ar(jobs);
        open.clear();
    }
};
struct rebuilds_its_items {
    std::map<long, line> lines;
    void save(auto& ar) const { ar(lines); }
    void load(auto& ar) {
        ar(lines);
        for (auto& [key, each] : lines) each.lost = key;
    }
};

TEST_CASE("a member that a load rebuilds passes") {
    CHECK(complaint<rebuilt_by_load>().empty());
    CHECK(complaint<rebuilt_when_loading>().empty());
    CHECK(complaint<always_rebuilt>().empty());
    CHECK(complaint<always_cleared>().empty());
    CHECK(complaint<rebuilds_its_items>().empty());
}

struct conditional {
    std::string verb, object;
    void serialize(auto& ar) {
        ar(verb);
        if (verb == "put") ar(object);
    }
};
struct converted {
    long millis = 0;
    bool flag : 1 = false;
    void serialize(auto& ar) {
        long seconds = millis / 1000;
        bool whole = flag;
        ar(seconds, whole);
        millis = seconds * 1000;
        flag = whole;
    }
};
struct in_parts : holds<int> {
    totals inner;
    line extended;
    char text[4] = {};
    int cells[2] = {};
    void serialize(auto& ar) {
        ar(cereal::base_class<holds<int>>(this), inner.sum, extended, extended.lost);
        ar(cereal::binary_data(text, sizeof(text)), cells[0], cells[1]);
    }
};
struct throwing {
    long number = 0, other = 0;
    void serialize(auto&) { throw std::runtime_error("not this value"); }
};

TEST_CASE("a member passes that is written under a condition, converted or in parts") {
    CHECK(complaint<conditional>().empty());
    CHECK(complaint<converted>().empty());
    CHECK(complaint<in_parts>().empty());
    CHECK(complaint<throwing>().empty());
}

struct without_data {
    std::array<char, 16 << 20> larger_than_the_stack{};
    const int limit = 3;
    const int& alias = limit;
    mutable long cache = 0;
    std::mutex mutex;
    std::atomic<int> calls;
    std::function<void()> hook;
    std::any anything;
    std::filesystem::path place;
    totals* pointer = nullptr;
    std::unique_ptr<totals> handle;
    std::map<int, std::set<int>::iterator> places;
    std::monostate nothing;
    void serialize(auto& ar) { ar(larger_than_the_stack); }
};
struct tree {
    std::vector<tree> children;
    void serialize(auto& ar, std::uint32_t) { ar(children); }
};

TEST_CASE("members that are no data pass, and so does a recursive type") {
    CHECK(complaint<without_data>().empty());
    CHECK(complaint<holds<lockstep::feed<tree>>>().empty());
}

TEST_CASE("a value loses a member only if that differs from its default") {
    using command = holds<std::map<int, std::variant<int, std::optional<forgets<std::string>>>>>;
    const omitted_members<command> omitted("command", 1);
    CHECK(omitted.lost_in({{{1, 5}, {2, forgets<std::string>{5, ""}}}}).empty());
    CHECK(omitted.lost_in({{{1, 5}, {2, forgets<std::string>{5, "B-17"}}}}).contains("a field of the command"));
}

}  // namespace omitted_members_test
