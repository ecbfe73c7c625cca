// A connection to a node's Unix socket for many requests, and for answers that are read piece by piece.
#pragma once

#include "admin_client.hpp"
#include "local_node.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace program {

/// The exit status if the node does not have the version that was asked for.
constexpr int version_gone = 3;

/// Builds "/log?path=a%20b". Leaves out empty values.
std::string with_query(std::string route, std::initializer_list<std::pair<const char*, std::string>> parameters);

/// Prints why a request was not answered with 200. Returns the exit status.
int complain_of(const answer& got);

/// Blocking. Connects when it has to, so it may be used again after an error or a restart of the node.
class node_connection {
public:
    /// How long a node may be silent. The first tree of a distant index takes longest.
    static constexpr std::chrono::milliseconds silence_max = std::chrono::minutes(10);
    static constexpr std::size_t line_bytes_max = std::size_t{1} << 30;

    explicit node_connection(local_node node);
    ~node_connection();

    const local_node& node() const { return node_; }

    /// These two read the whole answer.
    answer get(const std::string& target);
    answer post(const std::string& target, std::chrono::milliseconds patience = silence_max);

    /// Tells whether a GET would succeed. The body of an error is missing, too.
    answer head(const std::string& target);

    /// Sends a request. With status 200, it reads only the header, and leaves the body to the functions below.
    answer open(const std::string& target, const char* method = "GET");
    /// Sends a GET without waiting, if the connection is open and free. The next call must be get() or open() with this
    /// target.
    void send_ahead(const std::string& target);
    /// A header of the last answer. Empty if it is missing.
    std::string header(std::string_view name) const;

    enum class reading : std::uint8_t { more, quiet, end, broken };
    /// Appends the next bytes of the body, also if it returns `end`. Returns `quiet` if none came within `patience`.
    reading read(std::string& to, std::chrono::milliseconds patience = silence_max);
    /// Calls `take` with each line of the body, as text and parsed. Returns false if the body is incomplete.
    bool read_lines(const std::function<void(std::string_view, const boost::json::object&)>& take);

private:
    struct wire;

    answer begin(const char* method, const std::string& target, std::chrono::milliseconds patience);
    answer finish(answer got);

    local_node node_;
    std::unique_ptr<wire> wire_;
};

}  // namespace program
