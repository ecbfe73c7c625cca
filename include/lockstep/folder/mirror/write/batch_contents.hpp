// Finds the content of each write in a batch. A small content is in memory, or is read back from the Raft log. A large
// file is built in the background; until then, its write is left out, and its entry is suspended in the backlog.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/mirror/large/large_file_builder.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

struct filled_batch {
    std::vector<sync::disk_action> ready;
    std::vector<sync::disk_action> postponed;  ///< no event tells when their contents are available
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class batch_contents {
public:
    batch_contents(Context& context, const large_file_reader<Context>& large_reader,
                   large_file_builder<Context>& builder, sync::backlog& backlog, const unwritable_paths& unwritable)
        : context_(context), large_reader_(large_reader), builder_(builder), backlog_(backlog),
          unwritable_(unwritable) {}

    /// Calls `done(filled_batch)`, possibly before it returns. Precondition: the previous call has ended.
    template <class Done>
    void find(std::vector<sync::disk_action> batch, std::string volume, Done done) {
        batch_ = std::move(batch);
        volume_ = std::move(volume);
        find_from(0, done);
    }

private:
    template <class Done>
    void find_from(std::size_t at, Done done) {
        while (at < batch_.size()) {
            sync::disk_action& step = batch_[at];
            const folder::entry* const e = context_.committed.find(step.entry);
            if (e && waits_for_content(step, *e)) {
                postponed_.push_back(std::move(step));
                drop_step(at);
                continue;
            }
            // A large file is not built again for each attempt to look its owner up.
            const bool writes = step.what == sync::disk_action::kind::write;
            step.is_trial = writes && e && !e->manifest.empty() && unwritable_.waits_for_account(e->id);
            if (writes && !step.is_trial) {
                if (!e || e->manifest.empty()) return read_content(at, done);
                auto name =
                    builder_.take({e->id, e->content_version, e->manifest, e->hash, e->size, step.path, volume_});
                if (!name) {
                    backlog_.suspend(step.entry);
                    drop_step(at);
                    continue;
                }
                step.built = std::move(*name);
            }
            ++at;
        }
        done(filled_batch{std::exchange(batch_, {}), std::exchange(postponed_, {})});
    }

    /// A file that the node cannot read needs its spare first. And a file that somebody has brought here by other means
    /// may have the content, so that is not fetched while the file is read.
    bool waits_for_content(const sync::disk_action& step, const folder::entry& e) const {
        const bool writes = step.what == sync::disk_action::kind::write;
        if ((!writes && step.what != sync::disk_action::kind::set_attributes) || !context_.may_be_thin(e.size))
            return false;
        if (!context_.node.thin->lacks_packed_spare(e.manifest)) return false;
        return (e.mode & 0400) == 0 || (writes && large_reader_.is_read(step.path));
    }

    template <class Done>
    void read_content(std::size_t at, Done done) {
        auto was_read = [this, at, done](std::optional<shared_bytes> bytes) {
            if (bytes) {
                batch_[at].content = std::move(*bytes);
                return find_from(at + 1, done);
            }
            // The content cannot be read now. Later steps that depend on this write will fail and be retried.
            postponed_.push_back(std::move(batch_[at]));
            drop_step(at);
            find_from(at, done);
        };
        const sync::local_record& record = batch_[at].record;
        const content::chunk_ref content{record.hash, static_cast<std::uint32_t>(record.size)};
        context_.node.read_content(record.content_version, content, alive_.guard(was_read));
    }

    void drop_step(std::size_t at) { batch_.erase(batch_.begin() + static_cast<std::ptrdiff_t>(at)); }

    Context& context_;
    const large_file_reader<Context>& large_reader_;
    large_file_builder<Context>& builder_;
    sync::backlog& backlog_;
    const unwritable_paths& unwritable_;
    std::vector<sync::disk_action> batch_;
    std::vector<sync::disk_action> postponed_;
    std::string volume_;
    lifetime alive_;
};

}  // namespace lockstep::detail
