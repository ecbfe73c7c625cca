// The text of the file `boot` in a state directory.
#include <lockstep/folder/node/state/boot_note.hpp>

#include <tests/catch.hpp>

using lockstep::detail::boot_note;

TEST_CASE("a boot note is read as it was written") {
    const boot_note note = GENERATE(boot_note{}, boot_note{"a", "b", true}, boot_note{"a", "b", false, true},
                                    boot_note{"", "", false, false, true},
                                    boot_note{"a", "", false, true, false, UINT64_MAX, 5'000'000'000});
    CHECK(boot_note::parse(note.text()) == note);
}

TEST_CASE("a boot note has one line for each field") {
    CHECK(boot_note{"a", "b", false, true, false, 7, 8, "9 "}.text() == "a\nb\n0\n1\n0\n7\n8\n9 ");
}

TEST_CASE("the boot note of an older version promises no durable proposals") {
    CHECK(boot_note::parse("") == boot_note{});
    CHECK(boot_note::parse("a") == boot_note{"a", ""});
    CHECK(boot_note::parse("a\n\n0") == boot_note{"a", ""});
    // The third line of version 0.5 is the time of the last boot that followed no clean stop.
    CHECK(boot_note::parse("a\nb\n1799000000000000000") == boot_note{"a", "b", /*was_cut=*/true});
}

TEST_CASE("a run in an unknown boot does not read as a clean stop") {
    const boot_note running{"", std::string(boot_note::unknown_boot)};
    CHECK(boot_note::parse(running.text()).running_in == "unknown");
}
