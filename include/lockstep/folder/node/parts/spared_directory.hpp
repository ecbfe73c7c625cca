// Shows the directory of a folder_node to spares::service, before and after the mirror starts.
#pragma once

#include <lockstep/folder/spares/host.hpp>

namespace lockstep {

/// `Condition` is a node_condition, which may be constructed later.
template <class Condition>
class spared_directory final : public spares::directory {
public:
    explicit spared_directory(const Condition* node) : node_(node) {}

    bool works() const override { return node_->mirror() != nullptr; }
    const sync::local_tree& local() const override {
        return works() ? node_->mirror()->tracker().local() : node_->recovery.recorded();
    }
    log_index synced() const override { return node_->synced_index(); }
    std::vector<sync::retired_file> displaced() const override {
        return works() ? node_->mirror()->large_displaced() : std::vector<sync::retired_file>();
    }
    bool distrust(const sync::local_record& record) override { return node_->mirror()->distrust(record); }
    void verified(const sync::local_record& record) override { node_->mirror()->verified(record); }
    void standing_of(const std::string& path, unique_function<void(path_standing)> done) override {
        node_->mirror()->standing_of(path, std::move(done));
    }
    std::string waiting_for() const override {
        const std::string why = node_->waiting_for();
        return why.empty() && node_->member.leader() == no_node ? "a leader" : why;
    }
    bool adopt_twin(const sync::retired_file& file) override { return node_->mirror()->builder().adopt_twin(file); }
    void drop_twins() override {
        if (works()) node_->mirror()->builder().drop_twins();
    }

private:
    const Condition* node_;
};

}  // namespace lockstep
