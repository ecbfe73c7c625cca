// What the conformance suites of transports share: machines for each test, and ways to wait for them.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/testing/fixture.hpp>
#include <lockstep/testing/watched_transport.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// The base of a suite. transport_conformance.hpp describes the Fixture.
template <class Fixture>
class transport_harness : protected conformance_suite<Fixture> {
protected:
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_;
    using machine = watched_transport<typename Fixture::transport>;

    explicit transport_harness(fixture_maker<Fixture> fixtures) : suite(std::move(fixtures)) {}

    /// Runs `body` with a new fixture and no machines.
    template <class Body>
    void test(std::string name, Body body) {
        suite::with_fixture(std::move(name), [&] {
            body();
            machines_.clear();
        });
    }
    std::vector<std::string> take_failures() { return std::move(failures_); }

    /// Runs the event loop until `p` is true. After a timeout, records the failure `otherwise` and returns false.
    template <class Predicate>
    bool wait(Predicate p, const char* otherwise) {
        return expect(fixture_->drive(p, patience), otherwise);
    }
    /// Runs the event loop long enough for an unwanted event to show.
    void pass() {
        fixture_->drive([] { return false; }, moment);
    }

    std::string address(std::uint64_t id) { return fixture_->address(node_id(id)); }

    std::map<std::uint64_t, machine> machines_;  ///< by node id

private:
    static constexpr duration patience = std::chrono::seconds(20);
    static constexpr duration moment = std::chrono::milliseconds(300);
};

}  // namespace lockstep::testing
