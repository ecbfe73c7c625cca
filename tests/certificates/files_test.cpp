// What tls_streams makes of certificate files: at the start, in a handshake, and when they are renewed.
#include <lockstep/os/tls_streams.hpp>

#include <tests/catch.hpp>
#include <tests/certificates/authority.hpp>
#include <tests/free_address.hpp>
#include <tests/os/asio_fixture.hpp>
#include <tests/os/temporary_directory.hpp>

#include <filesystem>
#include <format>
#include <optional>
#include <vector>

using namespace lockstep;
using namespace lockstep::testing;
using namespace std::chrono_literals;

namespace {

using std::chrono::days;

struct certified_ends {
    /// What each end makes of one connection.
    struct meeting {
        error_code dialler;
        error_code acceptor;
        std::shared_ptr<tls_stream> dialled;
    };

    std::string directory(const std::string& name) const { return place.path() + "/" + name; }
    certificate_files usual(const std::string& name, const certificate_terms& terms = {"DNS:a.example"}) const {
        return install(directory(name), root.pem(), root.issue(terms));
    }

    /// Only the reports of the listener are kept.
    void start(const certificate_files& of_listener, const certificate_files& of_dialler) {
        REQUIRE(listener.use_certificates(of_listener, [this](const report& r) { reports.push_back(r); }).text.empty());
        REQUIRE(dialler.use_certificates(of_dialler, [](const report&) {}).text.empty());
        REQUIRE(listener.listen(address, [this](std::shared_ptr<tls_stream> s) {
            accepted = std::move(s);
            accepted->read(input, [this](result<std::size_t> count) { read = count.error(); });
        }));
    }
    meeting meet() {
        std::optional<result<std::shared_ptr<tls_stream>>> made;
        read.reset();
        dialler.connect_secure(address, [&](result<std::shared_ptr<tls_stream>> s) {
            if (s) (*s)->write({shared_bytes(byte_buffer(1))}, [](error_code) {});
            made.emplace(std::move(s));
        });
        REQUIRE(drive(runtime, [&] { return made && read; }, 20s));
        return {made->error(), *read, *made ? **made : nullptr};
    }
    bool shows(const std::string& host) {
        const meeting met = meet();
        return !met.acceptor && met.dialled && met.dialled->is_certified_for(host + ":1");
    }
    std::vector<std::string> complaints() const {
        std::vector<std::string> texts;
        for (const report& r : reports)
            if (r.severity != report::level::info) texts.push_back(r.text);
        return texts;
    }
    void pause(duration time) {
        drive(runtime, [] { return false; }, time);
    }

    temporary_directory place;
    certified root = certified::authority("root");
    std::string address = free_address();
    asio_runtime runtime;
    tls_streams listener{runtime}, dialler{runtime};
    std::vector<report> reports;
    std::array<std::byte, 1> input{};
    std::optional<error_code> read;
    std::shared_ptr<tls_stream> accepted;
};

using complaint_list = std::vector<std::string>;

}  // namespace

TEST_CASE_METHOD(certified_ends, "files that cannot be used are named") {
    const certified own = root.issue({});
    const certificate_files files = usual("a");
    const auto fault_with = [&](const std::string& path, const std::optional<std::string>& text) {
        install(directory("a"), root.pem(), own);
        if (text) write_pem(path, *text);
        else std::filesystem::remove(path);
        const certificate_fault fault = listener.use_certificates(files, [](const report&) {});
        CHECK(fault.code);
        return fault.text;
    };
    for (const std::string& path : {files.authority, files.certificate, files.key}) {
        CHECK(fault_with(path, std::nullopt) == path + ": not found");
        CHECK(fault_with(path, "").starts_with(path + " holds no "));
        CHECK(fault_with(path, std::string(2 << 20, 'x')).starts_with(path + ": too large"));
    }
    CHECK(fault_with(files.certificate, own.pem() + root.pem().substr(0, 100)) ==
          files.certificate + " holds a damaged or incomplete certificate");
    CHECK(fault_with(files.key, root.key_pem()) ==
          "the key " + files.key + " does not fit the certificate " + files.certificate);
    CHECK(fault_with(files.key, own.key_pem("secret")).starts_with("the key " + files.key + " has a passphrase"));
    CHECK(listener.use_certificates(usual("a", {.rsa_bits = 1024}), [](const report&) {}).text ==
          "OpenSSL refuses the certificate " + files.certificate + ": ee key too small");
}

