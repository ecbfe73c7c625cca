// Keeps the commands of the open transaction, so that they can be applied again if SQLite rolls it back.
#pragma once

#include "database.hpp"

#include <cereal/archives/binary.hpp>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace sql {

/// It is a file because a second can bring many megabytes. It need not survive a crash: the node's log does.
class redo_file {
public:
    using command = std::vector<statement>;

    explicit redo_file(const std::filesystem::path& path)
        : path_(path), file_(path, std::ios::in | std::ios::out | std::ios::trunc | std::ios::binary) {
        if (!file_) fail();
        std::filesystem::remove(path);
    }

    void append(const command& c) try {
        cereal::BinaryOutputArchive{file_}(c);
        ++commands_;
    } catch (const cereal::Exception&) {
        fail();
    }

    void for_each(auto visit) {
        rewind();
        command c;
        for (std::size_t left = commands_; left > 0; --left) {
            cereal::BinaryInputArchive{file_}(c);
            visit(c);
        }
        if (!file_.seekp(file_.tellg())) fail();
    }

    void clear() {
        rewind();
        commands_ = 0;
    }

private:
    void rewind() {
        if (!file_.seekg(0)) fail();
    }
    [[noreturn]] void fail() const { throw fault(path_.string() + ": " + std::generic_category().message(errno)); }

    std::filesystem::path path_;
    std::fstream file_;
    std::size_t commands_ = 0;
};

}  // namespace sql
