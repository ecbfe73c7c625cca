// Makes the node of a shared_folder from its policies.
#pragma once

#include <lockstep/embed/fitting_policies.hpp>
#include <lockstep/embed/folder_directories.hpp>
#include <lockstep/embed/folder_option_checks.hpp>
#include <lockstep/embed/hosted_folder.hpp>
#include <lockstep/embed/hosting.hpp>
#include <lockstep/node/folder_node.hpp>
#include <lockstep/node/founding_guard.hpp>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

template <folder_policies P>
struct folder_parts {
    folder_parts(asio_runtime& rt, report_handler reports, const node_options& options)
        : streams(rt), kernel(rt.context()), observer{std::move(reports)},
          node(options, rt, fs, streams, kernel, observer) {}

    typename P::file_system fs;
    typename P::byte_streams streams;
    typename P::kernel_events kernel;
    handler_observer observer;
    folder_node<P> node;
};

template <folder_policies P>
class folder_hosting final : public hosting<hosted_folder, folder_parts<P>> {
    using base = hosting<hosted_folder, folder_parts<P>>;

public:
    folder_hosting(asio_runtime& rt, report_handler reports, const node_options& options)
        : base(options.peers.empty() ? "founders" : "peers", rt, std::move(reports), options), rt_(rt),
          options_(options) {}

    void start(unique_function<void(error_code, std::string)> started) override {
        auto checked = [this, tell = std::move(started)](const start_result& why) mutable {
            if (why.code) this->end_start(why, tell);
            else start_node(std::move(tell));
        };
        founding_.check(founding_rules_of(options_, state_path(options_), !options_.peers.empty()), std::move(checked));
    }
    void stop() override {
        founding_.stop();
        base::stop();
    }

    node_status status() override { return this->node().status(); }

    void barrier(duration timeout, call_ptr<barrier_result> passed) override {
        if (std::cmp_greater(barrier_token_.use_count(), hosted_folder::barriers_max))
            return passed->fail(errc::would_block);
        const auto number = this->node().barrier(timeout, [passed, token = barrier_token_](barrier_result result) {
            const errc why = result.why == barrier_failure::late ? errc::timed_out : errc::needs_person;
            const error_code error = result.ok ? error_code() : why;
            passed->complete(error, std::move(result));
        });
        passed->on_cancel = [this, number] { this->node().give_up_barrier(number); };
    }

    void changes(std::uint64_t cursor, call_ptr<folder_changes> reader) override {
        if (std::cmp_greater(reader_token_.use_count(), hosted_folder::readers_max))
            return reader->fail(errc::would_block);
        const auto number = this->node().changes(
            cursor, [reader, token = reader_token_](folder_changes found) { reader->complete({}, std::move(found)); });
        reader->on_cancel = [this, number] { this->node().give_up_changes(number); };
    }

private:
    static constexpr duration ask_peers_interval = std::chrono::seconds(1);

    void start_node(unique_function<void(error_code, std::string)> started) {
        // This blocks the loop, on which nothing else runs yet.
        if (const start_result refused = directories_.create(options_); refused.code) {
            directories_.undo();
            return started(refused.code, name_of(refused.option, {}) + ": " + refused.text);
        }
        base::start([this, tell = std::move(started)](error_code error, std::string text) {
            if (error) directories_.undo();
            else ask_peers();
            tell(error, std::move(text));
        });
    }

    /// The timer needs no cancelling: the runtime stops before the node is destroyed.
    void ask_peers() {
        this->node().ask_peers();
        rt_.schedule(rt_.now() + ask_peers_interval, [this] { ask_peers(); });
    }

    asio_runtime& rt_;
    node_options options_;
    founding_guard<P> founding_{rt_, this->parts().fs, this->parts().streams};
    folder_directories<typename P::file_system> directories_;
    std::shared_ptr<bool> barrier_token_ = std::make_shared<bool>();  ///< each pending barrier holds a copy
    std::shared_ptr<bool> reader_token_ = std::make_shared<bool>();   ///< so does each pending reader of changes
};

template <class Policies>
made_node make_folder(asio_runtime& rt, report_handler reports, const node_options& options) {
    if constexpr (check_folder_policies<Policies>()) {
        if (auto wrong = check_folder_options(options, traits_of<Policies>); !wrong.empty())
            return {nullptr, std::move(wrong)};
        return {std::make_unique<folder_hosting<Policies>>(rt, std::move(reports), options)};
    } else {
        return {};
    }
}

#ifdef LOCKSTEP_COMPILED
extern template made_node make_folder<standard_policies>(asio_runtime&, report_handler, const node_options&);
#endif
#ifdef LOCKSTEP_COMPILED_TLS_FOLDER
extern template made_node make_folder<tls_policies>(asio_runtime&, report_handler, const node_options&);
#endif

}  // namespace lockstep::embed
