#include "run_log.hpp"

#include "../journal_stream.hpp"
#include "../printable.hpp"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <cstdlib>
#include <future>
#include <thread>
#include <utility>

namespace program {
namespace {

/// A sink for standard output that marks each gap in the log with the number of dropped lines.
class counting_sink final : public spdlog::sinks::stdout_sink_st {
public:
    explicit counting_sink(spdlog::details::thread_pool& writer) : writer_(writer) {}

    void log(const spdlog::details::log_msg& line) override {
        const std::size_t dropped = writer_.overrun_counter();
        if (dropped != told_) {
            const std::string text =
                std::to_string(dropped - told_) + " lines are missing here: standard output was blocked";
            spdlog::sinks::stdout_sink_st::log({line.time, {}, line.logger_name, spdlog::level::warn, text});
            told_ = dropped;
        }
        spdlog::sinks::stdout_sink_st::log(line);
    }

private:
    spdlog::details::thread_pool& writer_;
    std::size_t told_ = 0;
};

/// Writes the syslog priority of a line.
class priority_flag final : public spdlog::custom_flag_formatter {
public:
    void format(const spdlog::details::log_msg& line, const std::tm&, spdlog::memory_buf_t& out) override {
        constexpr std::string_view priorities = "776432";  // trace, debug, info, warning, error, critical
        out.push_back(priorities.at(static_cast<std::size_t>(line.level)));
    }
    std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<priority_flag>(); }
};

std::shared_ptr<spdlog::async_logger> logger_of(const std::shared_ptr<spdlog::details::thread_pool>& writer,
                                                spdlog::sink_ptr sink, const std::string& name,
                                                const std::string& pattern) {
    auto made = std::make_shared<spdlog::async_logger>(name, std::move(sink), writer,
                                                       spdlog::async_overflow_policy::overrun_oldest);
    auto formatter = std::make_unique<spdlog::pattern_formatter>();
    formatter->add_flag<priority_flag>('*').set_pattern(pattern);
    made->set_formatter(std::move(formatter));
    return made;
}

}  // namespace

run_log::run_log(const std::string& prefix, const std::string& level)
    : writer_(std::make_shared<spdlog::details::thread_pool>(lines_max, 1)),
      out_(logger_of(writer_, std::make_shared<counting_sink>(*writer_), prefix,
                     is_journal(STDOUT_FILENO) ? "<%*>%n %l: %v" : "%Y-%m-%d %H:%M:%S.%e %n %l: %v")),
      errors_(logger_of(writer_, std::make_shared<spdlog::sinks::stderr_sink_st>(), "lockstep",
                        error_priority() + std::string("%n: %v"))) {
    out_->set_level(spdlog::level::from_str(level));
}

int run_log::complain(const std::string& line) {
    errors_->log(spdlog::level::critical, "{}", printable(line));
    return 1;
}

int run_log::end(int code) {
    std::promise<void> written;
    auto is_written = written.get_future();
    // The writer's destructor blocks until all lines are written, so it runs on another thread.
    std::thread([written = std::move(written), writer = std::exchange(writer_, nullptr)]() mutable {
        writer.reset();
        written.set_value();
    }).detach();
    if (is_written.wait_for(end_max) == std::future_status::timeout) std::_Exit(code);
    return code;
}

}  // namespace program
