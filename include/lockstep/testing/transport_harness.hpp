// What the conformance suites of transports share: a fixture and machines for each test, and the list of failures.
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
class transport_harness {
protected:
    using machine = watched_transport<typename Fixture::transport>;

    explicit transport_harness(fixture_maker<Fixture> fixtures) : make_(std::move(fixtures)) {}

    /// Runs `body` with a new fixture and no machines.
    template <class Body>
    void test(std::string name, Body body) {
        name_ = std::move(name);
        fixture_ = make_();
        body();
        machines_.clear();
        fixture_ = nullptr;
    }
    std::vector<std::string> take_failures() { return std::move(failures_); }

    /// Records the failure `what` unless `held`. Returns `held`.
    bool expect(bool held, const char* what) {
        if (!held) failures_.push_back(name_ + ": " + what);
        return held;
    }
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

    std::unique_ptr<Fixture> fixture_;
    std::map<std::uint64_t, machine> machines_;  ///< by node id

private:
    static constexpr duration patience = std::chrono::seconds(20);
    static constexpr duration moment = std::chrono::milliseconds(300);

    fixture_maker<Fixture> make_;
    std::string name_;
    std::vector<std::string> failures_;
};

}  // namespace lockstep::testing
