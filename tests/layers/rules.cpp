#include <tests/layers/rules.hpp>

#include <algorithm>
#include <cctype>
#include <regex>
#include <sstream>

namespace lockstep::layers {
namespace {

// Path prefixes of third-party headers. "boost/" matches the rest of Boost.
const std::vector<std::string> foreign_roots = {
    "boost/asio",   "boost/beast", "boost/json", "boost/locale", "boost/smart_ptr", "boost/intrusive",
    "boost/system", "boost/",      "cereal/",    "range/v3",     "openssl/",        "spdlog/",
    "fmt/",         "CLI/",        "catch2/",    "xxhash.h"};

const names pure_areas = {"base", "concepts", "raft", "content", "folder/tree"};

/// Lets real time pass between two runs of a user's machine, outside any simulation.
constexpr std::string_view real_time_user = "sim/user_machine/later_replay.hpp";
/// Kills a copy of a user's machine within its commit, outside any simulation.
constexpr std::string_view real_process_user = "sim/user_machine/store/doomed_process.hpp";
/// Reports a fatal signal, which ends any simulation.
constexpr std::string_view real_signal_user = "sim/user_machine/crash_report.hpp";

names with(names all, const names& more) {
    all.insert(more.begin(), more.end());
    return all;
}

bool starts_with_any(std::string_view text, const names& beginnings) {
    return std::any_of(beginnings.begin(), beginnings.end(), [&](const auto& b) { return text.starts_with(b); });
}

/// Sets `area` to the area of an included header. Returns false if the header is not part of this project.
bool own_area(std::string_view include, std::string& area) {
    if (include.starts_with("lockstep/")) area = area_of("include/" + std::string(include));
    else if (include.starts_with("sim/")) area = area_of(include);
    else return false;
    return true;
}

bool is_operating_system(std::string_view include) {
    return include.ends_with(".h") && include != "xxhash.h" && !include.starts_with("openssl/");
}

std::string foreign_root_of(std::string_view include) {
    for (const auto& root : foreign_roots)
        if (include.starts_with(root)) return root;
    return {};
}

/// The folders of the member and the nodes, and what each may include from the rest of its layer: values, and other
/// folders.
const std::map<std::string, names>& folder_table() {
    static const names member_values = {"member_options.", "member_change.", "start_result.",   "node_names.",
                                        "newer_format.",   "roster.",        "member_concepts."};
    static const names cluster_values = {"cluster_options.", "cluster_status.", "cluster_events.", "cluster_metrics.",
                                         "cluster_overview."};
    static const names node_values = {"options.", "status.", "folder_changes.", "path_explanation.", "top_condition."};
    static const std::map<std::string, names> table = {
        {"cluster/member/commands/", {"member_concepts."}},
        {"cluster/member/start/", member_values},
        {"cluster/member/changes/", with(member_values, {"start/"})},
        {"cluster/node/state/", cluster_values},
        {"cluster/node/report/", cluster_values},
        {"cluster/node/parts/", cluster_values},
        {"cluster/node/rewind/", {"state/"}},
        {"folder/node/locks/", {}},
        {"folder/node/state/", node_values},
        {"folder/node/report/", node_values},
        {"folder/node/parts/", with(node_values, {"state/"})},
    };
    return table;
}

/// `include` is of the same layer as `path`.
bool folder_may_include(std::string_view path, std::string_view include) {
    for (const auto& [folder, allowed] : folder_table()) {
        if (!path.starts_with("include/lockstep/" + folder)) continue;
        include.remove_prefix(std::string_view("lockstep/").size());
        return include.starts_with(folder) || starts_with_any(include.substr(area_of(path).size() + 1), allowed);
    }
    return true;
}

/// Whether a file may use a name or header that has no fixed order, because no run sees that order.
bool is_excused(std::string_view path, std::string_view name) {
    constexpr std::string_view machine = "include/lockstep/cluster/machine/";
    // The archives load a user's hash tables, and one release of a simulated machine has one.
    if (name.starts_with("unordered_"))
        return path == std::string(machine) + "archives.hpp" || path == "sim/user_machine/word_lists.cpp";
    // These only ask whether a value lies within a user's object, or was seen before.
    static const names address_users = {"layout_notes.hpp", "state_hasher.hpp", "members/"};
    return (name == "uintptr_t" || name.contains("const void*")) && path.starts_with(machine) &&
           starts_with_any(path.substr(machine.size()), address_users);
}

struct banned_name {
    std::regex pattern;
    const char* why;
};

const std::vector<banned_name>& banned_names() {
    static const auto make = [](const char* pattern) { return std::regex(pattern, std::regex::optimize); };
    static const std::vector<banned_name> list = {
        {make(R"(\brandom_device\b)"), "randomness of its own"},
        {make(R"(\b(std\s*::\s*)?s?rand\s*\()"), "randomness of its own"},
        {make(R"(\b\w*clock\s*::\s*now\b)"), "reads a clock"},
        {make(R"(\b(clock_gettime|gettimeofday)\b|\bstd\s*::\s*time\s*\()"), "reads a clock"},
        {make(R"(\bstd\s*::\s*(j?thread|async|this_thread)\b)"), "threads"},
        {make(R"(\b(shared_|recursive_|timed_|(shared|recursive)_timed_)?mutex\b|\bcondition_variable)"), "threads"},
        {make(R"(\b(secure_)?getenv\b)"), "reads the environment"},
        {make(R"(\bunordered_(flat_|node_)?(multi)?(map|set)\b)"), "unordered containers have no order to iterate in"},
        {make(R"(\b(map|set|multimap|multiset|less|greater|hash)\s*<[^<>,;(){}]*\*\s*[,>])"), "orders by pointer"},
        {make(R"(\b(map|set|multimap|multiset|less|greater|hash)\s*<\s*(std\s*::\s*)?(shared|unique)_ptr\b)"),
         "orders by pointer"},
        {make(R"(\buintptr_t\b)"), "an address as a number"},
    };
    return list;
}

const names refused_headers = {"thread", "mutex",   "shared_mutex", "condition_variable", "future",       "semaphore",
                               "latch",  "barrier", "stop_token",   "unordered_map",      "unordered_set"};

std::size_t line_at(std::string_view text, std::size_t position) {
    const auto before = text.substr(0, position);
    return 1 + static_cast<std::size_t>(std::count(before.begin(), before.end(), '\n'));
}

/// Returns the area itself and all areas that it may include, directly or transitively.
names reachable_areas(const std::string& area) {
    names reached{area};
    std::vector<std::string> todo{area};
    while (!todo.empty()) {
        const auto it = layer_table().find(todo.back());
        todo.pop_back();
        if (it == layer_table().end()) continue;
        for (const auto& next : it->second.areas)
            if (reached.insert(next).second) todo.push_back(next);
    }
    return reached;
}

}  // namespace

std::string area_of(std::string_view path) {
    if (path.starts_with("sim/commands/history/")) return "sim";  // a parser that users' programs link too
    if (path.starts_with("sim/commands/") || path == "sim/main.cpp") return "commands";
    if (path.starts_with("sim/service/") || path == "sim/check_service.hpp" || path == "sim/src.hpp")
        return "sim/service";
    if (path.starts_with("sim/")) return "sim";
    constexpr std::string_view root = "include/lockstep/";
    if (!path.starts_with(root)) return {};
    path.remove_prefix(root.size());
    if (path == "version.hpp") return "base";  // it includes nothing
    // These assemble the nodes of the top-level policies.
    if (path.find("embed/impl/standard_") != path.npos) return {};
    if (path.starts_with("cluster/replicated")) return "cluster/node";
    // The innermost folder that the table has, or else the outermost one.
    std::string area;
    for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/', slash + 1))
        if (area.empty() || layer_table().contains(path.substr(0, slash))) area = path.substr(0, slash);
    return area;
}

wing wing_of(std::string_view path) {
    static const names base = {
        "base/",       "concepts/", "content/",    "storage/", "transport/",           "watch/",
        "os/",         "testing/",  "version.hpp", "fwd.hpp",  "default_policies.hpp", "default_tls_policies.hpp",
        "tls_src.hpp", "admin/"};
    static const names library = {
        "raft/",        "cluster/",       "cluster.hpp",      "cluster_port.hpp",      "group_host.hpp",  "feed.hpp",
        "gatherer.hpp", "log_reader.hpp", "steady_timer.hpp", "standard_policies.hpp", "tls_policies.hpp"};
    constexpr std::string_view root = "include/lockstep/";
    if (!path.starts_with(root)) return wing::directory;
    path.remove_prefix(root.size());
    if (starts_with_any(path, base)) return wing::base;
    return starts_with_any(path, library) ? wing::library : wing::directory;
}

std::vector<std::string> check_wing(std::string_view path, std::string_view text) {
    std::vector<std::string> complaints;
    for (const auto& include : includes_of(text)) {
        // This one is read only after shared_folder.hpp. A test of the compiler's own list of files confirms that.
        if (path.ends_with("/standard_policies.hpp") && include.ends_with("/make_folder.hpp")) continue;
        if (include.starts_with("lockstep/") && wing_of("include/" + include) > wing_of(path))
            complaints.push_back(std::string(path) + ": includes <" + include + ">, which is built on its wing");
    }
    return complaints;
}

const std::map<std::string, area_rule, std::less<>>& layer_table() {
    static const names below_mirror = {"base", "concepts", "content", "folder/tree", "cluster/codec"};
    static const names local = with(below_mirror, {"folder/mirror/local"});
    static const names edits = with(local, {"folder/mirror/edits"});
    static const names barrier = with(edits, {"folder/mirror/barrier"});
    static const names mirror = with(barrier, {"folder/mirror/scan", "folder/mirror/write", "folder/mirror/displaced",
                                               "folder/mirror/large", "folder/mirror/recovery"});
    static const names below_cluster = {
        "base",          "concepts",       "content",          "storage",          "transport",      "raft",
        "cluster/codec", "cluster/member", "cluster/transfer", "cluster/snapshot", "cluster/machine"};
    static const names below_node =
        with(with(mirror, below_cluster), {"watch", "cluster/node", "folder/codec", "folder/transfer", "folder/history",
                                           "folder/spares", "folder/snapshot", "folder/mirror", "folder/rendezvous"});
    static const names simulated = with(below_node, {"folder/node", "cluster/groups", "testing", ""});
    static const std::map<std::string, area_rule, std::less<>> table = {
        // The base.
        {"base", {{}, {"boost/intrusive", "boost/smart_ptr", "boost/system", "xxhash.h"}}},
        {"concepts", {{"base"}, {}}},
        {"content", {{"base"}, {}}},
        {"storage", {{"base", "concepts", "content"}, {}}},
        {"transport", {{"base", "concepts"}, {}}},
        {"watch", {{"base", "concepts"}, {}}},
        {"os", {{"base", "concepts"}, {"boost/asio", "boost/system"}, false}},
        {"admin", {{"base", "os"}, {"boost/"}, false}},
        {"testing", {{"base", "concepts"}, {}, false}},
        // The Raft library.
        {"raft", {{"base"}, {}}},
        {"cluster/codec", {{"base", "raft", "content"}, {"cereal/"}}},
        {"cluster/member", {{"base", "concepts", "raft", "cluster/codec"}, {}}},
        {"cluster/transfer",
         {{"base", "concepts", "content", "storage", "raft", "cluster/codec", "cluster/member"}, {}}},
        {"cluster/snapshot",
         {{"base", "concepts", "content", "storage", "raft", "cluster/codec", "cluster/member", "cluster/transfer"},
          {}}},
        {"cluster/machine",
         {{"base", "concepts", "raft", "content", "cluster/codec", "storage", "cluster/member", "cluster/transfer",
           "cluster/snapshot"},
          {"cereal/"}}},
        {"cluster/node", {below_cluster, {}}},
        {"cluster/embed", {with(below_cluster, {"cluster/node", "os"}), {"boost/asio"}, false}},
        {"cluster/http",
         {{"base", "os", "admin", "cluster/member", "cluster/node", "cluster/embed"}, {"boost/json"}, false}},
        {"cluster/groups", {with(below_cluster, {"cluster/node"}), {}}},
        {"cluster/groups/embed",
         {with(below_cluster, {"cluster/node", "cluster/groups", "os", "cluster/embed"}), {}, false}},
        // The directory.
        {"folder/tree", {{"base", "content"}, {}}},
        {"folder/codec", {{"base", "cluster/codec", "folder/tree"}, {}}},
        {"folder/rendezvous", {{"base", "concepts", "raft", "cluster/codec", "transport", "cluster/member"}, {}}},
        {"folder/transfer", {with(below_mirror, {"raft", "cluster/member", "cluster/transfer", "folder/codec"}), {}}},
        {"folder/history",
         {with(below_mirror, {"raft", "storage", "cluster/member", "cluster/transfer", "folder/codec"}), {}}},
        {"folder/spares", {with(local, {"raft", "storage", "folder/mirror/large"}), {}}},
        {"folder/snapshot",
         {with(local, {"raft", "storage", "cluster/member", "cluster/transfer", "cluster/snapshot", "folder/codec",
                       "folder/transfer", "folder/history", "folder/spares"}),
          {}}},
        {"folder/mirror/local", {below_mirror, {}}},
        {"folder/mirror/recovery", {local, {}}},
        {"folder/mirror/large", {local, {}}},
        {"folder/mirror/edits", {local, {}}},
        {"folder/mirror/barrier", {edits, {}}},
        {"folder/mirror/displaced", {with(barrier, {"folder/mirror/large"}), {}}},
        {"folder/mirror/scan", {with(barrier, {"folder/mirror/large"}), {}}},
        {"folder/mirror/write", {with(barrier, {"folder/mirror/displaced", "folder/mirror/large"}), {}}},
        {"folder/mirror", {mirror, {}}},
        {"folder/node", {below_node, {}}},
        {"folder/embed", {with(below_node, {"folder/node", "os", "cluster/embed"}), {"boost/asio"}, false}},
        {"folder/http",
         {{"base", "concepts", "folder/tree", "folder/history", "cluster/member", "folder/node", "os", "admin",
           "cluster/http"},
          {"boost/"},
          false}},
        // These use both wings.
        {"sim", {simulated, {"boost/preprocessor", "cereal/"}}},
        // It notices the threads of the user's code.
        {"sim/service", {with(simulated, {"sim", "cluster/embed"}), {"boost/system", "boost/asio"}, false}},
        {"commands",
         {with(simulated, {"sim", "os", "admin", "folder/http"}),
          {"CLI/", "boost/asio", "boost/beast", "boost/json", "boost/locale"},
          false}},
        {"",
         {with(simulated,
               {"os", "cluster/embed", "cluster/groups/embed", "folder/embed", "admin", "cluster/http", "folder/http"}),
          {"boost/system", "boost/asio"},
          false}},
    };
    return table;
}

std::string without_comments_and_literals(std::string_view text) {
    std::string out(text);
    enum class state { code, line_comment, block_comment, literal };
    state now = state::code;
    char quote = 0;
    bool include_line = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char c = text[i];
        const char next = i + 1 < text.size() ? text[i + 1] : '\0';
        if (c == '\n') {
            if (now == state::line_comment || now == state::literal) now = state::code;
            include_line = false;
            continue;
        }
        switch (now) {
            case state::code:
                if (c == '#') include_line = text.substr(i, 8) == "#include";
                if (c == '/' && (next == '/' || next == '*')) {
                    now = next == '/' ? state::line_comment : state::block_comment;
                    out[i] = out[i + 1] = ' ';
                    ++i;
                } else if ((c == '"' || c == '\'') && !include_line) {
                    // An apostrophe after a digit is a digit separator.
                    const bool separator = c == '\'' && i > 0 && std::isxdigit(static_cast<unsigned char>(text[i - 1]));
                    if (!separator) {
                        now = state::literal;
                        quote = c;
                    }
                }
                break;
            case state::line_comment: out[i] = ' '; break;
            case state::block_comment:
                out[i] = ' ';
                if (c == '*' && next == '/') {
                    out[++i] = ' ';
                    now = state::code;
                }
                break;
            case state::literal:
                if (c == quote) {
                    now = state::code;
                    break;
                }
                out[i] = ' ';
                if (c == '\\' && next != '\n' && i + 1 < text.size()) out[++i] = ' ';
                break;
        }
    }
    return out;
}

