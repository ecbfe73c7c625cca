// Runs the clients and the workers in the simulator, with a model of the web site.
#include "client.hpp"
#include "workers.hpp"

#include <sim/check_service.hpp>

#include <boost/asio/experimental/awaitable_operators.hpp>

#include <charconv>
#include <iostream>
#include <map>
#include <span>
#include <string_view>

namespace {

using namespace jobs;
using lockstep::sim::process;
using remote = lockstep::sim::remote<queue>;

constexpr std::uint64_t clients = 3, jobs_per_client = 25;

struct planted_bugs {
    bool retry_without_session = false;
    bool work_without_fence = false;
};

/// All that survives the crash of a node.
struct outside {
    struct page {
        lockstep::term fence;
        std::uint64_t shown = 0, newest = 0;  ///< ids of jobs
    };
    std::map<lockstep::node_id, backlog> copies;  ///< of each client
    std::map<std::string, page> pages;
    std::map<std::string, std::uint64_t> published;  ///< the job of each text
};

/// The planted bug: a protocol that does not pass the session on.
struct without_sessions {
    remote& service;

    const std::vector<lockstep::node_id>& nodes() const { return service.nodes(); }
    auto call(lockstep::node_id to, lockstep::duration limit, const auto& request) {
        return service.call(to, limit, request);
    }
    auto call(lockstep::node_id to, lockstep::duration limit, const apply_request& request) {
        return service.call(to, limit, [c = request.command](node_type& node) {
            return node.async_apply(c, node_limit, asio::use_awaitable);
        });
    }
};

asio::awaitable<void> submit_jobs(auto& me, process& self) {
    for (std::uint64_t number = 1; number <= jobs_per_client; ++number) {
        const std::string text = "text " + std::to_string(self.id().value) + "." + std::to_string(number);
        const queue::command c = submit{number % 2 == 0 ? "home" : "shop", text};
        co_await me.apply(c);
        co_await sleep_for(std::chrono::milliseconds(self.random().below(1200)));
    }
}

asio::awaitable<void> watch_jobs(auto& me, backlog& copy) {
    for (;;) co_await me.update(copy);
}

template <class Service>
asio::awaitable<void> run_client(Service service, outside& out, process& self) {
    using namespace asio::experimental::awaitable_operators;
    client me(service);
    co_await (submit_jobs(me, self) && watch_jobs(me, out.copies[self.id()]));
}

asio::awaitable<void> run_node(node_type& node, outside& out, process& self, planted_bugs bugs) {
    const publisher publish = [&out, &self, bugs](const job& j, lockstep::term fence) {
        outside::page& page = out.pages[j.page];
        if (fence < page.fence && !bugs.work_without_fence) return;
        page = {fence, j.id, std::max(page.newest, j.id)};
        out.published[j.text] = j.id;
        self.note("publishes job " + std::to_string(j.id) + " on " + j.page);
    };
    start_workers(node, publish);
    co_await node.async_stopped(asio::use_awaitable);
}

/// A copy that is as far as the queue must show the same jobs.
bool is_wrong(const backlog& copy, const queue& q) {
    return copy.cursor == q.changes.cursor() && !std::ranges::equal(copy.waiting, q.waiting, {}, {}, &job::id);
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
    for (const auto& [id, copy] : out.copies)
        if (is_wrong(copy, q)) return "client " + std::to_string(id.value) + " sees other jobs than the queue has";
    return {};
}

bool is_all_published(const queue& q, const outside& out) {
    const auto is_current = [&q](const auto& copy) { return copy.second.cursor == q.changes.cursor(); };
    return q.waiting.empty() && out.published.size() == clients * jobs_per_client &&
           std::ranges::all_of(out.copies, is_current);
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
    test.clients = clients;
    test.client = [&](remote& service, outside& out, process& p) {
        return bugs.retry_without_session ? run_client(without_sessions{service}, out, p)
                                          : run_client<remote&>(service, out, p);
    };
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
