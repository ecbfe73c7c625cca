// Tells whether a purge has named a version of a file. A member that was away may still hold it, and must not be asked.
// Runs on the event loop.
#pragma once

#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/history/recorder.hpp>

#include <memory>

namespace lockstep::history {

class purge_check {
public:
    purge_check(host& node, recorder& records) : host_(node), records_(records) {}

    /// Gives `not_kept` for a purged version, and `busy` if the records cannot be read. `done` may run inside the call.
    void check(const folder::entry& file, unique_function<void(refusal)> done) {
        const auto purges = host_.committed().purges();
        const folder::entry* const present = host_.committed().find(file.id);
        if (purges.empty() || purges.back().index < file.content_version || (present && present->hash == file.hash))
            return done(refusal::none);
        if (named_up_to_ == purges.back().index) return check_last_use(file.hash, std::move(done));
        const auto found = std::make_shared<purged_contents>(std::vector<folder::purge>(purges.begin(), purges.end()));
        records_.fill(found,
                      [this, found, file, newest = purges.back().index, then = std::move(done)](bool is_read) mutable {
                          if (!is_read) return then(refusal::busy);
                          named_ = found;
                          named_up_to_ = newest;
                          check(file, std::move(then));
                      });
    }

private:
    /// A purge spares a content that a file has at that time, or gets later.
    void check_last_use(const content_hash& hash, unique_function<void(refusal)> done) {
        if (!named_->covers(hash)) return done(refusal::none);
        const auto ended = std::make_shared<log_index>();
        const auto visit = [hash, ended](const stored_record& r) {
            for (const edit& e : r.edits)
                if (e.before && e.before->entry.hash == hash) *ended = first_index_of(r);
        };
        records_.for_each(visit, [this, hash, ended, then = std::move(done)](bool is_read) {
            if (!is_read) return then(refusal::busy);
            then(named_->covers(hash, *ended) ? refusal::not_kept : refusal::none);
        });
    }

    host& host_;
    recorder& records_;
    std::shared_ptr<purged_contents> named_;  ///< kept, since a restore checks many files
    log_index named_up_to_;
};

}  // namespace lockstep::history
