// Makes a machine on disk of one in memory, for the built-in runs. Each commit replaces one file.
#pragma once

#include <sim/user_machine/store/real_directory.hpp>

#include <lockstep/cluster/machine/any_machine.hpp>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim {

class filed_machine final : public any_machine {
public:
    filed_machine(std::unique_ptr<any_machine> in_memory, const std::string& directory)
        : machine_(std::move(in_memory)), file_(directory + file_name) {
        if (!std::filesystem::exists(file_)) return;
        const shared_bytes bytes = read_real_file(file_);
        byte_source from(bytes.view());
        archives::reader(from, 1)(bookmark_, version_);
        machine_->load(from, version_);
    }

    void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
               byte_sink& answer) override {
        version_ = std::max(version_, version);
        machine_->apply(at, command, version, answer);
    }
    std::uint64_t digest() const override { return machine_->digest(); }
    const void* get() const noexcept override { return machine_->get(); }
    std::optional<cluster_time> next_due() const override { return machine_->next_due(); }
    void on_time(const apply_context& at) override { machine_->on_time(at); }

    void commit(const shared_bytes& bookmark, bool /*durable*/) override {
        byte_sink to;
        archives::writer(to, 1)(bookmark, version_);
        machine_->freeze()(to, version_);
        write_real_file(file_ + ".next", to.held());
        std::filesystem::rename(file_ + ".next", file_);
        bookmark_ = bookmark;
    }
    shared_bytes bookmark() const override { return bookmark_; }
    checkpoint_rest checkpoint(const std::string& directory) const override {
        std::filesystem::copy_file(file_, directory + file_name);
        return {};
    }

private:
    static constexpr const char* file_name = "/machine";

    std::unique_ptr<any_machine> machine_;
    std::string file_;
    shared_bytes bookmark_;
    std::uint32_t version_ = 1;  ///< the highest of any command, so that older machines can open the file till then
};

inline machine_kind filed(machine_kind kind) {
    kind.open = [make = std::exchange(kind.make, {})](const std::string& directory) {
        return std::make_unique<filed_machine>(make(), directory);
    };
    return kind;
}

}  // namespace lockstep::sim
