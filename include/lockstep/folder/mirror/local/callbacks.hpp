// Callbacks from the mirror to the node that owns it. All are called on the event loop.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace lockstep {

struct folder_mirror_callbacks {
    unique_function<void(const folder::command&)> submit;
    /// Reads the file content that was committed at a log index. Passes nullopt if it cannot be read now.
    unique_function<void(log_index, content::chunk_ref, unique_function<void(std::optional<shared_bytes>)>)>
        read_content;
    unique_function<void(report)> observe;
    unique_function<void(std::string)> fatal;
    /// Like `fatal`, for a cause that the next start removes. Only folder_mirror::content_damaged() can lead to it.
    unique_function<void(std::string)> needs_new_session;
    unique_function<void()> progress;  ///< something happened that a barrier may wait for
    /// Optional. Stores the ignore rules that count, for folder_mirror::start() in the next run. It must be durable
    /// before a batch of writes that begins later.
    unique_function<void(std::string)> store_ignore_rules;
    /// Optional. False while the cluster may have ignore rules that this node has missed. Scans then wait for
    /// folder_mirror::in_touch().
    unique_function<bool()> is_in_touch;
    /// Calls its argument with true once the committed tree has all edits from before the call. With false if it cannot.
    unique_function<void(unique_function<void(bool)>)> catch_up;
    sync::thin_files* thin = nullptr;  ///< null if the packs have every content
    /// Optional. Like `read_content`, for ignore rules that were committed as chunks.
    unique_function<void(const content_hash& manifest, unique_function<void(std::optional<shared_bytes>)>)>
        read_chunked;
    /// Optional. Call folder_mirror::follow_rights() when the answer may have changed.
    unique_function<replicated_rights()> rights;
    unique_function<bool()> has_leader;  ///< optional
    /// Optional. Adds volumes to mirror_options::taken_volumes. That must be durable before any later job of the lane
    /// `files`.
    unique_function<void(const std::set<entry_id>&)> take;
    /// Only for mirror_options::is_taking. Durably notes that the taking has ended. Blocking: runs on a lane.
    std::function<result<>()> note_taken;
    unique_function<void()> taken;  ///< after that; it must update the options
    /// Null unless the mirror's committed tree is only a part of this one. The mirror knows nothing else of a part.
    const folder::tree* whole_tree = nullptr;
};

}  // namespace lockstep
