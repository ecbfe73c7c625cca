// The small files in which a member records who it is and who the others are: `identity`, `key` and `members`.
// Runs on the event loop.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start/identity_writes.hpp>

#include <string>
#include <utility>

namespace lockstep {

template <runtime Runtime>
class member_records {
public:
    /// `waits` is called when a write of the identity begins to wait for free space, and `failed` after other errors.
    member_records(Runtime& rt, unique_function<void()> waits,
                   unique_function<void(const std::string& file, const error_code&)> failed)
        : identities_(rt, std::move(waits)), members_(rt, [] {}), keys_(rt, [] {}), failed_(std::move(failed)) {}

    /// Takes the identity and the writers out of `with`.
    void start(member_start& with) {
        identity_ = with.identity;
        is_configured_ = identity_.configured;
        identities_.start(std::exchange(with.write_identity, {}));
        members_.start(std::exchange(with.write_members, {}));
        files_ = with.files;
        needs_key_ = !files_.key && with.write_key;
        keys_.start(std::exchange(with.write_key, {}));
    }
    void stop() {
        identities_.stop();
        members_.stop();
        keys_.stop();
    }

    const node_identity& identity() const noexcept { return identity_; }
    /// The durable content of the files `key` and `members`.
    const member_files& files() const noexcept { return files_; }
    bool is_writing_identity() const noexcept { return !identities_.empty(); }
    bool waits_for_room() const noexcept { return identities_.is_waiting(); }

    /// Durably replaces the identity file, and then calls `done`. Waits while the disk is full.
    void write(node_identity changed, unique_function<void()> done) {
        if (is_retired_) return;
        changed.configured = identity_.configured;
        identities_.add(changed, [this, changed, done = std::move(done)](const result<>& written) mutable {
            if (!written) return failed_("identity", written.error());
            changed.configured = identity_.configured;
            identity_ = std::move(changed);
            done();
        });
    }
    /// Durably replaces the file `members`, and then calls `done`, which may be empty.
    void write(const raft::configuration_at& committed, unique_function<void()> done = {}) {
        configure();
        has_members_ = true;
        members_.add(committed, [this, committed, done = std::move(done)](const result<>& written) {
            if (!written) return failed_("members", written.error());
            files_.members = committed;
            if (done) done();
        });
    }
    /// Stores the founders' addresses, unless a later configuration has been given to write() meanwhile.
    void write_founders(const raft::configuration_at& founders, unique_function<void()> done) {
        if (has_members_) done();
        else write(founders, std::move(done));
    }
    /// Whether this node has no key, and could begin to store one.
    bool needs_key() const noexcept { return needs_key_; }
    /// Stores the key of a member of an open cluster, and then calls `done`. Precondition: needs_key(), and
    /// is_configured(), since the next start would otherwise ignore the file.
    void write(const private_key& key, unique_function<void()> done) {
        needs_key_ = false;
        keys_.add(key, [this, key, done = std::move(done)](const result<>& written) {
            if (!written) return failed_("key", written.error());
            files_.key = key;
            files_.purpose = key_purpose::securing;
            done();
        });
    }
    /// Call once the present disk is a voter. The disk that the state was copied from can then never vote again.
    void forget_copy() {
        node_identity changed = identities_.empty() ? identity_ : identities_.newest();
        if (changed.copied_from.empty() || changed.unmatched) return;
        changed.copied_from = {};
        write(std::move(changed), [] {});
    }

    /// Gives the state a new disk id, as if it were a restored backup, and then calls `done`. The node must then stop.
    /// Later writes of the identity are dropped, since they would bring the old id back.
    void retire_disk(disk_id fresh, bool has_files, unique_function<void()> done) {
        node_identity changed = identities_.empty() ? identity_ : identities_.newest();
        changed.copied_from = std::exchange(changed.disk, fresh);
        changed.unmatched = has_files;
        write(std::move(changed), std::move(done));
        is_retired_ = true;
    }
    bool is_retired() const noexcept { return is_retired_; }

    /// Whether the identity file says that the log may hold a configuration, so that a start reads the members' files.
    bool is_configured() const noexcept { return is_configured_; }
    /// Makes is_configured() true soon. Until then, a start compares the options with the founding record.
    void configure() {
        if (std::exchange(identity_.configured, true)) return;
        write(identities_.empty() ? identity_ : identities_.newest(), [this] { is_configured_ = true; });
    }

private:
    identity_writes<Runtime> identities_;
    identity_writes<Runtime, raft::configuration_at> members_;
    identity_writes<Runtime, private_key> keys_;
    unique_function<void(const std::string&, const error_code&)> failed_;
    node_identity identity_;  ///< `configured` is set ahead of the disk, so that no other write can undo it
    member_files files_;
    bool needs_key_ = false;
    bool is_retired_ = false;
    bool is_configured_ = false;
    bool has_members_ = false;  ///< this run has begun to write the file `members`
};

}  // namespace lockstep