std::vector<std::string> includes_of(std::string_view text) {
    std::vector<std::string> found;
    std::istringstream lines(without_comments_and_literals(text));
    static const std::regex include(R"(^\s*#\s*include\s*[<"]([^>"]+)[>"])");
    for (std::string line; std::getline(lines, line);) {
        std::smatch match;
        if (std::regex_search(line, match, include)) found.push_back(match[1]);
    }
    return found;
}

std::vector<std::string> check_includes(std::string_view path, std::string_view text) {
    std::vector<std::string> complaints;
    const std::string area = area_of(path);
    const auto it = layer_table().find(area);
    if (it == layer_table().end()) return {std::string(path) + ": the table of layers has no area \"" + area + '"'};
    const area_rule& rule = it->second;
    const auto complain = [&](const std::string& include, const char* why) {
        complaints.push_back(std::string(path) + ": includes <" + include + ">: " + why);
    };
    for (const auto& include : includes_of(text)) {
        if (include == "lockstep/version.hpp") continue;  // includes nothing
        std::string other;
        if (own_area(include, other)) {
            if (other != area && !rule.areas.contains(other)) complain(include, "this layer may not include that one");
            if (other == area && !folder_may_include(path, include)) complain(include, "this folder may not");
        } else if (include.starts_with("openssl/")) {
            if (!path.starts_with("include/lockstep/base/impl/") && !path.starts_with("include/lockstep/os/impl/tls_"))
                complain(include, "only base/impl/ and os/impl/tls_* may");
        } else if (const auto root = foreign_root_of(include); !root.empty()) {
            // Users compile the headers and the .ipp files, and need no range-v3 for that.
            const bool ranges_in_a_program = root == "range/v3" && path.ends_with(".cpp");
            if (!ranges_in_a_program && !starts_with_any(include, rule.foreign))
                complain(include, "this layer may not use it");
        } else if (is_operating_system(include)) {
            if (area != "os" && area != "commands" && path != real_process_user && path != real_signal_user)
                complain(include, "only os/ speaks to the operating system");
        } else if (rule.deterministic && path != real_time_user && refused_headers.contains(include) &&
                   !is_excused(path, include)) {
            complain(include, "runs in the simulator, which has one thread and one order");
        }
    }
    return complaints;
}

