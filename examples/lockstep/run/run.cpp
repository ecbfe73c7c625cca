// The command `run`: one node with its log and its admin server, until a signal or a fatal error.
#include "../algorithms.hpp"
#include "../commands.hpp"
#include "../printable.hpp"
#include "../recover.hpp"
#include "../state_place.hpp"
#include "describe_entry.hpp"
#include "first_copy.hpp"
#include "named_group.hpp"
#include "page_commands.hpp"
#include "process_limits.hpp"
#include "run_log.hpp"
#include "run_refusals.hpp"
#include "socket_group.hpp"
#include "spare_memory.hpp"
#include "start_notice.hpp"
#include "state_records.hpp"
#include "user_server.hpp"

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/folder/http/admin_server.hpp>
#include <lockstep/folder/node/report/status_changes.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/asio_streams.hpp>

#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <spdlog/logger.h>

#include <sys/utsname.h>

#include <csignal>
#include <cstdio>

namespace program {
namespace {

spdlog::level::level_enum level_of(lockstep::report::level severity) {
    using level = lockstep::report::level;
    switch (severity) {
        case level::debug: return spdlog::level::debug;
        case level::info: return spdlog::level::info;
        case level::warning: return spdlog::level::warn;
        case level::error: return spdlog::level::err;
        case level::fatal: return spdlog::level::critical;
    }
    return spdlog::level::critical;
}

/// Leaves SIGHUP ignored if it is, as under `nohup`.
void stop_on_hangup(boost::asio::signal_set& signals) {
    if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN) signals.add(SIGHUP);
}

lockstep::admin_hooks hooks_with_members(lockstep::any_folder_node& node, const std::string& directory, bool insecure) {
    lockstep::admin_hooks hooks = lockstep::hooks_of(node, directory);
    hooks.invite = [&node](lockstep::node_id replaces, lockstep::newcomer_role role) {
        lockstep::invite_result made = node.invite(replaces, role);
        if (!made.is_early && !node.status().members.encrypted)
            made.refusal += ": use `lockstep member add`, or first `lockstep secure`";
        return made;
    };
    hooks.change_members = [&node, insecure](lockstep::member_change change, lockstep::duration timeout,
                                             lockstep::unique_function<void(lockstep::change_result)> done) {
        std::string refusal = refusal_of(change, node.status().members.encrypted, insecure);
        if (refusal.empty()) node.change_members(change, timeout, std::move(done));
        else done(lockstep::change_result{lockstep::change_result::what::refused, std::move(refusal)});
    };
    return hooks;
}

class running_node {
public:
    /// `options` are those of `settings`, with the state's place. `directory` is the real path of the directory.
    running_node(const run_settings& settings, const lockstep::node_options& options, std::string directory,
                 run_log& log, start_notice& notice)
        : settings_(settings), directory_(std::move(directory)), is_apart_(!options.state_directory.empty()),
          state_(is_apart_ ? options.state_directory : options.directory + "/.lockstep"), log_(log), notice_(notice),
          node_(
              lockstep::make_folder_node<lockstep::tls_policies>(rt_, options, [this](const auto& r) { observe(r); })),
          admin_(rt_.context(), admin_hooks()), signals_(rt_.context(), SIGTERM, SIGINT), timer_(rt_.context()),
          end_(rt_.context()), notice_timer_(rt_.context()), first_copy_(state_) {}

    /// Returns the exit status.
    int run() {
        if (const std::string lack = check_key_algorithms(); !lack.empty()) {
            if (settings_.node.id == lockstep::no_node || holds_key(state_)) return complain(lack, needs_person);
            write(level::warning, lack + ". Do that before `lockstep secure`");
        }
        if (const std::string why = settings_.node.peers.empty() ? check_forgotten_peers(state_) : ""; !why.empty())
            return complain(why, needs_person);
        was_token_private_ = has_private_token(state_);
        if (const std::string problem = open_ports(); !problem.empty()) return log_.complain(problem);
        if (settings_.log_level == "debug") report_entries();
        const bool is_first_start =
            settings_.node.id == lockstep::no_node && is_apart_ && recorded_directory(state_).empty();
        if (is_first_start) first_size_ = disk_use_of(directory_);
        joins_with_files_ = !settings_.node.join.empty() && !holds_state(state_) && has_users_files(directory_);
        stop_on_hangup(signals_);
        await_signal();
        node_->start([this](const lockstep::start_result& result) { result.code ? refused(result) : started(); });
        if (notice_.is_awaited()) tell_systemd();
        rt_.run();
        admin_.stop();
        if (users_) users_->stop();
        node_->stop();
        return code_;
    }
    /// Whether the node has stopped only to take a new disk id, or to give up an edit whose content is gone.
    bool starts_again() const {
        const lockstep::error_code why = node_->failure();
        return (why == lockstep::errc::rolled_back || why == lockstep::errc::no_content) && !is_stopping_;
    }

private:
    using level = lockstep::report::level;
    /// A failed node has this long to send its last answers, such as that to its own removal.
    static constexpr std::chrono::milliseconds last_answers_max{100};