TEST_CASE_METHOD(certified_ends, "a certificate speaks for the names and addresses of its subjectAltName") {
    start(usual("a", {.names = "DNS:a.example,DNS:*.pods.example,IP:10.0.0.1,IP:fe80::1", .rsa_bits = 2048}),
          usual("b", {.names = "IP:10.0.0.2", .usage = "", .common_name = "b.example"}));
    const meeting met = meet();
    REQUIRE(met.dialled);
    for (const char* host : {"a.example", "A.Example", "a.example.", "x.pods.example", "10.0.0.1", "[fe80::1]",
                             "[fe80:0::0:1]", "[fe80::1%eth0]"}) {
        INFO(host);
        CHECK(met.dialled->is_certified_for(host + std::string(":7101")));
    }
    for (const char* host : {"b.example", "a", ".example", "x.y.pods.example", "10.0.0.2", "[fe80::2]", ""}) {
        INFO(host);
        CHECK(!met.dialled->is_certified_for(host + std::string(":7101")));
    }
    CHECK(accepted->is_certified_for("10.0.0.2:1"));
    CHECK(!accepted->is_certified_for("b.example:1"));
    CHECK(accepted->peer_key().empty());
}

TEST_CASE_METHOD(certified_ends, "both ends refuse a bad chain or date, and its owner is told") {
    const certified middle = root.intermediate();
    const certified ended = root.intermediate(-1h);
    const auto with = [&](const char* name, const certified& own, const std::string& intermediates = {}) {
        return install(directory(name), root.pem(), own, intermediates);
    };
    const std::pair<certificate_files, std::string> cases[] = {
        {with("old", root.issue({.ends_in = -1h})), "has expired"},
        {with("early", root.issue({.begins_in = 1h})), "is not valid yet"},
        {with("old issuer", ended.issue({}), ended.pem()), "has an issuer whose certificate has expired"},
        {with("foreign", certified::authority("another").issue({})), "is not from a trusted authority"},
        {with("forged", certified::authority("root").issue({})), "is not valid: "},
        {with("gap", middle.issue({})), "is not from a trusted authority, or an intermediate"},
        {with("client", root.issue({.usage = "clientAuth"})), "is not meant for a server"}};
    const auto& [bad, cause] = cases[GENERATE(0, 1, 2, 3, 4, 5, 6)];
    INFO(cause);
    SECTION("of the listener") {
        start(bad, usual("good"));
        const meeting met = meet();
        CHECK(tls_streams::is_certificate_error(met.dialler));
        CHECK(met.dialler.message().starts_with(cause));
        REQUIRE(complaints().size() == 1);
        CHECK(complaints()[0].starts_with("the certificate " + bad.certificate + " " + cause));
    }
    SECTION("of the dialler") {
        start(usual("good"), bad);
        CHECK(meet().acceptor.message().starts_with(cause));
        CHECK(!accepted->is_certified());
    }
}

TEST_CASE_METHOD(certified_ends, "intermediate certificates and several authorities are followed") {
    const certified next = certified::authority("next");
    const certified middle = next.intermediate();
    const certificate_files own =
        install(directory("a"), root.pem() + next.pem(), middle.issue({"DNS:a"}), middle.pem());
    const certificate_files other = usual("b");
    start(own, other);
    CHECK(!shows("a"));
    write_pem(other.authority, root.pem() + (GENERATE(true, false) ? next : middle).pem());
    CHECK(shows("a"));
    write_pem(own.authority, next.pem());
    CHECK(tls_streams::is_certificate_error(meet().acceptor));
}

TEST_CASE_METHOD(certified_ends, "a renewal counts once both files fit, and the last good ones until then") {
    const certificate_files files = usual("a");
    start(files, usual("b"));
    const certified renewed = root.issue({"DNS:renewed", days(200)});
    write_pem(files.key, renewed.key_pem());
    CHECK(shows("a.example"));
    CHECK(shows("a.example"));
    CHECK(complaints() == complaint_list{"the key " + files.key + " does not fit the certificate " + files.certificate +
                                         ". The last good files stay in use"});
    CHECK(listener.certificate_expiry() <= days(90));
    write_pem(files.certificate, renewed.pem());
    CHECK(listener.certificate_expiry() > days(199));
    CHECK(shows("renewed"));
    CHECK(reports.back().text.starts_with("using the certificate " + files.certificate + ", valid until 2"));

    usual("a", {"DNS:too.old", -1h});
    CHECK(shows("renewed"));
    CHECK(complaints().back().starts_with("the certificate " + files.certificate + " has expired. The last good"));
    std::filesystem::remove_all(directory("a"));
    CHECK(shows("renewed"));
    CHECK(complaints().size() == 3);
}

TEST_CASE_METHOD(certified_ends, "a renewal by a swapped symlink is followed, and one file may hold all") {
    const auto publish = [this](const std::string& host) {
        const certified own = root.issue({"DNS:" + host});
        install(directory(host), root.pem(), own, own.key_pem());
        std::filesystem::create_directory_symlink(host, directory("..data_tmp"));
        std::filesystem::rename(directory("..data_tmp"), directory("..data"));
    };
    publish("first");
    certificate_files files = files_in(directory("..data"));
    files.key = files.certificate;
    start(files, usual("b"));
    CHECK(shows("first"));
    publish("second");
    CHECK(shows("second"));
    CHECK(complaints().empty());
}

