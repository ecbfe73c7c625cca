// What an enrolment reads and writes in a state directory, which it locks meanwhile. Blocking.
#pragma once

#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

template <file_system FileSystem>
class enrolment_files {
public:
    enrolment_files(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

    /// A task for a lane. It does nothing once `files` are released, so that a queued task keeps no lock.
    static auto job_on(const std::shared_ptr<enrolment_files>& files,
                       std::function<start_result(enrolment_files&)> job) {
        return [weak = std::weak_ptr(files), run = std::move(job)] {
            const auto held = weak.lock();
            return held ? run(*held) : start_result{};
        };
    }

    const std::optional<node_identity>& identity() const noexcept { return identity_; }
    const member_files& held() const noexcept { return held_; }
    bool is_copy() const noexcept { return is_copy_; }

    /// Reads what exists. Creates nothing.
    start_result read() {
        auto opened = open_state_directory(fs_, path_);
        if (!opened) return opened.error() == errc::not_found ? start_result{} : failed(opened.error());
        directory_ = std::move(*opened);
        if (fs_.status_at(*directory_, lock_name))
            if (auto why = lock(); why.code) return why;
        auto rescued = find_rescued_state(fs_, *directory_);
        if (rescued) {
            identity_ = std::move(rescued->identity);
            held_ = std::move(rescued->files);
            return {};
        }
        if (rescued.error() != errc::not_found) return unreadable(rescued.error(), "/rescued");
        if (auto identity = read_identity(fs_, *directory_)) {
            const auto origin = detail::find_origin(fs_, *directory_, *identity);
            if (!origin) return unreadable(origin.error(), "/identity");
            is_copy_ = *origin == detail::file_origin::copy;
            identity_ = std::move(*identity);
        } else if (identity.error() != errc::not_found) {
            return unreadable(identity.error(), "/identity");
        }
        if (auto why = read_member_files(fs_, *directory_, path_, held_); why.code) return why;
        // An earlier run may have ended before its key was durable. An invitation admits only the first key that shows it.
        const result<> synced = held_.key && !identity_ ? fs_.sync_directory(*directory_) : result<>();
        return synced ? start_result{} : failed(synced.error(), "/key");
    }

    /// Stores the key of a new node. Creates the state directory, but not its parents.
    start_result create(const private_key& key, key_purpose purpose) {
        const auto [above, name] = split_directory_path(path_);
        if (!directory_) {
            auto parent = open_above_state(fs_, above);
            if (!parent) return failed(parent.error());
            if (auto made = fs_.make_directory(*parent, name, 0700); !made) return failed(made.error());
            if (auto synced = fs_.sync_directory(*parent); !synced) return failed(synced.error());
            made_directory_ = true;
        } else if (auto synced = storage::detail::sync_name_if_empty(fs_, *directory_, above); !synced) {
            return failed(synced.error());
        }
        if (auto why = read(); why.code) return why;
        if (!directory_) return failed(errc::not_found);
        made_lock_ = !lock_;
        if (auto why = lock(); why.code) return why;
        if (identity_ || held_.key) return failed(errc::busy);  // another process came first
        if (auto written = write_key(fs_, *directory_, key, purpose); !written) return failed(written.error(), "/key");
        held_.key = key;
        held_.purpose = purpose;
        made_key_ = true;
        return {};
    }

    /// Precondition: held() has a key.
    start_result let_key_found() { return set_purpose(key_purpose::founding); }
    start_result set_purpose(key_purpose purpose) {
        held_.purpose = purpose;
        const result<> written = write_key(fs_, *directory_, *held_.key, held_.purpose);
        return written ? start_result{} : failed(written.error(), "/key");
    }

    start_result store(const raft::configuration_at& members) {
        if (auto written = write_members(fs_, *directory_, members); !written)
            return failed(written.error(), "/members");
        held_.members = members;
        return {};
    }

    /// Removes what create() has made. Errors are ignored, since a key that is left over does no harm.
    start_result undo() {
        if (made_key_) (void)fs_.remove_file(*directory_, key_file_name);
        if (made_lock_) (void)fs_.remove_file(*directory_, lock_name);
        if (!made_directory_) return {};
        const auto [above, name] = split_directory_path(path_);
        if (auto parent = open_above_state(fs_, above)) (void)fs_.remove_directory(*parent, name);
        return {};
    }

private:
    static constexpr std::string_view lock_name = "lock";

    start_result lock() {
        if (lock_) return {};
        auto taken = fs_.lock_file(*directory_, lock_name);
        if (!taken) return failed(taken.error());
        lock_ = std::move(*taken);
        return {};
    }
    start_result failed(const error_code& why, const std::string& name = {}) const {
        return {why, path_ + name + ": " + why.message()};
    }
    start_result unreadable(const error_code& why, const std::string& name) const {
        return detail::unreadable_state(why, failed(why, name).text);
    }

    FileSystem& fs_;
    std::string path_;
    std::optional<typename FileSystem::directory> directory_;
    std::optional<typename FileSystem::lock> lock_;
    std::optional<node_identity> identity_;
    member_files held_;
    bool is_copy_ = false;
    bool made_directory_ = false;
    bool made_lock_ = false;
    bool made_key_ = false;
};

}  // namespace lockstep
