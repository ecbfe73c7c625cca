// Finds the content for each write of a batch. Small contents are in memory or are read back from the log. Large files
// are built in parallel with all other work (large_file_builder.hpp): such an entry leaves the batch until its file is
// complete.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/disk_types.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct batch_contents_callbacks {
    /// Reads the content that was committed at an index. Returns nothing if it cannot be read now.
    unique_function<void(log_index, content::chunk_ref, unique_function<void(std::optional<shared_bytes>)>)> read;
    unique_function<void(entry_id)> building;  ///< the entry leaves the batch until its large file is built
    unique_function<void(const sync::disk_action&)> put_off;  ///< no content now: plan the entry again later
    /// The batch is complete; passes its remaining steps.
    unique_function<void(std::vector<sync::disk_action>)> complete;
};

/// `Large` is a large_files. Handles one batch at a time. Runs on the event loop.
template <class Large>
class batch_contents {
public:
    batch_contents(const folder::tree& committed, Large& large, batch_contents_callbacks callbacks)
        : committed_(committed), large_(large), callbacks_(std::move(callbacks)) {}
    batch_contents(const batch_contents&) = delete;
    batch_contents& operator=(const batch_contents&) = delete;

    /// Finds the contents of a batch. `volume` is the path of the file system that the batch works in. Calls
    /// callbacks.complete at the end, maybe before this returns.
    void find(std::vector<sync::disk_action> batch, const std::string& volume) {
        batch_ = std::move(batch);
        volume_ = volume;
        resume(0);
    }

private:
    void resume(std::size_t at) {
        while (at < batch_.size()) {
            auto& action = batch_[at];
            const auto* wanted = committed_.find(action.entry);
            const bool chunked = wanted && !wanted->manifest.empty();
            if (action.what != sync::disk_action::kind::write || (chunked && take_built(action, *wanted))) {
                ++at;
                continue;
            }
            if (chunked) {
                callbacks_.building(action.entry);
                drop(at);
                continue;
            }
            const content::chunk_ref content{action.record.hash, static_cast<std::uint32_t>(action.record.size)};
            return callbacks_.read(
                action.record.content_version, content,
                alive_.guard([this, at](std::optional<shared_bytes> bytes) { was_read(at, bytes); }));
        }
        callbacks_.complete(std::exchange(batch_, {}));
    }

    void was_read(std::size_t at, std::optional<shared_bytes>& bytes) {
        if (bytes) {
            batch_[at].content = std::move(*bytes);
            return resume(at + 1);
        }
        // Steps of this batch that depend on this one will fail, and be planned again.
        callbacks_.put_off(batch_[at]);
        drop(at);
        resume(at);
    }

    void drop(std::size_t at) { batch_.erase(batch_.begin() + static_cast<std::ptrdiff_t>(at)); }

    /// Returns false if the large file is not complete yet. Starts to build it if necessary.
    bool take_built(sync::disk_action& action, const folder::entry& wanted) {
        const std::string path = action.path;
        auto name =
            large_.take({wanted.id, wanted.content_version, wanted.manifest, wanted.hash, wanted.size, path, volume_});
        if (!name) return false;
        action.built = std::move(*name);
        return true;
    }

    const folder::tree& committed_;
    Large& large_;
    batch_contents_callbacks callbacks_;
    std::vector<sync::disk_action> batch_;
    std::string volume_;
    lifetime alive_;
};

}  // namespace lockstep
