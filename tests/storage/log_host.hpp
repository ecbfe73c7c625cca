// A shared log with the logs of its groups, but without the rest of a host.
#pragma once

#include <lockstep/storage/group_log.hpp>
#include <lockstep/storage/shared_log.hpp>

#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Runtime, class Log>
class log_host {
public:
    struct group_runtime {
        log_host& host;
        group_id id;

        group_id group() const { return id; }
        storage::shared_log<Runtime, Log>& log() { return host.shared; }
        void post(task f) { host.rt_.post(std::move(f)); }
        template <class F>
        void contain(F&& f) {
            try {
                f();
            } catch (const std::runtime_error&) {
                host.thrown_by.push_back(id);
            }
        }
    };
    using group_log = storage::group_log<group_runtime>;

    /// Begins to open the shared log.
    log_host(Runtime& rt, Log& inner, storage::shared_log_options options,
             const storage::detail::log_summary& known = {})
        : shared(rt, inner, options), rt_(rt) {
        auto judge = [this](const std::string&, auto victims, auto done) {
            for (storage::detail::group_damage& victim : victims) {
                if (victim.intact_after && victim.intact_after->index <= snapshots)
                    victim.is = storage::detail::group_damage::outcome::spared;
                else lost.insert(victim.group.value);
            }
            ++damage_reports;
            rt_.post([victims, tell = std::move(done)] { tell(victims); });
        };
        shared.open(
            known, judge, [this](storage_error error) { opened = std::move(error); },
            [this](storage_error error) { failures.push_back(std::move(error)); });
    }

    /// Creates the log of the group, if there is none.
    group_log& log(group_id id) {
        group_runtime& lent = runtimes_.try_emplace(id, group_runtime{*this, id}).first->second;
        return logs_.try_emplace(id, lent).first->second;
    }
    void destroy_log(group_id id) { logs_.erase(id); }

    storage::shared_log<Runtime, Log> shared;
    std::optional<storage_error> opened;
    std::vector<storage_error> failures;
    std::vector<group_id> thrown_by;
    log_index snapshots;  ///< of all groups
    std::set<std::uint64_t> lost;
    std::size_t damage_reports = 0;

private:
    Runtime& rt_;
    std::map<group_id, group_runtime> runtimes_;
    std::map<group_id, group_log> logs_;
};

}  // namespace lockstep::testing
