#include "cluster_arguments.hpp"

#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/folder/rendezvous/settings.hpp>
#include <lockstep/os/asio_streams.hpp>
#include <lockstep/os/file_error.hpp>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

namespace program {
namespace {

namespace rendezvous = lockstep::rendezvous;

// Each function that reads or checks options returns an error message, or nothing.

constexpr const char* secret_advice = ". Make one with `openssl rand -hex 32 > FILE`";
/// Leaves room for white space around the longest secret.
constexpr std::size_t secret_file_bytes_max = 2 * rendezvous::secret_bytes_max;

std::string_view trimmed(std::string_view text) {
    constexpr std::string_view white_space = " \t\r\n\v\f";
    text.remove_prefix(std::min(text.find_first_not_of(white_space), text.size()));
    return text.substr(0, text.find_last_not_of(white_space) + 1);
}

/// Whether the user may have given the secret itself, in place of the name of its file.
bool may_be_secret(const std::filesystem::path& text) {
    if (text.native().size() < rendezvous::secret_bytes_min) return false;
    std::error_code ignored;
    for (auto above = text.parent_path(); above.has_relative_path(); above = above.parent_path())
        if (std::filesystem::exists(above, ignored)) return false;
    return true;
}

/// Windows PowerShell redirects output in this encoding. Random bytes never have so many zeros.
bool is_utf16(std::string_view text) {
    return (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) &&
           3 * static_cast<std::size_t>(std::ranges::count(text, '\0')) > text.size();
}

file_refusal read_secret(const std::string& option, const std::optional<std::string>& path, std::string& out) {
    if (!path) return {};
    if (path->empty()) return {option + " is empty: name the file that holds the secret"};
    std::ifstream file(*path, std::ios::binary);
    std::string content(secret_file_bytes_max + 1, '\0');
    file.read(content.data(), static_cast<std::streamsize>(content.size()));
    const std::string place = option + " " + *path + ": ";
    if (!file.is_open() || file.bad()) {
        const std::string why = lockstep::os::file_error(errno).message();
        return {may_be_secret(*path) ? option + ": " + why + ". Expected the name of a file, not the secret itself"
                                     : place + why,
                /*is_unreadable=*/true};
    }
    content.resize(static_cast<std::size_t>(file.gcount()));
    if (content.size() > secret_file_bytes_max) return {place + rendezvous::check_secret(content) + secret_advice};
    if (is_utf16(content)) return {place + "the file is UTF-16 text: save it as UTF-8"};
    constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
    if (content.starts_with(byte_order_mark)) content.erase(0, byte_order_mark.size());
    out = trimmed(content);
    const std::string wrong = rendezvous::check_secret(out);
    return {wrong.empty() ? wrong : place + wrong + secret_advice};
}

bool is_name(const std::string& name) {
    address where;
    return parse_address(name, where) && where.text() == name && !where.port.starts_with('0') &&
           where.host.find_first_of(";=$*\"'") == std::string::npos &&
           lockstep::is_member_address<lockstep::asio_streams>(name);
}

std::string read_names(const std::string& text, lockstep::node_options& node) {
    if (trimmed(text).empty()) return "--cluster is empty: expected names such as a,b,c";
    std::istringstream list(text + ",");
    for (std::string name; std::getline(list, name, ',');) node.cluster.emplace_back(trimmed(name));
    node.cluster = rendezvous::full_names(std::move(node.cluster), node.listen);
    if (auto wrong = rendezvous::check_names(node.cluster, is_name); !wrong.empty())
        return "--cluster " + text + ": " + wrong;
    if (node.advertise.empty() || is_name(node.advertise)) return {};
    return "--advertise " + node.advertise + ": expected a HOST:PORT that other nodes can reach";
}

}  // namespace

std::string check_cluster_usage(const run_arguments& given) {
    if (given.reader_secret) {
        if (given.reader) return "--reader-secret is for the members: give a reader that file as its --secret";
        if (given.id) return "--reader-secret is for a cluster with keys: omit --id";
        if (!given.listen) return "--listen is required with --reader-secret: the readers connect to this node";
    }
    if (!given.cluster) return given.secret ? "--cluster is required with --secret" : "";
    if (!given.secret) return "--secret is required with --cluster";
    for (const auto& [option, is_given] : {std::pair{"--id", given.id.has_value()},
                                           {"--join", given.join.has_value()},
                                           {"--peer", !given.peers.empty()},
                                           {"--found-on-request", given.found_on_request}})
        if (is_given)
            return std::string(option) + " cannot be combined with --cluster, which finds or founds the cluster";
    return given.listen || given.reader ? "" : "--listen is required with --cluster";
}

std::string read_cluster_arguments(const run_arguments& given, run_settings& out) {
    return given.cluster ? read_names(*given.cluster, out.node) : "";
}

file_refusal read_secrets(const run_arguments& given, run_settings& out) {
    lockstep::node_options& node = out.node;
    if (auto wrong = read_secret("--secret", given.secret, node.secret); !wrong.text.empty()) return wrong;
    if (auto wrong = read_secret("--reader-secret", given.reader_secret, node.reader_secret); !wrong.text.empty())
        return wrong;
    if (!given.reader_secret || node.reader_secret != node.secret) return {};
    return {"--reader-secret " + *given.reader_secret +
            ": must differ from --secret, or a reader could join as a member"};
}

}  // namespace program
