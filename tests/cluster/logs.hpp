// Reads the logs of the tests' nodes, and damages their files.
#pragma once

#include <lockstep/log_reader.hpp>

#include <tests/cluster/nodes.hpp>

#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <vector>

namespace cluster_test {

using line_list = std::vector<std::string>;

template <class Machine>
line_list commands_in(const log_reader<Machine>& log) {
    line_list all;
    log.for_each([&](log_index, const std::string& line) { all.push_back(line); });
    return all;
}

template <class Machine>
log_index index_of(const log_reader<Machine>& log, const typename Machine::command& wanted) {
    log_index found;
    log.for_each([&](log_index index, const typename Machine::command& command) {
        if (command == wanted) found = index;
    });
    REQUIRE(found != log_index{});
    return found;
}

/// Checks that `call` throws this code, with one line that contains `words`.
template <class Call>
void check_refusal(errc code, const std::string& words, Call call) {
    try {
        call();
        FAIL("nothing was thrown instead of: " << words);
    } catch (const std::system_error& e) {
        const std::string text = e.what();
        INFO(text);
        CHECK(e.code() == std::error_code(make_error_code(code)));
        CHECK(text.find(words) != std::string::npos);
        CHECK(text.find('\n') == std::string::npos);
    }
}

inline std::string content_of(const std::filesystem::path& file) {
    std::string bytes(std::filesystem::file_size(file), '\0');
    std::ifstream(file, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    return bytes;
}

inline void overwrite(const std::filesystem::path& file, std::size_t offset, const std::string& bytes) {
    REQUIRE(offset != std::string::npos);
    std::fstream(file, std::ios::binary | std::ios::in | std::ios::out).seekp(static_cast<std::streamoff>(offset))
        << bytes;
}

inline std::string copy_of(const std::string& directory, const std::string& suffix) {
    std::filesystem::copy(directory, directory + suffix, std::filesystem::copy_options::recursive);
    return directory + suffix;
}

}  // namespace cluster_test
