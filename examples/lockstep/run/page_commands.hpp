// Makes the edits of the page. Each runs `lockstep restore` or `lockstep resolve` as a child process, so it has all the
// guards of that command, and cannot block the node's event loop.
#pragma once

#include <lockstep/folder/http/page_edits.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <sys/types.h>

#include <array>
#include <string>
#include <vector>

namespace program {

/// The arguments of `lockstep` for an edit in the replicated `directory`, which is absolute.
std::vector<std::string> command_for(const lockstep::page_edit& edit, const std::string& directory);

/// Runs one command at a time. Stop the event loop before destroying it.
class page_commands {
public:
    using result_taker = lockstep::unique_function<void(lockstep::page_edit_result)>;

    page_commands(boost::asio::io_context& context, std::string state);
    page_commands(const page_commands&) = delete;
    page_commands& operator=(const page_commands&) = delete;
    /// Asks a running command to stop.
    ~page_commands();

    void run(std::vector<std::string> words, result_taker done);

private:
    static constexpr std::size_t said_bytes_max = 16 << 10;

    void read();
    void finish();

    std::string state_;
    ::pid_t child_ = 0;
    boost::asio::posix::stream_descriptor errors_;  ///< the child's standard error, which ends when the child does
    std::array<char, 1024> piece_{};
    std::string said_;
    result_taker done_;
};

}  // namespace program
