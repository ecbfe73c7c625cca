// Locates the outside test data. It is apart from main.cpp, so that checkouts share that file's compiler cache entry.
#include <tests/catch.hpp>

#include <cstdlib>
#include <filesystem>

std::optional<std::string> outside_directory(const char* variable, const char* name) {
    const char* const given = std::getenv(variable);
    if (given && *given) {
        if (!std::filesystem::is_directory(given)) FAIL(variable << " is not a directory: " << given);
        return given;
    }
    const std::string beside = std::string(LOCKSTEP_SOURCE_DIR "/../shared/") + name;
    if (std::filesystem::is_directory(beside)) return beside;
    return std::nullopt;
}

std::optional<std::string> conformance_directory() {
    auto found = outside_directory("LOCKSTEP_CONFORMANCE_DIR", "conformance");
    if (!found) report_left_out("needs the data in LOCKSTEP_CONFORMANCE_DIR");
    return found;
}
