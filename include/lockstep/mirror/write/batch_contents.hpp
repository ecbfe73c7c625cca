// Finds the content for each write of a batch. Small contents are in memory or are read back from the Raft log. Large
// files are built in the background (large_file_builder.hpp). If one is not complete yet, a later batch writes it.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/disk_types.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct batch_contents_callbacks {
    /// Reads the file content that was committed at a log index. Passes nullopt if it cannot be read now.
    unique_function<void(log_index, content::chunk_ref, unique_function<void(std::optional<shared_bytes>)>)> read;
    /// A write was dropped from the batch, because its large file is not built yet.
    unique_function<void(entry_id)> building;
    /// A write was dropped from the batch, because its content cannot be read now. Retry it later.
    unique_function<void(const sync::disk_action&)> put_off;
    /// Receives the steps that remain in the batch, once each write has its content.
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

    /// Finds the contents of a batch. `volume` is the path of the volume (mounted file system) that the batch writes
    /// to. Calls callbacks.complete at the end, possibly before find() returns.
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
        // The content cannot be read now, so drop this write. Later steps that depend on it will fail and be retried.
        callbacks_.put_off(batch_[at]);
        drop(at);
        resume(at);
    }

    void drop(std::size_t at) { batch_.erase(batch_.begin() + static_cast<std::ptrdiff_t>(at)); }

    /// Attaches the finished large file to `action`. If there is none yet, ensures that it is being built and returns
    /// false.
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
