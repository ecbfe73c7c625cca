// The file that a rewind has left, as a recorded_log.
#pragma once

#include <lockstep/cluster/node/rewind/dropped_log_file.hpp>
#include <lockstep/cluster/node/rewind/recorded_log.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

template <file_system FileSystem>
class dropped_log final : public recorded_log {
public:
    dropped_log(FileSystem& fs, std::string path) : recorded_log(std::move(path)), fs_(fs) {}

    /// Verifies every block.
    storage_error open(bool /*takes_bytes*/) override {
        const auto [parent, name] = split_directory_path(path_);
        auto place = fs_.open_directory(parent);
        if (!place) return {place.error(), parent};
        auto file = fs_.open_file(*place, name, open_mode::read, 0);
        if (!file) return {file.error(), path_};
        file_.emplace(std::move(*file));
        const auto head = read_dropped_head(fs_, *file_, state_offset_);
        if (!head) return failed(head.error(), "is neither a node's directory nor an intact file of a dropped log");
        first_ = head->kept;
        last_ = head->last;
        return find_blocks();
    }

private:
    storage_error unreadable(error_code why, std::uint64_t offset) const {
        return failed(why, "the block at offset " + std::to_string(offset) + " cannot be read");
    }

    storage_error find_blocks() {
        std::uint64_t offset = state_offset_;
        for (bool is_in_state = true; is_in_state || entry_offsets_.size() < last_ - first_.index;) {
            if (!is_in_state) entry_offsets_.push_back(offset);
            const auto block = read_dropped_block(fs_, *file_, offset);
            if (!block) return unreadable(block.error(), offset);
            if (block->empty()) is_in_state = false;
            if (is_in_state) state_bytes_ += block->size();
        }
        return {};
    }

    storage_error load(machine_state& state) override {
        std::uint64_t offset = state_offset_;
        byte_source from(state_bytes_, [&] {
            auto block = read_dropped_block(fs_, *file_, offset);
            if (!block) throw broken_pipe{block.error()};
            return std::move(*block);
        });
        return state.load(first_, from);
    }

    storage_error read(log_index from, log_index to, std::vector<raft::entry>& entries) override {
        const std::uint64_t begin = entry_offsets_[static_cast<std::size_t>(from - first_.index - 1)];
        std::uint64_t offset = begin;
        for (log_index at = from; at <= to && offset - begin < piece_bytes; ++at) {
            const auto block = read_dropped_block(fs_, *file_, offset);
            if (!block) return unreadable(block.error(), offset);
            byte_reader fields(block->view());
            const term of_entry(fields.number<std::uint64_t>());
            const auto kind = static_cast<raft::entry_kind>(fields.number<std::uint8_t>());
            if (fields.failed()) return unreadable(errc::corrupt, offset);
            entries.push_back({at, of_entry, kind, block->slice(block->size() - fields.left(), fields.left())});
        }
        return {};
    }

    FileSystem& fs_;
    std::optional<typename FileSystem::file> file_;
    std::uint64_t state_offset_ = 0;
    std::uint64_t state_bytes_ = 0;
    std::vector<std::uint64_t> entry_offsets_;
};

}  // namespace lockstep::detail
