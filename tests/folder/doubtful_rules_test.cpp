#include <lockstep/folder/tree/doubtful_rules.hpp>

#include <tests/catch.hpp>

using lockstep::folder::doubtful_rules;

TEST_CASE("a rule that does not mean what it seems to is named with its line") {
    for (const std::string line : {"key # mine", "./key", "dir\\key", "dir\\", "\"a key\"", "key[", " key", "key\t",
                                   "key\u00A0 ", "cl\xE9", "cl\xE9 usb", "cle\u0301", "\uFEFFkey", "!./key"}) {
        INFO(line);
        const auto warnings = doubtful_rules("*.o\r\n" + line + "\r\n");
        REQUIRE(warnings.size() == 1);
        CHECK(warnings.front().starts_with(".lockstepignore: line 2,"));
    }
}

TEST_CASE("a line in Syncthing's syntax is named as such") {
    for (const std::string line :
         {"(?d).DS_Store", "(?i)*.jpg", "!(?i)keep", "(?d)(?i)thumbs.db", "#include more", "// a # b", "*.{o,a}"}) {
        INFO(line);
        const auto warnings = doubtful_rules(line);
        REQUIRE(warnings.size() == 1);
        CHECK(warnings.front().find("Syncthing") != std::string::npos);
    }
    CHECK(doubtful_rules("# include the logs\n#includes\n{{name}}/\na,{b}\n(old)*\n").empty());
}

TEST_CASE("usual rules raise no doubt") {
    CHECK(doubtful_rules("# a # b\n\n \t\n  # note\n/build/\n!keep.o\n\\#*#\n.#*\n.~lock.*#\n~$*\n[a-c]?\nmy file  \n"
                         "space\\ \nback\\\\slash\ncl\u00E9\n\u65E5\u672C\n**/a/**")
              .empty());
}
