// Helpers shared by the commands.
#include <sim/commands/clean_text.hpp>
#include <sim/commands/commands.hpp>

#include <unistd.h>

#include <lockstep/base/parse_number.hpp>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

namespace lockstep::sim::commands {

int complain(const std::string& line) {
    // Newer versions of CLI11 begin some messages with the name of the command.
    const bool is_named = line.starts_with("lockstep-sim: ") || line.starts_with("lockstep-sim ");
    std::fprintf(stderr, "%s%s\n", is_named ? "" : "lockstep-sim: ", line.c_str());
    return static_cast<int>(exit_class::usage);
}

std::string parse_range(const std::string& text, std::uint64_t& from, std::uint64_t& to) {
    const auto dots = text.find("..");
    const bool numbers =
        dots != std::string::npos && parse_into(text.substr(0, dots), from) && parse_into(text.substr(dots + 2), to);
    if (!numbers) return text + ": want A..B";
    return from <= to ? std::string{} : text + ": want A..B, with A not above B";
}

std::string read_file(const std::string& path, std::string& text) {
    std::error_code ignored;
    if (std::filesystem::is_directory(path, ignored)) return path + ": is a directory";
    std::ifstream file(path, std::ios::binary);
    std::ostringstream all;
    all << file.rdbuf();
    if (!file) return path + ": cannot be read";
    text = std::move(all).str();
    const std::string wrong = clean_text(text);
    return wrong.empty() ? wrong : path + ": " + wrong;
}

bool names_scenario(const std::string& word) {
    std::error_code ignored;
    if (word.find_first_not_of("0123456789") == std::string::npos) return false;
    return word.ends_with(".scenario") || word.contains('/') || std::filesystem::is_regular_file(word, ignored);
}

bool can_be_written(const std::string& path) {
    std::error_code ignored;
    const bool there = std::filesystem::exists(path, ignored);
    const bool can = std::ofstream(path, std::ios::app).is_open();
    if (can && !there) std::filesystem::remove(path, ignored);
    return can;
}

std::string write_file(const std::string& path, const std::function<void(std::ostream&)>& write) {
    namespace files = std::filesystem;
    std::error_code ignored, failed;
    const files::file_status there = files::symlink_status(path, ignored);
    const bool alone = there.type() == files::file_type::regular && files::hard_link_count(path, ignored) == 1;
    // Write a uniquely named temporary file next to the target. If the directory allows no new files, write in place.
    const std::string part = path + ".part-" + std::to_string(::getpid());
    std::FILE* const made =
        alone || there.type() == files::file_type::not_found ? std::fopen(part.c_str(), "wx") : nullptr;
    if (made) std::fclose(made);
    std::ofstream out(made ? part : path, std::ios::binary);
    write(out);
    out.close();
    if (!out) failed = std::make_error_code(std::errc::io_error);
    if (made && alone && !failed) files::permissions(part, there.permissions(), failed);
    if (made && !failed) files::rename(part, path, failed);
    if (made && failed) files::remove(part, ignored);
    return failed ? path + ": cannot be written" : std::string{};
}

bool is_same_file(const std::string& a, const std::string& b) {
    std::error_code ignored;
    if (std::filesystem::equivalent(a, b, ignored)) return true;
    const auto whole = [&](const std::string& path) {
        return std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
    };
    const std::filesystem::path one = whole(a);
    return !one.empty() && one == whole(b);
}

std::string shell_word(const std::string& text) {
    const char* const plain = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./:=@%+,-";
    if (!text.empty() && text.find_first_not_of(plain) == std::string::npos) return text;
    std::string word = "'";
    for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return word + "'";
}

const char* name_of(exit_class what) {
    switch (what) {
        case exit_class::passed: return "passed";
        case exit_class::usage: return "usage";
        case exit_class::crash: return "crash";
        case exit_class::liveness: return "liveness";
        case exit_class::correctness: return "correctness";
    }
    return "?";
}

}  // namespace lockstep::sim::commands
