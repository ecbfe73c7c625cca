// Base class of the `file_system` tests: creates a fixture for each test and records failures. Not for users.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/testing/fixture.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class file_system_check : protected conformance_suite<Fixture> {
protected:
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_;

    explicit file_system_check(fixture_maker<Fixture> fixtures) : suite(std::move(fixtures)) {}

    using fs_type = typename Fixture::file_system;
    static_assert(file_system<fs_type>);
    using directory = typename fs_type::directory;
    using file = typename fs_type::file;

    template <class Check>
    void run(std::string name, Check check) {
        suite::with_fixture(std::move(name), [&] {
            auto root = fs().open_directory(fixture_->root());
            if (expect(root.has_value(), "the fixture's directory cannot be opened")) {
                root_ = std::make_unique<directory>(std::move(*root));
                check();
            }
            root_ = nullptr;
        });
    }

    fs_type& fs() { return fixture_->fs(); }
    directory& root() { return *root_; }

    template <class T>
    bool works(const result<T>& r, const std::string& what) {
        return expect(r.has_value(), what + " failed" + (r.has_value() ? "" : ": " + r.error().message()));
    }
    template <class T>
    void fails(const result<T>& r, errc why, const std::string& what) {
        const std::string wanted = make_error_code(why).message();
        if (r.has_value()) expect(false, what + " did not fail with \"" + wanted + "\"");
        else expect(r.error() == why, what + ": \"" + r.error().message() + "\" instead of \"" + wanted + "\"");
    }

    bool make(directory& dir, std::string_view name, std::string_view content, std::uint32_t mode = 0644) {
        auto f = fs().open_file(dir, name, open_mode::create_new, mode);
        if (!works(f, "creating " + std::string(name))) return false;
        return works(fs().write_at(*f, 0, as_bytes(content)), "writing " + std::string(name));
    }
    std::string content(directory& dir, std::string_view name) {
        auto f = fs().open_file(dir, name, open_mode::read, 0);
        if (!works(f, "opening " + std::string(name))) return {};
        return content(*f);
    }
    std::string content(file& f) {
        byte_buffer bytes(4096);
        const auto n = fs().read_at(f, 0, bytes);
        if (!works(n, "reading")) return {};
        return std::string(as_text(byte_view(bytes).first(*n)));
    }
    std::uint64_t inode(directory& dir, std::string_view name) {
        const auto s = fs().status_at(dir, name);
        return works(s, "status of " + std::string(name)) ? s->inode : 0;
    }
    std::vector<std::string> names(directory& dir) {
        std::vector<std::string> all;
        const auto items = fs().list(dir);
        if (works(items, "listing")) {
            for (const auto& item : *items) all.push_back(item.name);
        }
        std::sort(all.begin(), all.end());
        return all;
    }

    std::unique_ptr<directory> root_;
};

}  // namespace lockstep::testing
