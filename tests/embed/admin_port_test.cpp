// The admin port of a real shared folder.
#include <lockstep/admin_port.hpp>

#include <tests/embed/folder_cluster.hpp>

#include <boost/asio/read.hpp>

using namespace lockstep;
using namespace embed_test;
namespace fs = std::filesystem;

namespace {

awaited<admin_port::access> serve(folder_cluster<>& nodes, const std::string& address) {
    awaited<admin_port::access> opened;
    nodes[1].async_serve(admin_port{address}, opened.handler());
    return opened;
}

/// A request that has been sent.
class sent_request {
public:
    sent_request(std::uint16_t port, const std::string& line, const std::string& header = "Host: localhost") {
        socket_.connect({boost::asio::ip::address_v4::loopback(), port});
        const std::string text = line + " HTTP/1.0\r\n" + header + "\r\n\r\n";
        boost::asio::write(socket_, boost::asio::buffer(text));
    }
    std::string answer() {
        std::string text;
        error_code end;
        boost::asio::read(socket_, boost::asio::dynamic_buffer(text), end);
        return text;
    }
    int status() { return std::stoi(answer().substr(sizeof "HTTP/1.1")); }
    bool has(const std::string& text) { return answer().find(text) != std::string::npos; }

private:
    boost::asio::io_context context_;
    boost::asio::ip::tcp::socket socket_{context_};
};

}  // namespace

TEST_CASE("the admin port of a shared folder serves its page and metrics, and contents only with the token") {
    folder_cluster<> nodes(1);
    nodes.start_all();
    nodes.write(1, "a", "secret");
    nodes.settle(1);
    const admin_port::access access = serve(nodes, "127.0.0.1:0").value();
    const std::uint16_t port = access.port;
    const std::string token = "Authorization: Bearer " + access.token;
    REQUIRE(port != 0);

    CHECK(sent_request(port, "GET /").has("<html"));
    CHECK(sent_request(port, "GET /overview").has(R"("in_sync":true,"headline":"In sync")"));
    CHECK(sent_request(port, "GET /overview").has(R"({"tone":"good","text":"in sync"})"));
    CHECK(sent_request(port, "GET /metrics").has("is_leader 1"));
    CHECK(sent_request(port, "POST /barrier?all=true").status() == 200);
    CHECK(sent_request(port, "GET /file?path=a", token).has("secret"));

    CHECK(sent_request(port, "GET /file?path=a").status() == 401);
    CHECK(sent_request(port, "GET /status", "Host: site.example").status() == 403);
    CHECK(sent_request(port, "POST /accept-removals", "Origin: http://site.example").status() == 403);
    CHECK(sent_request(port, "POST /open-page", token).status() == 403);
    CHECK(sent_request(port, "POST /remove-member?node=1").has("cannot change members"));
    const fs::path socket = nodes.path(1, ".lockstep/admin.sock");
    CHECK(fs::status(socket).permissions() == (fs::perms::owner_read | fs::perms::owner_write));

    // The node's end closes an open stream, and frees the port.
    sent_request events(port, "GET /events", token);
    CHECK(sent_request(port, "GET /healthz").status() == 200);
    nodes.kill(1);
    events.answer();
    CHECK_FALSE(fs::exists(socket));
    nodes.start(1);
    REQUIRE_FALSE(serve(nodes, "127.0.0.1:" + std::to_string(port)).error());
    CHECK(sent_request(port, "GET /file?path=a", token).status() == 401);
}

TEST_CASE("an admin port that cannot be opened leaves the node running") {
    folder_cluster<> nodes(2);
    nodes.start(1);
    CHECK(serve(nodes, "no port").error() == errc::address_invalid);
    CHECK(serve(nodes, "0.0.0.0:0").error() == errc::permission_denied);
    CHECK(serve(nodes, nodes.options[1].listen).error() == errc::address_in_use);
    CHECK_FALSE(serve(nodes, "").error());
    CHECK(serve(nodes, "").error() == errc::already_exists);
    CHECK(fs::is_socket(nodes.path(1, ".lockstep/admin.sock")));
}