TEST_CASE_METHOD(certified_ends, "without any connection, an expiry and a lasting fault are told once") {
    const certificate_files files = usual("a", {.ends_in = 3s});
    start(files, usual("b"));
    const auto await_complaints = [this](std::size_t count) {
        REQUIRE(drive(runtime, [&] { return complaints().size() >= count; }, 20s));
    };
    await_complaints(1);
    CHECK(listener.certificate_expiry() <= 0s);
    std::filesystem::remove(files.key);
    await_complaints(2);
    pause(2500ms);
    CHECK(complaints() == complaint_list{"the certificate " + files.certificate + " has expired",
                                         files.key + ": not found. The last good files stay in use"});
}

TEST_CASE_METHOD(certified_ends, "the expiry counts the whole chain, and an issuer that was prolonged") {
    root = certified::authority("root", days(10));
    const certified middle = root.intermediate(days(20));
    const certificate_files files = install(directory("a"), root.pem(), middle.issue({}), middle.pem());
    start(files, usual("b"));
    const auto days_left = [this] { return std::chrono::round<days>(listener.certificate_expiry()).count(); };
    CHECK(days_left() == 10);
    const std::string day = std::format("{:%F}", std::chrono::system_clock::now() + listener.certificate_expiry());
    CHECK(reports.back().text.contains("valid until " + day));
    write_pem(files.authority, root.pem() + root.prolonged_pem(days(30)));
    CHECK(days_left() == 20);
    write_pem(files.authority, root.prolonged_pem(days(15)) + root.pem());
    CHECK(days_left() == 15);
}

TEST_CASE_METHOD(certified_ends, "a renewal must keep the host, and may drop any other name") {
    const certificate_files files = usual("a", {"DNS:a.example,DNS:spare"});
    start(files, usual("b"));
    const std::string own = GENERATE("a.example:1", "", "0.0.0.0:1", "inside:1");
    const bool is_listed = own == "a.example:1";
    listener.set_own_address(own);
    listener.note_admission();
    for (const char* names : {"", "DNS:another", is_listed ? "DNS:spare" : "IP:10.0.0.1"}) {
        usual("a", {names});
        CHECK(shows("a.example"));
    }
    CHECK(complaints() == complaint_list{"the certificate " + files.certificate + " lacks the host " +
                                         (is_listed ? "a.example" : "that the peers know") +
                                         " in its subjectAltName. The last good files stay in use"});
    usual("a", {"DNS:new,DNS:a.example"});
    CHECK(shows("new"));
}

TEST_CASE_METHOD(certified_ends, "a start without the own host is an error, unless a peer admits the node") {
    start(usual("a", {"DNS:another"}), usual("b"));
    listener.set_own_address("a.example:1");
    complaint_list of_admitted;
    tls_streams admitted(runtime);
    const auto tell = [&](const report& r) {
        if (r.severity != report::level::info) of_admitted.push_back(r.text);
    };
    REQUIRE(!admitted.use_certificates(usual("c"), tell).code);
    admitted.set_own_address("inside:1");
    admitted.note_admission();

    REQUIRE(drive(runtime, [&] { return !complaints().empty(); }, 20s));
    CHECK(complaints()[0].contains("lacks the host a.example"));
    usual("a");
    CHECK(shows("a.example"));
    pause(100ms);
    CHECK(of_admitted.empty());
}

TEST_CASE_METHOD(certified_ends, "an authority that refuses the own certificate does not replace one that accepts it") {
    const certificate_files files = usual("a");
    start(files, usual("b"));
    write_pem(files.authority, certified::authority("another").pem());
    CHECK(shows("a.example"));
    REQUIRE(complaints().size() == 1);
    CHECK(complaints()[0].starts_with("by the authority " + files.authority));
}

TEST_CASE_METHOD(certified_ends, "a change of the authority in three steps is silent, and ends the old trust") {
    const certificate_files files = usual("a");
    start(files, usual("b"));
    const certified next = certified::authority("next");
    write_pem(files.authority, root.pem() + next.pem());
    CHECK(shows("a.example"));
    install(directory("a"), root.pem() + next.pem(), next.issue({"DNS:a.example"}));
    CHECK(!shows("a.example"));
    write_pem(files.authority, next.pem());
    install(directory("b"), root.pem() + next.pem(), root.issue({}));
    CHECK(tls_streams::is_certificate_error(meet().acceptor));
    CHECK(complaints().empty());
}
