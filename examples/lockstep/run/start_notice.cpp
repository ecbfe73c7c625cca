#include "start_notice.hpp"

#include "../printable.hpp"
#include "first_copy.hpp"

#include <lockstep/os/descriptor.hpp>

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <system_error>
#include <utility>

namespace program {
namespace {

/// systemd ends a start once the node has been silent for this long, and TimeoutStartSec has passed.
constexpr std::chrono::microseconds notice_silence_max = std::chrono::seconds(90);

/// A name that begins with `@` is in the abstract namespace.
std::error_code send_notice(const std::string& socket_name, const std::string& text) {
    ::sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (socket_name.size() > sizeof address.sun_path) return std::make_error_code(std::errc::filename_too_long);
    socket_name.copy(address.sun_path, socket_name.size());
    if (socket_name.starts_with('@')) address.sun_path[0] = '\0';
    const auto size = static_cast<::socklen_t>(offsetof(::sockaddr_un, sun_path) + socket_name.size());
    const lockstep::os::descriptor sender(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!sender) return {errno, std::generic_category()};
    if (::sendto(sender.get(), text.data(), text.size(), 0, reinterpret_cast<const ::sockaddr*>(&address), size) < 0)
        return {errno, std::generic_category()};
    return {};
}

/// Asks less than `/readyz`: programs do not need the node's vote, which may depend on a node that is away.
/// The node names its role only when it lacks nothing else.
bool has_repaired_files(const lockstep::node_status& status) {
    if (status.kind == lockstep::member_kind::witness) return true;
    const std::string& lack = status.stand_in_waits_for;
    return status.works() && (lack.empty() || lack == "its vote" || lack == "its removal");
}

/// Whether the repair goes on without anybody's help. A first copy does not count, since it may take hours.
bool is_repairing_files(const lockstep::node_status& status, bool is_serving) {
    const bool is_starting = status.state_kind == lockstep::node_state::starting;
    // A node that has its id is opening its state. One without an id waits for the nodes that admit it.
    if (!is_serving) return is_starting && status.id != lockstep::no_node;
    if (status.leader == lockstep::no_node || is_joining(status)) return false;
    const bool may_need_person = status.held.count != 0 || status.damaged.count != 0;
    return (is_starting || status.works()) && !may_need_person;
}

std::string awaited_at_start(const lockstep::node_status& status) {
    if (status.leader != lockstep::no_node && is_joining(status)) return "its first copy";
    return status.waiting_for.empty() ? status.stand_in_waits_for : status.waiting_for;
}

}  // namespace

start_notice::start_notice() {
    if (const char* const name = std::getenv("NOTIFY_SOCKET")) socket_name_ = name;
}

std::optional<lockstep::report> start_notice::update(const lockstep::node_status& status, bool is_serving,
                                                     lockstep::time_point now) {
    using level = lockstep::report::level;
    if (!began_) began_ = waits_since_ = now;
    if (is_repairing_files(status, is_serving)) waits_since_ = now;
    const bool is_repaired = is_serving && has_repaired_files(status);
    const bool is_late = now - waits_since_ >= wait_max || now - *began_ >= start_max;
    if (!is_repaired && !is_late) {
        // The next call makes up for a datagram that is lost.
        (void)send_notice(socket_name_, "EXTEND_TIMEOUT_USEC=" + std::to_string(notice_silence_max.count()) +
                                            "\nSTATUS=waiting for " + printable(awaited_at_start(status)));
        return std::nullopt;
    }

    const std::error_code error = send_notice(socket_name_, "READY=1\nSTATUS=");
    if (error == std::errc::resource_unavailable_try_again) return std::nullopt;  // systemd's queue is full
    const std::string name = std::exchange(socket_name_, {});
    if (error)
        return lockstep::report{level::warning, "cannot tell systemd that this node has started: NOTIFY_SOCKET " +
                                                    name + ": " + error.message()};
    if (is_repaired) return std::nullopt;
    return lockstep::report{level::warning, "services that are ordered after this node start now, although its files "
                                            "may not be up to date: it still waits for " +
                                                awaited_at_start(status)};
}

}  // namespace program
