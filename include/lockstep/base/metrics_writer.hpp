// Writes metrics in the text format of Prometheus. Each name gets the prefix "lockstep_".
#pragma once

#include <lockstep/base/duration_histogram.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Escapes nothing, so a label must never hold a user's text.
class metrics_writer {
public:
    /// Begins or resumes the metric that the following samples belong to. The text keeps its samples together.
    void begin(std::string_view type, std::string_view name, std::string_view help) {
        const std::string full = "lockstep_" + std::string(name);
        current_ = static_cast<std::size_t>(std::ranges::find(metrics_, full, &metric::name) - metrics_.begin());
        if (current_ < metrics_.size()) return;
        metrics_.push_back({full, {}});
        std::string& text = metrics_.back().text;
        text.append("# HELP ").append(full).append(" ").append(help).append("\n");
        text.append("# TYPE ").append(full).append(" ").append(type).append("\n");
    }

    /// Gives all following samples this label, in place of that of an earlier call.
    void label_all(const std::string& label, const std::string& value) { common_label_ = label_text(label, value); }

    template <class Value>
    void sample(const std::string& label, const std::string& label_value, Value value) {
        line("", number(value), label_text(label, label_value));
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
            line("_bucket", number(count), label_text("le", bound));
        }
        line("_sum", number(durations.sum));
        line("_count", number(count));
    }

    std::string take() {
        std::string text;
        for (const metric& each : std::exchange(metrics_, {})) text += each.text;
        return text;
    }

private:
    struct metric {
        std::string name;
        std::string text;
    };

    static std::string label_text(const std::string& label, const std::string& value) {
        return label + "=\"" + value + "\"";
    }
    static std::string number(std::uint64_t value) { return std::to_string(value); }
    static std::string number(std::chrono::duration<double> time) {
        std::array<char, 64> digits{};
        char* const first = digits.data();
        return {first, std::to_chars(first, first + digits.size(), time.count(), std::chars_format::fixed).ptr};
    }

    void line(std::string_view suffix, const std::string& value, const std::string& label = {}) {
        const std::string labels = common_label_ + (common_label_.empty() || label.empty() ? "" : ",") + label;
        auto& [name, text] = metrics_.at(current_);
        text.append(name).append(suffix);
        if (!labels.empty()) text.append("{").append(labels).append("}");
        text.append(" ").append(value).append("\n");
    }

    std::vector<metric> metrics_;
    std::size_t current_ = 0;
    std::string common_label_;
};

}  // namespace lockstep::detail