    lockstep::admin_hooks admin_hooks() {
        lockstep::admin_hooks hooks = hooks_with_members(*node_, directory_, settings_.insecure);
        // Until a node knows its members, only its options and its state tell whether they have keys.
        const bool starts_open = settings_.node.id != lockstep::no_node && !holds_key(state_);
        hooks.is_open_cluster = [this, starts_open] {
            const lockstep::members_status members = node_->status().members;
            return members.list.empty() ? starts_open : !members.encrypted;
        };
        hooks.status = [this, of_node = std::move(hooks.status)]() mutable {
            lockstep::node_status status = of_node();
            for (const named_group* group : {&admin_group_, &user_group_})
                if (group->is_awaited()) status.warnings.push_back(group->warning());
            return status;
        };
        return hooks;
    }

    /// Checks the ports before the node creates any files. Returns an error message, or nothing.
    std::string open_ports() {
        for (const std::string& name : settings_.admin_hosts) admin_.allow_host(name);
        if (const auto& port = settings_.admin)
            if (auto listening = admin_.listen(port->host, port->port); !listening)
                return "--admin " + port->text() + ": " + listening.error().message();
        admin_.serve_status_page(page_editor());
        if (const auto& port = settings_.metrics) {
            lockstep::admin_hooks hooks;
            hooks.status = [this] { return node_->status(); };
            metrics_ = std::make_unique<lockstep::admin_server>(rt_.context(), std::move(hooks));
            if (auto listening = metrics_->listen_for_metrics(port->host, port->port); !listening)
                return "--metrics " + port->text() + ": " + listening.error().message();
        }
        if (settings_.node.listen.empty()) return {};
        const lockstep::error_code why = try_listen(settings_.node.listen);
        // A learner starts without its address. Only the node can tell whether it is one.
        if (!why || (lockstep::is_absent_address(why) && holds_state(state_))) return {};
        return "--listen " + settings_.node.listen + ": " + why.message();
    }

    lockstep::error_code try_listen(const std::string& address) {
        lockstep::asio_streams probe(rt_);
        const auto free = probe.listen(address, [](const auto&) {});
        return free ? lockstep::error_code() : free.error();
    }

    /// A click must not destroy anything. So a node that keeps no old contents takes no edits from its page.
    lockstep::page_editor page_editor() {
        const lockstep::history::options& kept = settings_.node.history;
        if (kept.age == lockstep::duration::zero() || kept.bytes_max == 0u) return {};
        return [this](const lockstep::page_edit& edit, page_commands::result_taker done) {
            std::vector<std::string> words = command_for(edit, directory_);
            std::string line = "the page asks for: lockstep";
            for (const std::string& word : words) line += " " + shell_word(word);
            write(level::info, line);
            page_commands_.run(std::move(words), std::move(done));
        };
    }

    void report_entries() {
        node_->on_applied([this](const lockstep::raft::entry& entry, const lockstep::folder::tree& tree) {
            if (const std::string text = describe_entry(entry, tree); !text.empty()) write(level::debug, text);
        });
    }

    void refused(const lockstep::start_result& result) {
        std::string text =
            option_prefix(result.option, settings_.node) + result.text + advice_for(result.kind, directory_);
        const bool lacks_marker =
            result.option == lockstep::start_option::directory && result.code == lockstep::errc::not_found;
        if (lacks_marker && settings_.node.id == lockstep::no_node)
            text += " To start afresh there, run " + leave_command(directory_);
        if (result.code == lockstep::errc::foreign_owner) text += foreign_owner_advice;
        fail(text, is_lasting(result));
    }

    void started() {
        log_.set_prefix("node " + std::to_string(node_->status().id.value));
        if (auto recorded = is_apart_ ? record_directory(state_, directory_) : lockstep::result<>(); !recorded)
            write(level::warning, "cannot write " + state_ + "/" + std::string(directory_record_name) + ": " +
                                      recorded.error().message());
        if (auto recorded = record_peers(state_, settings_.node.peers); !recorded)
            write(level::warning, "cannot write " + state_ + "/peer-addresses: " + recorded.error().message());
        if (auto token = provide_token(state_, was_token_private_)) admin_.set_token(std::move(*token));
        else
            write(level::warning, "cannot write " + state_ + "/token: " + token.error().message() +
                                      ". Only the Unix socket answers the requests that need it");
        if (auto listening = admin_.listen_in(state_); !listening) {
            const std::string why = "cannot create a socket in " + state_ + ": " + listening.error().message();
            if (!settings_.admin)
                return fail(why + ". Give the node an --admin address, or move its state to another disk");
            write(level::warning, why + ". Commands reach this node only with --admin, and cannot invite");
        }
        for (const named_group* group : {&admin_group_, &user_group_})
            if (group->is_awaited()) write(level::warning, group->warning());
        serve_admins();
        serve_users();
        if (settings_.found_on_request) std::remove(founding_request(state_).c_str());
        if (joins_with_files_) tell_fate_of_files();
        if (first_size_) tell_state_place();
        const bool has_joined = !settings_.node.join.empty() || node_->status().members.list.size() > 1;
        if (first_size_ && has_joined) first_copy_.begin(rt_.now());
        if (settings_.node.owners != lockstep::owner_matching::off && !may_lease_all_files())
            write(level::warning,
                  "--owners without the capability CAP_LEASE: the node cannot tell whether other users' "
                  "files are open, and keeps each replaced version for a day");
        is_serving_ = true;
        watch();
        write(level::info, serving_text());
    }