std::vector<std::string> check_names(std::string_view path, std::string_view text) {
    std::vector<std::string> complaints;
    const auto it = layer_table().find(area_of(path));
    if (it == layer_table().end() || !it->second.deterministic || path == real_time_user) return complaints;
    const std::string code = without_comments_and_literals(text);
    for (const auto& banned : banned_names()) {
        for (std::sregex_iterator match(code.begin(), code.end(), banned.pattern), end; match != end; ++match) {
            if (is_excused(path, match->str())) continue;
            const auto line = line_at(code, static_cast<std::size_t>(match->position()));
            const auto where = std::string(path) + ':' + std::to_string(line);
            complaints.push_back(where + ": " + match->str() + ": " + banned.why);
        }
    }
    return complaints;
}

std::vector<std::string> check_reached(std::string_view area, const std::vector<std::string>& files) {
    std::vector<std::string> complaints;
    const names areas = reachable_areas(std::string(area));
    const auto complain = [&](const std::string& file) {
        complaints.push_back("compiling " + std::string(area) + "/ reads " + file);
    };
    const bool pure = pure_areas.contains(area);
    const auto any_may_use = [&](std::string_view root) {
        return std::any_of(areas.begin(), areas.end(),
                           [&](const auto& a) { return starts_with_any(root, layer_table().find(a)->second.foreign); });
    };
    for (const auto& file : files) {
        const auto reads = [&](std::string_view part) { return file.find(part) != std::string::npos; };
        constexpr std::string_view own = "/include/lockstep/";
        if (const auto at = file.rfind(own); at != std::string::npos) {
            if (!areas.contains(area_of(std::string_view(file).substr(at + 1)))) complain(file);
            continue;
        }
        for (const char* root : {"boost/asio", "boost/beast", "boost/json", "cereal/", "spdlog/", "catch2/"})
            if (reads(std::string("/") + root) && !any_may_use(root)) complain(file);
        // Detect <filesystem> by an internal header, because clang also lists headers that only __has_include names.
        if (pure && (reads("/sys/inotify.h") || reads("/sys/socket.h") || file.ends_with("/bits/fs_path.h")))
            complain(file);
    }
    return complaints;
}

std::vector<std::string> parse_dependencies(std::string_view rule) {
    std::vector<std::string> files;
    const auto colon = rule.find(':');
    if (colon == std::string_view::npos) return files;
    std::istringstream words{std::string(rule.substr(colon + 1))};
    for (std::string word; words >> word;)
        if (word != "\\") files.push_back(word);
    return files;
}

}  // namespace lockstep::layers
