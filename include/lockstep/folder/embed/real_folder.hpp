// Implements any_folder_node: a folder_node on the real system, together with its policy objects.
#pragma once

#include <lockstep/cluster/embed/fitting_policies.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>
#include <lockstep/folder/node/folder_node.hpp>

namespace lockstep {
namespace embed {

template <folder_policies P>
class real_folder final : public any_folder_node {
public:
    real_folder(asio_runtime& rt, node_options options, report_handler reports)
        : rt_(rt), streams_(rt), kernel_(rt.context()), observer_{std::move(reports)},
          node_(std::move(options), rt, fs_, streams_, kernel_, observer_) {}

    void start(unique_function<void(start_result)> started) override {
        node_.start([this, tell = std::move(started)](start_result outcome) {
            if (!outcome.code) keep_asking_peers();
            tell(std::move(outcome));
        });
    }
    void stop() override {
        alive_.end();
        node_.stop();
    }
    void hand_over(unique_function<void()> done) override { node_.hand_over(std::move(done)); }
    error_code failure() const override { return node_.failure(); }
    node_status status() const override { return node_.status(); }
    member_kind kind() const override { return node_.kind(); }
    void ask_peers() override { node_.ask_peers(); }

    std::uint64_t barrier(duration timeout, unique_function<void(barrier_result)> done, barrier_scope scope,
                          const covered_edits& edits) override {
        return node_.barrier(timeout, std::move(done), scope, edits);
    }
    void give_up_barrier(std::uint64_t number) override { node_.give_up_barrier(number); }
    std::uint64_t changes(std::uint64_t cursor, unique_function<void(folder_changes)> done) override {
        return node_.changes(cursor, std::move(done));
    }
    void give_up_changes(std::uint64_t number) override { node_.give_up_changes(number); }
    void why(std::string path, unique_function<void(path_explanation)> done) override {
        node_.why(std::move(path), std::move(done));
    }
    std::size_t decide_removals(const std::string& path, removal_choice choice) override {
        return node_.decide_removals(path, choice);
    }
    result<> untrack(const std::string& path) override { return node_.untrack(path); }
    result<std::size_t> release(const std::string& path) override { return node_.release(path); }
    result<> withhold() override { return node_.withhold(); }
    result<> announce_rights(const std::string& path, std::optional<sync::rights_announcement> rights) override {
        return node_.announce_rights(path, std::move(rights));
    }
    lockstep::history::reader& history() override { return node_.history(); }
    lock_service& locks() override { return node_.locks(); }
    result<std::shared_ptr<verification>> verify(const std::string& path) override { return node_.verify(path); }

    invite_result invite(node_id replaces, newcomer_role role) override { return node_.invite(replaces, role); }
    std::uint64_t change_members(const member_change& change, duration timeout,
                                 unique_function<void(change_result)> done) override {
        return node_.change_members(change, timeout, std::move(done));
    }
    void give_up_change(std::uint64_t number) override { node_.give_up_change(number); }
    void on_applied(std::function<void(const raft::entry&, const folder::tree&)> hook) override {
        node_.on_applied = std::move(hook);
    }

private:
    static constexpr duration ask_peers_interval = std::chrono::seconds(1);

    void keep_asking_peers() {
        if (node_.failure()) return;
        node_.ask_peers();
        rt_.schedule(next_multiple(rt_.now(), ask_peers_interval), alive_.guard([this] { keep_asking_peers(); }));
    }

    asio_runtime& rt_;
    typename P::file_system fs_;
    typename P::byte_streams streams_;
    typename P::kernel_events kernel_;
    handler_observer observer_;
    folder_node<P> node_;
    lifetime alive_;
};

}  // namespace embed

template <class Policies>
std::unique_ptr<any_folder_node> make_folder_node(asio_runtime& rt, node_options options, report_handler reports) {
    return std::make_unique<embed::real_folder<Policies>>(rt, std::move(options), std::move(reports));
}

}  // namespace lockstep
