// What all conformance suites share: a new fixture for each test, from the same arguments, and the list of failures.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
using fixture_maker = std::function<std::unique_ptr<Fixture>()>;

template <class Fixture, class... Args>
fixture_maker<Fixture> fixtures_from(const Args&... args) {
    return [args...] { return std::make_unique<Fixture>(args...); };
}

/// The base of a suite.
template <class Fixture>
class conformance_suite {
protected:
    explicit conformance_suite(fixture_maker<Fixture> fixtures) : make_(std::move(fixtures)) {}

    /// Runs `body` with a new fixture.
    template <class Body>
    void with_fixture(std::string name, Body body) {
        name_ = std::move(name);
        fixture_ = make_();
        body();
        fixture_ = nullptr;
    }

    /// Records the failure `what` unless `held`. Returns `held`.
    bool expect(bool held, const std::string& what) {
        if (!held) failures_.push_back(name_ + ": " + what);
        return held;
    }

    fixture_maker<Fixture> make_;
    std::unique_ptr<Fixture> fixture_;
    std::string name_;  ///< of the running test
    std::vector<std::string> failures_;
};

}  // namespace lockstep::testing
