// The state directory of a `replicated` state machine, or of a machine_node. Locks the directory against other
// processes, and reads and writes the identity file. state_directory.hpp is the counterpart for folder_node. Blocking:
// runs outside the event loop.
#pragma once

#include <lockstep/base/thin_shared.hpp>
#include <lockstep/codec/state.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/member/member_options.hpp>
#include <lockstep/member/start_result.hpp>
#include <lockstep/node/copied_state.hpp>
#include <lockstep/node/member_files.hpp>
#include <lockstep/node/state_files.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep {

/// An empty file that marks the directory of a machine_node.
inline constexpr std::string_view machine_file_name = "machine";

struct member_state_options {
    node_id id;
    std::string directory;
    bool moved = false;  ///< the option state_moved
    bool is_of_machine = false;
};

template <file_system FileSystem>
class member_state {
public:
    struct opened {
        start_result trouble;
        std::shared_ptr<member_state> state;
        report copied;  ///< a warning if the state directory is a copy; otherwise empty

        /// Precondition: there is no trouble.
        member_start start() const {
            member_start with;
            with.identity = state->identity();
            with.write_identity = [to = state](const node_identity& identity) { return to->write(identity); };
            with.files = state->files();
            with.write_members = [to = state](const raft::configuration_at& c) { return to->write(c); };
            with.write_key = [to = state](const private_key& key) { return to->write(key); };
            with.copy_reported = !copied.text.empty();
            return with;
        }
    };

    /// Opens the state directory, which must exist. `fresh` becomes the disk id if the directory is new, or is a
    /// possibly outdated copy. `check` may refuse the start before the identity file is written. `enrolled`: a new
    /// state belongs to a cluster with keys.
    static opened open(FileSystem& fs, const member_state_options& options, disk_id fresh,
                       const start_check& check = {}, bool enrolled = false) {
        const std::string& path = options.directory;
        const node_id self = options.id;
        const auto failed = [&](error_code code, const std::string& what) {
            return opened{{code, path + ": " + what}, nullptr, {}};
        };
        auto directory = fs.open_directory(path);
        if (!directory) return failed(directory.error(), directory.error().message());
        auto lock = fs.lock_file(*directory, "lock");
        if (!lock) return failed(lock.error(), lock.error().message());
        auto state = thin::make_shared<member_state>(fs, std::move(*directory), std::move(*lock));
        if (!options.is_of_machine && fs.status_at(state->directory_, machine_file_name))
            return failed(errc::newer_format, "belongs to a `cluster`, whose log `replicated` cannot apply");

        const auto bytes = storage::read_file(fs, state->directory_, identity_file_name);
        if (!bytes && bytes.error() != errc::not_found)
            return failed(bytes.error(), "identity file: " + bytes.error().message());
        if (bytes) {
            auto identity = decode_identity(shared_bytes::copy_of(byte_view(*bytes)));
            if (!identity) return failed(identity.error(), "identity file: " + identity.error().message());
            if (identity->node != self)
                return failed(errc::wrong_node, "belongs to node " + std::to_string(identity->node.value) +
                                                    ", not to node " + std::to_string(self.value));
            state->identity_ = std::move(*identity);
        } else {
            state->identity_.node = self;
            state->identity_.disk = fresh;
            state->identity_.configured = enrolled;
        }
        if (state->identity_.configured)
            if (auto why = read_member_files(fs, state->directory_, path, state->files_); why.code)
                return {std::move(why), nullptr, {}};
        if (auto why = check ? check(state->identity_) : start_result{}; why.code) return {std::move(why), nullptr, {}};

        const bool is_copy = bytes && is_copied_state(fs, state->directory_, state->identity_);
        const copied_state what = adopt_copied_state(
            state->identity_, {.is_copy = is_copy, .moved = options.moved, .files = state->files_}, fresh);
        // A new identity lacks the birth time by which copies are detected, and so does one of format version 1.
        if (what != copied_state::none || state->identity_.written_to == identity_file{})
            if (auto written = state->write(state->identity_); !written)
                return failed(written.error(), "identity file: " + written.error().message());
        return {{},
                std::move(state),
                what == copied_state::none ? report{}
                                           : copied_state_report(what, path, self, option_names{}.state_moved)};
    }

    member_state(FileSystem& fs, typename FileSystem::directory directory, typename FileSystem::lock lock)
        : fs_(fs), directory_(std::move(directory)), lock_(std::move(lock)) {}

    const node_identity& identity() const noexcept { return identity_; }

    /// Replaces the identity file and fsyncs it. Blocking.
    result<> write(const node_identity& identity) { return write_identity(fs_, directory_, identity); }
    const member_files& files() const noexcept { return files_; }
    result<> write(const raft::configuration_at& members) { return write_members(fs_, directory_, members); }
    result<> write(const private_key& key) { return write_key(fs_, directory_, key, key_purpose::securing); }
    result<> write(const snapshot_record& record) {
        return storage::replace_file_durably(fs_, directory_, snapshot_file_name,
                                             encode_snapshot_record(record).view());
    }
    result<> overwrite(std::string_view name, byte_view content, bool syncs = false) {
        return storage::overwrite_file(fs_, directory_, name, content, syncs);
    }

private:
    FileSystem& fs_;
    typename FileSystem::directory directory_;
    typename FileSystem::lock lock_;
    node_identity identity_;
    member_files files_;
};

}  // namespace lockstep
