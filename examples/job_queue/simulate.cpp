// Runs workers.hpp in the simulator, with models of its clients and of the web site.
#include "workers.hpp"

#include <sim/check_workers.hpp>

#include <charconv>
#include <iostream>
#include <map>
#include <span>
#include <string_view>

namespace {

using namespace jobs;
using lockstep::sim::process;

constexpr std::uint64_t jobs_per_client = 25;

/// All that survives the crash of a node.
struct outside {
    struct client {
        std::optional<lockstep::client_id> session;
        std::uint64_t answered = 0;
    };
    struct page {
        lockstep::term fence;
        std::uint64_t shown = 0, newest = 0;  ///< ids of jobs
    };
    std::map<lockstep::node_id, client> clients;
    std::map<std::string, page> pages;
    std::map<std::string, std::uint64_t> published;  ///< the job of each text
};

/// After a crash of its node, the client repeats its unanswered request.
asio::awaitable<void> run_client(node_type& node, outside::client& client, process& self, planted_bugs bugs) {
    if (!client.session) client.session = co_await open_session(node);
    while (client.answered < jobs_per_client) {
        const lockstep::request_id request{*client.session, client.answered + 1};
        const std::string text = "text " + std::to_string(self.id().value) + "." + std::to_string(request.number);
        const queue::command c = submit{request.number % 2 == 0 ? "home" : "shop", text};
        co_await add_job(node, request, c, bugs);
        ++client.answered;
        co_await sleep_for(std::chrono::milliseconds(self.random().below(1200)));
    }
}

asio::awaitable<void> run_node(node_type& node, outside& out, process& self, planted_bugs bugs) {
    const publisher publish = [&out, &self](const job& j, lockstep::term fence) {
        outside::page& page = out.pages[j.page];
        if (fence < page.fence) return;
        page = {fence, j.id, std::max(page.newest, j.id)};
        out.published[j.text] = j.id;
        self.note("publishes job " + std::to_string(j.id) + " on " + j.page);
    };
    start_workers(node, publish, bugs);
    return run_client(node, out.clients[self.id()], self, bugs);
}

bool repeats_another(const job& j, const queue& q, const outside& out) {
    const bool was_published = out.published.contains(j.text) && out.published.at(j.text) != j.id;
    return was_published || std::ranges::count(q.waiting, j.text, &job::text) > 1;
}

/// Empty if all is well.
std::string find_mistake(const queue& q, const outside& out) {
    if (!q.waiting.empty() && repeats_another(q.waiting.back(), q, out))
        return "\"" + q.waiting.back().text + "\" was queued twice";
    for (const auto& [name, page] : out.pages)
        if (page.shown < page.newest)
            return name + " went back from job " + std::to_string(page.newest) + " to " + std::to_string(page.shown);
    return {};
}

bool is_all_published(const queue& q, const outside& out) {
    return q.waiting.empty() && out.published.size() == 3 * jobs_per_client;
}

bool parse_number(std::string_view text, std::uint64_t& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

int main(int argc, char** argv) {
    planted_bugs bugs;
    lockstep::sim::service_test<queue, outside> test;
    test.run = [&](lockstep::cluster<queue>& node, outside& out, process& p) { return run_node(node, out, p, bugs); };
    test.holds = find_mistake;
    test.eventually = is_all_published;

    for (const std::string_view argument : std::span(argv + 1, argv + argc)) {
        if (argument == "--retry-without-session") {
            bugs.retry_without_session = true;
        } else if (argument == "--work-without-fence") {
            bugs.work_without_fence = true;
        } else if (!parse_number(argument, test.seeds)) {
            std::cerr
                << "usage: lockstep-job-queue-simulate [--retry-without-session] [--work-without-fence] [SEEDS]\n";
            return 2;
        }
    }
    const lockstep::sim::machine_report report = lockstep::sim::check_service(test);
    std::cout << report.text << '\n';
    return report.passed ? 0 : 1;
}
