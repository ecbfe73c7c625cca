// Tests what the commands send to an admin port, and which answers they believe. The test takes the role of the server.
#include <tests/program/process.hpp>

using namespace program_test;

namespace {

/// Runs commands against a server that gives the same answer to every request.
struct fixed_server {
    /// Puts --admin directly behind the command.
    outcome ask(arguments given) {
        given.insert(given.begin() + 1, {"--admin", port.address()});
        bodies.clear();
        process command(host, given);
        within(seconds(20), [&] {
            pollfd waiting{port.socket, POLLIN, 0};
            if (::poll(&waiting, 1, 0) == 1) answer();
            return command.has_ended();
        });
        return command.wait();
    }

    void answer() {
        const int connection = ::accept4(port.socket, nullptr, nullptr, SOCK_CLOEXEC);
        std::string request(4096, '\0');  // the program sends a short request with one write
        request.resize(static_cast<std::size_t>(std::max<ssize_t>(0, ::read(connection, request.data(), 4096))));
        const auto header_end = request.find("\r\n\r\n");
        REQUIRE(header_end != std::string::npos);
        bodies.push_back(request.substr(header_end + 4));
        const std::string text = "HTTP/1.1 " + std::to_string(status) +
                                 " -\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
        CHECK(::send(connection, text.data(), text.size(), MSG_NOSIGNAL) > 0);
        ::close(connection);
    }

    int status = 200;
    std::string body;
    arguments bodies;  ///< of the requests of the last command
    scratch host;
    taken_port port;
};

}  // namespace

TEST_CASE("the removal commands send their path, whatever it is called") {
    fixed_server node;
    node.body = R"({"paths":1})";
    for (const char* command : {"accept-removals", "restore-removals"}) {
        for (const char* path : {"barrier", "status", "run", "help", "accept-removals", "restore-removals", "PATH",
                                 "++", "-", "[a,b]", "{}", " ", "a=b", "caf\xe9\n"}) {
            INFO(command << " " << path);
            CHECK(node.ask({command, path}).code == 0);
            CHECK(node.bodies == arguments{path});
        }
        for (const std::string path : {"-x", "--", "--help", "--admin"}) {
            INFO(command << " " << path);
            CHECK(node.ask({command, "--", path}).code == 0);
            CHECK(node.bodies == arguments{path});
            CHECK(node.ask({command, "./" + path + "/"}).code == 0);
            CHECK(node.bodies == arguments{path});
        }
    }
}

TEST_CASE("the removal commands send nothing unless they have one path or none") {
    fixed_server node;
    node.body = R"({"paths":1})";
    for (arguments given :
         {arguments{"./"}, {".//"}, {"."}, {"--"}, {"--", ""}, {"-x"}, {"a", "b"}, {"a", ""}, {"a", "barrier"}}) {
        INFO(given.back());
        given.insert(given.begin(), "accept-removals");
        CHECK(node.ask(given).code == 2);
        CHECK(node.bodies.empty());
    }
}

TEST_CASE("a removal command reads an escape only where the status writes one") {
    fixed_server node;
    node.body = R"({"paths":0})";
    node.ask({"accept-removals", "\\x41"});
    CHECK(std::ranges::count(node.bodies, "A") == 0);
    node.ask({"accept-removals", "\\x0a\\xed\\xa0\\x80"});
    CHECK(std::ranges::count(node.bodies, "\n\xed\xa0\x80") == 1);
}

TEST_CASE("the answer of another server is refused with one line") {
    fixed_server other;
    for (const char* body : {"", "<html>Welcome</html>", "[]", R"({"ok":true})", R"({"id":-1})", R"({"id":1.5})",
                             R"({"id":1,"state":"up","paths":[]})", R"({"ok":false,"missing":"x"})"}) {
        other.body = body;
        for (const arguments& given : {arguments{"barrier"}, {"status"}, {"status", "--json"}, {"accept-removals"}}) {
            INFO(given.back() << " " << body);
            const outcome refused = other.ask(given);
            check_refused(refused, {"not a lockstep node"});
            CHECK(refused.out.empty());
        }
    }
    other.status = 504;
    other.body = R"({"reason":"upstream"})";
    CHECK(other.ask({"barrier", "--timeout", "0"}).code == 1);
}

TEST_CASE("a status with numbers of the wrong kind does not crash the program") {
    fixed_server node;
    node.body = R"({"id":1,"role":"leader","state":"ready","leader":-1,"files":0.5,"peers":[],"queue_depths":{},)"
                R"("held":[{}],"skipped":[{}]})";
    CHECK(node.ask({"status"}).code == 0);
}
