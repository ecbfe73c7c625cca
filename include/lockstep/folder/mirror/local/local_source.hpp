// Reads chunks from files that are already in the replicated directory, to avoid fetching them from other nodes. Each
// chunk is hashed as it is read, so a file that has changed cannot supply wrong data. Blocking: next() runs on a lane.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// A file that probably holds wanted chunks.
struct source_file {
    std::string path;
    /// Set if the whole file is expected to be this one chunk. Otherwise the file is cut into chunks.
    std::optional<content::chunk_ref> whole;
    std::optional<std::uint64_t> size{};           ///< a file of another size is skipped
    std::optional<std::int64_t> known_mtime_ns{};  ///< a file with this mtime is skipped: the node has its chunks
};

template <file_system FileSystem>
class local_source {
public:
    local_source(FileSystem& fs, root_location root, std::vector<source_file> files, content::chunking cuts,
                 std::size_t piece_bytes)
        : fs_(fs), root_(std::move(root)), files_(std::move(files)), cut_(cuts), buffer_(piece_bytes) {}

    /// The next chunks, about `piece_bytes` in total. Empty once all files are read.
    std::vector<content::named_chunk> next() {
        std::vector<content::named_chunk> out;
        std::size_t bytes = 0;
        while (bytes < buffer_.size() && (file_ || next_ < files_.size())) {
            if (!file_ && !open()) continue;
            bytes += files_[next_ - 1].whole ? take_whole(out) : take_piece(out);
        }
        return out;
    }

private:
    bool open() {
        const source_file& wanted = files_[next_++];
        auto root = open_root(fs_, root_);
        if (!root) {
            next_ = files_.size();
            return false;
        }
        const split_path at(wanted.path);
        auto parent = fs_.open_directory_at(root->root, at.parent);
        if (!parent) return false;
        auto file = fs_.open_file(*parent, at.name, open_mode::read, 0);
        if (!file || !is_promising(*file, wanted)) return false;
        file_.emplace(std::move(*file));
        read_ = 0;
        return true;
    }

    bool is_promising(typename FileSystem::file& file, const source_file& wanted) {
        if (!wanted.size) return true;
        const auto status = fs_.status(file);
        return status && status->size == wanted.size && status->mtime_ns != wanted.known_mtime_ns;
    }

    std::size_t take_whole(std::vector<content::named_chunk>& out) {
        const content::chunk_ref wanted = *files_[next_ - 1].whole;
        byte_buffer bytes(std::size_t{wanted.bytes} + 1);  // one more byte, to notice a longer file
        const auto got = fs_.read_at(*file_, 0, bytes);
        file_.reset();
        if (!got || *got != wanted.bytes) return 0;
        bytes.resize(*got);
        if (sha256(byte_view(bytes)) != wanted.hash) return 0;
        out.push_back({wanted.hash, shared_bytes(std::move(bytes))});
        return *got;
    }

    std::size_t take_piece(std::vector<content::named_chunk>& out) {
        const auto keep = [&](const content::chunk_ref& ref, byte_view bytes) {
            out.push_back({ref.hash, shared_bytes::copy_of(bytes)});
        };
        skip_hole();
        const auto got = fs_.read_at(*file_, read_, buffer_);
        if (got) cut_.feed_unhashed(byte_view(buffer_).first(*got), keep);
        read_ += got ? *got : 0;
        if (!got || *got < buffer_.size()) {
            (void)cut_.finish(keep);
            file_.reset();
        }
        return got ? *got : 0;
    }

    /// Leaves out all but the last piece of a hole. The few chunks around it may then be cut differently, and are fetched.
    void skip_hole() {
        const auto data = with_defaults(fs_).next_data(*file_, read_);
        if (data && *data > read_ + buffer_.size()) read_ = *data - buffer_.size();
    }

    FileSystem& fs_;
    root_location root_;
    std::vector<source_file> files_;
    content::cutter cut_;
    byte_buffer buffer_;
    std::size_t next_ = 0;  ///< index of the file after the current one
    std::optional<typename FileSystem::file> file_;
    std::uint64_t read_ = 0;
};

}  // namespace lockstep::sync