    void serve_admins() {
        if (!admin_group_.number()) return;
        const ::gid_t group = *admin_group_.number();
        admin_.allow_users([group](int connection) { return is_from_group(connection, group); });
        if (auto shared = share_socket(state_, group); !shared)
            write(level::warning, "--admin-group: cannot give the socket to that group: " + shared.error().message());
        if (is_apart_) (void)share_state_path(directory_, group);  // without it, members name the state with -C
    }

    void serve_users() {
        if (user_group_.is_awaited()) return remove_user_socket(directory_);  // as of a run that was killed
        if (const auto group = user_group_.number()) {
            const auto listening = users_.emplace(rt_, *node_, directory_, *group).listen();
            if (listening) return;
            write(level::warning, "--user-group: cannot give that group a socket in " + directory_ +
                                      "/.lockstep: " + listening.error().message() +
                                      ". The node's user must be root, be a member of the group, or have CAP_CHOWN");
        }
        close_to_users(directory_);
    }

    bool has_appeared(named_group& group) {
        if (!group.look_again()) return false;
        write(level::info, group.option_text() + ": the group is known now");
        return true;
    }

    /// The group loses its way to the socket whenever the node narrows `.lockstep`, or makes it again.
    void share_again(::gid_t group) {
        if (std::exchange(is_sharing_, true)) return;
        auto share = [group, is_apart = is_apart_, state = state_, directory = directory_] {
            return is_apart ? share_state_path(directory, group) : share_socket(state, group);
        };
        lockstep::offload(rt_, lockstep::lane::files, std::move(share),
                          [this](const lockstep::result<>&) { is_sharing_ = false; });
    }

    void tell_fate_of_files() {
        if (const std::string text = fate_of_files(node_->status()); !text.empty()) write(level::info, text);
    }

    void tell_state_place() {
        if (node_->kind() == lockstep::member_kind::witness)
            return write(level::info, "this witness keeps its key and its log in " + state_);
        write(level::info, "this node keeps its key, its log and spare copies of files in " + state_);
        if (auto warning = room_warning(state_, *first_size_); !warning.empty()) write(level::warning, warning);
    }

    std::string serving_text() {
        std::string listen = settings_.node.listen;
        const lockstep::node_status status = node_->status();
        // Without --listen, a node that has peers listens at the address that they know.
        for (const lockstep::member_status& member : status.members.list)
            if (listen.empty() && member.id == status.id && !status.peers.empty()) listen = member.address;
        if (!listen.empty() && lockstep::is_absent_address(try_listen(listen))) listen.clear();
        return "serving " + settings_.node.directory + ": " +
               (listen.empty() ? "not listening for other nodes" : "listening for other nodes on " + listen) +
               (!settings_.admin
                    ? ""
                    : (listen.empty() ? ", only" : ",") + (" for admin requests on " + settings_.admin->text()));
    }

    /// Each second, logs the problems that began or ended.
    void watch() {
        const lockstep::node_status status = node_->status();
        for (const lockstep::report& change : changes_.update(status, rt_.now())) observe(change);
        for (const lockstep::report& progress : first_copy_.update(status, rt_.now())) observe(progress);
        if (has_appeared(admin_group_)) serve_admins();
        if (has_appeared(user_group_)) serve_users();
        if (const auto group = admin_group_.number()) share_again(*group);
        if (users_) users_->repair();
        const lockstep::time_point next = lockstep::next_multiple(rt_.now(), std::chrono::seconds(1));
        timer_.expires_at(std::chrono::steady_clock::time_point(next.time_since_epoch()));
        timer_.async_wait([this](lockstep::error_code cancelled) {
            if (!cancelled && code_ == 0) watch();
        });
    }

