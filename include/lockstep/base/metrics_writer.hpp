// Writes metrics in the text format of Prometheus. Each name gets the prefix "lockstep_".
#pragma once

#include <lockstep/base/duration_histogram.hpp>

#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::detail {

/// Escapes nothing, so a label must never hold a user's text.
class metrics_writer {
public:
    /// Begins the metric that the following samples belong to.
    void begin(std::string_view type, std::string_view name, std::string_view help) {
        name_ = "lockstep_" + std::string(name);
        text_.append("# HELP ").append(name_).append(" ").append(help).append("\n");
        text_.append("# TYPE ").append(name_).append(" ").append(type).append("\n");
    }

    template <class Value>
    void sample(const std::string& label, const std::string& label_value, Value value) {
        line("{" + label + "=\"" + label_value + "\"}", number(value));
    }

    template <class Value>
    void gauge(std::string_view name, std::string_view help, Value value) {
        begin("gauge", name, help);
        line("", number(value));
    }

    void counter(std::string_view name, std::string_view help, std::uint64_t value) {
        begin("counter", name, help);
        line("", number(value));
    }

    void histogram(std::string_view name, std::string_view help, const duration_histogram& durations) {
        begin("histogram", name, help);
        const auto& bounds = duration_histogram::bounds_us;
        std::uint64_t count = 0;
        for (std::size_t i = 0; i < durations.counts.size(); ++i) {
            count += durations.counts[i];
            const std::string bound = i < bounds.size() ? number(std::chrono::microseconds(bounds[i])) : "+Inf";
            line("_bucket{le=\"" + bound + "\"}", number(count));
        }
        line("_sum", number(durations.sum));
        line("_count", number(count));
    }

    std::string take() { return std::move(text_); }

private:
    static std::string number(std::uint64_t value) { return std::to_string(value); }
    static std::string number(std::chrono::duration<double> time) {
        std::array<char, 64> digits{};
        char* const first = digits.data();
        return {first, std::to_chars(first, first + digits.size(), time.count(), std::chars_format::fixed).ptr};
    }

    void line(const std::string& suffix, const std::string& value) { text_ += name_ + suffix + " " + value + "\n"; }

    std::string name_;
    std::string text_;
};

}  // namespace lockstep::detail
