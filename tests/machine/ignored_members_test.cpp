// Optional members of a machine with a wrong signature are named, and right or unrelated ones are not.
#include <lockstep/cluster/machine/ignored_members.hpp>

#include <tests/catch.hpp>

namespace ignored_members_test {

struct bare {
    using command = std::variant<int, char>;
};
struct correct : bare {
    static constexpr unsigned version = 2;
    static unsigned version_of(const command&);
    unsigned digest() const;
};
struct with_data : bare {
    unsigned digest = 0, version = 0, on_time = 0, next_due = 0;
};
struct digest_without_const : bare {
    unsigned digest();
};
struct version_of_without_static : bare {
    unsigned version_of(const command&) const;
};
struct version_of_alternatives : bare {
    static unsigned version_of(int);
    static unsigned version_of(char);
};
struct version_without_static : bare {
    const unsigned version = 2;
};
struct other_timers : bare {
    int next_due() const;
    void on_time();
};

template <class M>
std::string named_member() {
    const auto warnings = lockstep::detail::ignored_members_of<M>(/*uses_timers=*/false);
    if (warnings.empty()) return {};
    const std::size_t begin = warnings[0].find('`') + 1;
    return warnings[0].substr(begin, warnings[0].find('`', begin) - begin);
}

TEST_CASE("only a member with a known name and a wrong signature gets a warning") {
    CHECK(named_member<bare>() + named_member<correct>() + named_member<with_data>() == "");
    CHECK(named_member<digest_without_const>() == "digest");
    CHECK(named_member<version_of_without_static>() == "version_of");
    CHECK(named_member<version_of_alternatives>() == "version_of");
    CHECK(named_member<version_without_static>() == "version");
    CHECK(named_member<other_timers>() == "next_due");
}

}  // namespace ignored_members_test