    /// Repeats until the node counts as started. A node that fails or stops before that never does.
    void tell_systemd() {
        notice_timer_.expires_after(start_notice::interval);
        notice_timer_.async_wait([this](lockstep::error_code cancelled) {
            if (cancelled || code_ != 0 || is_stopping_) return;
            if (const auto warning = notice_.update(node_->status(), is_serving_, rt_.now())) observe(*warning);
            if (notice_.is_awaited()) tell_systemd();
        });
    }

    /// A leader hands over before it stops. A second signal does not wait for that.
    void await_signal() {
        signals_.async_wait([this](lockstep::error_code cancelled, int) {
            if (cancelled) return;
            write(level::info, "stopping");
            is_stopping_ = true;
            node_->hand_over([this] { rt_.stop(); });
            await_second_signal();
        });
    }

    /// SIGHUP does not count, since a closed terminal often sends two.
    void await_second_signal() {
        signals_.async_wait([this](lockstep::error_code cancelled, int number) {
            if (!cancelled && number == SIGHUP) await_second_signal();
            else rt_.stop();
        });
    }

    void observe(const lockstep::report& r) {
        const std::string text = r.text + advice_for(r.kind, directory_);
        if (r.severity != level::fatal) return write(r.severity, text);
        if (!starts_again()) return fail(text, is_lasting(node_->failure()));
        write(level::warning, text);
        rt_.stop();
    }

    void write(level severity, const std::string& text) { log_.lines().log(level_of(severity), "{}", printable(text)); }

    void fail(const std::string& why, bool lasts = false) {
        code_ = log_.complain(why);
        if (lasts) code_ = needs_person;
        admin_.stop();
        if (users_) users_->stop();
        end_.expires_after(last_answers_max);
        end_.async_wait([this](lockstep::error_code) { rt_.stop(); });
    }

    const run_settings& settings_;
    std::string directory_;
    bool is_apart_;
    std::string state_;
    run_log& log_;
    start_notice& notice_;
    named_group admin_group_{"--admin-group", settings_.admin_group};
    named_group user_group_{"--user-group", settings_.user_group};
    lockstep::asio_runtime rt_;
    std::unique_ptr<lockstep::any_folder_node> node_;
    spare_memory memory_{rt_};
    lockstep::admin_server admin_;
    std::optional<user_server> users_;
    page_commands page_commands_{rt_.context(), state_};
    /// A server of its own, so that connections from the network cannot displace those of commands.
    std::unique_ptr<lockstep::admin_server> metrics_;
    boost::asio::signal_set signals_;
    boost::asio::steady_timer timer_;  ///< of watch()
    boost::asio::steady_timer end_;
    boost::asio::steady_timer notice_timer_;
    lockstep::status_changes changes_;
    first_copy first_copy_;
    std::optional<std::uint64_t> first_size_;  ///< at the first start: the disk use of the directory
    bool joins_with_files_ = false;
    bool was_token_private_ = false;
    bool is_serving_ = false;
    bool is_sharing_ = false;  ///< a job of share_again() runs
    int code_ = 0;
    bool is_stopping_ = false;
};

/// A disk that is mounted late may still bring a state that is missing.
bool lacks_state(const std::string& directory, const lockstep::node_options& options) {
    return find_state(directory).kind == found_state::what::gone && !holds_state(options.state_directory);
}

int run_to_end(const run_settings& settings, const lockstep::node_options& options, const std::string& directory,
               run_log& log) {
    start_notice notice;
    for (;;) {
        running_node node(settings, options, directory, log, notice);
        const int code = node.run();
        if (!node.starts_again()) return code;
    }
}

}  // namespace

int run(run_settings settings) {
    // With these signals ignored, a write to a closed connection or past the file size limit returns an error. The node
    // can then name the peer or file.
    for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_IGN);
    use_process_limits(settings.node);
    lockstep::node_options options = settings.node;
    options.names = names_of_options();
    if (::utsname machine{}; ::uname(&machine) == 0) options.machine_name = machine.nodename;
    if (auto made = options.cluster.empty() ? lockstep::result<>() : make_directory_of_new_node(options); !made)
        return complain("cannot create " + options.directory + ": " + made.error().message());
    const auto directory = real_directory(options.directory);
    if (!directory)
        return complain(option_prefix(lockstep::start_option::directory, options) + options.directory + ": " +
                        directory.error().message());
    if (const std::string problem = place_state(*directory, options); !problem.empty())
        return complain(problem, lacks_state(*directory, options) ? 1 : needs_person);
    if (settings.found_on_request && founds_unasked(options))
        return complain("this node belongs to no cluster. Give it an invitation with --join, or let it found a new "
                        "cluster: touch " +
                            shell_word(founding_request(options.state_directory)),
                        needs_person);
    run_log log(options.id == lockstep::no_node ? "node" : "node " + std::to_string(options.id.value),
                settings.log_level);
    return log.end(run_to_end(settings, options, *directory, log));
}

}  // namespace program
