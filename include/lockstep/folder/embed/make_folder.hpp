// Makes the node of a shared_folder from its policies.
#pragma once

#include <lockstep/cluster/embed/fitting_policies.hpp>
#include <lockstep/cluster/embed/hosting.hpp>
#include <lockstep/cluster/embed/plain_links.hpp>
#include <lockstep/cluster/node/state/founding_guard.hpp>
#include <lockstep/folder/embed/default_state.hpp>
#include <lockstep/folder/embed/folder_directories.hpp>
#include <lockstep/folder/embed/folder_option_checks.hpp>
#include <lockstep/folder/embed/hosted_folder.hpp>
#include <lockstep/folder/embed/real_folder.hpp>

#include <concepts>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::embed {

struct owned_folder {
    explicit owned_folder(std::unique_ptr<any_folder_node> made) : owner(std::move(made)) {}
    std::unique_ptr<any_folder_node> owner;
    any_folder_node& node = *owner;
};

/// Before the node starts, checks that it may found a cluster, and creates its directories.
template <folder_policies P>
class folder_hosting final : public hosting<hosted_folder, owned_folder> {
public:
    /// `has_default_state`: choose_state_directory() has set the option.
    folder_hosting(asio_runtime& rt, report_handler reports, const node_options& options, bool has_default_state)
        : hosting(options.peers.empty() ? "founders" : "peers", make_folder_node<P>(rt, options, std::move(reports))),
          rt_(rt), options_(options), has_default_state_(has_default_state), streams_(rt) {}

    any_folder_node& face() override { return node(); }
    void start(unique_function<void(error_code, std::string)> started) override {
        if (!options_.cluster.empty()) return start_node(std::move(started));  // its probes decide who founds
        auto checked = [this, tell = std::move(started)](const start_result& why) mutable {
            if (why.code) end_start(why, tell);
            else start_node(std::move(tell));
        };
        founding_.check(founding_rules_of(options_, state_path(options_), !options_.peers.empty()), std::move(checked));
    }
    hosted_locks& locks() override { return locks_; }
    void lock(const lock_options& wanted, const call_ptr<folder_lock>& c) override {
        locks_.lock(wanted, c);
        if (lock_timer_ == 0) keep_locks();
    }
    void stop() override {
        rt_.cancel(std::exchange(lock_timer_, 0));
        server.reset();
        founding_.stop();
        hosting::stop();
    }

private:
    void keep_locks() {
        locks_.turn();
        lock_timer_ =
            locks_.empty() ? 0 : rt_.schedule(rt_.now() + hosted_locks::turn_interval, [this] { keep_locks(); });
    }

    void start_node(unique_function<void(error_code, std::string)> started) {
        // This blocks the loop, on which nothing else runs yet.
        if (const start_result refused = directories_.create(options_); refused.code) {
            directories_.undo();
            return started(refused.code, name_of(refused.option, {}) + ": " + refused.text);
        }
        hosting::start([this, tell = std::move(started)](error_code error, std::string text) {
            if (error) directories_.undo();
            else place = folder_place{&rt_, options_.directory, state_path(options_)};
            // The node works without this record, which each start tries to write.
            if (!error && has_default_state_)
                (void)state_place::record_directory(options_.state_directory,
                                                    future_real_directory(options_.directory));
            tell(error, std::move(text));
        });
    }

    asio_runtime& rt_;
    node_options options_;
    bool has_default_state_;
    typename P::file_system fs_;
    typename P::byte_streams streams_;
    founding_guard<P> founding_{rt_, fs_, streams_};
    folder_directories<typename P::file_system> directories_;
    hosted_locks locks_{node().locks()};
    timer_id lock_timer_ = 0;
};

template <class Policies>
made_node make_folder(asio_runtime& rt, report_handler reports, const node_options& options) {
    if constexpr (check_folder_policies<Policies>()) {
        if (auto wrong = check_folder_options(options, traits_of<Policies>); !wrong.empty())
            return {nullptr, std::move(wrong)};
        using file_system_type = typename Policies::file_system;
        node_options placed = options;
        const bool needs_place = options.id == no_node && options.state_directory.empty();
        if (needs_place && std::derived_from<file_system_type, os::posix_file_system>)
            if (start_result why = choose_state_directory(placed); why.code)
                return {nullptr, std::move(why.text), {}, why.code};
        const bool guards_links = traits_of<Policies>.uses_tcp && !options.insecure;
        if (guards_links)
            if (auto wrong = check_plain_links<file_system_type>(rt.context(), placed, state_path(placed));
                !wrong.empty())
                return {nullptr, std::move(wrong)};
        auto node = std::make_unique<folder_hosting<Policies>>(rt, std::move(reports), placed,
                                                               placed.state_directory != options.state_directory);
        if (guards_links && options.id != no_node) node->refusal_of_address = &refusal_of_plain_peer;
        return {std::move(node)};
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
